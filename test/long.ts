/** A test that takes too long for `npm test`, and stands beside those whose setting it shares. `npm run test:long` runs it, by cases.long.ts. */
export function itLong(title: string, test: (this: Mocha.Context) => void | Promise<void>): void {
  if (process.env['ALL_CASES'] !== undefined) it(title, test).timeout(300_000);
}
