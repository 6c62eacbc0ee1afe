/** Prints a suggested command that can be pasted into a shell. */
import { COLUMNS, quoteForShell } from '../../terminal/lines.ts';
import { gatewaysIn } from '../../connection/targets.ts';

/** Returns the flag that names this federation folder or gateway. */
export function targetFlag(place: string | undefined): Record<string, string | undefined> {
  return gatewaysIn(place) === null ? { federation: place } : { gateway: place };
}

/** Prints a command, wrapped with backslashes. Flag values are quoted if needed, and undefined flags are omitted. */
export function printCommand(
  words: readonly string[],
  flags: Readonly<Record<string, string | readonly string[] | undefined>>,
): void {
  const options = Object.entries(flags).flatMap(([flag, value]) =>
    value === undefined ? [] : `--${flag} ${[value].flat().map(quoteForShell).join(' ')}`,
  );
  const [first, ...rest] = [...words, ...options];
  let line = `  ${first}`;
  for (const part of rest) {
    if (`${line} ${part} \\`.length <= COLUMNS) line += ` ${part}`;
    else {
      console.log(`${line} \\`);
      line = `    ${part}`;
    }
  }
  console.log(line);
}
