/** Tells the two causes of the verdict `violated` apart: a violated invariant, and a missed expectation. */
import { sumOf } from './arithmetic.ts';

export interface CheckedRun {
  /** The counts of a message-level run. */
  readonly invariants?: Readonly<Record<string, { readonly violated: number }>>;
  /** The total of an aggregate run, or of a run in a study. */
  readonly violations?: number;
}

/** Returns the number of failed checks of invariants, or undefined if the run did not record it. */
export function countViolations({ invariants, violations }: CheckedRun): number | undefined {
  return invariants === undefined ? violations : sumOf(Object.values(invariants), ({ violated }) => violated);
}
