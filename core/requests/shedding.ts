import { integer, list, record, text, type Of } from '../kernel/shape.ts';
import type { Now } from '../kernel/time.ts';
import { refusal, type Outcome } from '../base/request-outcome.ts';
import { OVERLOADED } from '../schema/outcomes.ts';
import { LIFELINE, priorityShape, type Priority } from '../schema/priority.ts';
import type { RequestSpec } from '../schema/request-spec.ts';
import type { Search } from './search-state.ts';
import { roomAfterUs } from './stages.ts';

/**
 * What a gateway has found full of late. Where requests have priorities it refuses those at once that are no better protected than the one
 * that found no room, until somebody may have some. Lifelines are always tried.
 */
const fullShape = record({ what: text(4_096), priority: priorityShape, untilUs: integer });
const MAX_FULL = 64;
export const fullPlacesShape = list(fullShape, MAX_FULL);
export type FullPlaces = Of<typeof fullPlacesShape>;

/** Requests that the same nodes can answer. */
function whatOf({ model, minTrust, allowedRegions }: RequestSpec): string {
  return `${model} ${minTrust} ${allowedRegions.join(' ')}`;
}

export function findFull(
  full: FullPlaces | null,
  { monoUs }: Now,
  spec: RequestSpec,
  priority: Priority | null,
): Outcome | null {
  if (full === null || priority === null || priority === LIFELINE) return null;
  const what = whatOf(spec);
  const found = full.find((one) => one.what === what && one.priority <= priority && monoUs < one.untilUs);
  if (found === undefined) return null;
  return refusal(OVERLOADED, 'others that are more protected take all there is', [], found.untilUs - monoUs);
}

/** A search has ended with nobody having room. Returns what the gateway knows from now on. */
export function noteFull(full: FullPlaces | null, { monoUs }: Now, search: Search): FullPlaces | null {
  const { priority, want } = search;
  const untilUs = monoUs + roomAfterUs(search);
  if (priority === null || untilUs === monoUs) return full;
  // An agent, or what is asked with pods, may have found a disk full: that says nothing of room for others.
  if (search.plan !== null || want.pods.length > 0) return full;
  const what = whatOf(want);
  const others = (full ?? []).filter((one) => one.what !== what && monoUs < one.untilUs);
  return [...others.slice(1 - MAX_FULL), { what, priority, untilUs }];
}
