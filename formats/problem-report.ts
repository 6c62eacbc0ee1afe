/** Describes errors in a user's file by line and column, and prints them. */

/** One validation error, with its location, the value found and the value expected. */
export interface Problem {
  readonly file: string;
  /** Counted from 1, or 0 if the problem concerns the whole file. */
  readonly line: number;
  readonly column: number;
  readonly found: string;
  readonly expected: string;
  /** A suggested correction as a sentence, or ''. */
  readonly hint: string;
  /** The source line. `length` is the number of characters to underline. */
  readonly excerpt: string;
  readonly length: number;
}

export const MAX_REPORTED = 20;

/** The width of a terminal, and a function that wraps one line to that width. */
export interface Layout {
  readonly columns: number;
  readonly fit: (line: string) => string[];
}

/** Formats each problem as `file:line:column: message`, followed by the source line, a caret and a hint. */
export function formatProblems(problems: readonly Problem[], layout?: Layout): string {
  const reports = problems.slice(0, MAX_REPORTED).map((problem) => formatProblem(problem, layout));
  const rest = problems.length - reports.length;
  if (rest > 0) reports.push(`and ${rest} more`);
  return reports.join('\n\n');
}

function formatProblem(problem: Problem, layout?: Layout): string {
  const { file, line, column, found, expected, hint } = problem;
  const what = expected === '' ? found : `${found}; expected ${expected}`;
  const place = line === 0 ? file : `${file}:${line}:${column}`;
  const fit = layout?.fit ?? ((text: string) => [text]);
  // Editors parse the prefix, so it must stay whole even if the path has spaces. A placeholder reserves its width.
  const lines = fit(`${'_'.repeat(place.length)}: ${what}`);
  lines[0] = place + lines[0].slice(place.length);
  const width = layout === undefined ? EXCERPT_WIDTH : layout.columns - `  ${line} | ……`.length;
  if (line > 0 && problem.excerpt.trim() !== '') lines.push(...excerptOf(problem, width));
  if (hint !== '') lines.push(...fit(`  ${hint}`));
  return lines.join('\n');
}

const EXCERPT_WIDTH = 80;
const LEAD = 32;

/** Returns the source line, shortened around the error if necessary, and a line of carets. */
function excerptOf({ line, column, excerpt, length }: Problem, width: number): string[] {
  const start = excerpt.length <= width ? 0 : Math.max(0, column - 1 - LEAD);
  const shown = excerpt.slice(start, start + width).replace(/\p{Cc}/gu, ' ');
  const before = start > 0 ? '…' : '';
  const after = start + width < excerpt.length ? '…' : '';
  const margin = `  ${String(line)} | `;
  const indent = ' '.repeat(margin.length - 2) + '| ' + ' '.repeat(before.length + column - 1 - start);
  const carets = '^'.repeat(Math.max(1, Math.min(length, width - (column - 1 - start))));
  return [`${margin}${before}${shown}${after}`, `${indent}${carets}`];
}
