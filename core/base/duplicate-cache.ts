import type { Peer } from '../kernel/peers.ts';
import type { Now } from '../kernel/time.ts';
import { answerBody, refusedShape } from '../schema/kinds.ts';
import type { Parameters } from '../schema/parameters.ts';
import { RequestTable } from '../kernel/request-table.ts';
import { agentStateShape } from '../schema/agent-plan.ts';
import type { Outcome } from './request-outcome.ts';
import { integer, list, optional, own, peer, record, shared, type Of } from '../kernel/shape.ts';

const MAX_ASKERS = 8;

/** The outcome of a request, cached to answer duplicates (R5.3-3). Entries are immutable. */
const cachedOutcomeShape = shared(
  record({
    key: integer,
    origin: peer,
    originBoot: integer,
    n: integer,
    /** The callers that may receive this outcome again. */
    askers: list(peer, MAX_ASKERS),
    answer: optional(shared(answerBody)),
    refused: optional(shared(refusedShape)),
    agent: optional(shared(agentStateShape)),
    /** The attempt that received the stream, if one began. Only that attempt gets the cached outcome (R5.3-5). */
    streamAttempt: optional(integer),
  }),
);
export type CachedOutcome = Of<typeof cachedOutcomeShape>;

export const duplicateCacheShape = own(() => new RequestTable(cachedOutcomeShape));
export type DuplicateCache = RequestTable<CachedOutcome>;

export function createDuplicateCache(): DuplicateCache {
  return new RequestTable(cachedOutcomeShape);
}

interface RequestId {
  readonly origin: Peer;
  readonly originBoot: number;
  readonly n: number;
}

/** Caches an outcome for `rememberUs` + `extraUs`, evicting the oldest if full. A later outcome never replaces the first one. */
export function cacheOutcome(
  cache: DuplicateCache,
  now: Now,
  { maxRemembered, rememberUs }: Parameters,
  { origin, originBoot, n }: RequestId,
  asker: Peer,
  { answer, refused, agent }: Outcome,
  streamAttempt: number | null = null,
  extraUs = 0,
): void {
  removeExpired(cache, now);
  if (maxRemembered === 0) return;
  const dueUs = now.monoUs + rememberUs + extraUs;
  const known = cache.get(origin, originBoot, n);
  if (known === undefined) {
    if (cache.size >= maxRemembered) cache.delete(cache.first()!);
    const key = cache.takeKey();
    cache.add({ key, origin, originBoot, n, askers: [asker], answer, refused, agent, streamAttempt }, dueUs);
  } else if (known.askers.length < MAX_ASKERS && !known.askers.includes(asker)) {
    cache.delete(known);
    cache.add({ ...known, askers: [...known.askers, asker] }, dueUs);
  }
}

export function findCachedOutcome(
  cache: DuplicateCache,
  now: Now,
  { origin, originBoot, n }: RequestId,
): CachedOutcome | undefined {
  removeExpired(cache, now);
  return cache.get(origin, originBoot, n);
}

/** Expired entries are removed on each lookup and insertion, so no timer is needed. */
function removeExpired(cache: DuplicateCache, now: Now): void {
  for (let due = cache.firstDue(now.monoUs); due !== undefined; due = cache.firstDue(now.monoUs)) {
    cache.delete(due);
  }
}
