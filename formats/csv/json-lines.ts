/** Converts JSON Lines to rows of text cells. Nested fields become columns such as `usage.prompt_tokens`. */
import type { CsvRow } from './csv.ts';
import { DataError } from './data-error.ts';

const CONVERT = `convert it to JSON Lines, with one object per line, e.g. with "jq -c '.[]'"`;
/** Matches strings, integers that a double may round, and the NaN and Infinity that Python writes. */
const NEEDS_QUOTES = /"(?:[^"\\]|\\.)*"|(?<![\d.])(-?\d{16,}|NaN|-?Infinity)(?![\d.eE])/g;
const COMMENT = /^(#|\/\/|```).*/gm;
const MAX_DEPTH = 4;
const MAX_FIELDS = 1000;

/** Examines the beginning of a file. Throws DataError if the file is one JSON document. */
export function isJsonLines(text: string): boolean {
  const start = text.replace(COMMENT, '');
  if (/^\s*(\[\s*[[{]|\{\s*[\r\n])/.test(start))
    throw new DataError(0, `this is a JSON document; ${CONVERT}`);
  return /^\s*\{\s*["']/.test(start);
}

/** Parses whole lines. `fields` maps field names to column indexes, and receives any new fields. */
export function splitJsonLines(text: string, firstLine: number, fields: Map<string, number>): CsvRow[] {
  return text
    .replace(COMMENT, '')
    .split('\n')
    .flatMap((written, i) => {
      if (written.trim() === '') return [];
      const line = firstLine + i;
      const cells = new Array<string>(fields.size).fill('');
      const add = (object: object, path: string, depth: number): void => {
        for (const [key, value] of Object.entries(object)) {
          if (isObject(value) && depth < MAX_DEPTH) {
            add(value, `${path}${key}.`, depth + 1);
            continue;
          }
          if (!fields.has(path + key)) fields.set(path + key, fields.size);
          cells[fields.get(path + key)!] =
            typeof value === 'string' ? value.trim() : value === null ? '' : JSON.stringify(value);
        }
      };
      add(parseLine(written, line), '', 1);
      if (fields.size > MAX_FIELDS)
        throw new DataError(line, `there are more than ${MAX_FIELDS} fields; remove the unused ones`);
      return { line, cells };
    });
}

function parseLine(text: string, line: number): object {
  const quote = (match: string, digits?: string): string => (digits === undefined ? match : `"${digits}"`);
  try {
    const value: unknown = JSON.parse(
      /\d{16}|NaN|Infinity/.test(text) ? text.replace(NEEDS_QUOTES, quote) : text,
    );
    if (isObject(value)) return value;
  } catch {
    // The parser's message has no remedy, and differs between Node versions.
  }
  throw new DataError(
    line,
    'this is not a valid JSON object; JSON Lines needs one complete object on each line',
  );
}

function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
