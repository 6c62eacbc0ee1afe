/** The receiving side of replication: decides on offers and replicas before any bytes move, and merges them. */
import { countRefusal, REFUSAL_LATE } from '../../base/refusals.ts';
import { replyAddressOf, type ReplyAddress } from '../../base/reply-address.ts';
import type { Envelope } from '../../kernel/envelope.ts';
import type { Ref } from '../../kernel/shape.ts';
import type { Now } from '../../kernel/time.ts';
import type { POD_OFFER, POD_COPY, POD_CHUNK } from '../../schema/kinds.ts';
import { allowsStorage } from '../../schema/location-policy.ts';
import { podIdOf } from '../../schema/pod-documents.ts';
import {
  KEPT,
  NOT_KEPT,
  PULLING,
  RECORDS_WANTED,
  UNABLE,
  WANTED,
  type PodCopied,
  type PodCopy,
} from '../../schema/pod-records.ts';
import {
  chunksOf,
  compareDots,
  currentVersionsOf,
  isSeen,
  MAX_POD_CHUNKS,
  sizeOf,
  type Dot,
  type Version,
} from '../../schema/pod-version.ts';
import { because, type Reason } from '../../wording/reason.ts';
import { isFullyEncrypted, mayExport } from '../access/exports.ts';
import { assertStorable } from '../base/assertions.ts';
import { fingerprintOf } from '../base/checksums.ts';
import { mergeBaseOf } from '../base/counters.ts';
import { exceedsReplicaShare } from '../base/fair-share.ts';
import { hasStalledDisk } from '../base/errors.ts';
import { mergeReplicas } from '../base/merge.ts';
import { noteDeclined } from '../base/notes.ts';
import { holdersFor, mayHold, ownPlace } from '../base/placement.ts';
import { dropPull, hashesOf, isDamaged, repairWith } from '../base/staging.ts';
import {
  ACK_REPLICA,
  bytesOf,
  hasLegalHold,
  placementRuleOf,
  type PodEntry,
  type PodHost,
} from '../base/state.ts';
import { mayAcceptReplica } from '../metadata/lease.ts';
import {
  isDeletedOrExpired,
  learnMetadata,
  NO_CONSENT_LOG,
  queueTask,
  replyTask,
  save,
} from '../metadata/metadata.ts';
import type { Node, Step } from '../node.ts';
import {
  awaitsNetwork,
  isAwaited,
  isPaused,
  isPulling,
  proceedPulls,
  returnToSource,
  startPull,
  suspendPull,
  takeChunk,
} from './pulls.ts';
import { sendReplica } from './replication.ts';
import { answerOffer, type Offered } from './replies.ts';
import { verifyFor } from './verification.ts';

/** Compares another host's checksums with the local replica, and requests whatever differs. */
export function onPodOffer(step: Step, pods: PodHost, envelope: Envelope<typeof POD_OFFER>): void {
  const { node, now } = step;
  const { pod, revision, print, contents, writes, wantsVerified } = envelope.body;
  const offered = { source: replyAddressOf(envelope), pod, revision };
  const entry = pods.entries.get(pod);
  if (entry === undefined) return answerOffer(step, offered, WANTED);
  const rule = placementRuleOf(entry.metadata);
  // An ineligible host never acknowledges. Otherwise two departing hosts could rely on each other and both erase.
  const mayStay = rule !== null && mayHold(rule, ownPlace(node, now));
  const copy = entry.wanted === null || isDamaged(entry) ? null : entry.copy;
  if (mayStay && copy !== null && entry.print === print && entry.wanted === copy)
    return confirm(step, pods, entry, offered, wantsVerified === true);
  if (!mayKeep(node, pods, entry, now, false)) return answerOffer(step, offered, NOT_KEPT);
  // A pull that got its last chunk while the disk was stalled ends only when the replica is sent again.
  const pull = pods.pulls.get(pod);
  if (pull?.silences === 0 && pull.missing.length > 0 && isPulling(node, pods, now))
    return answerOffer(step, offered, PULLING);
  const hasContents =
    copy !== null && (entry.contents === contents || knowsAll(node, copy, entry.metadata, writes));
  answerOffer(step, offered, hasContents ? RECORDS_WANTED : WANTED);
}

/** Returns true if a replica has all these writes or, without a legal hold, versions that supersede them. */
function knowsAll(
  { pure }: Node,
  { versions }: PodCopy,
  metadata: PodEntry['metadata'],
  writes: readonly Dot[] | null,
): boolean {
  const isKnown = (write: Dot): boolean =>
    versions.some(
      ({ dot, context }) =>
        compareDots(pure, dot, write) === 0 || (!hasLegalHold(metadata) && isSeen(context, write)),
    );
  return writes !== null && writes.every(isKnown);
}

