/** The marker of slow tests. `long-selection.ts` decides whether they run. */

const marked = new WeakSet<Mocha.Test | Mocha.Suite>();

/** Defines a slow test, which is deferred to `npm run test:long`. It must not depend on other tests having run. */
export function itLong(title: string, body: (this: Mocha.Context) => void | Promise<void>): Mocha.Test {
  const test = it(title, body);
  marked.add(test);
  return test.timeout(Math.max(test.timeout(), 300_000));
}

/** Defines a suite in which every test is slow. */
export function describeLong(title: string, body: (this: Mocha.Suite) => void): Mocha.Suite {
  const suite = describe(title, body);
  marked.add(suite);
  return suite;
}

export function isLong(test: Mocha.Test | Mocha.Suite): boolean {
  return marked.has(test) || (test.parent !== undefined && isLong(test.parent));
}
