/**
 * Reads replicas and keys back from disk (R6.1-9): at once for a host that wants to erase its own replica or after a
 * failed read, and slowly in the background. Damage goes into the inventory, which makes the other holders offer the pod
 * again. Damaged chunks are read again from time to time, because the cause may have been a missing mount, a permission
 * or an I/O error.
 */
import { noteDecision, send } from '../../base/send.ts';
import type { Envelope } from '../../kernel/envelope.ts';
import { mark } from '../../kernel/marks.ts';
import { DISK, KEYS } from '../../kernel/peers.ts';
import { hexWord } from '../../kernel/digest.ts';
import { mixInteger } from '../../kernel/rng.ts';
import { MS_US, NEVER_US, SECOND_US } from '../../kernel/time.ts';
import {
  NOTE_POD_DAMAGED,
  VERIFY,
  VERIFY_KEYS,
  VERIFY_RECORDS,
  type VERIFIED,
  type RECORDS_VERIFIED,
  type KEYS_VERIFIED,
} from '../../schema/kinds.ts';
import { KEPT, NOT_KEPT, VERIFYING, WANTED } from '../../schema/pod-records.ts';
import { chunksOf, totalBytesOf } from '../../schema/pod-version.ts';
import { because } from '../../wording/reason.ts';
import { mayHold, ownPlace } from '../base/placement.ts';
import { addDamage, isDamaged, removeDamage } from '../base/staging.ts';
import {
  entriesInOrder,
  MAX_VERIFICATIONS,
  noteReplicaChanged,
  placementRuleOf,
  type PodEntry,
  type PodHost,
} from '../base/state.ts';
import type { Verification } from '../base/transfer-state.ts';
import { save } from '../metadata/metadata.ts';
import type { Step } from '../node.ts';
import { answerOffer, type Offered } from './replies.ts';
import { forgetVerifications } from './surplus.ts';

/** The minimum pause between two reads of the scrub, and the ratio of a pause between passes to the last pass. */
const SCRUB_PAUSE_US = 20 * MS_US;
const SCRUB_REST = 20;
/** The pause before a pod's damaged chunks are read again. It grows by one second per MB of them. */
const RECHECK_US = 10 * SECOND_US;

function createVerification(pod: string, isRecheck = false): Verification {
  return { pod, isRecheck, contents: '', index: 0, asking: 0, waiting: [] };
}

/** Verifies a replica, and then answers the offer. A repeated offer replaces the earlier one. */
export function verifyFor(step: Step, pods: PodHost, offered: Offered): void {
  const { source, pod, revision } = offered;
  const { verifications } = pods;
  const open = verifications.find((one) => one.pod === pod && !one.isRecheck);
  const isFull = verifications.length >= MAX_VERIFICATIONS;
  if (open !== undefined || isFull) answerOffer(step, offered, VERIFYING);
  if (open === undefined && isFull) return;
  const verification = open ?? createVerification(pod);
  verification.waiting = [
    ...verification.waiting.filter((one) => one.source.to !== source.to),
    { source, revision },
  ];
  if (open === undefined) verifications.push(verification);
  proceedVerifications(step, pods);
}

/** Queues a read of the pod's damaged chunks, if one is due. Half of the queue is left for other hosts' requests. */
export function recheckDamage(step: Step, pods: PodHost, entry: PodEntry): void {
  const { pod, copy, staged } = entry;
  const { verifications } = pods;
  if (copy === null || !isDamaged(entry) || step.now.monoUs < staged!.recheckUs) return;
  if (verifications.length >= MAX_VERIFICATIONS / 2 || verifications.some((one) => one.pod === pod)) return;
  const chunks = copy.versions.flatMap(chunksOf).filter(({ hash }) => staged!.damaged.includes(hash));
  staged!.recheckUs = step.now.monoUs + RECHECK_US + totalBytesOf(chunks);
  verifications.push(createVerification(pod, true));
  proceedVerifications(step, pods);
}

function proceedVerifications(step: Step, pods: PodHost): void {
  const { verifications } = pods;
  while (verifications.length > 0 && verifications[0].asking === 0) {
    if (readNext(step, pods, verifications[0]) === null) answerWaiting(step, pods, verifications.shift()!);
  }
}

/** Asks a device for the next chunk, then the keys, then the records. Returns the bytes asked for, or null at the end. */
function readNext(step: Step, pods: PodHost, verification: Verification): number | null {
  const { pod, isRecheck, waiting } = verification;
  const { copy, contents, keys, staged } = pods.entries.get(pod)!;
  if (copy === null) return null;
  if (verification.contents !== contents) Object.assign(verification, { contents, index: 0 });
  const chunks = copy.versions.flatMap(chunksOf);
  while (verification.index < chunks.length) {
    const chunk = chunks[verification.index++];
    if (isRecheck && staged?.damaged.includes(chunk.hash) !== true) continue;
    verification.asking = send(step, VERIFY, DISK, { pod, chunk });
    return chunk.sizeBytes;
  }
  if (isRecheck) return null;
  if (verification.index === chunks.length && keys.length > 0) {
    verification.index = chunks.length + 1;
    verification.asking = send(step, VERIFY_KEYS, KEYS, { pod, keys: [...keys] });
  } else if (verification.index <= chunks.length + 1 && waiting.length > 0) {
    verification.index = chunks.length + 2;
    verification.asking = send(step, VERIFY_RECORDS, DISK, { pod });
  } else return null;
  return 0;
}

