/** What is printed for people, in lines that fit a narrow window. */

/** Columns of a line. */
export const COLUMNS = 80;

/** Lines of at most `width` characters, broken at spaces; a word that is longer has a line of its own. */
export function wrap(text: string, width: number): string[] {
  const lines = [''];
  for (const [, before, word] of text.matchAll(/(\s*)(\S+)/g)) {
    const last = lines[lines.length - 1];
    // Two spaces set a column apart.
    const gap = before === '  ' ? before : ' ';
    if (last !== '' && last.length + gap.length + word.length > width) lines.push(word);
    else lines[lines.length - 1] = last === '' ? word : `${last}${gap}${word}`;
  }
  return lines;
}

/**
 * What a terminal obeys instead of showing it: control characters, and marks that break lines or turn the direction of writing. Line
 * breaks and tabs are left to whoever lays out lines.
 */
const COMMANDS = /[\p{Cc}\u2028-\u202e\u2066-\u2069]/gu;

/** A text of somebody else's, to be shown within a line: nothing in it is obeyed. */
export function quoted(text: string): string {
  return text.replace(COMMANDS, escaped);
}

function escaped(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
}

/** Whatever any command prints from now on, nothing in it is obeyed by the terminal but line breaks and tabs. JSON means the same as before. */
export function guardConsole(): void {
  const guard = (told: unknown): unknown =>
    typeof told === 'string'
      ? told.replace(COMMANDS, (one) => ('\n\t'.includes(one) ? one : escaped(one)))
      : told;
  for (const name of ['log', 'error'] as const) {
    const print = console[name].bind(console);
    console[name] = (...told: unknown[]) => print(...told.map(guard));
  }
}

export function clip(text: string, width: number): string {
  return text.length <= width ? text : `${text.slice(0, width - 1)}…`;
}

/** Rows as columns, at least two spaces apart: the first to the left, and cut off where the others leave no room for it, the others to the right. */
export function alignColumns(rows: readonly (readonly string[])[], width: number): string[] {
  const columns = Math.max(0, ...rows.map((row) => row.length));
  const widths = Array.from({ length: columns }, (_, i) =>
    Math.max(0, ...rows.map((row) => row[i]?.length ?? 0)),
  );
  const taken = widths.slice(1).reduce((sum, one) => sum + one + 2, 0);
  const first = Math.max(8, Math.min(widths[0] ?? 0, width - taken));
  return rows.map(([name, ...cells]) => {
    const padded = cells.map((cell, i) => cell.padStart(widths[i + 1] + 2));
    return `${clip(name, first).padEnd(first)}${padded.join('')}`.trimEnd();
  });
}

/**
 * Lines of at most 80 columns; those that fit stay as they are. What a line begins with is kept, and what follows of it stands two
 * columns further to the right.
 */
export function fit(text: string): string[] {
  return text.split('\n').flatMap((line) => {
    if (line.length <= COLUMNS) return [line];
    const indent = /^ */.exec(line)![0];
    const [first, ...rest] = wrap(line, COLUMNS - indent.length - 2);
    return [`${indent}${first}`, ...rest.map((more) => `${indent}  ${more}`)];
  });
}

/** Prints what was asked for. */
export function say(text = ''): void {
  for (const line of fit(text)) console.log(line);
}

/** Prints why something is not done. */
export function complain(text: string): void {
  for (const line of fit(text)) console.error(line);
}

/** `1 chunk`, `2 chunks`. */
export function counted(count: number, what: string, many = `${what}s`): string {
  return `${formatNumber(count)} ${count === 1 ? what : many}`;
}

/** 1234567 as 1,234,567. */
export function formatNumber(value: number): string {
  const whole = Number.isInteger(value) ? String(value) : value.toFixed(1);
  return whole.replace(/\B(?=(\d{3})+(?!\d))/g, ',');
}
