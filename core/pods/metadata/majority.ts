/** Applies `core/majority/` to pod hosts: which hosts are known, when they found a set, and when they are a majority. */
import type { Peer } from '../../kernel/peers.ts';
import type { Now } from '../../kernel/time.ts';
import { formsMajority, hasLostDisk, isGoneHost, type HostView } from '../../majority/counting.ts';
import { hostsIn } from '../../majority/host-set.ts';
import { foundSet, reconfigure, startMajority } from '../../majority/reconfiguration.ts';
import { hasSentAll } from '../../majority/state.ts';
import { isStarted, membersOf } from '../../membership/members.ts';
import type { PodHost } from '../base/state.ts';
import type { Node, Step } from '../node.ts';
import { isRemovedHost } from './removals.ts';

/** Returns true for a majority of the pod hosts. A removed host never contributes to one. */
export function isMajority(node: Node, pods: PodHost, hosts: readonly Peer[]): boolean {
  const admitted = hosts.filter((peer) => !isRemovedHost(node, peer));
  return formsMajority(node, pods.majority, admitted);
}

export function startPodMajority(step: Step, pods: PodHost): void {
  const hasPast = step.node.manifestVersion > 1 && pods.seenWallUs > 0;
  const counted = pods.knownHosts.filter((peer) => pods.removals?.retired.includes(peer) !== true);
  startMajority(step, pods.majority, hasPast ? counted : null);
}

export function viewPodHosts(node: Node, pods: PodHost, now: Now): HostView {
  return { known: possibleHosts(node, pods), reached: reachedHosts(node, pods, now) };
}

export function reachedHosts(node: Node, { peerHosts, majority }: PodHost, now: Now): Peer[] {
  const reached = [node.self];
  for (const [peer, { heardUs }] of peerHosts) {
    const isRecent = now.monoUs < heardUs + node.config.parameters.podLeaseUs;
    if (isRecent && hasSentAll(majority, peer) && !isGoneHost(node, majority, peer)) reached.push(peer);
  }
  return reached;
}

/** Returns every node that may be a pod host. If neither a board nor a member lists them, any seed may be one. */
export function possibleHosts(
  node: Node,
  { knownHosts, absent, unheard: silent, majority }: PodHost,
): Peer[] {
  const { podHosts = [] } = node.config;
  const isInformed = podHosts.includes(node.self) || (node.membership?.table.liveCount ?? 0) > 1;
  const hosts = [
    ...knownHosts,
    ...absent,
    ...membersOf(node, 'pod-host'),
    ...podHosts,
    ...(isInformed ? [] : silent),
  ];
  return [...new Set(hosts)].filter((peer) => !isGoneHost(node, majority, peer));
}

export function reconfigurePodHosts(step: Step, pods: PodHost): void {
  const { node, now } = step;
  if (!isStarted(node)) return;
  if (now.monoUs >= pods.readyUs && mayFound(node, pods))
    foundSet(step, pods.majority, possibleHosts(node, pods));
  reconfigure(step, pods.majority, reachedHosts(node, pods, now), () =>
    [...pods.entries.values()].every(
      ({ metadataSeq, storedMetadataSeq }) => storedMetadataSeq >= metadataSeq,
    ),
  );
}

/**
 * A new disk cannot be told from a wiped one, so a majority of empty hosts proves nothing. Hosts found a set only when
 * all of them have reported that they have none. A restored sole host also starts again, because it has no other source.
 */
function mayFound(node: Node, pods: PodHost): boolean {
  const { majority } = pods;
  const { set } = majority.current;
  if (set === null)
    return possibleHosts(node, pods).every((peer) => peer === node.self || hasSentAll(majority, peer));
  return (
    hasLostDisk(node, majority, node.self) &&
    hostsIn(set).length === 1 &&
    possibleHosts(node, pods).length === 1
  );
}
