/** Formats and prints terminal output in 80 columns. */

import stringWidth from 'fast-string-width';
import { wrapAnsi } from 'fast-wrap-ansi';

export { quoteForShell } from '../../formats/shell.ts';

export const COLUMNS = 80;

/** Prints one line of a report. */
export type Say = (line?: string) => void;

/** Wraps text at spaces. A word longer than `width` gets its own line. */
export function wrap(text: string, width: number): string[] {
  return wrapAnsi(text, width).split('\n');
}

/** Characters that a terminal interprets: control characters, Unicode line separators and bidirectional overrides. */
const CONTROL_CHARACTERS = /[\p{Cc}\u2028-\u202e\u2066-\u2069]/gu;

/** Escapes control characters in untrusted text, including line breaks. */
export function escapeControls(text: string): string {
  return text.replace(CONTROL_CHARACTERS, escaped);
}

function escaped(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
}

/** Makes the console escape all control characters except line feeds and tabs. JSON output stays valid. */
export function guardConsole(): void {
  const guard = (value: unknown): unknown =>
    typeof value === 'string'
      ? value.replace(CONTROL_CHARACTERS, (one) => ('\n\t'.includes(one) ? one : escaped(one)))
      : value;
  for (const name of ['log', 'error'] as const) {
    const print = console[name].bind(console);
    console[name] = (...values: unknown[]) => print(...values.map(guard));
  }
}

export function clip(text: string, width: number): string {
  if (stringWidth(text) <= width) return text;
  return `${wrapAnsi(text, Math.max(1, width - 1), { hard: true, wordWrap: false, trim: false }).split('\n')[0]}…`;
}

/** Returns the number of columns that the widest text takes. A Chinese character takes two, and a combining accent none. */
export function widthOf(texts: readonly string[]): number {
  return texts.reduce((most, text) => Math.max(most, stringWidth(text)), 0);
}

export function alignLeft(text: string, width: number): string {
  return text.padEnd(width + text.length - stringWidth(text));
}

function alignRight(text: string, width: number): string {
  return text.padStart(width + text.length - stringWidth(text));
}

/** Aligns rows in columns. The first is left-aligned and truncated to fit `width`; the rest are right-aligned. */
export function alignColumns(rows: readonly (readonly string[])[], width: number): string[] {
  const columns = rows.reduce((most, row) => Math.max(most, row.length), 0);
  const widths = Array.from({ length: columns }, (_, i) => widthOf(rows.map((row) => row[i] ?? '')));
  const taken = widths.slice(1).reduce((sum, one) => sum + one + 2, 0);
  const first = Math.max(8, Math.min(widths[0] ?? 0, width - taken));
  return rows.map(([name, ...cells]) => {
    const padded = cells.map((cell, i) => alignRight(cell, widths[i + 1] + 2));
    return `${alignLeft(clip(name, first), first)}${padded.join('')}`.trimEnd();
  });
}

/** Wraps lines longer than 80 columns. Continuation lines are indented two columns more than the original. */
export function wrapLongLines(text: string): string[] {
  return text.split('\n').flatMap((line) => {
    if (stringWidth(line) <= COLUMNS) return [line];
    const indent = /^ */.exec(line)![0];
    const [first, ...rest] = wrap(line, COLUMNS - indent.length - 2);
    return [`${indent}${first}`, ...rest.map((more) => `${indent}  ${more}`)];
  });
}

export function printLine(text = ''): void {
  for (const line of wrapLongLines(text)) console.log(line);
}

export function printError(text: string): void {
  for (const line of wrapLongLines(text)) console.error(line);
}

export function printNote(note: string): void {
  printError(`note: ${note}`);
}
