import type { Peer } from '../../kernel/peers.ts';
import type { Now } from '../../kernel/time.ts';
import { isDeparting } from '../../membership/affiliation.ts';
import { hasMemberType, liveMembersOf, membersOf, memberStateOf } from '../../membership/members.ts';
import { LEFT } from '../../membership/member.ts';
import type { Envelope } from '../../kernel/envelope.ts';
import { LEASE, LEASED } from '../../schema/kinds.ts';
import type { Node, Step } from '../node.ts';
import { countRefusal, REFUSAL_LATE } from '../../base/refusals.ts';
import { reply, send } from '../../base/send.ts';
import { MAX_DEADLINE_US, WALL_SKEW_BOUND_US } from '../../schema/request-spec.ts';
import { EXPERIMENTAL, keepSigned, ownTrust } from '../../trust/attestation.ts';
import { isEmptyLog } from '../../consent/consent-log.ts';
import { countOffers, OFFERS_PER_LEASE } from '../base/pacing.ts';
import { hasUnconfirmedClock, onPeerClock } from './absence.ts';
import { learnMetadata } from './metadata.ts';
import { isRemovedHost } from './removals.ts';
import {
  FEW_METADATA,
  MAX_KNOWN_HOSTS,
  MAX_METADATA_PER_REPLY,
  type Lease,
  type Leased,
} from '../../schema/pod-records.ts';
import {
  createReplicaPeer,
  hurryRepair,
  type PeerHost,
  type PeerHosts,
  type PodEntry,
  type PodHost,
} from '../base/state.ts';
import { isMajority } from './majority.ts';
import type { HostReport } from '../../schema/host-sets.ts';
import { hostsIn } from '../../majority/host-set.ts';
import { isOtherDisk, mergeReport, noteAllData, reportOf } from '../../majority/state.ts';
import { ORDERED } from '../../schema/pod-terms.ts';

/**
 * Returns true if this host holds a policy lease (R6.1-3).
 *
 * A host needs a lease to send pod data anywhere unless the owner is waiting for it. It holds one while a majority of
 * pod hosts have sent it all their metadata within the last `podLeaseUs`. Majorities overlap, so the host knows all
 * metadata that a majority stored before the lease began. The lease is timed from the request, not the reply, so
 * network delay can only shorten it.
 */
export function hasLease(node: Node, pods: PodHost, now: Now): boolean {
  return isMajority(node, pods, grantersOf(node, pods, now));
}

/**
 * Returns true if this host may repair replicas within its own region. Besides a lease, it is enough that every host has
 * just sent all its metadata. A majority can then be missing only because disks were lost, and what they stored will
 * never return. Waiting would only leave files with one replica, e.g. after one of two hosts got a new disk (R6.1-11).
 */
export function mayRepairInRegion(node: Node, pods: PodHost, now: Now): boolean {
  const granters = grantersOf(node, pods, now);
  if (isMajority(node, pods, granters)) return true;
  const { set } = pods.majority.current;
  if (set === null || isRemovedHost(node, node.self)) return false;
  return hostsIn(set).every((peer) => granters.includes(peer));
}

function grantersOf(node: Node, pods: PodHost, now: Now): Peer[] {
  const { podLeaseUs } = node.config.parameters;
  return pods.knownHosts.filter((peer) => {
    const grantedUs = pods.peerHosts.get(peer)?.grantedUs ?? -1;
    return peer === node.self || (grantedUs >= 0 && now.monoUs < grantedUs + podLeaseUs);
  });
}

/** Returns the time left on the lease in µs, or 0 if the host has none. */
export function leaseLeftUs(node: Node, pods: PodHost, now: Now): number {
  const { podLeaseUs } = node.config.parameters;
  const leftOf = (peer: Peer): number => {
    if (peer === node.self) return podLeaseUs;
    const grantedUs = pods.peerHosts.get(peer)?.grantedUs ?? -1;
    return grantedUs < 0 ? 0 : Math.max(0, grantedUs + podLeaseUs - now.monoUs);
  };
  let longestUs = 0;
  for (const leftUs of pods.knownHosts.map(leftOf)) {
    const granters = pods.knownHosts.filter((peer) => leftOf(peer) >= leftUs);
    if (leftUs > longestUs && isMajority(node, pods, granters)) longestUs = leftUs;
  }
  return longestUs;
}

/** After this uptime, every request sent before the node started has expired. */
const OLD_REQUESTS_US = MAX_DEADLINE_US + WALL_SKEW_BOUND_US;

/**
 * Sets when a started host accepts requests. A host without stored history may have lost its tombstones, so a delayed
 * write or replica could resurrect a deleted pod. Such a host waits until it has received all metadata, or until every
 * delayed message has expired.
 */
