import { alignColumns, COLUMNS, printLine, wrap } from '../terminal/lines.ts';

/** Prints nothing if there are no rows. */
export function printTable(title: string, rows: readonly (readonly string[])[]): void {
  if (rows.length === 0) return;
  printLine(title);
  for (const line of alignColumns(rows, COLUMNS - 2)) console.log(`  ${line}`);
  printLine();
}

export function printParagraph(text: string): void {
  printLine(`${wrap(text, COLUMNS).join('\n')}\n`);
}
