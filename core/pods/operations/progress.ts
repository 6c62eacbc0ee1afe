import type { Now } from '../../kernel/time.ts';
import type { Outbox } from '../../kernel/envelope.ts';
import { POD_DELETED, POD_WRITTEN } from '../../schema/kinds.ts';
import type { Node } from '../node.ts';
import { LEFT } from '../../membership/member.ts';
import { memberStateOf } from '../../membership/members.ts';
import { NOT_READY, UNKNOWN_OUTCOME } from '../../schema/outcomes.ts';
import { pushEntry } from '../replication/replication.ts';
import { fault } from '../errors.ts';
import { findUseFault } from '../access/reads.ts';
import { giveFound } from '../access/keys.ts';
import { isOver, queueTask, save } from '../metadata/metadata.ts';
import { notePending } from '../notes.ts';
import { eligiblePlaces, isAlive, mayBeSecond, witnessesFor, type Place } from '../replication/placement.ts';
import type { PodDeleted, PodRead } from '../../schema/pod-records.ts';
import { seenAfter, type Version } from '../../schema/pod-version.ts';
import {
  CONSENTING,
  DELETING,
  GO_ON,
  holdersRuleOf,
  noteSpread,
  READING,
  RULING,
  WRITING,
  type PodEntry,
  type PodHost,
  type Operation,
} from '../state.ts';
import { end, addressOf, refuseOperation, awaitsCopy } from './operations.ts';
import { spreadMetadata, missingOf, finishMetadata } from '../metadata/confirmations.ts';

/** What was to be on disk first is there. */
export function proceedOperation(
  node: Node,
  pods: PodHost,
  operation: Operation,
  now: Now,
  out: Outbox,
): void {
  const entry = pods.entries.get(operation.pod)!;
  if (awaitsCopy(operation)) {
    operation.revision = entry.revision;
    // Its other holders are told of the version, or of the receipt.
    pushEntry(node, pods, entry, now, out);
  } else {
    spreadMetadata(node, pods, operation, entry, out);
    if (operation.what === DELETING) notePending(node, pods, entry, missingOf(pods, entry, node.self), out);
  }
  finishOperation(node, pods, operation, entry, now, out);
}

/** Answers whoever asked, if what the operation waits for is there. */
function finishOperation(
  node: Node,
  pods: PodHost,
  operation: Operation,
  entry: PodEntry,
  now: Now,
  out: Outbox,
): void {
  const finish =
    operation.what === WRITING ? finishWrite : operation.what === READING ? finishUse : finishMetadata;
  finish(node, pods, operation, entry, now, out);
}

/** R6.1-6: a write is acknowledged when two durable holders have it, with the key to it, or the one that there is. */
function finishWrite(
  node: Node,
  pods: PodHost,
  operation: Operation,
  entry: PodEntry,
  now: Now,
  out: Outbox,
): void {
  const rule = holdersRuleOf(entry);
  // What its retention has ended meanwhile is safe nowhere.
  if (rule === null || isOver(entry, now) || operation.version === null || operation.revision === 0) return;
  const { keyId } = operation.version.content;
  // Another host may have taken it before, and sealed it with a key that is not here yet.
  if (keyId !== 0 && !entry.keys.includes(keyId)) return;
  const others = secondPlaces(node, pods, entry, now, keyId);
  const isSafe = others.some(({ peer }) => {
    const { revision = 0, keys = [] } = entry.others.get(peer) ?? {};
    return revision >= operation.revision && (keyId === 0 || keys.includes(keyId));
  });
  const isAlone = rule.required === null && !others.some(({ peer }) => isAlive(node, peer));
  if (!isSafe && !isAlone) return;
  const body = {
    vector: seenAfter(node.pure, operation.version as Version),
    isFragile: !isSafe,
    primary: node.self,
  };
  end(node, pods, operation, out, POD_WRITTEN, body);
}

/** The hosts whose copy counts as the second one of a write. `keyId` is 0 if the write is not sealed. */
function secondPlaces(node: Node, pods: PodHost, entry: PodEntry, now: Now, keyId: number): Place[] {
  const rule = holdersRuleOf(entry)!;
  return eligiblePlaces(node, pods.peerHosts, now, entry.pod, rule).filter(
    (place) =>
      place.peer !== node.self &&
      // A host that has left may have erased the copy that it confirmed.
      memberStateOf(node, place.peer) !== LEFT &&
      mayBeSecond(rule, place, keyId !== 0),
  );
}

