/** What `npm test` leaves to `npm run test:long`, which does it by cases.long.ts. */

const isThorough = (): boolean => process.env['ALL_CASES'] !== undefined;

/** A test that takes too long for `npm test`, and stands beside those whose setting it shares. */
export function itLong(title: string, test: (this: Mocha.Context) => void | Promise<void>): void {
  if (isThorough()) it(title, test).timeout(300_000);
}

/** How many of so many cases or seeds to try: each change is tried with the first quarter. */
export function shareOf(cases: number): number {
  return isThorough() ? cases : Math.ceil(cases / 4);
}
