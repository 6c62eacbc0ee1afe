/** True under `npm run test:long`, where cases.long.ts sets ALL_CASES. */

const isThorough = (): boolean => process.env['ALL_CASES'] !== undefined;

/** Defines a slow test that runs only under `npm run test:long`, but can share a file with quick tests. */
export function itLong(title: string, test: (this: Mocha.Context) => void | Promise<void>): void {
  if (isThorough()) it(title, test).timeout(300_000);
}

/** Returns the number of cases or seeds to run: a quarter under `npm test`, and all under `npm run test:long`. */
export function caseCount(cases: number): number {
  return isThorough() ? cases : Math.ceil(cases / 4);
}
