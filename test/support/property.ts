import fc from 'fast-check';
import { caseCount } from './long.ts';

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
    { seed, numRuns: Math.max(caseCount(runs), Math.min(runs, FEWEST)) },
  );
  if (sent * 2 < ran)
    throw new Error(`the premise held in ${sent} of ${ran} cases: this law has hardly been tested`);
}

/** Declares a mocha test for one property. */
export function itProperty<T>(
  title: string,
  cases: fc.Arbitrary<T>,
  check: (value: T) => boolean,
  options: PropertyOptions,
): void {
  it(title, () => checkProperty(cases, check, options));
}
