import { parseChoice, type Choice, type Setting } from '../../sim/scenario/settings.ts';
import { reportProblems } from './load-scenario.ts';
import { printError } from './lines.ts';

/** Parses the `--set` options. If one is invalid, prints the problem and returns null. */
export function parseSetOptions(set: readonly string[] = []): Choice[] | null {
  return reportProblems('--set', () => set.map(parseChoice)) ?? null;
}

export type TypedSetting = Setting & { readonly text: string };

/** Like `parseSetOptions`, for commands that accept one value for each path. */
export function settingsOf(set?: readonly string[]): TypedSetting[] | null {
  const choices = parseSetOptions(set);
  const many = choices?.find(({ values }) => values.length > 1);
  if (many === undefined) return choices?.map(({ path, values }) => ({ path, ...values[0] })) ?? null;
  printError(
    `--set ${many.path}: expected one value; to compare several, use \`sweep\`, and for a list, add [brackets]`,
  );
  return null;
}
