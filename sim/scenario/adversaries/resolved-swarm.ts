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
  /** The bounds that the scenario file sets. Only these restrict `fuzz`. Defaults to all. */
  readonly named?: readonly ('kinds' | 'most' | 'fromUs' | 'untilUs' | 'malice' | 'orders')[];
  /** The indexes of the scenario's generated faults, adversaries and orders. `fuzz` replaces them. */
  readonly generated?: {
    readonly faults: readonly number[];
    readonly malice: readonly number[];
    readonly orders: readonly number[];
  };
}
