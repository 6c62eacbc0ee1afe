import { sign } from '../../base/device-calls.ts';
import { mark } from '../../kernel/marks.ts';
import type { Peer } from '../../kernel/peers.ts';
import type { Now } from '../../kernel/time.ts';
import type { Envelope } from '../../kernel/envelope.ts';
import { memberStateOf } from '../../membership/members.ts';
import { LEFT } from '../../membership/member.ts';
import {
  NOTE_POD_DELETED,
  POD_CONSENTED,
  POD_DELETED,
  POD_METADATA,
  POD_RULED,
  type POD_METADATA_STORED,
} from '../../schema/kinds.ts';
import type { Step } from '../node.ts';
import { noteDecision, send } from '../../base/send.ts';
import { certificateHash, qualifiedCertificateHash } from '../../schema/pod-documents.ts';
import { consentStateFor } from '../access/reads.ts';
import { isClean, versionOf } from '../metadata/metadata.ts';
import { leaseGraceUs, hasLease } from '../metadata/lease.ts';
import { isRemovedHost } from '../metadata/removals.ts';
import { notePending } from '../base/notes.ts';
import {
  MAX_KNOWN_HOSTS,
  type PodDeleted,
  type PodMetadataUpdate,
  type PodRuled,
} from '../../schema/pod-records.ts';
import { CONSENTING, DELETING, SETTING_POLICY, type Operation } from '../base/request-state.ts';
import { awaitedFor, type PodEntry, type PodHost } from '../base/state.ts';
import { end, awaitsMetadata } from '../operations/operations.ts';
import { because } from '../../wording/reason.ts';
import { isMajority } from '../metadata/majority.ts';
import { reportOf } from '../../majority/state.ts';

/** Sends a pod's metadata to every host that has not confirmed it. */
export function spreadMetadata(step: Step, pods: PodHost, operation: Operation, entry: PodEntry): void {
  const body: PodMetadataUpdate = { metadata: entry.metadata, seq: entry.metadataSeq };
  const confirmers = operation.what === DELETING ? entry.confirmed : operation.heard;
  for (const peer of awaitedFor(pods, entry)) {
    if (peer !== step.node.self && !confirmers.includes(peer)) send(step, POD_METADATA, peer, body);
  }
}

export function missingOf(pods: PodHost, entry: PodEntry, self: Peer): Peer[] {
  const isDone = isClean(pods, entry) && entry.storedMetadataSeq === entry.metadataSeq;
  return awaitedFor(pods, entry).filter((peer) =>
    peer === self ? !isDone : !entry.confirmed.includes(peer),
  );
}

/**
 * Completes a metadata operation if possible. A policy or consent update is in force once a majority has stored it and
 * every other host has either stored it or lost its lease. A deletion is certified only when every pod host that has
 * ever existed has confirmed it (R6.2-2). If only removed hosts are missing, it ends with a qualified certificate that
 * names them.
 */
export function finishMetadata(step: Step, pods: PodHost, operation: Operation, entry: PodEntry): void {
  const { node, now } = step;
  if (entry.storedMetadataSeq < entry.metadataSeq && entry.storing !== 0) return;
  // Data served before the update may still be in use for a short time.
  const isInUse = now.monoUs < Math.max(operation.inUseUntilUs, entry.inUseUntilUs);
  if (operation.what === DELETING) {
    // A full list may have omitted hosts, so the deletion cannot be certified.
    if (awaitedFor(pods, entry).length >= MAX_KNOWN_HOSTS) return;
    if (isInUse || operation.signing !== 0) return;
    const missing = missingOf(pods, entry, node.self);
    if (missing.some((peer) => peer === node.self || !isRemovedHost(node, peer))) return;
    operation.atWallUs = now.wallUs;
    operation.excepted = missing.length === 0 ? null : missing;
    const hash =
      missing.length === 0
        ? certificateHash(node.pure, operation.pod, now.wallUs)
        : qualifiedCertificateHash(node.pure, operation.pod, now.wallUs, missing);
    operation.signing = sign(step, 'pods', hash);
    return;
  }

  const confirmers = [node.self, ...operation.heard];
  if (operation.majorityUs === 0 && isMajority(node, pods, confirmers))
    operation.majorityUs =
      entry.spread.find(({ logHash }) => logHash === operation.logHash)?.sinceUs ?? now.monoUs;
  if (operation.majorityUs === 0) return;
  const haveAll = pods.knownHosts.every((peer) => confirmers.includes(peer));
  if (!haveAll && now.monoUs < operation.majorityUs + leaseGraceUs(node)) return;
  if (isInUse) return;

  // The reply includes all earlier consent updates, and only a lease guarantees that this host has them.
  if (mark('consent-waits', operation.what === CONSENTING && !hasLease(node, pods, now))) return;
  if (operation.what === CONSENTING)
    end(step, pods, operation, POD_CONSENTED, consentStateFor(node, entry, operation.origin));
  else {
    const silent = pods.knownHosts.filter(
      (peer) => !confirmers.includes(peer) && memberStateOf(node, peer) !== LEFT,
    );
    const body: PodRuled = {
      pod: operation.pod,
      version: operation.metadataVersion,
      missing: silent.length === 0 ? null : silent,
    };
    end(step, pods, operation, POD_RULED, body);
  }
}

