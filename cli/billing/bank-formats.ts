/** Decodes a bank's file, and recognises the formats other than CSV that banks offer for download. */
import { decodeCsv } from '../../formats/csv/csv.ts';
import { DataError } from '../../formats/csv/data-error.ts';

const SAMPLE_BYTES = 4_096;

/** Patterns for the start of a file. The first match counts. */
const OTHER_FORMATS: readonly (readonly [name: string, pattern: RegExp])[] = [
  ['a PDF file', /^%PDF-/],
  ['a CAMT statement', /^<[^]*camt\.05/],
  ['an OFX statement', /^(OFXHEADER:|<[^]*<OFX>)/],
  ['an XML or HTML file', /^<(\?xml|!doctype|html|table|document)/i],
  ['an MT940 statement', /(^|[\r\n]):20:[^]*[\r\n]:25:/],
  ['a JSON file', /^(\[\s*[[{\]]|\{\s*[\r\n])/],
  // An object on one line that holds a list of records. JSON Lines is read as a table.
  ['a JSON file', /^\{(?=.*\[\s*\{).*\s*$/],
  ['a QIF statement', /^!(Type:|Account)/i],
];

/** Returns the text of a CSV file. Throws DataError for other formats. */
export function decodeStatement(bytes: Buffer, name: string, onNote: (note: string) => void): string {
  // This removes a byte order mark, and the zeros that UTF-16 adds to ASCII.
  const start = bytes
    .toString('latin1', 0, SAMPLE_BYTES)
    .replaceAll('\0', '')
    .replace(/^[\s\x80-\xff]+/, '');
  const [format] = OTHER_FORMATS.find(([, pattern]) => pattern.test(start)) ?? [];
  if (format !== undefined)
    throw new DataError(0, `this is ${format}; export the transactions from your bank as CSV`);
  return decodeCsv(bytes, name, onNote);
}
