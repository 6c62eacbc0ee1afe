import type { Peer } from '../../kernel/peers.ts';
import { mixInteger } from '../../kernel/rng.ts';
import type { Now } from '../../kernel/time.ts';
import { isDeparting } from '../../membership/affiliation.ts';
import { hasDeparted, membersOf, memberStateOf } from '../../membership/members.ts';
import { ALIVE, LEFT } from '../../membership/member.ts';
import type { Node } from '../node.ts';
import { allowsStorage, isDurablePlace, type PlaceRule } from '../../schema/location-policy.ts';
import { effectiveTrust, ownTrust, VERIFIED } from '../../trust/attestation.ts';
import { isPermitted } from '../../trust/permissions.ts';
import { replicaRuleOf, type PeerHosts, type PodEntry, type PodHost } from './state.ts';
import { attestationsInForce } from '../../trust/ruled-levels.ts';
import { isAttestor } from '../../trust/authority.ts';

/** A pod host with the properties that placement depends on. */
export interface PlacementHost {
  readonly peer: Peer;
  readonly region: string;
  /** Effective trust level. */
  readonly level: number;
  readonly seals: boolean;
  readonly isLeaving: boolean;
}

/** Orders hosts for a pod by rendezvous hashing, so adding or removing a host does not reorder the others. */
export function rankHosts<P extends Pick<PlacementHost, 'peer'>>(
  node: Node,
  pod: string,
  places: readonly P[],
): P[] {
  const key = mixInteger(0x70d, parseInt(pod.slice(0, 12), 16) || 0);
  const rankOf = ({ peer }: P): number => node.pure.rank(peer);
  const weightOf = (place: P): number => mixInteger(key, rankOf(place)) >>> 0;
  return places.toSorted((left, right) => weightOf(right) - weightOf(left) || rankOf(left) - rankOf(right));
}

export function ownPlace(node: Node, now: Now): PlacementHost {
  const { region, podStorage } = node.config.manifest;
  return {
    peer: node.self,
    region,
    level: ownTrust(node, now),
    seals: podStorage?.encryption === true,
    isLeaving: isDeparting(node),
  };
}

/** Returns the hosts that have reported their region. Attestations and rulings cap their claimed trust levels (R4-4). */
export function placesOfPeerHosts({ config }: Node, peerHosts: PeerHosts, now: Now): PlacementHost[] {
  const places: PlacementHost[] = [];
  for (const [peer, { region, trust, attestations, agreement, isLeaving }] of peerHosts) {
    const inForce = attestationsInForce(config, peer, attestations);
    const level = effectiveTrust(now, { claimedTrust: trust }, inForce);
    if (region !== '') places.push({ peer, region, level, seals: agreement !== '', isLeaving });
  }
  return places;
}

/** Counts the pod hosts that have not reported their region, and so might be eligible. */
export function countUnreported(node: Node, peerHosts: PeerHosts): number {
  const isUnreported = (peer: Peer): boolean => (peerHosts.get(peer)?.region ?? '') === '';
  return membersOf(node, 'pod-host').filter(
    (peer) => peer !== node.self && memberStateOf(node, peer) !== LEFT && isUnreported(peer),
  ).length;
}

/** Returns this host and all hosts that have reported their region. */
export function placesOf(node: Node, peerHosts: PeerHosts, now: Now): PlacementHost[] {
  return [ownPlace(node, now), ...placesOfPeerHosts(node, peerHosts, now)];
}

/** Returns true if the policy, trust level and encryption support allow a replica there (R6.1-1, R6.1-4, R8.1-2). */
export function mayHold(rule: PlaceRule, { region, level, seals, isLeaving }: PlacementHost): boolean {
  if (isLeaving) return false;
  const operation = rule.isSealed ? 'hold-sealed-replica' : 'process-personal';
  return (
    allowsStorage(rule, region) &&
    isPermitted(level, operation) &&
    (seals || !(rule.isSealed || rule.needsKey === true))
  );
}

/** Returns true if a host may have a pod's key. That needs the same trust level as holding plaintext (R8.1-2). */
export function mayHaveKey({ level, seals }: PlacementHost): boolean {
  return seals && isPermitted(level, 'process-personal');
}

/** Returns true if an eligible host may also be the primary. */
export function mayBePrimary(rule: PlaceRule, { region, level }: PlacementHost): boolean {
  return isDurablePlace(rule, region) && isPermitted(level, 'hold-primary');
}

/** Returns true if a replica on an eligible host counts as a write's second replica (R6.1-6). */
export function canBeSecondReplica(rule: PlaceRule, place: PlacementHost, isSealed: boolean): boolean {
  return isDurablePlace(rule, place.region) && (!isSealed || mayHaveKey(place));
}

/**
 * Returns a host's placement tier, lowest first: possible primaries, durable regions, others (R6.1-6). Hosts that may
 * not have the key come last, because their replicas are useless once the key is lost.
 */
function tierOf(rule: PlaceRule, place: PlacementHost): number {
  if (mayBePrimary(rule, place)) return 0;
  return (isDurablePlace(rule, place.region) ? 1 : 2) + (rule.isSealed && !mayHaveKey(place) ? 2 : 0);
}

/** Returns the eligible hosts in preference order. Other hosts in quarantine accept no replicas and are omitted. */
export function eligibleHosts(
  node: Node,
  peerHosts: PeerHosts,
  now: Now,
  pod: string,
  rule: PlaceRule,
): PlacementHost[] {
  const eligible = placesOf(node, peerHosts, now).filter(
    (place) => mayHold(rule, place) && peerHosts.get(place.peer)?.isQuarantined !== true,
  );
  return rankHosts(node, pod, eligible).sort((left, right) => tierOf(rule, left) - tierOf(rule, right));
}

