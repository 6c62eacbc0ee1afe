/**
 * Tracks which pod hosts run release 0.5.0 or earlier. Such a host counts tombstones against `maxPods`, and gets no lease
 * once another host has a record that it cannot store. The other hosts therefore keep to its limit (pod-limits.ts).
 *
 * Every lease reply shows its sender's release. The result is stored, because a host may be off when this one restarts.
 */
import type { Peer } from '../../kernel/peers.ts';
import { isGoneHost } from '../../majority/counting.ts';
import { membersOf } from '../../membership/members.ts';
import { MAX_KNOWN_HOSTS } from '../../schema/pod-records.ts';
import type { PodHost } from '../base/state.ts';
import type { Node } from '../node.ts';

/** Records the `upgraded` field of a lease reply. A host's own reply overrides what others have said about it. */
export function learnReleases(node: Node, pods: PodHost, from: Peer, upgraded: readonly Peer[] | null): void {
  noteRelease(pods, from, upgraded !== null);
  for (const host of upgraded ?? [])
    if (host !== node.self && isUpgraded(pods, host) === undefined) noteRelease(pods, host, true);
}

function noteRelease(pods: PodHost, host: Peer, isNowUpgraded: boolean): void {
  if (isUpgraded(pods, host) === isNowUpgraded) return;
  const others = pods.releases.filter((one) => one.host !== host);
  pods.releases = [...others, { host, isUpgraded: isNowUpgraded }].slice(-MAX_KNOWN_HOSTS);
  pods.haveReleasesChanged = true;
}

/** Returns undefined if the host's release is unknown. */
export function isUpgraded({ releases }: PodHost, host: Peer): boolean | undefined {
  return releases.find((one) => one.host === host)?.isUpgraded;
}

export function upgradedHostsOf({ releases }: PodHost): Peer[] {
  return releases.filter((one) => one.isUpgraded).map(({ host }) => host);
}

/** Returns the cluster's other pod hosts, running or not, that are not known to be upgraded. */
export function possiblyEarlierHosts(node: Node, pods: PodHost): Peer[] {
  const hosts = new Set([...pods.circle, ...pods.absent, ...membersOf(node, 'pod-host')]);
  return [...hosts].filter(
    (host) => host !== node.self && isUpgraded(pods, host) !== true && !isGoneHost(node, pods.majority, host),
  );
}
