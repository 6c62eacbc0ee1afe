/**
 * Routes a large replica so that it leaves its primary's site once. The primary offers it to one remote host at a time,
 * and a later receiver pulls it from the nearest holder. Both fall back to the direct route when there is no progress.
 */
import type { Peer } from '../../kernel/peers.ts';
import { SECOND_US, type Now } from '../../kernel/time.ts';
import type { Version } from '../../schema/pod-version.ts';
import { BULK_BYTES, isRemote, nearestFirst } from '../base/distance.ts';
import { holdersFor, isAlive, type PlacementHost } from '../base/placement.ts';
import { bytesOf, type PodEntry, type PodHost } from '../base/state.ts';
import type { Node } from '../node.ts';

/** A receiver reports progress about once a second while an owner waits. After this silence, the next host is offered the replica. */
const TURN_US = 2.5 * SECOND_US;

function isPrimaryOf(versions: readonly Version[], host: Peer): boolean {
  return versions.some(({ dot }) => dot.host === host);
}

/** Returns true if this host offers the replica to one remote host at a time. */
export function sendsInTurn({ self }: Node, { copy }: PodEntry): boolean {
  return bytesOf(copy) > BULK_BYTES && isPrimaryOf(copy!.versions, self);
}

/** Returns true if a remote host's first offer should wait, because one of the `earlier` hosts is taking the replica. */
export function awaitsTurn(
  node: Node,
  { others }: PodEntry,
  now: Now,
  host: Peer,
  earlier: readonly PlacementHost[],
): boolean {
  // `idleUs` is the time of an unacknowledged offer, or of the progress that was last reported for it.
  const progressUsOf = (peer: Peer): number => others.get(peer)?.idleUs ?? 0;
  const isTaking = ({ peer }: PlacementHost): boolean =>
    isAlive(node, peer) && progressUsOf(peer) > 0 && now.monoUs - progressUsOf(peer) < TURN_US;
  return isRemote(node, host) && progressUsOf(host) === 0 && earlier.some(isTaking);
}

/** Returns the holder to ask for the chunks that `source` has offered. It may turn out to lack them. */
export function nearestSupplier(
  node: Node,
  pods: PodHost,
  entry: PodEntry,
  now: Now,
  source: Peer,
  versions: readonly Version[],
): Peer {
  // A leaving host measures its handover by the bytes that it sends.
  if (!isRemote(node, source) || pods.peerHosts.get(source)?.isLeaving === true) return source;
  const holders = holdersFor(node, pods, entry, now).filter(
    ({ peer }) => peer !== node.self && isAlive(node, peer),
  );
  // Among equally near hosts the primary comes last, because it has sent the bytes once already.
  const hosts = [{ peer: source }, ...holders].sort(
    (one, other) => Number(isPrimaryOf(versions, one.peer)) - Number(isPrimaryOf(versions, other.peer)),
  );
  return nearestFirst(node, hosts)[0].peer;
}