/** Acknowledges a replica that is already on disk. If the sender may erase its own, this one is verified first. */
function confirm(step: Step, pods: PodHost, entry: PodEntry, offered: Offered, wantsVerified: boolean): void {
  if (!wantsVerified) answerOffer(step, offered, KEPT);
  // The sender's replica did not repair the damage, and a failed verification would request it again at once.
  else if (isDamaged(entry)) answerOffer(step, offered, NOT_KEPT);
  else verifyFor(step, pods, offered);
}

export function onPodCopy(step: Step, pods: PodHost, envelope: Envelope<typeof POD_COPY>): void {
  acceptReplica(step, pods, replyAddressOf(envelope), envelope.body);
  proceedPulls(step, pods);
}

/** Stages a pulled chunk. After the last one, handles the replica again, because the pod may have changed meanwhile. */
export function onPodChunk(step: Step, pods: PodHost, envelope: Envelope<typeof POD_CHUNK>): void {
  const { node, now } = step;
  const { pod, hash, chunk } = envelope.body;
  const pull = pods.pulls.get(pod);
  const wanted = pull?.missing.find((one) => one.hash === hash);
  if (pull?.supplier !== envelope.from || wanted === undefined) return countRefusal(node, REFUSAL_LATE);
  const entry = pods.entries.get(pod)!;
  // The driver has verified the bytes against the chunk's own hash. Check that it is the chunk that was requested.
  const isRight = chunk?.hash === hash && chunk.sizeBytes === wanted.sizeBytes;
  if (!isRight && pull.supplier !== pull.source.to) returnToSource(pull);
  else if (!isRight || !mayKeep(node, pods, entry, now, isAwaited(pull.replica, now)))
    suspendPull(pods, entry);
  else {
    takeChunk(step, pods, entry, pull, wanted);
    if (pull.missing.length === 0) acceptReplica(step, pods, pull.source, pull.replica);
    if (entry.staged?.isChanged === true) save(step, entry);
  }
  proceedPulls(step, pods);
}

/** Merges a replica from another host if the latest metadata allows it here. Acknowledges once it is on disk. */
function acceptReplica(step: Step, pods: PodHost, source: ReplyAddress, replica: PodCopied): void {
  const { node, now } = step;
  const { policy, revision, listing = null } = replica;
  const pod = podIdOf(node.pure, policy.terms.owner, policy.terms.number);
  const offered = { source, pod, revision };
  const entry = learnMetadata(step, pods, { pod, policy, deletion: null, consentLog: NO_CONSENT_LOG });
  if (entry === null) return decline(step, offered, because('replica-policy-declined'));

  const held = listing === null ? null : heldChunksOf(entry);
  const isObtainable = (version: Version): boolean =>
    chunksOf(version).every(({ hash }) => held!.has(hash) || !listing!.damaged.includes(hash));
  const copy =
    listing === null ? replica.copy : { ...replica.copy, versions: listing.versions.filter(isObtainable) };
  const joined = mergeReplicas(node, mergeBaseOf(entry), copy, hasLegalHold(entry.metadata));
  const needed = neededChunksOf(copy, joined);
  const missing = held === null ? [] : needed.filter(({ hash }) => !held.has(hash));
  const unfit = findUnfit(node, pods, entry, now, { ...replica, copy });
  const problem = unfit ?? findLackOfRoom(node, pods, entry, now, joined);
  // The pull stays open, so that it continues once the disk responds.
  if (problem === null && hasStalledDisk(node, now))
    return decline(step, offered, because('disk-stalled'), UNABLE);
  if (problem === null && missing.length > 0) {
    if (isPaused(pods, now, replica)) return decline(step, offered, because('pod-disk-failed'));
    startPull(step, pods, entry, {
      source,
      replica,
      needed,
      missing,
      addedBytes: bytesOf(joined) - bytesOf(entry.wanted),
    });
    if (isPulling(node, pods, now) || awaitsNetwork(pods, entry, now)) answerOffer(step, offered, PULLING);
    return;
  }
  // A repair takes no further space, so a host without room for the new versions still pulls its damaged chunks.
  const isBroken = ({ hash }: Ref): boolean => entry.staged?.damaged.includes(hash) === true;
  if (problem !== null && unfit === null && missing.some(isBroken) && !isPaused(pods, now, replica)) {
    startPull(step, pods, entry, {
      source,
      replica,
      needed: needed.filter(isBroken),
      missing: missing.filter(isBroken),
      addedBytes: 0,
    });
    return decline(step, offered, problem, UNABLE);
  }

  if (listing !== null && (pods.pulls.get(pod)?.source ?? source).to === source.to) dropPull(pods, entry);
  if (problem !== null) return decline(step, offered, problem, unfit === null ? UNABLE : NOT_KEPT);
  if (listing === null) for (const chunk of needed) repairWith(pods, entry, chunk);
  const isStored = entry.copy !== null && entry.storing === 0 && (entry.staged?.arrived.length ?? 0) === 0;
  if (isStored && fingerprintOf(node, joined) === entry.print) {
    // The sender must keep its replica while it has a version that this host could not get.
    const isWhole = listing === null || copy.versions.length === listing.versions.length;
    if (isWhole) confirm(step, pods, entry, offered, replica.wantsVerified === true);
    else answerOffer(step, offered, KEPT);
    if (isWhole) sendNewerBack(step, pods, entry, source, copy);
  } else if (queueTask(entry, replyTask(ACK_REPLICA, source.to, source.originBoot, source.n, revision))) {
    assertStorable(node, entry, now);
    entry.wanted = joined as PodEntry['wanted'];
    save(step, entry);
  } else decline(step, offered, because('replica-disk-busy'));
}

