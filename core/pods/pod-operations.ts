import { sign } from '../base/questions.ts';
import type { Peer } from '../kernel/peers.ts';
import type { Now } from '../kernel/time.ts';
import type { Envelope, Outbox } from '../kernel/envelope.ts';
import { memberStateOf } from '../membership/members.ts';
import { LEFT } from '../membership/member.ts';
import {
  NOTE_POD_DELETED,
  POD_CONSENTED,
  POD_DELETED,
  POD_LAW,
  POD_RULED,
  POD_WRITTEN,
  REFUSED,
} from '../schema/kinds.ts';
import type { Node } from './node.ts';
import { replyTo, type ReplyAddress } from '../base/reply-address.ts';
import { noteWhy, send } from '../base/speech.ts';
import { isDurablePlace } from '../schema/location-policy.ts';
import { certificateHash } from '../schema/pod-documents.ts';
import { NOT_READY, UNKNOWN_OUTCOME } from '../schema/outcomes.ts';
import { pushEntry } from './pod-copies.ts';
import { fault, type Fault } from './pod-faults.ts';
import { consentedFor, findUseFault } from './pod-giving.ts';
import { giveFound } from './pod-keys.ts';
import { isClean, isOver, queueTask, save, versionOf } from './pod-metadata.ts';
import { graceOf, hasLease, isMajority } from './pod-lease.ts';
import { notePending } from './pod-notes.ts';
import { eligiblePlaces, isAlive, mayHaveKey, witnessesFor, type Place } from './pod-placement.ts';
import {
  MAX_KNOWN_HOSTS,
  type PodDeleted,
  type PodMetadataKept,
  type PodMetadataTold,
  type PodRead,
  type PodRuled,
} from '../schema/pod-records.ts';
import { seenAfter, type Version } from '../schema/pod-version.ts';
import {
  awaitedFor,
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
} from './pod-state.ts';

/** Takes up what somebody asks. */
export function createOperation(
  pods: PodHost,
  now: Now,
  envelope: Envelope,
  what: number,
  pod: string,
  time: { readonly timeLeftUs: number; readonly notAfterWallUs: number },
): Operation {
  const { origin, originBoot, n, attempt, from: asker } = envelope;
  const operation: Operation = {
    key: pods.works.takeKey(),
    origin,
    originBoot,
    n,
    attempt,
    asker,
    what,
    pod,
    version: null,
    revision: 0,
    said: '',
    read: null,
    heard: [],
    lawVersion: 0,
    majorityUs: 0,
    inUseUntilUs: 0,
    dueUs: now.monoUs + time.timeLeftUs,
    byWallUs: time.notAfterWallUs,
    signing: 0,
    atWallUs: 0,
  };
  pods.works.add(operation, operation.dueUs);
  return operation;
}

export function end(
  node: Node,
  pods: PodHost,
  operation: Operation,
  out: Outbox,
  kind: number,
  body: unknown,
): void {
  pods.works.delete(operation);
  replyTo(node, out, addressOf(operation), kind, body);
}

function addressOf({ asker, origin, originBoot, n, attempt }: Operation): ReplyAddress {
  return { to: asker, origin, originBoot, n, attempt };
}

export function refuseOperation(
  node: Node,
  pods: PodHost,
  operation: Operation,
  out: Outbox,
  { code, detail, retryAfterUs = 0 }: Fault,
): void {
  end(node, pods, operation, out, REFUSED, { code, retryAfterUs, detail, struck: [] });
}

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

/** Whether it waits for a second holder to have the copy, and not for pod hosts to know the metadata. */
function awaitsCopy({ what }: Operation): boolean {
  return what === WRITING || what === READING;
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
  const isAlone = rule.required === null && isAloneWith(node, pods, entry, now, keyId);
  if (!isSafe && !isAlone) return;
  const body = {
    vector: seenAfter(node.pure, operation.version as Version),
    isFragile: !isSafe,
    primary: node.self,
  };
  end(node, pods, operation, out, POD_WRITTEN, body);
}

/** The other hosts whose copy makes a write safe that is sealed with this key; 0: that is open. */
function secondPlaces(node: Node, pods: PodHost, entry: PodEntry, now: Now, keyId: number): Place[] {
  const rule = holdersRuleOf(entry)!;
  return eligiblePlaces(node, pods.peerHosts, now, entry.pod, rule).filter(
    (place) =>
      place.peer !== node.self && isDurablePlace(rule, place.region) && (keyId === 0 || mayHaveKey(place)),
  );
}

/** Whether none of them is there: what is written lies on one disk then. */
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

/** Tells every pod host that has not confirmed it what the owner has said. */
function spreadMetadata(node: Node, pods: PodHost, operation: Operation, entry: PodEntry, out: Outbox): void {
  const body: PodMetadataTold = { law: entry.law, seq: entry.lawSeq };
  const heard = operation.what === DELETING ? entry.confirmed : operation.heard;
  for (const peer of awaitedFor(pods, entry)) {
    if (peer !== node.self && !heard.includes(peer)) send(node, out, POD_LAW, peer, body);
  }
}

