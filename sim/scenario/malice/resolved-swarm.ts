import type { FaultKind } from '../faults/resolved-faults.ts';

/** Bounds for random fault generation. The output is a list of ordinary faults, adversaries and orders. */
export interface ResolvedSwarm {
  /** Each seed disables about half of these kinds. */
  readonly kinds: readonly FaultKind[];
  /** Maximum number of faults. */
  readonly most: number;
  /** All faults start and end within this interval. */
  readonly fromUs: number;
  readonly untilUs: number;
  /** Maximum number of adversaries. */
  readonly malice: number;
  /** Maximum number of orders. Defaults to 0. */
  readonly orders?: number;
}
