/** Adds a fault to a scenario's YAML by inserting text, so that comments and formatting stay as they are. */
import { isMap, isScalar, isSeq, parseDocument, stringify, type ParsedNode } from 'yaml';

export interface TextEdit {
  readonly from: number;
  readonly to: number;
  readonly insert: string;
}

/** Throws an Error that tells the user what to change if the text cannot be edited. */
export function addFault(text: string, fault: Readonly<Record<string, unknown>>): TextEdit {
  const entry = stringify(fault, { collectionStyle: 'flow', lineWidth: 0 })
    .trim()
    .replace(/\[ (.*?) \]/, '[$1]');
  const { contents, errors } = parseDocument(text, { uniqueKeys: false });
  if (errors.length > 0 || !isMap<ParsedNode, ParsedNode | null>(contents))
    throw new Error('the scenario is not valid YAML; fix the marked error first');
  const insertAt = (offset: number, insert: string): TextEdit => ({ from: offset, to: offset, insert });
  const pair = contents.items.find(({ key }) => isScalar(key) && key.value === 'faults');
  const endOfLast = (nodes: readonly (ParsedNode | null)[]): number =>
    nodes.findLast((node) => node !== null)!.range[1];
  const margin = ' '.repeat(columnOf(text, contents.range[0]));
  if (pair === undefined) {
    const end = endOfLast(contents.items.flatMap(({ key, value }) => [key, value]));
    if (contents.flow === true) return insertAt(end, `, faults: [${entry}]`);
    return insertAt(endOfLine(text, end), `\n\n${margin}faults:\n${margin}  - ${entry}`);
  }
  const { value } = pair;
  if (isSeq<ParsedNode>(value)) {
    const [start, end] = value.range;
    if (value.flow !== true)
      return insertAt(endOfLine(text, end), `\n${' '.repeat(columnOf(text, start))}- ${entry}`);
    return value.items.length === 0
      ? insertAt(start + 1, entry)
      : insertAt(endOfLast(value.items), `, ${entry}`);
  }
  if (contents.flow !== true && isScalar(value) && value.source === '')
    return insertAt(endOfLine(text, pair.key.range[1]), `\n${margin}  - ${entry}`);
  throw new Error(`"faults" is not written as a list; add this fault yourself: ${entry}`);
}

function columnOf(text: string, offset: number): number {
  return offset - (text.lastIndexOf('\n', offset - 1) + 1);
}

/** Returns the end of the line that holds the last character before `offset`, ignoring white space. */
function endOfLine(text: string, offset: number): number {
  const end = text.indexOf('\n', text.slice(0, offset).trimEnd().length);
  return end < 0 ? text.length : end;
}
