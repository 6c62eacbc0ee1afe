/**
 * Reads replicas and keys back from disk (R6.1-9): at once for a host that wants to erase its own replica, and slowly in
 * the background. Damage goes into the inventory, which makes the other holders offer the pod again.
 */
import { noteDecision, send } from '../../base/send.ts';
import type { Envelope } from '../../kernel/envelope.ts';
import { mark } from '../../kernel/marks.ts';
import { DISK, KEYS } from '../../kernel/peers.ts';
import { hexWord } from '../../kernel/digest.ts';
import { mixInteger } from '../../kernel/rng.ts';
import { MS_US, NEVER_US, SECOND_US } from '../../kernel/time.ts';
import { NOTE_POD_DAMAGED, VERIFY, VERIFY_KEYS } from '../../schema/kinds.ts';
import type { Verified, VerifyKeys } from '../../schema/pod-chunks.ts';
import { KEPT, NOT_KEPT, VERIFYING, WANTED } from '../../schema/pod-records.ts';
import { chunksOf } from '../../schema/pod-version.ts';
import { because } from '../../wording/reason.ts';
import { mayHold, ownPlace } from '../base/placement.ts';
import { addDamage, isDamaged } from '../base/staging.ts';
import {
  entriesInOrder,
  knowsChunks,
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

/** The minimum pause between two reads of the scrub, and the ratio of a pause between passes to the last pass. */
const SCRUB_PAUSE_US = 20 * MS_US;
const SCRUB_REST = 20;

function createVerification(pod: string): Verification {
  return { pod, contents: '', index: 0, asking: 0, waiting: [] };
}

/** Verifies a replica, and then answers the offer. A repeated offer replaces the earlier one. */
export function verifyFor(step: Step, pods: PodHost, offered: Offered): void {
  const { source, pod, revision } = offered;
  const { verifications } = pods;
  const open = verifications.find((one) => one.pod === pod);
  const isFull = verifications.length >= MAX_VERIFICATIONS;
  if ((open !== undefined || isFull) && knowsChunks(pods.peerHosts, source.to))
    answerOffer(step, offered, VERIFYING);
  if (open === undefined && isFull) return;
  const verification = open ?? createVerification(pod);
  verification.waiting = [
    ...verification.waiting.filter((one) => one.source.to !== source.to),
    { source, revision },
  ];
  if (open === undefined) verifications.push(verification);
  proceedVerifications(step, pods);
}

function proceedVerifications(step: Step, pods: PodHost): void {
  const { verifications } = pods;
  while (verifications.length > 0 && verifications[0].asking === 0) {
    if (readNext(step, pods, verifications[0]) === null) answerWaiting(step, pods, verifications.shift()!);
  }
}

/** Asks a device for the next chunk, and after the last one for the keys. Returns the bytes asked for, or null at the end. */
function readNext(step: Step, pods: PodHost, verification: Verification): number | null {
  const { pod } = verification;
  const { copy, contents, keys } = pods.entries.get(pod)!;
  if (copy === null) return null;
  if (verification.contents !== contents) Object.assign(verification, { contents, index: 0 });
  const chunks = copy.versions.flatMap(chunksOf);
  const index = verification.index++;
  if (index < chunks.length) verification.asking = send(step, VERIFY, DISK, { pod, chunk: chunks[index] });
  else if (index === chunks.length && keys.length > 0)
    verification.asking = send(step, VERIFY_KEYS, KEYS, { pod, keys: [...keys] });
  else return null;
  return chunks[index]?.sizeBytes ?? 0;
}

function answerWaiting(step: Step, pods: PodHost, { pod, waiting }: Verification): void {
  const entry = pods.entries.get(pod)!;
  const rule = placementRuleOf(entry.law);
  const isKept = entry.copy !== null && entry.wanted !== null && entry.destroying === 0;
  const mayStay = isKept && rule !== null && mayHold(rule, ownPlace(step.node, step.now));
  const keeping = !mayStay ? NOT_KEPT : mark('damage-stops-handover', isDamaged(entry)) ? WANTED : KEPT;
  for (const { source, revision } of waiting) {
    const isVerified = keeping === KEPT && knowsChunks(pods.peerHosts, source.to) ? true : null;
    answerOffer(step, { source, pod, revision }, keeping, isVerified);
  }
}

/** Handles the disk's verdict on a chunk. An unrequested one may concern several pods. */
export function onVerified(step: Step, pods: PodHost, { n, body }: Envelope): void {
  const { pod, hash, isIntact } = body as Verified;
  const suspects = isIntact ? [] : pod === '' ? entriesInOrder(pods) : [pods.entries.get(pod) ?? []].flat();
  for (const entry of suspects) if (addDamage(step, pods, entry, hash)) save(step, entry);
  continueAfter(step, pods, n);
}

/** Forgets lost keys, so that other hosts send them again. */
export function onKeysVerified(step: Step, pods: PodHost, { n, body }: Envelope): void {
  const { pod, keys: lost } = body as VerifyKeys;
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

/** Schedules the first pass. It starts at a different pod in each boot, so that frequent restarts starve none. */
export function startScrub({ node, now }: Step, { scrub }: PodHost): void {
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
