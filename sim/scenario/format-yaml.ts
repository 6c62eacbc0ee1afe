import { existsSync } from 'node:fs';
import { dirname, relative, resolve } from 'node:path';
import { Document, isCollection, isMap, isPair, isScalar, isSeq, parse } from 'yaml';
import { scenarioSchema } from './schema.ts';
import type { Written } from './raw-scenario.ts';

const COLUMNS = 100;

/** The text of a scenario as people write it: what fits into a line stands in one. */
export function formatWritten(written: Written, comment: string): string {
  const order = Object.keys(scenarioSchema.shape);
  const sections = Object.entries(written).sort(
    ([left], [right]) => order.indexOf(left) - order.indexOf(right),
  );
  const document = new Document(Object.fromEntries(sections), { aliasDuplicateObjects: false });
  document.commentBefore = comment.replace(/^/gm, ' ');
  if (isMap(document.contents))
    for (const { value } of document.contents.items) if (isCollection(value)) layOut(value, 2, true);
  const text = document.toString({ lineWidth: COLUMNS, flowCollectionPadding: true });
  // Lists are written without blanks at their ends; a text that has such brackets in it stays what it is.
  const tidy = text.replace(/\[ (?=\S)/g, '[').replace(/(?<=\S) \]/g, ']');
  return JSON.stringify(parse(tidy)) === JSON.stringify(parse(text)) ? tidy : text;
}

/** The same scenario as a file that lies elsewhere: what it includes is found from there. */
export function moveWritten(written: Written, from: string, to: string): Written {
  const { include } = written;
  if (!Array.isArray(include)) return written;
  const moved = include.map((file: string) => {
    const path = resolve(dirname(from), file);
    // What comes with Watershed is found from everywhere by its name.
    return existsSync(path) ? relative(dirname(resolve(to)), path).replaceAll('\\', '/') : file;
  });
  return { ...written, include: moved };
}

function layOut(node: unknown, column: number, isSection: boolean): void {
  if (!isCollection(node)) return;
  const values = node.items.map((item) => (isPair(item) ? item.value : item));
  const isFlat = values.every((value) => isScalar(value));
  if ((isFlat || !isSection) && column + widthOf(node) <= COLUMNS) {
    node.flow = true;
    return;
  }
  for (const value of values) layOut(value, column + (isSeq(node) ? 2 : 4), false);
}

/** About as wide as it is in one line: names and values without quotes, and a blank after each colon and comma. */
function widthOf(node: { toJSON: () => unknown }): number {
  const text = JSON.stringify(node.toJSON()).replaceAll('"', '');
  return text.length + (text.match(/[:,{}]/g) ?? []).length;
}
