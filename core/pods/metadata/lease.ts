import type { Peer } from '../../kernel/peers.ts';
import type { Now } from '../../kernel/time.ts';
import { isDeparting } from '../../membership/affiliation.ts';
import { hasMemberType, liveMembersOf, membersOf, memberStateOf } from '../../membership/members.ts';
import { LEFT } from '../../membership/member.ts';
import type { Envelope, Outbox } from '../../kernel/envelope.ts';
import { LEASE, LEASED } from '../../schema/kinds.ts';
import type { Node } from '../node.ts';
import { countRefusal, REFUSAL_LATE } from '../../base/refusals.ts';
import { reply, send } from '../../base/send.ts';
import { MAX_DEADLINE_US, WALL_SKEW_BOUND_US } from '../../schema/request-spec.ts';
import { EXPERIMENTAL, keepValid, ownTrust } from '../../trust/attestation.ts';
import { hasUnconfirmedClock, hearClock } from './absence.ts';
import { learnMetadata } from './metadata.ts';
import { MAX_KNOWN_HOSTS, MAX_METADATA_TOLD, type Lease, type Leased } from '../../schema/pod-records.ts';
import { createOther, type PeerHost, type PeerHosts, type PodHost } from '../state.ts';

/**
 * Leases on policies (R6.1-3). A host may export what its owner does not ask for just now only while a majority of the pod hosts
 * have told it all metadata that they know, within the last `podLeaseUs`: metadata that a majority has on disk is known to every
 * holder of a lease that begins later. It counts from when it asked; who waits for old leases to run out waits a thousandth longer.
 */
export function hasLease(node: Node, pods: PodHost, now: Now): boolean {
  const { podLeaseUs } = node.config.parameters;
  const granters = pods.circle.filter((peer) => {
    const grantedUs = pods.peerHosts.get(peer)?.grantedUs ?? -1;
    return peer === node.self || (grantedUs >= 0 && now.monoUs < grantedUs + podLeaseUs);
  });
  return isMajority(node, pods, granters);
}

/** How long a lease still holds if nobody grants another, µs; 0: there is none. */
export function leaseLeftUs(node: Node, pods: PodHost, now: Now): number {
  const { podLeaseUs } = node.config.parameters;
  const leftOf = (peer: Peer): number => {
    if (peer === node.self) return podLeaseUs;
    const grantedUs = pods.peerHosts.get(peer)?.grantedUs ?? -1;
    return grantedUs < 0 ? 0 : Math.max(0, grantedUs + podLeaseUs - now.monoUs);
  };
  let longestUs = 0;
  for (const leftUs of pods.circle.map(leftOf)) {
    const granters = pods.circle.filter((peer) => leftOf(peer) >= leftUs);
    if (leftUs > longestUs && isMajority(node, pods, granters)) longestUs = leftUs;
  }
  return longestUs;
}

/** Whether these are most of the pod hosts; of an even number half are enough if the first of all by rank is among them. */
export function isMajority(node: Node, { circle }: PodHost, peers: readonly Peer[]): boolean {
  const counted = circle.filter((peer) => peers.includes(peer)).length;
  if (counted * 2 !== circle.length) return counted * 2 > circle.length;
  const first = circle.reduce((low, peer) => (node.pure.rank(peer) < node.pure.rank(low) ? peer : low));
  return peers.includes(first);
}

/** What was asked for before a node has started is refused everywhere when it has been up for so long. */
const OLD_REQUESTS_US = MAX_DEADLINE_US + WALL_SKEW_BOUND_US;

/**
 * When a host that has started takes requests. One without a past may have lost its disk, and with it what says that pods are deleted: a
 * write or a copy that was held on its way would bring them back. So it waits until others have told it all metadata, or until nothing
 * can be on its way any more.
 */
export function startTaking(node: Node, pods: PodHost, now: Now): void {
  const hasPast = node.manifestVersion > 1 && pods.seenWallUs > 0;
  if (!hasPast) {
    const seeds = node.config.seeds.flatMap(({ peer }) => (peer === null ? [] : [peer]));
    pods.unheard = [...new Set(seeds)].filter((peer) => !pods.circle.includes(peer));
  }
  pods.readyUs = now.monoUs + node.config.parameters.podWarmUs + (hasPast ? 0 : OLD_REQUESTS_US);
}

/** Whether this host has no past, and nobody has told it all metadata yet. */
export function lacksMetadata(node: Node, { readyUs }: PodHost, now: Now): boolean {
  return readyUs - now.monoUs > node.config.parameters.podWarmUs;
}

/** There has been a pod host that this one does not know: without a past, it is not to take itself for the first. */
export function missHost({ circle, absent }: PodHost, peer: Peer): void {
  if (!circle.includes(peer) && !absent.includes(peer) && absent.length < MAX_KNOWN_HOSTS) absent.push(peer);
}