export function scheduleReady(node: Node, pods: PodHost, now: Now): void {
  const hasPast = node.manifestVersion > 1 && pods.seenWallUs > 0;
  if (!hasPast) {
    const seeds = node.config.seeds.flatMap(({ peer }) => (peer === null ? [] : [peer]));
    pods.unheard = [...new Set(seeds)].filter((peer) => !pods.knownHosts.includes(peer));
  }
  pods.readyUs = now.monoUs + node.config.parameters.podWarmUs + (hasPast ? 0 : OLD_REQUESTS_US);
}

/** Returns true if this host started without history and has not yet received all metadata. */
export function lacksMetadata(node: Node, { readyUs }: PodHost, now: Now): boolean {
  return readyUs - now.monoUs > node.config.parameters.podWarmUs;
}

/** Records an unavailable pod host, so that a host without history does not assume that it is the first. */
export function noteAbsentHost({ knownHosts, absent }: PodHost, peer: Peer): void {
  if (!knownHosts.includes(peer) && !absent.includes(peer) && absent.length < MAX_KNOWN_HOSTS)
    absent.push(peer);
}

/** Ends the startup wait once a majority, or every possible source, has sent its metadata. */
function noteMetadata(node: Node, pods: PodHost, now: Now): void {
  if (!lacksMetadata(node, pods, now)) return;
  const { knownHosts, peerHosts, unheard: silent, absent } = pods;
  const haveAllReported =
    silent.every((peer) => isRemovedHost(node, peer)) &&
    [...knownHosts, ...absent].every(
      (peer) => peer === node.self || isRemovedHost(node, peer) || peerHosts.get(peer)?.hasReported === true,
    );
  if (!haveAllReported && !hasLease(node, pods, now)) return;
  pods.readyUs -= OLD_REQUESTS_US;
  // Force a write of the host record, which marks this host as having history.
  pods.seenWallUs = 0;
}

/** Returns true if this host's metadata is current enough to accept a replica or key. `isAsked`: the owner is waiting. */
export function mayAcceptReplica(node: Node, pods: PodHost, now: Now, isAsked: boolean): boolean {
  if (pods.isQuarantined) return false;
  return !lacksMetadata(node, pods, now) && (isAsked || mayRepairInRegion(node, pods, now));
}

/** Returns how long to wait for all earlier leases to expire. It adds 0.1 % for clock drift. */
export function leaseGraceUs(node: Node): number {
  const { podLeaseUs } = node.config.parameters;
  return podLeaseUs + Math.ceil(podLeaseUs / 1_000);
}

/** Asks every live pod host for its status and, with `wantsMetadata`, for its metadata and a lease. */
export function renewLeases(step: Step, peerHosts: PeerHosts, wantsMetadata: boolean): void {
  for (const peer of liveMembersOf(step.node, 'pod-host')) {
    if (peer !== step.node.self && (peerHosts.has(peer) || peerHosts.size < MAX_KNOWN_HOSTS))
      askLease(step, peerHosts, peer, wantsMetadata);
  }
  if (wantsMetadata) step.node.pods!.majority.hasNews = false;
}

function askLease(step: Step, peerHosts: PeerHosts, peer: Peer, wantsMetadata: boolean): void {
  const { node, now } = step;
  const peerHost = peerHostOf(peerHosts, peer);
  peerHost.askedUs = now.monoUs;
  const { boot, seen } = peerHost;
  const wantsClock = wantsMetadata && hasUnconfirmedClock(node.pods!) ? true : null;
  const own = wantsMetadata ? node.pods!.majority : null;
  const majority = own && { known: own.heard.get(peer)?.checksum ?? '', hasNews: own.hasNews };
  const { region } = node.config.manifest;
  const body: Lease = { boot, seen, wantsMetadata, region, wantsClock, majority };
  peerHost.askedN = send(step, LEASE, peer, body);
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
      storage: null,
      heardUs: 0,
      boot: 0,
      seen: 0,
      grantedUs: -1,
      hasReported: false,
      askedUs: 0,
      askedN: 0,
      isQuarantined: null,
      inventorySeq: null,
      inventorySeen: 0,
      sinceN: 0,
      openOffers: 0,
    };
    peerHosts.set(peer, peerHost);
  }
  return peerHost;
}

