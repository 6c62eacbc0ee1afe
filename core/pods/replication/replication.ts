import type { Peer } from '../../kernel/peers.ts';
import type { Now } from '../../kernel/time.ts';
import type { Envelope } from '../../kernel/envelope.ts';
import { DEAD } from '../../membership/member.ts';
import { memberStateOf } from '../../membership/members.ts';
import { POD_COPY, POD_KEPT, POD_OFFER } from '../../schema/kinds.ts';
import type { Node, Step } from '../node.ts';
import { countRefusal, REFUSAL_LATE } from '../../base/refusals.ts';
import { reply, send } from '../../base/send.ts';
import { allowsStorage } from '../../schema/location-policy.ts';
import { podIdOf } from '../../schema/pod-documents.ts';
import { WALL_SKEW_BOUND_US } from '../../schema/request-spec.ts';
import { isFullyEncrypted, awaitsEncryption, mayExport, mayOffer, waitingUntil } from '../access/exports.ts';
import { keysOf, pushKeys } from '../access/keys.ts';
import { hasLease, mayAcceptReplica } from '../metadata/lease.ts';
import {
  isDeletedOrExpired,
  learnMetadata,
  dropReplica,
  NO_CONSENT_LOG,
  queueTask,
  save,
  replyTask,
} from '../metadata/metadata.ts';
import { mergeBaseOf } from '../base/counters.ts';
import { noteDeclined } from '../base/notes.ts';
import {
  eligibleHosts,
  placesOfPeerHosts,
  holdersFor,
  isAlive,
  isIdle,
  isPresent,
  canBeSecondReplica,
  mayHaveKey,
  mayHold,
  ownPlace,
  receiptHoldersFor,
  type PlacementHost,
} from '../base/placement.ts';
import {
  KEPT,
  NOT_KEPT,
  RECORDS_WANTED,
  WANTED,
  type PodCopied,
  type PodCopy,
  type PodKept,
  type PodOffer,
} from '../../schema/pod-records.ts';
import {
  bytesOf,
  replicaRuleOf,
  hasLegalHold,
  createReplicaPeer,
  fingerprintOf,
  placementRuleOf,
  ACK_REPLICA,
  usedBytes,
  type PodEntry,
  type PodHost,
} from '../base/state.ts';
import { exceedsReplicaShare } from '../base/fair-share.ts';
import { mergeReplicas } from '../base/merge.ts';
import { compareDots, isSeen, type Dot } from '../../schema/pod-version.ts';
import { because, type Reason } from '../../wording/reason.ts';
import { check } from '../../kernel/check.ts';
import { assertStorable } from '../base/assertions.ts';

/** Retry interval for an unacknowledged replica or offer. */
export const RESEND_US = 1_000_000;

/** Sends a pod to the intended holders that have not acknowledged its current revision. */
export function pushEntry(step: Step, pods: PodHost, entry: PodEntry): void {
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
  // Hosts that can make a write durable come first, even if suspected, because only they can complete the write.
  const priorityOf = (place: PlacementHost): number =>
    2 * Number(canBeSecondReplica(rule, place, rule.needsKey === true)) + Number(isTrusted(place));
  const isUsed = pods.works.entries().some(({ pod, read }) => pod === entry.pod && read !== null);
  const targets =
    byWallUs === 0
      ? (isUsed ? receiptHoldersFor : holdersFor)(node, pods, entry, now).filter(isAway)
      : eligibleHosts(node, pods.peerHosts, now, entry.pod, rule)
          .filter(isAway)
          .sort((left, right) => priorityOf(right) - priorityOf(left))
          .slice(0, node.config.parameters.podCopies - 1);
  // Retry rarely to a host that is not accepting the pod, unless a write is waiting or no other host can take a
  // receipt.
  const isUrgent = byWallUs > 0 || (isUsed && !targets.some(isTrusted));
  if (entry.copy !== null) pushReplica(step, pods, entry, targets, byWallUs, isUrgent);
  pushKeys(step, pods, entry, targets, byWallUs);
}

