/** The sending side of replication: offers replicas to their holders, sends what they ask for, and records their replies. */
import type { Peer } from '../../kernel/peers.ts';
import type { Envelope } from '../../kernel/envelope.ts';
import { DEAD } from '../../membership/member.ts';
import { memberStateOf } from '../../membership/members.ts';
import { POD_CHUNK, POD_COPY, POD_OFFER, type POD_CHUNK_WANTED, type POD_KEPT } from '../../schema/kinds.ts';
import type { Node, Step } from '../node.ts';
import { countRefusal, REFUSAL_LATE } from '../../base/refusals.ts';
import { reply, send } from '../../base/send.ts';
import { awaitsEncryption, mayExport, mayOffer, waitingUntil } from '../access/exports.ts';
import { pushKeys } from '../access/keys.ts';
import { learnMetadata } from '../metadata/metadata.ts';
import {
  eligibleHosts,
  placesOfPeerHosts,
  holdersFor,
  isAlive,
  isIdle,
  isPresent,
  canBeSecondReplica,
  mayConfirm,
  receiptHoldersFor,
  type PlacementHost,
} from '../base/placement.ts';
import type { PodChunk } from '../../schema/pod-chunks.ts';
import {
  KEPT,
  NOT_KEPT,
  PULLING,
  RECORDS_WANTED,
  UNABLE,
  VERIFYING,
  WANTED,
  type PodCopied,
  type PodOffer,
  EMPTY_COPY,
} from '../../schema/pod-records.ts';
import { countOffers, isBusy } from '../base/pacing.ts';
import { READING } from '../base/request-state.ts';
import { isDamaged } from '../base/staging.ts';
import { bytesOf, replicaRuleOf, createReplicaPeer, type PodEntry, type PodHost } from '../base/state.ts';
import { CHUNK_BYTES, chunksOf, isChunked } from '../../schema/pod-version.ts';
import { nearestFirst } from '../base/distance.ts';
import { noteMovedBytes } from './handover.ts';
import { awaitsTurn, sendsInTurn } from './routes.ts';

/** Retry interval for an unacknowledged replica or offer. */
const RESEND_US = 1_000_000;
/** While an owner waits, a replica up to this size is sent with its bytes, which saves a round trip. */
const SMALL_BYTES = 16 * 1024;

/** Sends a pod to the intended holders that have not acknowledged its current revision. The caller may know the `holders`. */
export function pushEntry(
  step: Step,
  pods: PodHost,
  entry: PodEntry,
  holders?: readonly PlacementHost[],
): void {
  const { node, now } = step;
  const rule = replicaRuleOf(entry);
  if (rule === null || (entry.copy === null && entry.keys.length === 0)) return;
  const byWallUs = waitingUntil(pods, entry);
  const isAway = ({ peer }: PlacementHost): boolean =>
    peer !== node.self && memberStateOf(node, peer) !== DEAD && isPresent(node, pods.peerHosts, now, peer);
  // Suspected hosts are often alive, so they get the replica too. They rank last, with hosts that are not accepting the
  // pod.
  const isTrusted = ({ peer }: PlacementHost): boolean =>
    isAlive(node, peer) && !isIdle(node, entry, now, peer);
  const hasDeclined = ({ peer }: PlacementHost): boolean =>
    isAlive(node, peer) && !mayConfirm(node, entry, peer, entry.revision);
  // Hosts that can make a write durable come first, even if suspected, because only they can complete the write.
  const priorityOf = (place: PlacementHost): number =>
    3 * Number(canBeSecondReplica(rule, place, rule.needsKey === true)) +
    (hasDeclined(place) ? 0 : 1 + Number(isTrusted(place)));
  const byPriority = (left: PlacementHost, right: PlacementHost): number =>
    priorityOf(right) - priorityOf(left);
  const reads = pods.works.entries().filter(({ pod, what }) => pod === entry.pod && what === READING);
  const isUsed = reads.length > 0;
  // The oldest waiting read chooses the hosts. A read has no revision until its receipt is on disk.
  const receiptRevision = Math.min(...reads.map(({ revision }) => revision || entry.revision));
  const targets =
    byWallUs === 0
      ? (isUsed
          ? receiptHoldersFor(node, pods, entry, now, receiptRevision)
          : withKeyHolders(step, pods, entry, holders ?? holdersFor(node, pods, entry, now))
        ).filter(isAway)
      : eligibleHosts(node, pods.peerHosts, now, entry.pod, rule)
          .filter(isAway)
          .sort(byPriority)
          .slice(0, node.config.parameters.podCopies - 1);
  // Retry rarely to a host that is not accepting the pod, unless a write is waiting or no other host can take a
  // receipt.
  const isUrgent = byWallUs > 0 || (isUsed && !targets.some(isTrusted));
  const ready = byWallUs > 0 || isUsed ? targets : targets.filter(({ peer }) => !isBusy(pods, peer));
  const isInTurn = !isUsed && sendsInTurn(node, entry);
  const ordered = isInTurn ? nearestFirst(node, ready).sort(byPriority) : ready;
  for (const [i, place] of ordered.entries()) {
    if (entry.copy === null || (isInTurn && awaitsTurn(node, entry, now, place.peer, ordered.slice(0, i))))
      continue;
    pushReplica(step, pods, entry, place, byWallUs, isUrgent);
  }
  pushKeys(step, pods, entry, ready, byWallUs);
}

