import type { Peer } from '../../kernel/peers.ts';
import { mixInteger } from '../../kernel/rng.ts';
import type { Now } from '../../kernel/time.ts';
import { isDeparting } from '../../membership/affiliation.ts';
import { membersOf, memberStateOf } from '../../membership/members.ts';
import { ALIVE, LEFT } from '../../membership/member.ts';
import type { Node } from '../node.ts';
import { allowsStorage, isDurablePlace, type PlaceRule } from '../../schema/location-policy.ts';
import { effectiveTrust, ownTrust } from '../../trust/attestation.ts';
import { mayDo } from '../../trust/permissions.ts';
import { holdersRuleOf, type PeerHosts, type PodEntry, type PodHost } from '../state.ts';

/** A pod host, and where it says that it lies. */
export interface Place {
  readonly peer: Peer;
  readonly region: string;
  /** What it is worth, as far as its attestations show it. */
  readonly level: number;
  /** Whether it declares encryption. */
  readonly seals: boolean;
  /** Whether it is on its way out of the cluster. */
  readonly isLeaving: boolean;
}

/** Every pod draws an order of hosts of its own, which hosts that come and go do not change (rendezvous hashing). */
export function rankPlaces<P extends Pick<Place, 'peer'>>(
  node: Node,
  pod: string,
  places: readonly P[],
): P[] {
  const key = mixInteger(0x70d, parseInt(pod.slice(0, 12), 16) || 0);
  const rankOf = ({ peer }: P): number => node.pure.rank(peer);
  const weightOf = (place: P): number => mixInteger(key, rankOf(place)) >>> 0;
  return places.toSorted((left, right) => weightOf(right) - weightOf(left) || rankOf(left) - rankOf(right));
}

export function ownPlace(node: Node, now: Now): Place {
  const { region, podStorage } = node.config.manifest;
  return {
    peer: node.self,
    region,
    level: ownTrust(node, now),
    seals: podStorage?.encryption === true,
    isLeaving: isDeparting(node),
  };
}

/** The pod hosts that have said where they lie. What they say of their worth counts as far as attestors have signed it (R4-4). */
export function placesOfPeerHosts(peerHosts: PeerHosts, now: Now): Place[] {
  const places: Place[] = [];
  for (const [peer, { region, trust, attestations, agreement, isLeaving }] of peerHosts) {
    const level = effectiveTrust(now, { claimedTrust: trust }, attestations);
    if (region !== '') places.push({ peer, region, level, seals: agreement !== '', isLeaving });
  }
  return places;
}

/** How many pod hosts have not said yet where they lie: one of them may be where a pod may be. */
export function countUnheard(node: Node, peerHosts: PeerHosts): number {
  const isUnheard = (peer: Peer): boolean => (peerHosts.get(peer)?.region ?? '') === '';
  return membersOf(node, 'pod-host').filter(
    (peer) => peer !== node.self && memberStateOf(node, peer) !== LEFT && isUnheard(peer),
  ).length;
}

/** All pod hosts that have said where they lie, this one included. */
export function placesOf(node: Node, peerHosts: PeerHosts, now: Now): Place[] {
  return [ownPlace(node, now), ...placesOfPeerHosts(peerHosts, now)];
}

/** Whether a copy may be there: by the policy, and by what the host is worth and declares (R6.1-1, R6.1-4, R8.1-2). */
export function mayHold(rule: PlaceRule, { region, level, seals, isLeaving }: Place): boolean {
  if (isLeaving) return false;
  const operation = rule.isSealed ? 'hold-sealed-replica' : 'process-personal';
  return (
    allowsStorage(rule, region) &&
    mayDo(level, operation) &&
    (seals || !(rule.isSealed || rule.needsKey === true))
  );
}

/** Whether a host may have the key to what it holds sealed: with it the data are as open as others are (R8.1-2). */
export function mayHaveKey({ level, seals }: Place): boolean {
  return seals && mayDo(level, 'process-personal');
}

/** Whether a host that may hold it may be its primary, too. */
export function mayLead(rule: PlaceRule, { region, level }: Place): boolean {
  return isDurablePlace(rule, region) && mayDo(level, 'hold-primary');
}

/** Whether a copy at a host that may hold the pod counts as the second one of a write (R6.1-6). */
export function mayBeSecond(rule: PlaceRule, place: Place, isSealed: boolean): boolean {
  return isDurablePlace(rule, place.region) && (!isSealed || mayHaveKey(place));
}

/**
 * The priority of a host that may hold a pod, 0 first: those that may lead, then durable places, then others (R6.1-6). Last come those
 * that may not have its key, since their copies are lost with the last host that has it.
 */