function pushReplica(
  step: Step,
  pods: PodHost,
  entry: PodEntry,
  targets: readonly PlacementHost[],
  byWallUs: number,
  isUrgent: boolean,
): void {
  const { node, now } = step;
  for (const place of targets) {
    const { peer } = place;
    const other = entry.others.get(peer);
    // Recheck confirmed holders periodically. A host that briefly left the cluster drops its replica silently.
    const isConfirmed = other !== undefined && other.revision >= entry.revision;
    const isResting = isConfirmed || (!isUrgent && isIdle(node, entry, now, peer));
    const restUs = isResting ? node.config.parameters.podRepairAfterUs : RESEND_US;
    if (other !== undefined && (now.monoUs - other.toldUs < restUs || (isConfirmed && byWallUs > 0)))
      continue;
    if (!mayOffer(node, pods, entry, now, place, byWallUs)) continue;
    const known = other ?? createReplicaPeer();
    const idleUs = isConfirmed || awaitsEncryption(entry) ? 0 : known.idleUs || Math.max(1, now.monoUs);
    entry.others.set(peer, { ...known, toldUs: now.monoUs, idleUs });
    if (byWallUs > 0 && !awaitsEncryption(entry)) sendReplica(step, entry, peer, byWallUs);
    else {
      const { pod, revision, print, contents } = entry;
      const writes = awaitsEncryption(entry) ? entry.copy!.versions.map(({ dot }) => dot) : null;
      const body: PodOffer = { pod, revision, print, contents, writes };
      send(step, POD_OFFER, peer, body);
    }
  }
}

/** Sends a replica. If `includesContents` is false, sends only the receipts and counters, without the versions. */
function sendReplica(
  step: Step,
  entry: PodEntry,
  peer: Peer,
  byWallUs: number,
  includesContents = true,
): void {
  const policy = entry.law.policy!;
  const copy = includesContents ? entry.copy! : { ...entry.copy!, versions: [] };
  const body: PodCopied = { policy, copy, revision: entry.revision, byWallUs };
  send(step, POD_COPY, peer, body);
}

/** Merges a replica from another host if the latest metadata allows it here. Acknowledges once it is on disk. */
export function onPodCopy(step: Step, pods: PodHost, envelope: Envelope): void {
  const { node, now } = step;
  const { policy, copy, revision, byWallUs } = envelope.body as PodCopied;
  const pod = podIdOf(node.pure, policy.terms.owner, policy.terms.number);
  const entry = learnMetadata(step, pods, { pod, policy, deletion: null, book: NO_CONSENT_LOG });
  if (entry === null) {
    noteDeclined(step, pod, envelope.from, because('replica-policy-declined'));
    answer(step, envelope, pod, revision, NOT_KEPT, null);
    return;
  }

  // Receipts without versions are useful only if this host has a replica and is not erasing it.
  const isOfUse = copy.versions.length > 0 || (entry.copy !== null && entry.wanted !== null);
  const isFit = isOfUse && (!policy.terms.policy.encryptionRequired || isFullyEncrypted(copy));
  const isAsked = byWallUs > 0 && now.wallUs < byWallUs + WALL_SKEW_BOUND_US;
  if (!isFit || !mayKeep(node, pods, entry, now, isAsked)) {
    const why = isFit ? reasonDeclined(node, entry, now) : because('replica-plaintext');
    noteDeclined(step, pod, envelope.from, why);
    answer(step, envelope, pod, revision, NOT_KEPT, entry);
    return;
  }

  const joined = mergeReplicas(node, mergeBaseOf(entry), copy, hasLegalHold(entry.law));
  if (entry.copy !== null && entry.storing === 0 && fingerprintOf(node, joined) === entry.print) {
    answer(step, envelope, pod, revision, KEPT, entry);
    // Send the newer version back, because no other host may do so. Skip a sender that is about to drop its replica.
    const isOld = copy.versions.length > 0 && fingerprintOf(node, copy) !== entry.print;
    const known = { ...entry, copy: copy as PodEntry['copy'] };
    const place = holdersFor(node, pods, known, now).find(({ peer }) => peer === envelope.from);
    if (isOld && mayExport(node, pods, entry, now, place, 0)) sendReplica(step, entry, envelope.from, 0);
    return;
  }

  const { availableBytes, maxPodBytes } = node.config.manifest.podStorage!;
  const addedBytes = bytesOf(joined) - bytesOf(entry.wanted);
  const fits = bytesOf(joined) <= maxPodBytes && usedBytes(pods) + addedBytes <= availableBytes;
  const { owner } = policy.terms;
  const isRoom =
    fits &&
    !exceedsReplicaShare(node, owner, addedBytes) &&
    node.hooks.findAccountFault(node, now, owner, addedBytes, 0) === null;
  const task = replyTask(ACK_REPLICA, envelope.from, envelope.originBoot, envelope.n, revision);
  if (!isRoom || !queueTask(entry, task)) {
    const why = isRoom ? because('replica-disk-busy') : because('replica-too-large', bytesOf(joined));
    noteDeclined(step, pod, envelope.from, why);
    answer(step, envelope, pod, revision, NOT_KEPT, entry);
    return;
  }

  assertStorable(node, entry, now);
  entry.wanted = joined as PodEntry['wanted'];
  save(step, entry);
}

