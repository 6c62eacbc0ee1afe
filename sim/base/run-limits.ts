import type { ResolvedScenario } from '../scenario/resolved.ts';

/**
 * Whether a run comes to an end is told by what it does, never by how long it takes: on a machine that is busy with other things
 * every run takes longer. A run that goes on and on has too many events; one of which a single step never returns takes
 * processor time without another step.
 */

/** By how many nodes are simulated for how long. Shipped scenarios have 8 to 30 events per second of a node under storms. */
const EVENTS_PER_NODE_SECOND = 500;

/** So that short runs have room for a start. */
const LEAST_EVENTS = 100_000;

/** What a thread may spend between two steps of nodes, ms of the processor's own time. Steps take well below 1 ms. */
export const STEP_CPU_MS = 20_000;

/** How many events a run may have before it counts as one without an end. */
export function eventBudgetOf({ nodes, durationUs }: ResolvedScenario): number {
  const nodeSeconds = (nodes.length * durationUs) / 1_000_000;
  return LEAST_EVENTS + Math.ceil(EVENTS_PER_NODE_SECOND * nodeSeconds);
}

/** A run has had more events than it may. */
export class BudgetExceeded extends Error {
  override readonly name = 'BudgetExceeded';
}

/** No run is longer than its scenario by more than this: so long it goes on for what is still owed after a storm. */
export const MOST_LONGER_US = 120_000_000;