/** Returns true if this host stores no keys, and another has reported one for the pod. */
export function mayHaveEncryptedReplica(node: Node, entry: PodEntry, peer: Peer): boolean {
  if (node.config.manifest.podStorage!.encryption) return false;
  return (entry.others.get(peer)?.keys.length ?? 0) > 0;
}

/**
 * Adds the hosts that may still have a replica from when the policy required encryption. They choose its holders among the
 * hosts that store keys, so they never offer it to this one. Once the replicas have merged, all hosts choose the same holders.
 */
function withKeyHolders(
  { node, now }: Step,
  pods: PodHost,
  entry: PodEntry,
  holders: readonly PlacementHost[],
): readonly PlacementHost[] {
  if (node.config.manifest.podStorage!.encryption || holders.every(({ peer }) => peer !== node.self))
    return holders;
  const further = placesOfPeerHosts(node, pods.peerHosts, now).filter(
    ({ peer }) => mayHaveEncryptedReplica(node, entry, peer) && holders.every((one) => one.peer !== peer),
  );
  return [...holders, ...further];
}

function pushReplica(
  step: Step,
  pods: PodHost,
  entry: PodEntry,
  place: PlacementHost,
  byWallUs: number,
  isUrgent: boolean,
): void {
  const { node, now } = step;
  const { peer } = place;
  const other = entry.others.get(peer);
  if (other?.print === entry.print) Object.assign(other, { revision: entry.revision, idleUs: 0 });
  const isConfirmed = other !== undefined && other.revision >= entry.revision;
  // An inventory reports a lost or dropped replica. A host with further, encrypted versions must be asked
  // periodically, because it sends them only in reply.
  const mayHaveMore = other?.print !== entry.print && mayHaveEncryptedReplica(node, entry, peer);
  if (isConfirmed && (byWallUs > 0 || !mayHaveMore)) return;
  const isResting = isConfirmed || (!isUrgent && isIdle(node, entry, now, peer));
  const restUs = isResting ? node.config.parameters.podRepairAfterUs : RESEND_US;
  if (other !== undefined && now.monoUs - other.reportedUs < restUs) return;
  if (!mayOffer(node, pods, entry, now, place, byWallUs)) return;
  const known = other ?? createReplicaPeer();
  const idleUs = isConfirmed || awaitsEncryption(entry) ? 0 : known.idleUs || Math.max(1, now.monoUs);
  entry.others.set(peer, { ...known, reportedUs: now.monoUs, idleUs });
  if (byWallUs > 0 && !awaitsEncryption(entry)) sendReplica(step, entry, peer, byWallUs);
  else sendOffer(step, pods, entry, peer);
}

/** Returns the flag with which this host asks another to verify its replica; see surplus.ts. */
function wantsVerified({ now }: Step, entry: PodEntry): true | null {
  return now.monoUs < entry.verifyUntilUs ? true : null;
}

export function sendOffer(step: Step, pods: PodHost, entry: PodEntry, peer: Peer): void {
  const { pod, revision, print, contents, copy } = entry;
  const body: PodOffer = {
    pod,
    revision,
    print,
    contents,
    writes: awaitsEncryption(entry) ? copy!.versions.map(({ dot }) => dot) : null,
    wantsVerified: wantsVerified(step, entry),
  };
  send(step, POD_OFFER, peer, body);
  countOffers(pods, peer, 1);
}

/** Sends a replica's records, and lists its versions unless `includesVersions` is false. */
export function sendReplica(
  step: Step,
  entry: PodEntry,
  peer: Peer,
  byWallUs: number,
  includesVersions = true,
): void {
  const copy = entry.copy ?? EMPTY_COPY;
  const { versions } = copy;
  const body: PodCopied = {
    policy: entry.metadata.policy!,
    copy: { ...copy, versions: [] },
    revision: entry.revision,
    byWallUs,
    listing: null,
    wantsVerified: wantsVerified(step, entry),
  };
  const isSmall = byWallUs > 0 && bytesOf(entry.copy) <= SMALL_BYTES && !versions.some(isChunked);
  if (!includesVersions) send(step, POD_COPY, peer, body);
  else if (isSmall && !isDamaged(entry)) send(step, POD_COPY, peer, { ...body, copy: entry.copy! });
  else
    send(step, POD_COPY, peer, {
      ...body,
      listing: { versions, damaged: [...(entry.staged?.damaged ?? [])] },
    });
}