/** A host without a past has been told all metadata: by a majority, or by everybody who could tell it any. */
function noteMetadata(node: Node, pods: PodHost, now: Now): void {
  if (!lacksMetadata(node, pods, now)) return;
  const { circle, peerHosts, unheard, absent } = pods;
  const haveAllTold =
    unheard.length === 0 &&
    [...circle, ...absent].every((peer) => peer === node.self || peerHosts.get(peer)?.hasTold === true);
  // Its own vote counts only once some host that knows the metadata has answered.
  const isTaught = [...peerHosts.values()].some(({ grantedUs }) => grantedUs >= 0);
  if (!haveAllTold && !(isTaught && hasLease(node, pods, now))) return;
  pods.readyUs -= OLD_REQUESTS_US;
  // From now on it has a past, which its disk is to know.
  pods.seenWallUs = 0;
}

/**
 * Whether this host may take in what others bring of a pod, as far as metadata goes: it must be sure to know it.
 * @param isAsked whether the pod's owner waits for it
 */
export function mayTakeIn(node: Node, pods: PodHost, now: Now, isAsked: boolean): boolean {
  if (pods.isQuarantined) return false;
  return !lacksMetadata(node, pods, now) && (isAsked || hasLease(node, pods, now));
}

/** How long after metadata is known to a majority the last lease without it has run out. */
export function graceOf(node: Node): number {
  const { podLeaseUs } = node.config.parameters;
  return podLeaseUs + Math.ceil(podLeaseUs / 1_000);
}

/** Asks all pod hosts that are there how they are, and for metadata and a lease. */
export function renewLeases(
  node: Node,
  peerHosts: PeerHosts,
  now: Now,
  out: Outbox,
  wantsLaws: boolean,
): void {
  for (const peer of liveMembersOf(node, 'pod-host')) {
    if (peer !== node.self && (peerHosts.has(peer) || peerHosts.size < MAX_KNOWN_HOSTS))
      askLease(node, peerHosts, now, out, peer, wantsLaws);
  }
}

function askLease(
  node: Node,
  peerHosts: PeerHosts,
  now: Now,
  out: Outbox,
  peer: Peer,
  wantsLaws: boolean,
): void {
  const peerHost = peerHostOf(peerHosts, peer);
  peerHost.askedUs = now.monoUs;
  const { boot, seen } = peerHost;
  const wantsClock = wantsLaws && hasUnconfirmedClock(node.pods!) ? true : null;
  const body: Lease = { boot, seen, wantsLaws, region: node.config.manifest.region, wantsClock };
  peerHost.askedN = send(node, out, LEASE, peer, body);
}

function peerHostOf(peerHosts: PeerHosts, peer: Peer): PeerHost {
  let peerHost = peerHosts.get(peer);
  if (peerHost === undefined) {
    peerHost = {
      region: '',
      trust: EXPERIMENTAL,
      attestations: [],
      agreement: '',
      isLeaving: false,
      heardUs: 0,
      boot: 0,
      seen: 0,
      grantedUs: -1,
      hasTold: false,
      askedUs: 0,
      askedN: 0,
      isQuarantined: null,
    };
    peerHosts.set(peer, peerHost);
  }
  return peerHost;
}

/** Says how this host is, and which metadata has changed since the asker last heard. */
export function onLease(node: Node, pods: PodHost, now: Now, out: Outbox, envelope: Envelope): void {
  const { boot, seen, wantsLaws } = envelope.body as Lease;
  const from = boot === node.bootCount ? seen : 0;
  // Most hosts that ask are up to date.
  const news =
    wantsLaws && from < pods.lawSeq && isPeerHost(node, envelope.from)
      ? [...pods.entries.values()]
          .filter(({ law, lawSeq }) => lawSeq > from && (law.policy !== null || law.deletion !== null))
          .sort((left, right) => left.lawSeq - right.lawSeq)
      : [];
  const told = news.slice(0, MAX_METADATA_TOLD);
  const isAll = told.length === news.length;
  const wantsClock = (envelope.body as Lease).wantsClock === true;
  const storage = node.config.manifest.podStorage!;
  const body: Leased = {
    boot: node.bootCount,
    seen: isAll ? pods.lawSeq : told[told.length - 1].lawSeq,
    // A host that may have lost metadata cannot say that there is no more of it.
    isComplete: isAll && !lacksMetadata(node, pods, now),
    laws: told.map(({ law }) => law),
    region: node.config.manifest.region,
    trust: ownTrust(node, now),
    attestations: boot === node.bootCount ? [] : (node.config.attestations as Leased['attestations']),
    agreement: storage.encryption ? pods.agreement : '',
    isLeaving: isDeparting(node),
    isQuarantined: pods.isQuarantined ? true : null,
    clock: wantsClock ? { wallUs: now.wallUs, isUnconfirmed: hasUnconfirmedClock(pods) } : null,
  };
  reply(node, out, envelope, LEASED, body);
}