function tierOf(rule: PlaceRule, place: Place): number {
  if (mayLead(rule, place)) return 0;
  return (isDurablePlace(rule, place.region) ? 1 : 2) + (rule.isSealed && !mayHaveKey(place) ? 2 : 0);
}

/** Where the pod may be, in its order. Other hosts that are in quarantine take no copies, so they are left out. */
export function eligiblePlaces(
  node: Node,
  peerHosts: PeerHosts,
  now: Now,
  pod: string,
  rule: PlaceRule,
): Place[] {
  const may = placesOf(node, peerHosts, now).filter(
    (place) => mayHold(rule, place) && peerHosts.get(place.peer)?.isQuarantined !== true,
  );
  return rankPlaces(node, pod, may).sort((left, right) => tierOf(rule, left) - tierOf(rule, right));
}

/**
 * Who shares the counted uses of a pod (R6.2-4): those that are to hold it when all hosts are there, and can give it out. Hosts that are
 * away or leaving keep their shares, and one that has not been heard is put in the first tier, so that no share is handed out twice.
 */
export function sharersOf(node: Node, pods: PodHost, now: Now, pod: string, rule: PlaceRule): Peer[] {
  const heard = placesOf(node, pods.peerHosts, now);
  const able = pods.circle.flatMap((peer) => {
    const place = heard.find((one) => one.peer === peer);
    if (place === undefined) return [{ peer, tier: 0 }];
    const canGive = mayHold(rule, { ...place, isLeaving: false }) && (!rule.isSealed || mayHaveKey(place));
    return canGive ? [{ peer, tier: tierOf(rule, place) }] : [];
  });
  return rankPlaces(node, pod, able)
    .sort((left, right) => left.tier - right.tier)
    .slice(0, node.config.parameters.podCopies)
    .map(({ peer }) => peer);
}

/** Whether a host is there as far as this node knows, and not suspected. */
export function isAlive(node: Node, host: Peer): boolean {
  return host === node.self || memberStateOf(node, host) === ALIVE;
}

/**
 * Whether a host counts as a holder: it is there, or has not been away for long (`podRepairAfterUs`). That others hear it is not
 * enough: a copy goes from here to there.
 */
export function isPresent(node: Node, peerHosts: PeerHosts, now: Now, host: Peer): boolean {
  if (host === node.self) return true;
  if (memberStateOf(node, host) === LEFT) return false;
  const heardUs = peerHosts.get(host)?.heardUs ?? 0;
  return now.monoUs - heardUs < node.config.parameters.podRepairAfterUs;
}

/**
 * Who is to hold the pod: the first few of its order that count, and for each that takes nothing one more. Fewer rather than where it may
 * not be (R6.1-3).
 */
export function desiredHolders(
  node: Node,
  peerHosts: PeerHosts,
  now: Now,
  pod: string,
  rule: PlaceRule,
  isIdle: (place: Place) => boolean = () => false,
): Place[] {
  let missing = node.config.parameters.podCopies;
  return eligiblePlaces(node, peerHosts, now, pod, rule)
    .filter(({ peer }) => isPresent(node, peerHosts, now, peer))
    .filter((place) => missing > 0 && (isIdle(place) || missing-- > 0));
}

/** Whether a host has taken nothing of a pod for as long as one may be away: its disk may be full. */
export function isIdle({ config }: Node, { others }: PodEntry, now: Now, host: Peer): boolean {
  const { idleUs = 0 } = others.get(host) ?? {};
  return idleUs > 0 && now.monoUs - idleUs >= config.parameters.podRepairAfterUs;
}

/** Who is to hold a pod that this host has. Idle holders stay on the list, and others hold it in their place until they have it. */
export function holdersFor(node: Node, { peerHosts }: PodHost, entry: PodEntry, now: Now): Place[] {
  const rule = holdersRuleOf(entry);
  if (rule === null) return [];
  return desiredHolders(node, peerHosts, now, entry.pod, rule, ({ peer }) => isIdle(node, entry, now, peer));
}

/** Who else is to have the receipt of a use (R6.2-4): the other holders, and while none of them is there the next that is, as with writes. */
export function witnessesFor(node: Node, pods: PodHost, entry: PodEntry, now: Now): Place[] {
  const { peerHosts } = pods;
  const others = holdersFor(node, pods, entry, now).filter(({ peer }) => peer !== node.self);
  const rule = holdersRuleOf(entry);
  if (rule === null || others.some(({ peer }) => isAlive(node, peer))) return others;
  const next = eligiblePlaces(node, peerHosts, now, entry.pod, rule).find(
    ({ peer }) => peer !== node.self && isAlive(node, peer) && isPresent(node, peerHosts, now, peer),
  );
  return next === undefined ? others : [...others, next];
}
