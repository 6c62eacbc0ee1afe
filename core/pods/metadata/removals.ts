/**
 * Pod hosts that the operators have removed by vote (R6.1-3, R6.2-2). A removed host stays on the list of known hosts,
 * because its disk may still hold pods and the decision may lapse. The removal has three effects:
 *
 * - Deletions stop waiting for the host, and end with a qualified certificate that names it (confirmations.ts).
 * - The host is retired, which means that it no longer counts towards the size of a majority.
 * - If the host is readmitted, it stays in quarantine until it has the tombstones that it missed.
 *
 * The first two effects also apply to a host that has left, or a cluster could not outlive its first hosts (R5.1-3).
 */
import type { Peer } from '../../kernel/peers.ts';
import type { Now } from '../../kernel/time.ts';
import { hasDeparted } from '../../membership/members.ts';
import { MAX_KNOWN_HOSTS, type Leased } from '../../schema/pod-records.ts';
import { isRemoved } from '../../trust/genesis.ts';
import type { Node, Step } from '../node.ts';
import type { PeerHosts, PodHost, Removals } from '../base/state.ts';
import { beginQuarantine, markChanged } from './absence.ts';

export function isRemovedHost(node: Node, peer: Peer): boolean {
  return isRemoved(node.config.genesis, peer) || hasDeparted(node, peer);
}

/** Returns when the latest removal of a node took effect, even if it was readmitted since. 0 if it was never removed. */
function removedWallUsOf({ config }: Node, peer: Peer): number {
  return config.decided?.removals.get(peer) ?? 0;
}

/** Returns the hosts among which a majority is counted. */
export function countedHosts(node: Node, { circle, removals }: PodHost): readonly Peer[] {
  if (removals === null) return circle;
  return circle.filter((peer) => !(removals.retired.includes(peer) && isRemovedHost(node, peer)));
}

export function removalsOf(pods: PodHost): Removals {
  return (pods.removals ??= { retired: [], ownWallUs: 0, pending: [], agreed: [] });
}

/** Quarantines this host once for each decision that removed it. Call it before anything that may serve a replica. */
export function watchOwnRemoval(step: Step, pods: PodHost): void {
  const removedWallUs = removedWallUsOf(step.node, step.node.self);
  if (removedWallUs <= (pods.removals?.ownWallUs ?? 0)) return;
  removalsOf(pods).ownWallUs = removedWallUs;
  beginQuarantine(step, pods);
}

/**
 * Retires the removed hosts once every remaining host has confirmed the removals and its metadata is on disk here. An
 * earlier switch would be unsafe. A smaller majority could miss a policy that a removed host helped to confirm, and a
 * host that is unaware of the removal could still get a lease from the removed host.
 */
export function retireHosts(node: Node, pods: PodHost, now: Now): void {
  const removed = pods.circle.filter((peer) => peer !== node.self && isRemovedHost(node, peer));
  if (removed.length === 0 && pods.removals === null) return;
  const removals = removalsOf(pods);
  const retired = removals.retired.filter((peer) => removed.includes(peer));
  const pending = removed.filter((peer) => !retired.includes(peer));
  if (pending.some((peer) => !removals.pending.includes(peer))) removals.agreed = [];
  const isAgreed =
    pending.length > 0 &&
    now.monoUs >= pods.readyUs &&
    [...pods.circle, ...pods.unheard].every(
      (peer) => peer === node.self || isRemovedHost(node, peer) || removals.agreed.includes(peer),
    ) &&
    [...pods.entries.values()].every(({ lawSeq, storedLawSeq }) => storedLawSeq >= lawSeq);
  if (isAgreed || retired.length < removals.retired.length) markChanged(pods, now);
  removals.retired = isAgreed ? removed : retired;
  removals.pending = isAgreed ? [] : pending;
}

/** Retires the hosts that had left before this host learned of them. They never counted towards its majorities. */
export function retireUnknownHosts(node: Node, pods: PodHost, reported: readonly Peer[]): void {
  const unknown = reported.filter((peer) => !pods.circle.includes(peer) && hasDeparted(node, peer));
  if (unknown.length === 0) return;
  const removals = removalsOf(pods);
  removals.retired = [...new Set([...removals.retired, ...unknown])].slice(0, MAX_KNOWN_HOSTS);
}

/** Counts a complete lease reply towards the retirement, if its sender knows of all pending removals. */
export function noteAgreement({ removals }: PodHost, peer: Peer, { removed }: Leased): void {
  if (removals === null || removals.pending.length === 0 || removals.agreed.includes(peer)) return;
  if (removals.pending.every((one) => removed?.includes(one) === true)) removals.agreed.push(peer);
}

/** Returns true if a lease reply comes from a readmitted host that has not yet learned that it was removed. */
export function isUnawareOfRemoval(node: Node, peer: Peer, { removedWallUs }: Leased): boolean {
  return (removedWallUs ?? 0) < removedWallUsOf(node, peer);
}

/** Makes a gateway forget the hosts that it has not heard from since their removal, so that it sends them no requests. */
export function forgetRemovedHosts(node: Node, peerHosts: PeerHosts, now: Now): void {
  for (const [peer, peerHost] of peerHosts) {
    const removedWallUs = removedWallUsOf(node, peer);
    const heardWallUs = now.wallUs - (now.monoUs - peerHost.heardUs);
    if (removedWallUs > 0 && heardWallUs < removedWallUs) peerHost.region = '';
  }
}
