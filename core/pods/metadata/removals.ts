/**
 * Pod hosts that the operators have removed by vote (R6.1-3, R6.2-2). A removed host stays on the list of known hosts,
 * because its disk may still hold pods and the decision may lapse. The removal has three effects:
 *
 * - Deletions stop waiting for the host, and end with a qualified certificate that names it (confirmations.ts).
 * - A majority of the hosts retires it, after which it no longer counts (core/majority/).
 * - If the host is readmitted, it stays in quarantine until it has the tombstones that it missed.
 *
 * The first two effects also apply to a host that has left, or a cluster could not outlive its first hosts (R5.1-3).
 */
import type { Peer } from '../../kernel/peers.ts';
import type { Now } from '../../kernel/time.ts';
import { hasDeparted } from '../../membership/members.ts';
import type { Leased } from '../../schema/pod-records.ts';
import { isRemoved } from '../../trust/genesis.ts';
import type { Node, Step } from '../node.ts';
import type { PeerHosts, PodHost, Removals } from '../base/state.ts';
import { beginQuarantine } from './absence.ts';

export function isRemovedHost(node: Node, peer: Peer): boolean {
  return isRemoved(node.config.genesis, peer) || hasDeparted(node, peer);
}

/** Returns when the latest removal of a node took effect, even if it was readmitted since. 0 if it was never removed. */
function removedWallUsOf({ config }: Node, peer: Peer): number {
  return config.decided?.removals.get(peer) ?? 0;
}

export function removalsOf(pods: PodHost): Removals {
  return (pods.removals ??= { retired: [], ownWallUs: 0 });
}

/** Quarantines this host once for each decision that removed it. Call it before anything that may serve a replica. */
export function watchOwnRemoval(step: Step, pods: PodHost): void {
  const removedWallUs = removedWallUsOf(step.node, step.node.self);
  if (removedWallUs <= (pods.removals?.ownWallUs ?? 0)) return;
  removalsOf(pods).ownWallUs = removedWallUs;
  beginQuarantine(step, pods);
}

/** Returns true if a lease reply comes from a readmitted host that has not yet learned that it was removed. */
export function isUnawareOfRemoval(node: Node, peer: Peer, { removedWallUs }: Leased): boolean {
  return (removedWallUs ?? 0) < removedWallUsOf(node, peer);
}

/** Makes a gateway forget the hosts that it has not heard from since their removal, so that it sends them no requests. */
export function forgetRemovedHosts(node: Node, peerHosts: PeerHosts, now: Now): void {
  for (const [peer, peerHost] of peerHosts) {
    const removedWallUs = removedWallUsOf(node, peer);
    const receivedWallUs = now.wallUs - (now.monoUs - peerHost.heardUs);
    if (removedWallUs > 0 && receivedWallUs < removedWallUs) peerHost.region = '';
  }
}
