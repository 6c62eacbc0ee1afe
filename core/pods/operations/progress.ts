import type { Now } from '../../kernel/time.ts';
import { mark } from '../../kernel/marks.ts';
import { POD_UPLOADED, POD_WRITTEN } from '../../schema/kinds.ts';
import { OVERLOADED } from '../../schema/outcomes.ts';
import { because } from '../../wording/reason.ts';
import { mayOffer } from '../access/exports.ts';
import { podError, type PodError } from '../base/errors.ts';
import type { Node, Step } from '../node.ts';
import { LEFT } from '../../membership/member.ts';
import { memberStateOf } from '../../membership/members.ts';
import { pushEntry, sendOffer } from '../replication/replication.ts';
import { hasDamagedChunk } from '../base/staging.ts';
import { findUseError } from '../access/reads.ts';
import { sendPodContents } from '../access/keys.ts';
import { isDeletedOrExpired, isUnsaved, queueTask, save } from '../metadata/metadata.ts';
import { notePending } from '../base/notes.ts';
import {
  eligibleHosts,
  canBeSecondReplica,
  isAlive,
  mayConfirm,
  receiptHoldersFor,
  type PlacementHost,
} from '../base/placement.ts';
import type { PodCopy, PodRead } from '../../schema/pod-records.ts';
import {
  currentVersionsOf,
  isSameRequest,
  vectorAfterWrite,
  type Version,
} from '../../schema/pod-version.ts';
import { DELETING, READING, UPLOADING, WRITING, type Operation } from '../base/request-state.ts';
import { bytesOf, CONTINUE_OPERATION, replicaRuleOf, type PodEntry, type PodHost } from '../base/state.ts';
import { end, addressOf, refuseOperation, awaitsCopy } from './operations.ts';
import { spreadMetadata, missingOf, finishMetadata } from './confirmations.ts';
import { assertWriteVector } from '../base/assertions.ts';

/** Continues an operation after its local write has completed. */
export function proceedOperation(step: Step, pods: PodHost, operation: Operation): void {
  const entry = pods.entries.get(operation.pod)!;
  if (operation.what === UPLOADING)
    return end(step, pods, operation, POD_UPLOADED, { chunks: operation.uploaded });
  if (awaitsCopy(operation)) {
    operation.revision = entry.revision;
    // Replicate the new version or receipt.
    pushEntry(step, pods, entry);
  } else {
    spreadMetadata(step, pods, operation, entry);
    if (operation.what === DELETING) notePending(step, pods, entry, missingOf(pods, entry, step.node.self));
  }
  finishOperation(step, pods, operation, entry);
}

export function finishOperation(step: Step, pods: PodHost, operation: Operation, entry: PodEntry): void {
  const finish =
    operation.what === WRITING ? finishWrite : operation.what === READING ? finishUse : finishMetadata;
  finish(step, pods, operation, entry);
}

/** Acknowledges a write once two durable hosts have its data and key, or one host if no other can store it (R6.1-6). */
function finishWrite(step: Step, pods: PodHost, operation: Operation, entry: PodEntry): void {
  const { node, now } = step;
  const rule = replicaRuleOf(entry);
  // Do not acknowledge a write if the pod has expired in the meantime.
  if (
    rule === null ||
    isDeletedOrExpired(entry, now) ||
    operation.version === null ||
    operation.revision === 0
  )
    return;
  // Other hosts acknowledge a replica without its damaged versions.
  if (hasDamagedChunk(entry, operation.version)) return;
  const { keyId } = operation.version.content;
  // Another host may have accepted the write first, with a key that has not arrived here yet.
  if (mark('write-lacks-key', keyId !== 0 && !entry.keys.includes(keyId))) return;
  const others = secondPlaces(node, pods, entry, now, keyId);
  const isSafe = others.some(({ peer }) => {
    const { revision = 0, keys = [] } = entry.others.get(peer) ?? {};
    return revision >= operation.revision && (keyId === 0 || keys.includes(keyId));
  });
  const isAlone =
    rule.required === null && !others.some(({ peer }) => mayConfirm(node, entry, peer, operation.revision));
  if (!isSafe && !isAlone) return;
  const { version } = operation;
  const isCurrent = currentVersionsOf(entry.copy?.versions ?? []).some((one) => isSameRequest(one, version));
  const body = {
    vector: vectorAfterWrite(node.pure, operation.version as Version),
    isFragile: !isSafe,
    primary: node.self,
    hasDetails: operation.version.details ? true : null,
    isSuperseded: isCurrent ? null : true,
  };
  assertWriteVector(body.vector, operation.version.context, operation.version.dot);
  end(step, pods, operation, POD_WRITTEN, body);
}

