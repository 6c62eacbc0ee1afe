/** True under `npm run test:long`, and in a stage that runs all cases. */
const isThorough = (): boolean => process.env['ALL_CASES'] !== undefined;

/** Defines a slow test that runs only if ALL_CASES is set, but can share a file with quick tests. */
export function itLong(title: string, test: (this: Mocha.Context) => void | Promise<void>): void {
  if (!isThorough()) return;
  const defined = it(title, test);
  defined.timeout(Math.max(defined.timeout(), 300_000));
}

/** Like `itLong`, for a whole suite. */
export function describeLong(title: string, suite: (this: Mocha.Suite) => void): void {
  if (isThorough()) describe(title, suite);
}

/** Returns the number of cases or seeds to run: all if ALL_CASES is set, and otherwise a quarter. */
export function caseCount(cases: number): number {
  return isThorough() ? cases : Math.ceil(cases / 4);
}