/** Replies with a signed deletion certificate. Returns false if no operation is waiting for it. */
export function onCertificateSigned(step: Step, pods: PodHost, n: number, signature: string): boolean {
  const operation = pods.works.entries().find(({ signing }) => signing === n && n !== 0);
  if (operation === undefined) return false;
  const { pod, atWallUs, excepted } = operation;
  pods.entries.get(pod)!.isCertified = true;
  const missing = [...(excepted ?? [])];
  const isCertified = missing.length === 0;
  if (isCertified) noteDecision(step, NOTE_POD_DELETED, pod, step.node.self, because('deletion-confirmed'));
  const body: PodDeleted = { pod, isCertified, missing, by: step.node.self, atWallUs, signature };
  end(step, pods, operation, POD_DELETED, body);
  return true;
}

/** Handles another host's confirmation that it stored the metadata and, for a deletion, erased the pod. */
export function onConfirmation(
  step: Step,
  pods: PodHost,
  entry: PodEntry,
  { from: peer, originBoot, body }: Envelope<typeof POD_METADATA_STORED>,
): void {
  const { version, isDeleted, seq, inUseUs } = body;
  const inUseUntilUs = step.now.monoUs + Math.ceil((inUseUs * 1_001) / 1_000);
  if (isDeleted && entry.metadata.deletion !== null && !entry.confirmed.includes(peer)) {
    entry.confirmed.push(peer);
    // A repeated deletion request reuses this confirmation, so it must wait for the same readers.
    entry.inUseUntilUs = Math.max(entry.inUseUntilUs, inUseUntilUs);
    const missing = missingOf(pods, entry, step.node.self);
    const isAwaited = pods.works.entries().some(({ pod, what }) => pod === entry.pod && what === DELETING);
    if (isAwaited && missing.length > 0) notePending(step, pods, entry, missing);
  }
  for (const operation of pods.works.entries()) {
    if (operation.pod !== entry.pod || !awaitsMetadata(operation)) continue;
    const isReceived =
      isDeleted ||
      (operation.what === SETTING_POLICY && version >= operation.metadataVersion) ||
      (operation.what === CONSENTING &&
        originBoot === step.node.bootCount &&
        seq >= operation.metadataVersion);
    if (isReceived && !operation.heard.includes(peer)) {
      operation.heard.push(peer);
      operation.inUseUntilUs = Math.max(operation.inUseUntilUs, inUseUntilUs);
    }
    finishMetadata(step, pods, operation, entry);
  }
}

/** Builds this host's confirmation. `seq` echoes the sender's metadata sequence number. */
export function confirmationOf(pods: PodHost, entry: PodEntry, seq: number, now: Now) {
  return {
    pod: entry.pod,
    version: versionOf(entry.metadata),
    isDeleted: entry.metadata.deletion !== null && isClean(pods, entry),
    seq,
    inUseUs: Math.max(0, entry.inUseUntilUs - now.monoUs),
    knownHosts: [...pods.knownHosts],
    majority: reportOf(pods.majority),
  };
}
