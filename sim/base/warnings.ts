/** The remarks that a run makes about itself. The type of each says what it means for the figures. */
import type { LengthAdvice } from './run-times.ts';

/**
 * - `note`: an assumption, an estimate, or input that cannot change the figures.
 * - `result`: something that the run found, such as overload, a memory limit or the end of a chosen excerpt.
 * - `invalid`: the figures do not answer the scenario's question, so the run cannot pass.
 */
export type WarningType = 'note' | 'result' | 'invalid';

export interface Warning {
  readonly type: WarningType;
  /** A stable name for the cause, e.g. `too-short`. */
  readonly kind: string;
  readonly text: string;
  /** Times that are long enough. Present if the kind is `too-short`. */
  readonly advice?: LengthAdvice;
}

interface Judged<V> {
  readonly verdict: V;
  readonly reasons: readonly string[];
}

/** Turns `pass` into `unknown` if a warning makes the figures invalid. Its text becomes the reason. */
export function withholdPass<V extends string>(
  judged: Judged<V>,
  warnings: readonly Warning[],
): Judged<V | 'unknown'> {
  const reasons = warnings.filter(({ type }) => type === 'invalid').map(({ text }) => text);
  return judged.verdict === 'pass' && reasons.length > 0 ? { verdict: 'unknown', reasons } : judged;
}