/** Whom the owner still waits for. */
export function missingOf(pods: PodHost, entry: PodEntry, self: Peer): Peer[] {
  const isDone = isClean(pods, entry) && entry.storedLawSeq === entry.lawSeq;
  return awaitedFor(pods, entry).filter((peer) =>
    peer === self ? !isDone : !entry.confirmed.includes(peer),
  );
}

/**
 * A policy is in force when most pod hosts have it on disk, and all have, or the leases of the others have run out. A deletion is
 * certified when all that there ever were have confirmed, and not before (R6.2-2).
 */
export function finishMetadata(
  node: Node,
  pods: PodHost,
  operation: Operation,
  entry: PodEntry,
  now: Now,
  out: Outbox,
): void {
  if (entry.storedLawSeq < entry.lawSeq && entry.storing !== 0) return;
  // All may know it; but what was given out before they did may still be used for a moment.
  const isInUse = now.monoUs < Math.max(operation.inUseUntilUs, entry.inUseUntilUs);
  if (operation.what === DELETING) {
    // Where so many were there that others may have found no room on a list, nobody knows of all.
    if (awaitedFor(pods, entry).length >= MAX_KNOWN_HOSTS) return;
    if (isInUse || operation.signing !== 0 || missingOf(pods, entry, node.self).length > 0) return;
    operation.atWallUs = now.wallUs;
    const hash = certificateHash(node.pure, operation.pod, operation.atWallUs);
    operation.signing = sign(node, out, 'pods', hash);
    return;
  }
  const heard = [node.self, ...operation.heard];
  if (operation.majorityUs === 0 && isMajority(node, pods, heard))
    operation.majorityUs = entry.spread.find(({ said }) => said === operation.said)?.sinceUs ?? now.monoUs;
  if (operation.majorityUs === 0) return;
  const haveAll = pods.circle.every((peer) => heard.includes(peer));
  if (!haveAll && now.monoUs < operation.majorityUs + graceOf(node)) return;
  if (isInUse) return;
  // What is answered names all that was said before, by whichever device: only with a lease does this host surely know it.
  if (operation.what === CONSENTING && !hasLease(node, pods, now)) return;
  if (operation.what === CONSENTING)
    end(node, pods, operation, out, POD_CONSENTED, consentedFor(node, entry, operation.origin));
  else {
    const silent = pods.circle.filter((peer) => !heard.includes(peer) && memberStateOf(node, peer) !== LEFT);
    const body: PodRuled = {
      pod: operation.pod,
      version: operation.lawVersion,
      missing: silent.length === 0 ? null : silent,
    };
    end(node, pods, operation, out, POD_RULED, body);
  }
}

/** The certificate is signed. False if it is none of these. */
export function onCertificateSigned(
  node: Node,
  pods: PodHost,
  out: Outbox,
  n: number,
  signature: string,
): boolean {
  const operation = pods.works.entries().find(({ signing }) => signing === n && n !== 0);
  if (operation === undefined) return false;
  const { pod, atWallUs } = operation;
  pods.entries.get(pod)!.isCertified = true;
  noteWhy(node, out, NOTE_POD_DELETED, pod, node.self, 'every pod host that there ever was has confirmed');
  const body: PodDeleted = { pod, isCertified: true, missing: [], by: node.self, atWallUs, signature };
  end(node, pods, operation, out, POD_DELETED, body);
  return true;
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

/** Another host has metadata on disk, and no copy of what is deleted. */
export function hearConfirmation(
  node: Node,
  pods: PodHost,
  entry: PodEntry,
  { from: peer, originBoot, body }: Envelope,
  now: Now,
  out: Outbox,
): void {
  const { version, isDeleted, seq, inUseUs } = body as PodMetadataKept;
  if (isDeleted && entry.law.deletion !== null && !entry.confirmed.includes(peer)) {
    entry.confirmed.push(peer);
    const missing = missingOf(pods, entry, node.self);
    const isAwaited = pods.works.entries().some(({ pod, what }) => pod === entry.pod && what === DELETING);
    if (isAwaited && missing.length > 0) notePending(node, pods, entry, missing, out);
  }
  for (const operation of pods.works.entries()) {
    if (operation.pod !== entry.pod || awaitsCopy(operation)) continue;
    const isHeard =
      isDeleted ||
      (operation.what === RULING && version >= operation.lawVersion) ||
      (operation.what === CONSENTING && originBoot === node.bootCount && seq >= operation.lawVersion);
    if (isHeard && !operation.heard.includes(peer)) {
      operation.heard.push(peer);
      operation.inUseUntilUs = Math.max(
        operation.inUseUntilUs,
        now.monoUs + Math.ceil((inUseUs * 1_001) / 1_000),
      );
    }
    finishMetadata(node, pods, operation, entry, now, out);
  }
}

/** What this host can confirm of a pod, and up to which of the asker's words. */
export function confirmationOf(pods: PodHost, entry: PodEntry, seq: number, now: Now) {
  return {
    pod: entry.pod,
    version: versionOf(entry.law),
    isDeleted: entry.law.deletion !== null && isClean(pods, entry),
    seq,
    inUseUs: Math.max(0, entry.inUseUntilUs - now.monoUs),
    circle: [...pods.circle],
  };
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