/** A gateway hears how a pod host is. */
export function hearPeerHost(
  node: Node,
  peerHosts: PeerHosts,
  now: Now,
  envelope: Envelope,
): PeerHost | null {
  const peerHost = peerHosts.get(envelope.from);
  // Numbers begin anew with each boot: the answer may be to what this node asked before it crashed, and knew then.
  const isAwaited = peerHost?.askedN === envelope.n && envelope.originBoot === node.bootCount;
  if (peerHost === undefined || !isAwaited) return null;
  const { boot, region, trust, attestations, agreement, isLeaving, isQuarantined } = envelope.body as Leased;
  peerHost.askedN = 0;
  peerHost.heardUs = now.monoUs;
  peerHost.region = region;
  peerHost.trust = trust;
  // It names them to who has not heard this boot of it yet: they are checked once.
  if (boot !== peerHost.boot) peerHost.attestations = keepValid(node, { id: envelope.from }, attestations);
  peerHost.agreement = agreement;
  peerHost.isLeaving = isLeaving;
  peerHost.isQuarantined = isQuarantined === true ? true : null;
  return peerHost;
}

/** A host that has restarted may have lost its copies, or have erased ones back from a backup: ask it again. */
function doubt({ entries, works }: PodHost, peer: Peer): void {
  for (const entry of entries.values()) {
    // One that starts again and again, and never takes the copy, is not to keep its place by that.
    const idleUs = entry.others.get(peer)?.idleUs ?? 0;
    if (idleUs > 0) entry.others.set(peer, { ...createOther(), idleUs });
    else entry.others.delete(peer);
    entry.spread = [];
    entry.confirmed = entry.confirmed.filter((one) => one !== peer);
  }
  for (const operation of works.entries()) {
    if (!operation.heard.includes(peer)) continue;
    operation.heard = operation.heard.filter((one) => one !== peer);
    operation.majorityUs = 0;
  }
}

/** A host is told metadata; when it has been told all, it has what that other one can give of a lease. */
export function onLeased(node: Node, pods: PodHost, now: Now, out: Outbox, envelope: Envelope): void {
  const peerHost = hearPeerHost(node, pods.peerHosts, now, envelope);
  if (peerHost === null) {
    countRefusal(node, REFUSAL_LATE);
    return;
  }
  const { boot, seen, isComplete, laws, clock } = envelope.body as Leased;
  if (clock !== null) hearClock(node, pods, now, out, envelope.from, clock);
  if (peerHost.boot !== boot) doubt(pods, envelope.from);
  let isAllTaken = true;
  for (const law of laws) if (learnMetadata(node, pods, now, out, law) === null) isAllTaken = false;
  // Metadata that does not hold is its teller's fault; one for which there is no room leaves this host without a lease.
  if (!isAllTaken) return;
  peerHost.boot = boot;
  peerHost.seen = seen;
  if (isComplete) peerHost.grantedUs = peerHost.askedUs;
  if (isComplete || laws.length === 0) peerHost.hasTold = true;
  else askLease(node, pods.peerHosts, now, out, envelope.from, true);
  noteMetadata(node, pods, now);
}

/** Takes in who else is a pod host, before anything is said to it that it might keep. */
export function meetHosts(node: Node, pods: PodHost, peers: readonly Peer[]): void {
  for (const peer of peers) {
    if (pods.circle.includes(peer) || pods.circle.length >= MAX_KNOWN_HOSTS) continue;
    pods.circle.push(peer);
    pods.isCircleStored = false;
  }
  pods.circle.sort((left, right) => node.pure.rank(left) - node.pure.rank(right));
}

/** Whether a peer is a pod host of this cluster, and has not left it. */
export function isPeerHost(node: Node, peer: Peer): boolean {
  return hasMemberType(node, peer, 'pod-host') && memberStateOf(node, peer) !== LEFT;
}

export function onRenewAlarm(node: Node, pods: PodHost, now: Now, out: Outbox): void {
  if (now.monoUs < pods.nextRenewUs) return;
  // Who is dead has what it has on its disk, and is to be known to who has come since.
  meetHosts(node, pods, membersOf(node, 'pod-host'));
  const isTold = node.config.detector === 'heartbeat';
  pods.unheard = pods.unheard.filter((peer) => !isTold && memberStateOf(node, peer) === null);
  noteMetadata(node, pods, now);
  renewLeases(node, pods.peerHosts, now, out, true);
  pods.nextRenewUs = now.monoUs + node.config.parameters.podRenewUs;
}