/** Returns the hosts that can hold a write's second replica. `keyId` is 0 for plaintext. */
function secondPlaces(node: Node, pods: PodHost, entry: PodEntry, now: Now, keyId: number): PlacementHost[] {
  if (node.config.parameters.podCopies === 1) return [];
  const rule = replicaRuleOf(entry)!;
  return eligibleHosts(node, pods.peerHosts, now, entry.pod, rule).filter(
    (place) =>
      place.peer !== node.self &&
      // A host that has left may have erased the replica that it confirmed.
      memberStateOf(node, place.peer) !== LEFT &&
      canBeSecondReplica(rule, place, keyId !== 0),
  );
}

/** Returns true if no live host can hold a write's second replica. */
export function lacksSecondHost(
  node: Node,
  pods: PodHost,
  entry: PodEntry,
  now: Now,
  keyId: number,
): boolean {
  return !secondPlaces(node, pods, entry, now, keyId).some(({ peer }) =>
    mayConfirm(node, entry, peer, entry.revision),
  );
}

/**
 * Returns a refusal if a write needs a second replica, and the possible hosts were unable to store the pod as it is (R3-9).
 * Storing the write would only leave its outcome unknown. A write that makes the pod smaller may fit, so it is tried.
 *
 * The hosts are offered the replica again, so the gateway's next attempt is refused only if they are still unable.
 */
export function probeSecondHosts(
  step: Step,
  pods: PodHost,
  entry: PodEntry,
  next: PodCopy,
  keyId: number,
): PodError | null {
  const { node, now } = step;
  const { required } = replicaRuleOf(entry)!;
  if (required === null || bytesOf(next) < bytesOf(entry.wanted)) return null;
  if (!lacksSecondHost(node, pods, entry, now, keyId)) return null;
  const unable = secondPlaces(node, pods, entry, now, keyId).filter(({ peer }) => isAlive(node, peer));
  for (const place of unable) {
    entry.others.get(place.peer)!.declined = 0;
    if (entry.copy !== null && mayOffer(node, pods, entry, now, place, 0))
      sendOffer(step, pods, entry, place.peer);
  }
  return unable.length === 0 ? null : podError(OVERLOADED, because('no-second-host-able', required));
}

/** Serves a non-owner's read once two hosts have its receipt, or one if no other can store it (R6.2-4). */
function finishUse(step: Step, pods: PodHost, operation: Operation, entry: PodEntry): void {
  const { node, now } = step;
  if (operation.revision === 0) return;
  const others = receiptHoldersFor(node, pods, entry, now, operation.revision);
  const isSafe = others.some(({ peer }) => (entry.others.get(peer)?.revision ?? 0) >= operation.revision);
  if (!isSafe && others.some(({ peer }) => mayConfirm(node, entry, peer, operation.revision))) return;
  // Authorise the read again, because consent may have changed during the writes.
  const read = operation.read as PodRead;
  const problem = findUseError(node, pods, now, read, operation, entry, true);
  if (problem !== null) refuseOperation(step, pods, operation, problem);
  else {
    pods.works.delete(operation);
    sendPodContents(step, pods, entry, addressOf(operation), read, operation);
  }
}

/** Continues the operations that were waiting for another host's acknowledgement. */
export function onReplicaAck(step: Step, pods: PodHost, entry: PodEntry): void {
  let isAwaited = false;
  for (const operation of pods.works.entries()) {
    if (operation.pod !== entry.pod || !awaitsCopy(operation)) continue;
    finishOperation(step, pods, operation, entry);
    isAwaited = true;
  }
  // Send any newer changes immediately.
  if (isAwaited) pushEntry(step, pods, entry);
}

export function continueWhenStored(step: Step, pods: PodHost, entry: PodEntry, operation: Operation): void {
  const isStored = entry.storing === 0 && !isUnsaved(entry);
  if (isStored) proceedOperation(step, pods, operation);
  else if (
    queueTask(entry, {
      what: CONTINUE_OPERATION,
      key: operation.key,
      to: step.node.self,
      boot: 0,
      n: 0,
      revision: 0,
    })
  )
    save(step, entry);
  else pods.works.deadlines.set(operation.key, step.now.monoUs);
}
