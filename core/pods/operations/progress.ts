import type { Now } from '../../kernel/time.ts';
import { mark } from '../../kernel/marks.ts';
import { POD_DELETED, POD_WRITTEN } from '../../schema/kinds.ts';
import type { Node, Step } from '../node.ts';
import { LEFT } from '../../membership/member.ts';
import { memberStateOf } from '../../membership/members.ts';
import { NOT_READY, UNKNOWN_OUTCOME } from '../../schema/outcomes.ts';
import { pushEntry } from '../replication/replication.ts';
import { fault } from '../base/errors.ts';
import { findUseFault } from '../access/reads.ts';
import { sendPodContents } from '../access/keys.ts';
import { isDeletedOrExpired, queueTask, save } from '../metadata/metadata.ts';
import { notePending } from '../base/notes.ts';
import {
  eligibleHosts,
  isAlive,
  canBeSecondReplica,
  receiptHoldersFor,
  type PlacementHost,
} from '../base/placement.ts';
import type { PodDeleted, PodRead } from '../../schema/pod-records.ts';
import { vectorAfterWrite, type Version } from '../../schema/pod-version.ts';
import {
  CONSENTING,
  DELETING,
  CONTINUE_OPERATION,
  replicaRuleOf,
  noteMajorityReached,
  READING,
  SETTING_POLICY,
  WRITING,
  type PodEntry,
  type PodHost,
  type Operation,
} from '../base/state.ts';
import { end, addressOf, refuseOperation, awaitsCopy } from './operations.ts';
import { spreadMetadata, missingOf, finishMetadata } from './confirmations.ts';
import { because } from '../../wording/reason.ts';
import { assertWriteVector } from '../base/assertions.ts';

/** Continues an operation after its local write has completed. */
export function proceedOperation(step: Step, pods: PodHost, operation: Operation): void {
  const entry = pods.entries.get(operation.pod)!;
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

function finishOperation(step: Step, pods: PodHost, operation: Operation, entry: PodEntry): void {
  const finish =
    operation.what === WRITING ? finishWrite : operation.what === READING ? finishUse : finishMetadata;
  finish(step, pods, operation, entry);
}

/** Acknowledges a write once two durable hosts have its data and key, or one host if no other is available (R6.1-6). */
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
  const { keyId } = operation.version.content;
  // Another host may have accepted the write first, with a key that has not arrived here yet.
  if (mark('write-lacks-key', keyId !== 0 && !entry.keys.includes(keyId))) return;
  const others = secondPlaces(node, pods, entry, now, keyId);
  const isSafe = others.some(({ peer }) => {
    const { revision = 0, keys = [] } = entry.others.get(peer) ?? {};
    return revision >= operation.revision && (keyId === 0 || keys.includes(keyId));
  });
  const isAlone = rule.required === null && !others.some(({ peer }) => isAlive(node, peer));
  if (!isSafe && !isAlone) return;
  const body = {
    vector: vectorAfterWrite(node.pure, operation.version as Version),
    isFragile: !isSafe,
    primary: node.self,
  };
  assertWriteVector(body.vector, operation.version.context, operation.version.dot);
  end(step, pods, operation, POD_WRITTEN, body);
}

/** Returns the hosts that can hold a write's second replica. `keyId` is 0 for plaintext. */
function secondPlaces(node: Node, pods: PodHost, entry: PodEntry, now: Now, keyId: number): PlacementHost[] {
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
  return !secondPlaces(node, pods, entry, now, keyId).some(({ peer }) => isAlive(node, peer));
}

/** Serves a non-owner's read once two hosts have its receipt, or one if no other is alive (R6.2-4). */
function finishUse(step: Step, pods: PodHost, operation: Operation, entry: PodEntry): void {
  const { node, now } = step;
  if (operation.revision === 0) return;
  const others = receiptHoldersFor(node, pods, entry, now);
  const isSafe = others.some(({ peer }) => (entry.others.get(peer)?.revision ?? 0) >= operation.revision);
  if (!isSafe && others.some(({ peer }) => isAlive(node, peer))) return;
  // Authorise the read again, because consent may have changed during the writes.
  const read = operation.read as PodRead;
  const problem = findUseFault(node, pods, now, read, operation, entry, true);
  if (problem !== null) refuseOperation(step, pods, operation, problem);
  else {
    pods.works.delete(operation);
    sendPodContents(step, pods, entry, addressOf(operation), read);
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

/** Fails expired operations, and resends unacknowledged messages for the others. */
export function onOperationsAlarm(step: Step, pods: PodHost): void {
  const { node, now } = step;
  const { works } = pods;
  for (let due = works.firstDue(now.monoUs); due !== undefined; due = works.firstDue(now.monoUs))
    expireOperation(step, pods, due);
  if (now.monoUs < pods.nextPushUs) return;
  pods.nextPushUs = now.monoUs + node.config.parameters.podPushUs;
  if (works.size === 0) return;
  const busy = new Set(works.entries().map(({ pod }) => pod));
  for (const pod of [...busy].sort((left, right) => (left < right ? -1 : 1))) {
    const entry = pods.entries.get(pod);
    if (entry !== undefined) pushEntry(step, pods, entry);
  }
  for (const operation of works.entries()) {
    const entry = pods.entries.get(operation.pod)!;
    if (!awaitsCopy(operation)) {
      if (entry.storing !== 0) continue;
      spreadMetadata(step, pods, operation, entry);
    }
    finishOperation(step, pods, operation, entry);
  }
}

function expireOperation(step: Step, pods: PodHost, operation: Operation): void {
  const entry = pods.entries.get(operation.pod);
  if (entry !== undefined) noteMajorityReached(entry, operation);
  if (operation.what !== DELETING || entry === undefined) {
    const detail =
      operation.what === SETTING_POLICY || operation.what === CONSENTING
        ? because('too-few-confirmations')
        : because('write-unconfirmed');
    // A read does not change the data, so its outcome is never unknown.
    const code = operation.what === READING ? NOT_READY : UNKNOWN_OUTCOME;
    refuseOperation(step, pods, operation, fault(code, detail));
    return;
  }
  const missing = missingOf(pods, entry, step.node.self);
  notePending(step, pods, entry, missing);
  const body: PodDeleted = {
    pod: operation.pod,
    isCertified: false,
    missing,
    by: step.node.self,
    atWallUs: 0,
    signature: '',
  };
  end(step, pods, operation, POD_DELETED, body);
}

export function continueWhenStored(step: Step, pods: PodHost, entry: PodEntry, operation: Operation): void {
  const isStored = entry.storing === 0 && entry.storedLawSeq === entry.lawSeq && entry.wanted === entry.copy;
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
