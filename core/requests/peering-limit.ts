/**
 * A peering's limit on concurrent requests, and its division between the other cluster's members (R2-13).
 *
 * A bridge cannot tell whether a request has begun to run, so it evicts none. Instead, a lighter member's request waits
 * at the bridge for the next free place. A waiting request is an inward search that has made no attempt.
 */
import { peeredKeys, type Agreements } from '../peering/agreements.ts';
import { recordOf } from '../peering/cluster-directory.ts';
import { sideOf } from '../peering/peering.ts';
import { orderOf, slotsFor, type Priority } from '../schema/priority.ts';
import { countByShare, type Claim } from '../schema/shares.ts';
import type { Bridge } from './bridge.ts';
import type { Search } from './search-state.ts';

/** Returns the genesis hash of the peered cluster with this name, or null. */
export function findPeeredNamed(agreements: Agreements, name: string | undefined): string | null {
  const isNamed = (key: string): boolean => sideOf(agreements.held.get(key)!.peering, key)!.cluster === name;
  return peeredKeys(agreements).find(isNamed) ?? null;
}

/** Returns true if a cluster has reached this bridge's even share of the peering's in-flight limit. */
export function isAtLimit(bridge: Bridge, cluster: string, priority: Priority | null): boolean {
  const { agreements, directory, sessions } = bridge;
  const genesis =
    sessions.sessions.find((one) => one.cluster === cluster)?.genesis ??
    findPeeredNamed(agreements, cluster) ??
    '';
  const maxInFlight = agreements.held.get(genesis)?.peering.maxInFlight ?? 0;
  if (maxInFlight === 0) return false;
  const share = Math.max(
    1,
    Math.floor(maxInFlight / Math.max(1, recordOf(directory, agreements.own)?.bridges.length ?? 1)),
  );
  return searchesOf(bridge, cluster).filter(hasPlace).length >= slotsFor(priority, share);
}

/** Returns true if a request beyond the limit may wait: a heavier member holds places, and one round will serve it. */
export function mayWaitForPlace(bridge: Bridge, cluster: string, added: Claim): boolean {
  const all = searchesOf(bridge, cluster);
  const active = all.filter(hasPlace);
  const order = orderOf(added.priority);
  const ahead = all.filter((one) => !hasPlace(one) && orderOf(one.priority) <= order);
  const own = countByShare(all)(added);
  const placesOf = countByShare(active);
  return (
    ahead.length < active.length &&
    active.some((one) => orderOf(one.priority) >= order && placesOf(one) > own)
  );
}

/** Returns the waiting search that gets a free place, or null: by priority, then by its member's places, then by arrival. */
export function findNextWaiting(bridge: Bridge, cluster: string): Search | null {
  const all = searchesOf(bridge, cluster);
  const waiting = all.filter((one) => !hasPlace(one));
  if (waiting.length === 0) return null;
  const placesOf = countByShare(all.filter(hasPlace));
  const next = waiting.reduce((best, one) =>
    (orderOf(one.priority) - orderOf(best.priority) || placesOf(one) - placesOf(best)) < 0 ? one : best,
  );
  return isAtLimit(bridge, cluster, next.priority) ? null : next;
}

export function hasPlace({ attempt }: Search): boolean {
  return attempt > 0;
}

/** Selects by cluster, because a request outlasts the session of a bridge that has left. */
function searchesOf({ inward }: Bridge, cluster: string): Search[] {
  return inward.searches.entries().filter(({ path }) => path[0] === cluster);
}