/** Replies to a lease request with this host's status and the metadata that changed since the last request. */
export function onLease(step: Step, pods: PodHost, envelope: Envelope<typeof LEASE>): void {
  const { node, now } = step;
  const { boot, seen, wantsMetadata: wantsMetadataList, majority } = envelope.body;
  // A confirmation lists the known hosts, and must include every host that may hold a lease.
  if (wantsMetadataList) addKnownHosts(node, pods, [envelope.from]);
  const from = boot === node.bootCount ? seen : 0;
  const news =
    wantsMetadataList && isPeerHost(node, envelope.from)
      ? metadataAfter(pods, from, MAX_METADATA_PER_REPLY + 1)
      : [];
  const page = firstPageOf(news);
  const isAll = page.length === news.length;

  const wantsClock = envelope.body.wantsClock === true;
  const storage = node.config.manifest.podStorage!;
  const body: Leased = {
    boot: node.bootCount,
    seen: isAll ? pods.metadataSeq : page[page.length - 1].metadataSeq,
    // A host that may have lost metadata must not claim that its reply is complete.
    isComplete: isAll && !lacksMetadata(node, pods, now),
    metadata: page.map(({ metadata }) => metadata),
    region: node.config.manifest.region,
    trust: ownTrust(node, now),
    attestations:
      boot === node.bootCount && !isRenewed(node) ? [] : (node.config.attestations as Leased['attestations']),
    agreement: storage.encryption ? pods.agreement : '',
    isLeaving: isDeparting(node),
    isQuarantined: pods.isQuarantined ? true : null,
    clock: wantsClock ? { wallUs: now.wallUs, isUnconfirmed: hasUnconfirmedClock(pods) } : null,
    removedWallUs: pods.removals?.ownWallUs || null,
    inventorySeq: pods.inventorySeq,
    majority: wantsMetadataList ? reportOf(pods.majority, majority?.known) : null,
    voidedWallUs: node.config.voidedWallUs ?? null,
    storage: { availableBytes: storage.availableBytes, maxPodBytes: storage.maxPodBytes },
  };
  reply(step, envelope, LEASED, body);
  if (wantsMetadataList && majority?.hasNews === true) askLease(step, pods.peerHosts, envelope.from, true);
}

/** Returns up to `most` entries whose metadata changed after the sequence number `seen`, in that order. */
export function metadataAfter({ entries, index }: PodHost, seen: number, most: number): PodEntry[] {
  const changed = index.metadataSeq.after(seen, most, (pod, seq) => {
    const { metadata, metadataSeq } = entries.get(pod)!;
    return metadataSeq === seq && (metadata.policy !== null || metadata.deletion !== null);
  });
  return changed.map((pod) => entries.get(pod)!);
}

/** Limits a page by its consent logs and erasure orders, which can be large. */
function firstPageOf(news: readonly PodEntry[]): PodEntry[] {
  const isLarge = ({ consentLog, deletion }: PodEntry['metadata']): boolean =>
    !isEmptyLog(consentLog) || deletion?.signature.startsWith(ORDERED) === true;
  let logs = 0;
  return news
    .slice(0, MAX_METADATA_PER_REPLY)
    .filter(({ metadata }) => (logs += Number(isLarge(metadata))) <= FEW_METADATA);
}

/** Returns true if the node has received new attestations since it was configured. */
function isRenewed({ config, given }: Node): boolean {
  return config.attestations !== given.attestations;
}

/** Records a pod host's status from its lease reply. Returns null if the reply is stale. */
export function updatePeerHost(
  node: Node,
  peerHosts: PeerHosts,
  now: Now,
  envelope: Envelope<typeof LEASED>,
): PeerHost | null {
  const peerHost = peerHosts.get(envelope.from);
  // Request numbers restart at each boot, so the reply could be to a request from before a crash.
  const isAwaited = peerHost?.askedN === envelope.n && envelope.originBoot === node.bootCount;
  if (peerHost === undefined || !isAwaited) return null;
  const { boot, region, trust, attestations, agreement, isLeaving, isQuarantined } = envelope.body;
  peerHost.askedN = 0;
  peerHost.heardUs = now.monoUs;
  peerHost.region = region;
  peerHost.trust = trust;
  // Verify each new attestation once. Its issuer is checked on every use, because a decision can change the attestors.
  const isNew = attestations.some((one) =>
    peerHost.attestations.every(({ signature }) => signature !== one.signature),
  );
  if (boot !== peerHost.boot || isNew) peerHost.attestations = keepSigned(node, envelope.from, attestations);
  peerHost.agreement = agreement;
  peerHost.isLeaving = isLeaving;
  peerHost.storage = envelope.body.storage ?? null;
  peerHost.isQuarantined = isQuarantined === true ? true : null;
  peerHost.inventorySeq = envelope.body.inventorySeq ?? null;
  return peerHost;
}

