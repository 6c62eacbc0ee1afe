import { existsSync } from 'node:fs';
import { dirname, relative, resolve } from 'node:path';
import { Document, isCollection, isMap, isPair, isScalar, isSeq, parse } from 'yaml';
import { scenarioSchema } from './schema.ts';
import type { RawScenario } from './raw-scenario.ts';

const COLUMNS = 100;

/** Formats a scenario as YAML, using flow style for collections that fit on one line. */
export function formatScenarioYaml(written: RawScenario, comment: string): string {
  const order = Object.keys(scenarioSchema.shape);
  const sections = Object.entries(written).sort(
    ([left], [right]) => order.indexOf(left) - order.indexOf(right),
  );
  const document = new Document(Object.fromEntries(sections), { aliasDuplicateObjects: false });
  document.commentBefore = comment.replace(/^/gm, ' ');
  if (isMap(document.contents))
    for (const { value } of document.contents.items) if (isCollection(value)) layOut(value, 2, true);
  const text = document.toString({ lineWidth: COLUMNS, flowCollectionPadding: true });
  // Remove the padding inside list brackets, unless that would change a string value.
  const tidy = text.replace(/\[ (?=\S)/g, '[').replace(/(?<=\S) \]/g, ']');
  return JSON.stringify(parse(tidy)) === JSON.stringify(parse(text)) ? tidy : text;
}

/** Rewrites the `include` paths of a scenario that is moved from one file to another. */
export function rebaseIncludes(written: RawScenario, from: string, to: string): RawScenario {
  const { include } = written;
  if (!Array.isArray(include)) return written;
  const moved = include.map((file: string) => {
    const path = resolve(dirname(from), file);
    // Bundled files are found by name from any directory.
    return existsSync(path) ? relative(dirname(resolve(to)), path).replaceAll('\\', '/') : file;
  });
  return { ...written, include: moved };
}

function layOut(node: unknown, column: number, isSection: boolean): void {
  if (!isCollection(node)) return;
  const values = node.items.map((item) => (isPair(item) ? item.value : item));
  const isFlat = values.every((value) => isScalar(value));
  const hasLines = JSON.stringify(node.toJSON()).includes('\\n');
  if (!hasLines && (isFlat || !isSection) && column + widthOf(node) <= COLUMNS) {
    node.flow = true;
    return;
  }
  for (const value of values) layOut(value, column + (isSeq(node) ? 2 : 4), false);
}

function widthOf(node: { toJSON: () => unknown }): number {
  const text = JSON.stringify(node.toJSON()).replaceAll('"', '');
  return text.length + (text.match(/[:,{}]/g) ?? []).length;
}