/** Returns true if the policy allows a replica here and this host's metadata is current. */
function mayKeep(node: Node, pods: PodHost, entry: PodEntry, now: Now, isAsked: boolean): boolean {
  const rule = placementRuleOf(entry.law);
  if (rule === null || isDeletedOrExpired(entry, now)) return false;
  return mayHold(rule, ownPlace(node, now)) && mayAcceptReplica(node, pods, now, isAsked);
}

function reasonDeclined(node: Node, entry: PodEntry, now: Now): Reason {
  const rule = placementRuleOf(entry.law);
  if (rule === null || isDeletedOrExpired(entry, now)) return because('replica-of-deleted-pod');
  if (node.pods!.isQuarantined) return because('replica-quarantine');
  const { region } = node.config.manifest;
  const own = ownPlace(node, now);
  if (rule.isSealed && !own.seals) return because('replica-encryption');
  if (allowsStorage(rule, region) && !mayHold(rule, own)) return because('replica-trust');
  return allowsStorage(rule, region) ? because('replica-without-lease') : because('replica-region', region);
}

/** Compares another host's checksums with the local replica, and requests whatever differs. */
export function onPodOffer(step: Step, pods: PodHost, envelope: Envelope): void {
  const { node, now } = step;
  const { pod, revision, print, contents, writes } = envelope.body as PodOffer;
  const entry = pods.entries.get(pod);
  const rule = entry === undefined ? null : placementRuleOf(entry.law);
  // An ineligible host never acknowledges. Otherwise two departing hosts could rely on each other and both erase.
  const mayStay = rule !== null && mayHold(rule, ownPlace(node, now));
  const isSame = entry !== undefined && entry.copy !== null && entry.print === print;
  if (mayStay && isSame && entry.wanted === entry.copy) answer(step, envelope, pod, revision, KEPT, entry);
  else if (entry === undefined || mayKeep(node, pods, entry, now, false)) {
    const copy = entry === undefined || entry.wanted === null ? null : entry.copy;
    const hasContents =
      copy !== null && (entry!.contents === contents || knowsAll(node, copy, entry!.law, writes));
    answer(step, envelope, pod, revision, hasContents ? RECORDS_WANTED : WANTED, entry ?? null);
  } else answer(step, envelope, pod, revision, NOT_KEPT, entry);
}

/** Returns true if a replica has all these writes or, without a legal hold, versions that supersede them. */
function knowsAll(
  { pure }: Node,
  { versions }: PodCopy,
  law: PodEntry['law'],
  writes: readonly Dot[] | null,
): boolean {
  const isKnown = (write: Dot): boolean =>
    versions.some(
      ({ dot, context }) =>
        compareDots(pure, dot, write) === 0 || (!hasLegalHold(law) && isSeen(context, write)),
    );
  return writes !== null && writes.every(isKnown);
}

function answer(
  step: Step,
  envelope: Envelope,
  pod: string,
  revision: number,
  keeping: number,
  entry: PodEntry | null,
): void {
  check?.(
    'state-consistent',
    keeping !== KEPT || allowsStorage(placementRuleOf(entry!.law)!, step.node.config.manifest.region),
    'a replica in a forbidden region is acknowledged',
  );
  const law = keeping === NOT_KEPT ? (entry?.law ?? null) : null;
  reply(step, envelope, POD_KEPT, { pod, revision, keeping, keys: [...(entry?.keys ?? [])], law });
}

