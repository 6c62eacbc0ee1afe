import { integer, list, record, text, type Of } from '../kernel/shape.ts';
import type { Now } from '../kernel/time.ts';
import { refusal, type Outcome } from '../base/request-outcome.ts';
import { OVERLOADED, REJECTED_NOT_SOONER } from '../schema/outcomes.ts';
import { LIFELINE, priorityShape, type Priority } from '../schema/priority.ts';
import type { RequestSpec } from '../schema/request-spec.ts';
import type { Search } from './search-state.ts';
import { estimateRetryUs } from './stages.ts';
import { because } from '../wording/reason.ts';

/**
 * Load shedding: after a request finds no capacity, a gateway briefly refuses similar requests of equal or lower
 * priority, until capacity is expected again. Lifeline requests are never shed.
 */
const fullShape = record({ what: text(4_096), priority: priorityShape, untilUs: integer });
const MAX_FULL = 64;
export const overloadCacheShape = list(fullShape, MAX_FULL);
export type OverloadCache = Of<typeof overloadCacheShape>;

/** Returns a key that is equal for requests with the same eligible nodes. */
function sheddingKeyOf({ model, minTrust, allowedRegions }: RequestSpec): string {
  return `${model} ${minTrust} ${allowedRegions.join(' ')}`;
}

export function findShedRefusal(
  full: OverloadCache | null,
  { monoUs }: Now,
  spec: RequestSpec,
  priority: Priority | null,
): Outcome | null {
  if (full === null || priority === null || priority === LIFELINE) return null;
  const what = sheddingKeyOf(spec);
  const found = full.find((one) => one.what === what && one.priority <= priority && monoUs < one.untilUs);
  if (found === undefined) return null;
  return refusal(OVERLOADED, because('load-shed'), [], found.untilUs - monoUs);
}

/** Records that a search found no capacity. Returns the updated list. */
export function recordOverload(
  full: OverloadCache | null,
  { monoUs }: Now,
  search: Search,
): OverloadCache | null {
  const { priority, want } = search;
  const untilUs = monoUs + estimateRetryUs(search);
  if (priority === null || untilUs === monoUs) return full;
  // An agent or a request with pods may have hit a full disk, which says nothing about the capacity for others.
  if (search.plan !== null || want.pods.length > 0) return full;
  // A node that was too slow for this deadline may have room for a request with a longer one.
  if (search.struck.some(({ reason }) => reason === REJECTED_NOT_SOONER)) return full;
  const what = sheddingKeyOf(want);
  const others = (full ?? []).filter((one) => one.what !== what && monoUs < one.untilUs);
  return [...others.slice(1 - MAX_FULL), { what, priority, untilUs }];
}
