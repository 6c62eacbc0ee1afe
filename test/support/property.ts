import fc from 'fast-check';
import { itLong } from './long.ts';
import { testSeed } from './seeds.ts';

export interface PropertyOptions {
  /** A fixed seed, which makes failures reproducible. */
  readonly seed: number;
  readonly runs: number;
}

/** Minimum number of cases needed to estimate how often a premise holds. */
const FEWEST = 20;

/**
 * Checks a property on random cases. `check` returns false for a case that does not meet the property's
 * premise. The test fails if more than half of the cases are vacuous in this way.
 */
export function checkProperty<T>(
  cases: fc.Arbitrary<T>,
  check: (value: T) => boolean,
  { seed, runs }: PropertyOptions,
): void {
  let sent = 0;
  let ran = 0;
  fc.assert(
    fc.property(cases, (value) => {
      ran++;
      if (check(value)) sent++;
    }),
    { seed: testSeed(seed), numRuns: runs },
  );
  if (sent * 2 < ran)
    throw new Error(`the premise held in ${sent} of ${ran} cases: this law has hardly been tested`);
}

/** Defines a test with a quarter of the cases, but at least `fewest`, and a long test with all of them. */
export function itWithCases(
  title: string,
  cases: number,
  body: (cases: number) => void | Promise<void>,
  fewest = 1,
): void {
  const quickCases = Math.min(cases, Math.max(Math.ceil(cases / 4), fewest));
  it(title, () => body(quickCases));
  if (quickCases < cases) itLong(`${title} (all cases)`, () => body(cases));
}

/** Defines the tests of one property, as `itWithCases` does. */
export function itProperty<T>(
  title: string,
  cases: fc.Arbitrary<T>,
  check: (value: T) => boolean,
  { seed, runs }: PropertyOptions,
): void {
  itWithCases(title, runs, (count) => checkProperty(cases, check, { seed, runs: count }), FEWEST);
}
