import { integer, list, peer, record, text, type Of } from '../kernel/shape.ts';
import type { Now } from '../kernel/time.ts';
import { refusal, type Outcome } from '../base/request-outcome.ts';
import { OVERLOADED, REJECTED_NOT_SOONER } from '../schema/outcomes.ts';
import { LIFELINE, priorityShape, slotsFor } from '../schema/priority.ts';
import type { RequestSpec } from '../schema/request-spec.ts';
import { exceedsPromptShare, exceedsShare, shareOf, type Claim } from '../schema/shares.ts';
import type { Node } from './node.ts';
import type { Search, Searcher } from './search-state.ts';
import { estimateRetryUs } from './stages.ts';
import { because } from '../wording/reason.ts';

/**
 * Load shedding: after a request finds no capacity, a gateway briefly refuses its member's similar requests of equal or
 * lower priority, until capacity is expected again. Lifeline requests are never shed. Neither are other members' requests,
 * which may displace a heavier backlog (R2-13).
 */
const fullShape = record({ what: text(4_096), share: peer, priority: priorityShape, untilUs: integer });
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
  claim: Claim,
): Outcome | null {
  const { priority } = claim;
  if (full === null || priority === null || priority === LIFELINE) return null;
  const what = sheddingKeyOf(spec);
  const found = full.find(
    (one) =>
      one.what === what && one.share === shareOf(claim) && one.priority <= priority && monoUs < one.untilUs,
  );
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
  if (search.rejected.some(({ reason }) => reason === REJECTED_NOT_SOONER)) return full;
  const what = sheddingKeyOf(want);
  const share = shareOf(search);
  const others = (full ?? []).filter(
    (one) => (one.what !== what || one.share !== share) && monoUs < one.untilUs,
  );
  return [...others.slice(1 - MAX_FULL), { what, share, priority, untilUs }];
}

/** Returns a refusal if a new request's member has their share of a gateway's or bridge's table or memory (R2-13). */
export function findShareRefusal(
  { config }: Node,
  { searches }: Searcher,
  spec: RequestSpec,
  claim: Claim,
): Outcome | null {
  const held = searches.of(claim.origin).length;
  const free = slotsFor(claim.priority, config.parameters.maxSearches) - searches.size;
  // A full table has a reason of its own.
  if (held === 0 || free <= 0) return null;
  const isUsed = exceedsShare(held, free) || exceedsPromptShare(searches.entries(), claim, spec);
  return isUsed ? refusal(OVERLOADED, because('share-used'), []) : null;
}