/** Whether no host is alive that could hold the second copy of a write. */
export function isAloneWith(node: Node, pods: PodHost, entry: PodEntry, now: Now, keyId: number): boolean {
  return !secondPlaces(node, pods, entry, now, keyId).some(({ peer }) => isAlive(node, peer));
}

/** R6.2-4: what others are given is given when two hosts have its receipt, or the one that there is. */
function finishUse(
  node: Node,
  pods: PodHost,
  operation: Operation,
  entry: PodEntry,
  now: Now,
  out: Outbox,
): void {
  if (operation.revision === 0) return;
  const others = witnessesFor(node, pods, entry, now);
  const isSafe = others.some(({ peer }) => (entry.others.get(peer)?.revision ?? 0) >= operation.revision);
  if (!isSafe && others.some(({ peer }) => isAlive(node, peer))) return;
  // Disks may have been slow: what was decided before is decided again.
  const read = operation.read as PodRead;
  const wrong = findUseFault(node, pods, now, read, operation, entry, true);
  if (wrong !== null) refuseOperation(node, pods, operation, out, wrong);
  else {
    pods.works.delete(operation);
    giveFound(node, pods, now, out, entry, addressOf(operation), read);
  }
}

/** Another holder has said what it has of a pod: somebody may have waited for that. */
export function onKept(node: Node, pods: PodHost, entry: PodEntry, now: Now, out: Outbox): void {
  let isAwaited = false;
  for (const operation of pods.works.entries()) {
    if (operation.pod !== entry.pod || !awaitsCopy(operation)) continue;
    finishOperation(node, pods, operation, entry, now, out);
    isAwaited = true;
  }
  // Tell that holder at once what has changed since it was last told.
  if (isAwaited) pushEntry(node, pods, entry, now, out);
}

/** Operations go on with time: what was not heard is said again, and what is due ends. */
export function onWorksAlarm(node: Node, pods: PodHost, now: Now, out: Outbox): void {
  const { works } = pods;
  for (let due = works.firstDue(now.monoUs); due !== undefined; due = works.firstDue(now.monoUs))
    giveUp(node, pods, due, out);
  if (now.monoUs < pods.nextPushUs) return;
  pods.nextPushUs = now.monoUs + node.config.parameters.podPushUs;
  if (works.size === 0) return;
  const busy = new Set(works.entries().map(({ pod }) => pod));
  for (const pod of [...busy].sort((left, right) => (left < right ? -1 : 1))) {
    const entry = pods.entries.get(pod);
    if (entry !== undefined) pushEntry(node, pods, entry, now, out);
  }
  for (const operation of works.entries()) {
    const entry = pods.entries.get(operation.pod)!;
    if (!awaitsCopy(operation)) {
      if (entry.storing !== 0) continue;
      spreadMetadata(node, pods, operation, entry, out);
    }
    finishOperation(node, pods, operation, entry, now, out);
  }
}

function giveUp(node: Node, pods: PodHost, operation: Operation, out: Outbox): void {
  const entry = pods.entries.get(operation.pod);
  if (entry !== undefined) noteSpread(entry, operation);
  if (operation.what !== DELETING || entry === undefined) {
    const detail =
      operation.what === RULING || operation.what === CONSENTING
        ? 'too few pod hosts have confirmed'
        : 'no second holder has confirmed';
    // What is read has no outcome but the data.
    const code = operation.what === READING ? NOT_READY : UNKNOWN_OUTCOME;
    refuseOperation(node, pods, operation, out, fault(code, detail));
    return;
  }
  const missing = missingOf(pods, entry, node.self);
  notePending(node, pods, entry, missing, out);
  const body: PodDeleted = {
    pod: operation.pod,
    isCertified: false,
    missing,
    by: node.self,
    atWallUs: 0,
    signature: '',
  };
  end(node, pods, operation, out, POD_DELETED, body);
}

/** Has the disk take what has changed of a pod, and goes on with a request when that is done. */
export function goOnWhenStored(
  node: Node,
  pods: PodHost,
  entry: PodEntry,
  operation: Operation,
  now: Now,
  out: Outbox,
): void {
  const isStored = entry.storing === 0 && entry.storedLawSeq === entry.lawSeq && entry.wanted === entry.copy;
  if (isStored) proceedOperation(node, pods, operation, now, out);
  else if (queueTask(entry, { what: GO_ON, key: operation.key, to: node.self, boot: 0, n: 0, revision: 0 }))
    save(node, entry, out);
  else pods.works.deadlines.set(operation.key, now.monoUs);
}