/** Sends one chunk of a replica, if the policy still allows the replica to go to that host. */
export function onChunkWanted(step: Step, pods: PodHost, envelope: Envelope<typeof POD_CHUNK_WANTED>): void {
  const { node, now } = step;
  const { pod, hash } = envelope.body;
  const entry = pods.entries.get(pod);
  const place = placesOfPeerHosts(node, pods.peerHosts, now).find(({ peer }) => peer === envelope.from);
  const maySend =
    entry !== undefined &&
    entry.staged?.damaged.includes(hash) !== true &&
    mayExport(node, pods, entry, now, place, waitingUntil(pods, entry));
  const chunks = maySend ? (entry.copy?.versions ?? []).flatMap(chunksOf) : [];
  const body: PodChunk = { pod, hash, chunk: chunks.find((chunk) => chunk.hash === hash) ?? null };
  if (body.chunk !== null) noteMovedBytes(step, pods, body.chunk.sizeBytes);
  reply(step, envelope, POD_CHUNK, body);
}

/** Handles the reply to a replica or offer sent in this boot. Returns the entry if the other host has stored it or is unable to. */
export function onPodKept(step: Step, pods: PodHost, envelope: Envelope<typeof POD_KEPT>): PodEntry | null {
  const { node, now } = step;
  const { from, n } = envelope;
  const { pod, revision, keeping, keys, metadata, isVerified } = envelope.body;
  const entry = pods.entries.get(pod);
  if (entry === undefined || envelope.origin !== node.self || envelope.originBoot !== node.bootCount) {
    countRefusal(node, REFUSAL_LATE);
    return null;
  }
  if (keeping === KEPT || keeping === NOT_KEPT || keeping === UNABLE) countOffers(pods, from, -1);
  if (metadata !== null && metadata.pod === pod) learnMetadata(step, pods, metadata);
  const other = entry.others.get(from);
  if (other === undefined || n < Math.max(other.sinceN, pods.peerHosts.get(from)?.sinceN ?? 0)) return null;
  if (keeping === PULLING || keeping === VERIFYING) {
    if (other.idleUs > 0) other.idleUs = Math.max(1, now.monoUs);
    if (keeping === VERIFYING) noteMovedBytes(step, pods, CHUNK_BYTES);
    if (keeping === VERIFYING && now.monoUs < entry.verifyUntilUs)
      entry.verifyUntilUs = Math.max(
        entry.verifyUntilUs,
        now.monoUs + node.config.parameters.podRepairAfterUs,
      );
    return null;
  }

  const place = placesOfPeerHosts(node, pods.peerHosts, now).find(({ peer }) => peer === from);
  const byWallUs = waitingUntil(pods, entry);
  other.keys = [...keys];
  if (keeping === KEPT) {
    // Revision 0 confirms only a key. The host may have no room for the replica, or may have erased it.
    const isKeyOnly = revision === 0 && entry.copy !== null;
    const hadCopy = other.revision >= entry.revision;
    // A host that has answered may be sent the next revision at once. An idle host is offered the replica rarely, and
    // its confirmations of a key must not postpone that.
    const keepsTimer = isKeyOnly && (hadCopy || isIdle(node, entry, now, from));
    if (!keepsTimer) other.reportedUs = Math.max(0, now.monoUs - RESEND_US);
    if (!isKeyOnly || hadCopy) other.idleUs = 0;
    other.revision = Math.max(other.revision, revision);
    if (revision >= other.declined) other.declined = 0;
    if (isVerified === true && n >= entry.verifyFromN) other.verified = revision;
    if (place !== undefined) pushKeys(step, pods, entry, [place], byWallUs);
    return entry;
  }

  Object.assign(other, { revision: 0, verified: 0, print: '' });
  if (keeping === UNABLE) {
    other.declined = Math.max(other.declined, revision);
    return entry;
  }
  const isWanted = keeping === WANTED || keeping === RECORDS_WANTED;
  // Send the versions too if the replica has changed since the offer.
  const includesVersions = keeping === WANTED || revision !== entry.revision;
  const mayGo = includesVersions ? mayExport : mayOffer;
  if (isWanted && entry.copy !== null && mayGo(node, pods, entry, now, place, byWallUs))
    sendReplica(step, entry, from, byWallUs, includesVersions);
  return null;
}
