/**
 * The hosts that could take over a replica (R6.1-9). Placement skips a host that is down or in quarantine, but a handover
 * must wait for it. Otherwise a write that was acknowledged on two disks would be left on one.
 */
import type { Peer } from '../../kernel/peers.ts';
import type { Now } from '../../kernel/time.ts';
import { isGoneHost } from '../../majority/counting.ts';
import { hostsIn } from '../../majority/host-set.ts';
import { membersOf } from '../../membership/members.ts';
import { allowsStorage } from '../../schema/location-policy.ts';
import { hasCiphertext } from '../access/exports.ts';
import {
  isAlive,
  isIdle,
  isPresent,
  mayHaveKey,
  mayHold,
  placesOfPeerHosts,
  type PlacementHost,
} from '../base/placement.ts';
import { replicaRuleOf, type PodEntry, type PodHost } from '../base/state.ts';
import type { Node } from '../node.ts';

/** Another pod host that has neither left nor been removed. */
export interface Heir {
  readonly peer: Peer;
  /** Null if the host has not replied since this one started. It may then be eligible for any pod. */
  readonly place: PlacementHost | null;
  readonly isAvailable: boolean;
}

export function listHeirs(node: Node, pods: PodHost, now: Now): Heir[] {
  const { majority, peerHosts, knownHosts } = pods;
  const { set } = majority.current;
  // The member table forgets dead hosts, and `knownHosts` never forgets those that have left.
  const stored = set === null ? knownHosts : hostsIn(set);
  const known = new Set([...stored, ...membersOf(node, 'pod-host'), ...(node.config.podHosts ?? [])]);
  const places = placesOfPeerHosts(node, peerHosts, now);
  return [...known]
    .filter((peer) => peer !== node.self && !isGoneHost(node, majority, peer))
    .map((peer) => {
      const place = places.find((one) => one.peer === peer) ?? null;
      const isRunning = place !== null && isAlive(node, peer) && isPresent(node, peerHosts, now, peer);
      return { peer, place, isAvailable: isRunning && peerHosts.get(peer)?.isQuarantined !== true };
    });
}

/** Returns the heirs that may have a pod's replica and, if `needsKey`, its key. */
export function eligibleHeirs(heirs: readonly Heir[], entry: PodEntry, needsKey: boolean): Heir[] {
  const rule = replicaRuleOf(entry);
  if (rule === null) return [];
  return heirs.filter(
    ({ place }) => place === null || (mayHold(rule, place) && (!needsKey || mayHaveKey(place))),
  );
}

/** Returns the number of verified replicas that a handover within the allowed regions must leave. */
export function copiesToLeave({ config }: Node, eligible: readonly Heir[]): number {
  return Math.min(2, config.parameters.podCopies, eligible.length);
}

/** The hosts that hold up a handover. */
export interface Obstacles {
  /** Hosts that are unreachable or in quarantine, if the others are too few. */
  readonly unavailable: readonly Peer[];
  /** Hosts that run but do not accept the replica, e.g. because they are full. */
  readonly refusing: readonly Peer[];
}

/** Explains to the operator why this host still has a replica that it must give up. */
export function findObstacles(node: Node, heirs: readonly Heir[], entry: PodEntry, now: Now): Obstacles {
  const isRefusing = ({ peer, isAvailable }: Heir): boolean => isAvailable && isIdle(node, entry, now, peer);
  const isAccepting = (host: Heir): boolean => host.isAvailable && !isRefusing(host);
  // This runs for every pod twice a second during a departure, so the usual case skips the policy.
  if (heirs.every(isAccepting)) return { unavailable: [], refusing: [] };
  const rule = replicaRuleOf(entry);
  const isForbidden = rule !== null && !allowsStorage(rule, node.config.manifest.region);
  const areTooFew = (hosts: readonly Heir[]): boolean =>
    hosts.filter(isAccepting).length < (isForbidden ? 1 : copiesToLeave(node, hosts));
  const eligible = eligibleHeirs(heirs, entry, false);
  const withKey = eligibleHeirs(
    heirs,
    entry,
    entry.copy === null ? entry.keys.length > 0 : hasCiphertext(entry.copy),
  );
  const needed = [withKey, eligible].find(areTooFew) ?? [];
  return {
    unavailable: needed.filter(({ isAvailable }) => !isAvailable).map(({ peer }) => peer),
    refusing: eligible.filter(isRefusing).map(({ peer }) => peer),
  };
}
