import type { ResolvedScenario } from '../scenario/resolved.ts';

/** Limits that detect runaway simulations. They count events and CPU time, because elapsed time depends on the host's load. */

/** Event budget per node and simulated second. The bundled scenarios use 8 to 30 under random faults. */
const EVENTS_PER_NODE_SECOND = 500;

/** Allowance for start-up in short runs. */
const MIN_EVENTS = 100_000;

/** CPU time limit for one node step, which detects infinite loops. A normal step takes well under 1 ms. */
export const STEP_CPU_MS = 20_000;

/** Returns the number of events after which a run is considered non-terminating. */
export function eventBudgetOf({ nodes, durationUs }: ResolvedScenario): number {
  const nodeSeconds = (nodes.length * durationUs) / 1_000_000;
  return MIN_EVENTS + Math.ceil(EVENTS_PER_NODE_SECOND * nodeSeconds);
}

export class BudgetExceeded extends Error {
  override readonly name = 'BudgetExceeded';
}

/** The time that the final audit and every started operation get. The slowest repair, of usage records, needs four minutes. */
export const RECOVERY_DEADLINE_US = 300_000_000;

/** The longest that a run continues past its scenario's duration while it waits for recovery. */
export const MAX_OVERRUN_US = RECOVERY_DEADLINE_US + 60_000_000;
