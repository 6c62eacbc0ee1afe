/** Reads the commands and tables of the pages in docs/studies. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

export const ROOT = fileURLToPath(new URL('../..', import.meta.url));
export const STUDY_PAGES = readdirSync(join(ROOT, 'docs/studies')).filter((name) => name.endsWith('.md'));

const readPage = (page: string): string => readFileSync(join(ROOT, 'docs/studies', page), 'utf8');

/** Returns the arguments of each `npx watershed` command, with the page's shell variables substituted. */
export function commandsOf(page: string): string[][] {
  const script = [...readPage(page).matchAll(/^```sh\n([^]*?)^```$/gm)].map(([, text]) => text).join('');
  const expanded = [...script.matchAll(/^([A-Z]+)='(.*)'$/gm)].reduce(
    (text, [, name, value]) => text.replaceAll(`$${name}`, value),
    script.replaceAll('\\\n', ' '),
  );
  return [...expanded.matchAll(/^npx watershed (.*)$/gm)].map(([, line]) =>
    line.match(/'[^']*'|"[^"]*"|\S+/g)!.map((word) => word.replace(/^(['"])(.*)\1$/, '$2')),
  );
}

export function valuesOf(words: readonly string[], option: string): string[] {
  return words.filter((_, i) => words[i - 1] === option);
}

/** Returns the cell under `column` in the first table row that starts with the cells of `row`. */
export function cellOf(page: string, row: readonly string[], column: string): string {
  for (const [table] of readPage(page).matchAll(/(?:^\|.*\n)+/gm)) {
    const [header, ...rows] = table
      .trim()
      .split('\n')
      .map((line) =>
        line
          .split('|')
          .slice(1, -1)
          .map((cell) => cell.trim()),
      );
    const found = rows.find((cells) => row.every((cell, i) => cells[i] === cell));
    if (found !== undefined && header.includes(column)) return found[header.indexOf(column)];
  }
  throw new Error(`${page} has no table with the row "${row.join(' | ')}" and the column "${column}"`);
}