function decline(step: Step, offered: Offered, why: Reason, keeping = NOT_KEPT): void {
  noteDeclined(step, offered.pod, offered.source.to, why);
  answerOffer(step, offered, keeping);
}

/** Returns the hashes of the pod's intact chunks on this host. Chunks of other pods never count. */
function heldChunksOf({ wanted, staged }: PodEntry): Set<string> {
  const held = hashesOf(wanted);
  if (staged === null) return held;
  for (const hash of staged.damaged) held.delete(hash);
  for (const { hash } of staged.pulled) held.add(hash);
  return held;
}

/** Returns the distinct chunks of a received replica that the merged replica has too. */
function neededChunksOf(received: PodCopy, joined: PodCopy): Ref[] {
  const needed = hashesOf(joined);
  return received.versions.flatMap(chunksOf).filter(({ hash }) => needed.delete(hash));
}

/** Sends the newer replica back, because no other host may do so. Skips a sender that is about to drop its replica. */
function sendNewerBack(
  step: Step,
  pods: PodHost,
  entry: PodEntry,
  { to }: ReplyAddress,
  copy: PodCopy,
): void {
  const { node, now } = step;
  if (copy.versions.length === 0 || fingerprintOf(node, copy) === fingerprintOf(node, entry.copy)) return;
  const known = { ...entry, copy: copy as PodEntry['copy'] };
  const place = holdersFor(node, pods, known, now).find(({ peer }) => peer === to);
  if (mayExport(node, pods, entry, now, place, 0)) sendReplica(step, entry, to, 0);
}

/** Returns why this host may not keep a received replica, or null. */
function findUnfit(node: Node, pods: PodHost, entry: PodEntry, now: Now, replica: PodCopied): Reason | null {
  const { policy, copy, listing } = replica;
  // Receipts without versions are useful only if this host has a replica and is not erasing it.
  if (copy.versions.length === 0 && (entry.copy === null || entry.wanted === null))
    return because(listing ? 'replica-damaged' : 'no-replica');
  if (policy.terms.policy.encryptionRequired && !isFullyEncrypted(copy)) return because('replica-plaintext');
  return mayKeep(node, pods, entry, now, isAwaited(replica, now)) ? null : reasonDeclined(node, entry, now);
}

/** Returns why a merged replica does not fit, or null. Each concurrent version may have `maxPod`, or they could never merge. */
function findLackOfRoom(
  node: Node,
  pods: PodHost,
  entry: PodEntry,
  now: Now,
  joined: PodCopy,
): Reason | null {
  const { versions } = joined;
  const { availableBytes, maxPodBytes } = node.config.manifest.podStorage!;
  const { owner } = entry.metadata.policy!.terms;
  const addedBytes = bytesOf(joined) - bytesOf(entry.wanted) - (entry.staged?.reservedBytes ?? 0);
  const fits =
    versions.every((version) => sizeOf(version) <= maxPodBytes) &&
    bytesOf(joined) <= maxPodBytes * currentVersionsOf(versions).length &&
    versions.flatMap(chunksOf).length <= MAX_POD_CHUNKS &&
    pods.usedBytes + addedBytes <= availableBytes &&
    !exceedsReplicaShare(node, owner, addedBytes) &&
    node.hooks.findAccountFault(node, now, owner, addedBytes) === null;
  // A host that is over its limits still confirms what it has.
  return fits || fingerprintOf(node, joined) === entry.print
    ? null
    : because('replica-too-large', bytesOf(joined));
}

/** Returns true if the policy allows a replica here and this host's metadata is current. */
function mayKeep(node: Node, pods: PodHost, entry: PodEntry, now: Now, isAsked: boolean): boolean {
  const rule = placementRuleOf(entry.metadata);
  if (rule === null || isDeletedOrExpired(entry, now)) return false;
  return mayHold(rule, ownPlace(node, now)) && mayAcceptReplica(node, pods, now, isAsked);
}

function reasonDeclined(node: Node, entry: PodEntry, now: Now): Reason {
  const rule = placementRuleOf(entry.metadata);
  if (rule === null || isDeletedOrExpired(entry, now)) return because('replica-of-deleted-pod');
  if (node.pods!.isQuarantined) return because('replica-quarantine');
  const { region } = node.config.manifest;
  const own = ownPlace(node, now);
  if (rule.isSealed && !own.seals) return because('replica-encryption');
  if (allowsStorage(rule, region) && !mayHold(rule, own)) return because('replica-trust');
  return allowsStorage(rule, region) ? because('replica-without-lease') : because('replica-region', region);
}