/** Handles the reply to a replica or offer sent in this boot. Returns the entry if the other host has stored it. */
export function onPodKept(step: Step, pods: PodHost, envelope: Envelope): PodEntry | null {
  const { node, now } = step;
  const { pod, revision, keeping, keys, law } = envelope.body as PodKept;
  const entry = pods.entries.get(pod);
  if (entry === undefined || envelope.origin !== node.self || envelope.originBoot !== node.bootCount) {
    countRefusal(node, REFUSAL_LATE);
    return null;
  }
  if (law !== null && law.pod === pod) learnMetadata(step, pods, law);
  const other = entry.others.get(envelope.from);
  if (other === undefined) return null;

  const isConfirmed = keeping === KEPT;
  const confirmedRevision = isConfirmed ? Math.max(other.revision, revision) : 0;
  // Revision 0 confirms only a key. The host may have no room for the replica, or may have erased it.
  const isKeyOnly = revision === 0 && entry.copy !== null;
  const hadCopy = other.revision >= entry.revision;
  // A host that has answered may be sent the next revision at once.
  const toldUs = isConfirmed && !(isKeyOnly && hadCopy) ? Math.max(0, now.monoUs - RESEND_US) : other.toldUs;
  const idleUs = isConfirmed && (!isKeyOnly || hadCopy) ? 0 : other.idleUs;
  entry.others.set(envelope.from, { ...other, revision: confirmedRevision, toldUs, idleUs, keys: [...keys] });

  const place = placesOfPeerHosts(node, pods.peerHosts, now).find(({ peer }) => peer === envelope.from);
  const byWallUs = waitingUntil(pods, entry);
  if (isConfirmed) {
    if (place !== undefined) pushKeys(step, pods, entry, [place], byWallUs);
    const isSettled = entry.copy !== null && entry.wanted === entry.copy;
    if (isSettled && isConfirmedSince(entry, other.toldUs) && mayDropReplica(node, pods, entry, now)) {
      dropReplica(step, pods, entry);
      if (entry.wanted === null) save(step, entry);
    }
    return entry;
  }

  const isWanted = keeping === WANTED || keeping === RECORDS_WANTED;
  // Send the versions too if the replica has changed since the offer.
  const includesContents = keeping === WANTED || revision !== entry.revision;
  const mayGo = includesContents ? mayExport : mayOffer;
  if (isWanted && entry.copy !== null && mayGo(node, pods, entry, now, place, byWallUs))
    sendReplica(step, entry, envelope.from, byWallUs, includesContents);
  return null;
}

/** Returns true if all confirmations date from `sinceUs` or later. Otherwise `reconfirmHolders` requests new ones. */
function isConfirmedSince({ others, revision }: PodEntry, sinceUs: number): boolean {
  return [...others.values()].every(
    (other) => other.revision < revision || other.toldUs + RESEND_US >= sinceUs,
  );
}

/**
 * Returns true if this host may erase its replica: the intended holders have it and its keys. If the policy forbids a
 * replica here, the host does not wait for holders that are not accepting the pod.
 */
export function mayDropReplica(node: Node, pods: PodHost, entry: PodEntry, now: Now): boolean {
  const rule = replicaRuleOf(entry);
  if (rule === null || pods.isQuarantined) return false;
  const holders = holdersFor(node, pods, entry, now);
  if (holders.some(({ peer }) => peer === node.self)) return false;
  if (pods.works.entries().some(({ pod }) => pod === entry.pod)) return false;
  const needed = keysOf(entry.copy);
  const hasKeys = ({ peer }: PlacementHost): boolean =>
    needed.every((key) => entry.others.get(peer)?.keys.includes(key) === true);
  const haveIt = holders.filter((place) => {
    const { revision = -1 } = entry.others.get(place.peer) ?? {};
    return entry.copy === null || (revision === entry.revision && (hasKeys(place) || !mayHaveKey(place)));
  });
  // At least one holder must be alive, because absent ones may return without their replicas.
  const isAvailable = (place: PlacementHost): boolean => hasKeys(place) && isAlive(node, place.peer);
  // Wait for an idle holder unless it has a substitute, or two hosts have the pod and this region is forbidden
  // (R6.1-3).
  const readable = haveIt.filter(hasKeys).length;
  const mustGo = readable > 1 && !allowsStorage(rule, node.config.manifest.region);
  const awaited = mustGo ? holders.filter(({ peer }) => !isIdle(node, entry, now, peer)) : holders;
  const { podCopies } = node.config.parameters;
  if (haveIt.length < Math.min(podCopies, awaited.length) || !haveIt.some(isAvailable)) return false;
  // Replicas without the key do not replace replicas with it.
  if (readable < Math.min(podCopies, awaited.filter(mayHaveKey).length)) return false;
  const mayStay = mayHold(rule, ownPlace(node, now));
  return !mayStay || (holders.length >= podCopies && hasLease(node, pods, now));
}