/**
 * Returns the hosts that share a pod's usage limits (R6.2-4): those that would hold it if every host were present.
 * Absent, departing, demoted and unknown hosts all keep a share, so that no share is assigned twice. A host that has
 * left keeps none, because it has handed over its counts with its replicas.
 */
export function hostsSharingLimits(
  node: Node,
  pods: PodHost,
  now: Now,
  pod: string,
  rule: PlaceRule,
): Peer[] {
  const knownPlaces = placesOf(node, pods.peerHosts, now).map((place) =>
    beforeDemotion(node, pods, now, place),
  );
  const able = pods.knownHosts.flatMap((peer) => {
    if (hasDeparted(node, peer)) return [];
    const place = knownPlaces.find((one) => one.peer === peer);
    if (place === undefined) return [{ peer, tier: 0 }];
    const canGive = mayHold(rule, { ...place, isLeaving: false }) && (!rule.isSealed || mayHaveKey(place));
    return canGive ? [{ peer, tier: tierOf(rule, place) }] : [];
  });
  return rankHosts(node, pod, able)
    .sort((left, right) => left.tier - right.tier)
    .slice(0, node.config.parameters.podCopies)
    .map(({ peer }) => peer);
}

export function isAlive(node: Node, host: Peer): boolean {
  return host === node.self || memberStateOf(node, host) === ALIVE;
}

/** Returns true if a host is alive, and has not reported that it is unable to store this revision of the pod (R3-9). */
export function mayConfirm(node: Node, { others }: PodEntry, host: Peer, revision: number): boolean {
  return isAlive(node, host) && (others.get(host)?.declined ?? 0) < Math.max(1, revision);
}

/** Returns true if the host replied within `podRepairAfterUs`. Indirect liveness is not enough to send it a replica. */
export function isPresent(node: Node, peerHosts: PeerHosts, now: Now, host: Peer): boolean {
  if (host === node.self) return true;
  if (memberStateOf(node, host) === LEFT) return false;
  const receivedUs = peerHosts.get(host)?.heardUs ?? 0;
  return now.monoUs - receivedUs < node.config.parameters.podRepairAfterUs;
}

/** Returns up to `podCopies` present, eligible hosts, plus a substitute for each that is not accepting the pod (R6.1-3). */
export function desiredHolders(
  node: Node,
  peerHosts: PeerHosts,
  now: Now,
  pod: string,
  rule: PlaceRule,
  isIdle: (place: PlacementHost) => boolean = () => false,
): PlacementHost[] {
  let missing = node.config.parameters.podCopies;
  return eligibleHosts(node, peerHosts, now, pod, rule)
    .filter(({ peer }) => isPresent(node, peerHosts, now, peer))
    .filter((place) => missing > 0 && (isIdle(place) || missing-- > 0));
}

/**
 * Returns true if a host has not accepted the pod for `podRepairAfterUs`, e.g. because its disk is full. Once the pod
 * has waited that long for one host, it does not wait again for a substitute that declines it (R3-9).
 */
export function isIdle({ config }: Node, { others }: PodEntry, now: Now, host: Peer): boolean {
  const isOverdue = ({ idleUs }: { readonly idleUs: number }): boolean =>
    idleUs > 0 && now.monoUs - idleUs >= config.parameters.podRepairAfterUs;
  const other = others.get(host);
  if (other === undefined || other.idleUs === 0) return false;
  return isOverdue(other) || (other.declined > 0 && [...others.values()].some(isOverdue));
}

/** Returns a pod's intended holders. An idle holder stays listed, with a substitute until it accepts the replica. */
export function holdersFor(node: Node, { peerHosts }: PodHost, entry: PodEntry, now: Now): PlacementHost[] {
  const rule = replicaRuleOf(entry);
  if (rule === null) return [];
  return desiredHolders(node, peerHosts, now, entry.pod, rule, ({ peer }) => isIdle(node, entry, now, peer));
}

/**
 * Returns the hosts to send a receipt to: the other holders, plus the next host if none can store it (R6.2-4).
 * `revision` is the one that added the receipt. A host that declined it counts as unable even if the pod has changed.
 */
export function receiptHoldersFor(
  node: Node,
  pods: PodHost,
  entry: PodEntry,
  now: Now,
  revision: number,
): PlacementHost[] {
  const { peerHosts } = pods;
  const others = holdersFor(node, pods, entry, now).filter(({ peer }) => peer !== node.self);
  const rule = replicaRuleOf(entry);
  const isAble = ({ peer }: PlacementHost): boolean => mayConfirm(node, entry, peer, revision);
  if (rule === null || others.some(isAble)) return others;
  const next = eligibleHosts(node, peerHosts, now, entry.pod, rule).find(
    (place) => place.peer !== node.self && isAble(place) && isPresent(node, peerHosts, now, place.peer),
  );
  return next === undefined ? others : [...others, next];
}

/** Returns a host with the trust level that it would have if it had not been demoted. */
function beforeDemotion(
  { config, self }: Node,
  { peerHosts }: PodHost,
  now: Now,
  place: PlacementHost,
): PlacementHost {
  if (config.ruled?.has(place.peer) !== true) return place;
  const attestations = place.peer === self ? config.attestations : peerHosts.get(place.peer)!.attestations;
  const counted = attestations.filter(({ issuer }) => isAttestor(config, issuer));
  return { ...place, level: Math.max(place.level, effectiveTrust(now, { claimedTrust: VERIFIED }, counted)) };
}