/** Discards a restarted host's confirmations. It may have lost replicas, or restored erased ones from a backup. */
function dropConfirmations({ entries, works }: PodHost, peer: Peer): void {
  for (const entry of entries.values()) {
    // Keep the idle time, so that a host that restarts repeatedly without storing the replica is still replaced.
    const idleUs = entry.others.get(peer)?.idleUs ?? 0;
    if (idleUs > 0) entry.others.set(peer, { ...createReplicaPeer(), idleUs });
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

/** Merges the report in a lease reply or a confirmation. Returns false if the message must be ignored. */
export function acceptReport(node: Node, pods: PodHost, from: Peer, report: HostReport): boolean {
  if (isOtherDisk(pods.majority, from, report)) {
    dropConfirmations(pods, from);
    peerHostOf(pods.peerHosts, from).grantedUs = -1;
  }
  if (!mergeReport(node, pods.majority, from, report)) return false;
  if (report.set) addKnownHosts(node, pods, hostsIn(report.set));
  return true;
}

/** Merges the metadata in a lease reply. A complete reply counts towards this host's lease. */
export function onLeased(step: Step, pods: PodHost, envelope: Envelope<typeof LEASED>): void {
  const { node, now } = step;
  const peerHost = updatePeerHost(node, pods.peerHosts, now, envelope);
  if (peerHost === null) {
    countRefusal(node, REFUSAL_LATE);
    return;
  }
  const { boot, seen, isComplete, metadata: metadataList, clock, majority = null } = envelope.body;
  if (majority === null || !acceptReport(node, pods, envelope.from, majority)) return;
  if (!node.hooks.learnVoiding(step, envelope.body.voidedWallUs)) return;
  if (clock !== null) onPeerClock(step, pods, envelope.from, clock);
  if (peerHost.boot !== boot) {
    dropConfirmations(pods, envelope.from);
    Object.assign(peerHost, { inventorySeen: 0, sinceN: node.nextN });
  }
  // After a restart, hundreds of pages follow each other without a pause, so only the last one counts.
  if (isComplete || metadataList.length === 0) countOffers(pods, envelope.from, -OFFERS_PER_LEASE);
  let isAllTaken = true;
  for (const metadata of metadataList) if (learnMetadata(step, pods, metadata) === null) isAllTaken = false;
  // Invalid metadata means that this reply grants no lease.
  if (!isAllTaken) return;
  peerHost.boot = boot;
  peerHost.seen = seen;
  if (isComplete) {
    // A new or returning host may lack replicas, and this host may have been without a lease.
    if (peerHost.grantedUs < 0 || now.monoUs >= peerHost.grantedUs + node.config.parameters.podLeaseUs)
      hurryRepair(pods, now.monoUs + node.config.parameters.podPushUs);
    peerHost.grantedUs = peerHost.askedUs;
  }
  if (isComplete || metadataList.length === 0) {
    peerHost.hasReported = true;
    noteAllData(pods.majority, envelope.from, majority);
  } else askLease(step, pods.peerHosts, envelope.from, true);
  noteMetadata(node, pods, now);
}

/** Adds pod hosts to the known list. This must happen before they are sent anything that they might store. */
export function addKnownHosts(node: Node, pods: PodHost, peers: readonly Peer[]): void {
  for (const peer of peers) {
    if (pods.knownHosts.includes(peer) || pods.knownHosts.length >= MAX_KNOWN_HOSTS) continue;
    pods.knownHosts.push(peer);
    pods.areHostsStored = false;
  }
  pods.knownHosts.sort((left, right) => node.pure.rank(left) - node.pure.rank(right));
}

export function isPeerHost(node: Node, peer: Peer): boolean {
  return hasMemberType(node, peer, 'pod-host') && memberStateOf(node, peer) !== LEFT;
}

export function onRenewAlarm(step: Step, pods: PodHost): void {
  const { node, now } = step;
  if (now.monoUs < pods.nextRenewUs) return;
  // Include dead hosts: their disks still hold pods, so newer hosts must know of them.
  addKnownHosts(node, pods, membersOf(node, 'pod-host'));
  const hasStaticMembers = node.config.detector === 'heartbeat';
  pods.unheard = pods.unheard.filter((peer) => !hasStaticMembers && memberStateOf(node, peer) === null);
  noteMetadata(node, pods, now);
  renewLeases(step, pods.peerHosts, true);
  pods.nextRenewUs = now.monoUs + node.config.parameters.podRenewUs;
  // A host that may found the set of hosts does so as soon as it accepts requests.
  if (now.monoUs < pods.readyUs) pods.nextRenewUs = Math.min(pods.nextRenewUs, pods.readyUs);
}
