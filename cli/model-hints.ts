/** Prints a suggested command that can be pasted into a shell. */
import { COLUMNS } from './lines.ts';

/** `words` are printed as they are, and flag values are quoted if needed. A long command is continued with backslashes. */
export function sayCommand(
  words: readonly string[],
  flags: Readonly<Record<string, string | readonly string[]>>,
  indent = '  ',
): void {
  const options = Object.entries(flags).map(
    ([flag, value]) => `--${flag} ${[value].flat().map(quote).join(' ')}`,
  );
  const [first, ...rest] = [...words, ...options];
  let line = `${indent}${first}`;
  for (const part of rest) {
    if (`${line} ${part} \\`.length <= COLUMNS) line += ` ${part}`;
    else {
      console.log(`${line} \\`);
      line = `${indent}  ${part}`;
    }
  }
  console.log(line);
}

function quote(value: string): string {
  return /^[\w./:@=-]+$/.test(value) ? value : `'${value.replaceAll("'", `'\\''`)}'`;
}