function answerWaiting(step: Step, pods: PodHost, { pod, waiting }: Verification): void {
  if (waiting.length === 0) return;
  const entry = pods.entries.get(pod)!;
  const rule = placementRuleOf(entry.metadata);
  const isKept = entry.copy !== null && entry.wanted !== null && entry.destroying === 0;
  const mayStay = isKept && rule !== null && mayHold(rule, ownPlace(step.node, step.now));
  const keeping = !mayStay ? NOT_KEPT : mark('damage-stops-handover', isDamaged(entry)) ? WANTED : KEPT;
  // The waiting hosts will erase their replicas in favour of this one, so this host can no longer rely on theirs.
  if (keeping === KEPT) forgetVerifications(step.node, entry);
  const isVerified = keeping === KEPT ? true : null;
  for (const { source, revision } of waiting)
    answerOffer(step, { source, pod, revision }, keeping, isVerified);
}

/** Handles the disk's verdict on a chunk. An unrequested one may concern several pods. */
export function onVerified(step: Step, pods: PodHost, { n, body }: Envelope<typeof VERIFIED>): void {
  const { pod, hash, isIntact } = body;
  const entries = pod === '' && !isIntact ? entriesInOrder(pods) : [pods.entries.get(pod) ?? []].flat();
  const update = isIntact ? removeDamage : addDamage;
  const isRequested =
    n !== 0 && [pods.verifications.at(0), pods.scrub.current].some((one) => one?.asking === n);
  for (const entry of entries) {
    if (!update(step, pods, entry, hash)) continue;
    save(step, entry);
    if (!isRequested) verifyRest(pods, entry);
  }
  continueAfter(step, pods, n);
}

/**
 * Queues a read of a whole replica after a chunk could not be sent. Damage often affects many chunks, and each one that
 * a download meets before the host knows of it costs the reader a timeout.
 */
function verifyRest({ verifications }: PodHost, { pod }: PodEntry): void {
  if (verifications.length >= MAX_VERIFICATIONS / 2) return;
  if (verifications.every((one) => one.pod !== pod || one.isRecheck))
    verifications.push(createVerification(pod));
}

/** Refuses the waiting hosts if this host would lack the replica's record or its metadata after a restart. */
export function onRecordsVerified(
  step: Step,
  pods: PodHost,
  { n, body }: Envelope<typeof RECORDS_VERIFIED>,
): void {
  const verification = pods.verifications.at(0);
  if (verification?.asking !== n) return;
  const { pod, waiting } = verification;
  const { storing, storedMetadataSeq, metadataSeq } = pods.entries.get(pod)!;
  const hasWriteFailed = storing === 0 && storedMetadataSeq < metadataSeq;
  if (!body.isIntact || hasWriteFailed)
    for (const { source, revision } of waiting.splice(0))
      answerOffer(step, { source, pod, revision }, NOT_KEPT);
  continueAfter(step, pods, n);
}

/** Forgets lost keys, so that other hosts send them again. */
export function onKeysVerified(step: Step, pods: PodHost, { n, body }: Envelope<typeof KEYS_VERIFIED>): void {
  const { pod, keys: lost } = body;
  const entry = pods.entries.get(pod);
  if (entry?.destroying === 0 && entry.keys.some((key) => lost.includes(key))) {
    entry.keys = entry.keys.filter((key) => !lost.includes(key));
    noteReplicaChanged(pods, entry);
    noteDecision(step, NOTE_POD_DAMAGED, pod, step.node.self, because('key-damaged'));
  }
  continueAfter(step, pods, n);
}

function continueAfter(step: Step, pods: PodHost, n: number): void {
  for (const verification of [pods.verifications.at(0), pods.scrub.current])
    if (verification?.asking === n) verification.asking = 0;
  proceedVerifications(step, pods);
}

/** Rechecks the stored damage, and schedules the first pass. */
export function startScrub(step: Step, pods: PodHost): void {
  const { node, now } = step;
  const { scrub } = pods;
  for (const entry of entriesInOrder(pods)) recheckDamage(step, pods, entry);
  // Each boot starts at a different pod, so that frequent restarts starve none.
  scrub.after = hexWord(mixInteger(0x5c2b, node.bootCount));
  scrub.nextUs = now.monoUs + node.config.parameters.podScrubUs;
}

export function nextScrubUs({ scrub }: PodHost): number {
  return scrub.current !== null && scrub.current.asking !== 0 ? NEVER_US : scrub.nextUs;
}

export function onScrubAlarm(step: Step, pods: PodHost): void {
  const { node, now } = step;
  const { scrub } = pods;
  if (now.monoUs < nextScrubUs(pods)) return;
  const { podScrubBytes, podScrubUs } = node.config.parameters;
  if (scrub.current === null && scrub.left === 0)
    Object.assign(scrub, { left: pods.entries.size, startedUs: now.monoUs });
  while (podScrubBytes > 0 && (scrub.current ??= takeNextScrubbed(pods)) !== null) {
    const bytes = readNext(step, pods, scrub.current);
    if (bytes !== null) {
      scrub.nextUs = now.monoUs + Math.max(SCRUB_PAUSE_US, Math.ceil((bytes / podScrubBytes) * SECOND_US));
      return;
    }
    scrub.current = null;
  }
  const nextUs = now.monoUs + Math.max(podScrubUs, SCRUB_REST * (now.monoUs - scrub.startedUs));
  Object.assign(scrub, { current: null, left: 0, nextUs });
}

/** Returns the next pod with a replica in this pass, or null. */
function takeNextScrubbed(pods: PodHost): Verification | null {
  const { scrub } = pods;
  while (scrub.left > 0) {
    scrub.left--;
    const entry: PodEntry = entriesInOrder(pods, scrub.after, 1).at(0) ?? entriesInOrder(pods, '', 1)[0];
    scrub.after = entry.pod;
    if (entry.copy !== null) return createVerification(entry.pod);
  }
  return null;
}
