import type { Peer } from '../../kernel/peers.ts';
import type { Now } from '../../kernel/time.ts';
import type { Envelope } from '../../kernel/envelope.ts';
import { POD_WRITTEN } from '../../schema/kinds.ts';
import type { Node, Step } from '../node.ts';
import { reply } from '../../base/send.ts';
import { isDurablePlace } from '../../schema/location-policy.ts';
import { findPodPolicyFault, isDeletionSigned, podIdOf } from '../../schema/pod-documents.ts';
import type { PodPolicy } from '../../schema/pod-terms.ts';
import { NO_CAPABLE_NODE, NO_ELIGIBLE_NODE, NOT_ADMITTED, NOT_READY } from '../../schema/outcomes.ts';
import { HOSTS_UNKNOWN } from '../client/candidates.ts';
import { exceedsSpaceShare } from '../base/fair-share.ts';
import { mergeReplicas } from '../base/merge.ts';
import { hasCiphertext, isFullyEncrypted } from '../access/exports.ts';
import { fault, findPrimaryFault, GONE, capacityFault, refuse, type Fault } from '../base/errors.ts';
import { authoriseRead, receiptFor, receiptOf } from '../access/reads.ts';
import { findDecryptFault, sendPodContents } from '../access/keys.ts';
import { goneFault, isDeletedOrExpired, learnMetadata, NO_CONSENT_LOG } from '../metadata/metadata.ts';
import { mergeBaseOf, allocateWriteDot } from '../base/counters.ts';
import {
  countUnreported,
  eligibleHosts,
  mayHold,
  ownPlace,
  placesOf,
  type PlacementHost,
} from '../base/placement.ts';
import {
  EMPTY_COPY,
  MAX_KNOWN_HOSTS,
  type PodCopy,
  type PodDelete,
  type PodMetadata,
  type PodRead,
  type PodRule,
  type PodWrite,
} from '../../schema/pod-records.ts';
import { addUse } from '../base/receipts.ts';
import {
  bytesOf,
  DELETING,
  hasLegalHold,
  READING,
  placementRuleOf,
  SETTING_POLICY,
  usedBytes,
  WRITING,
  type PodEntry,
  type PodHost,
  type Operation,
} from '../base/state.ts';
import {
  MAX_OPEN_SIBLINGS,
  MAX_VERSIONS,
  isSeen,
  currentVersionsOf,
  MAX_VECTOR,
  type Version,
} from '../../schema/pod-version.ts';
import { createOperation } from './operations.ts';
import { continueWhenStored, lacksSecondHost } from './progress.ts';
import { findLegalHoldFault, findNewPodFault, findWriterFault, openPod } from '../access/write-checks.ts';
import { replyAddressOf } from '../../base/reply-address.ts';
import { because, type Reason } from '../../wording/reason.ts';
import { check } from '../../kernel/check.ts';
import { assertStorable, assertNewWrite, assertWriteVector } from '../base/assertions.ts';

/** Handles a write. The new version supersedes every version that the owner has seen (R6.1-6). */
export function onPodWrite(step: Step, pods: PodHost, envelope: Envelope): void {
  const { node, now } = step;
  const write = envelope.body as PodWrite;
  const { owner, number } = write.policy.terms;
  const pod = podIdOf(node.pure, owner, number);
  const problem = findWriteFault(node, now, write, envelope, pods.entries.get(pod));
  if (problem !== null) {
    refuse(step, envelope, problem);
    return;
  }
  const entry = openPod(step, pods, pod, write.policy);
  if ('code' in entry) {
    refuse(step, envelope, entry);
    return;
  }

  const known = findWritten(entry, envelope);
  const version = known ?? versionOf(node, entry, write, envelope, now);
  if (version === null) {
    // This retried write is already superseded. Reply with its own version vector, as the writer may not know later
    // versions.
    const vector = [...write.context];
    assertWriteVector(vector, write.context, null);
    const isFragile = lacksSecondHost(node, pods, entry, now, write.content.keyId);
    reply(step, envelope, POD_WRITTEN, { vector, isFragile, primary: node.self });
    return;
  }
  const refusal = known === null ? findRoomFault(node, pods, now, entry, version) : null;
  if (refusal !== null) {
    refuse(step, envelope, refusal);
    return;
  }

  const operation = createOperation(pods, now, envelope, WRITING, pod, write);
  operation.version = version as Operation['version'];
  if (known === null) {
    assertStorable(node, entry, now);
    assertNewWrite(entry, write, version);
    entry.wanted = withVersion(node, entry, version) as PodEntry['wanted'];
  }
  continueWhenStored(step, pods, entry, operation);
}

function findWriteFault(
  node: Node,
  now: Now,
  { policy, content, context, notAfterWallUs }: PodWrite,
  { origin }: Envelope,
  entry: PodEntry | undefined,
): Fault | null {
  const problem = findWriterFault(node, now, policy, notAfterWallUs, origin, entry);
  if (problem !== null) return problem;
  if (policy.terms.policy.encryptionRequired && content.keyId === 0)
    return fault(NO_ELIGIBLE_NODE, because('encryption-required'));
  if (content.keyId !== 0 && !(entry?.keys ?? []).includes(content.keyId))
    return fault(NO_CAPABLE_NODE, because('encryption-key-missing'));
  if (!policy.terms.policy.encryptionRequired) return null;
  const open = (entry?.wanted?.versions ?? []).filter((version) => version.content.keyId === 0);
  if (open.some(({ dot }) => !isSeen(context, dot)))
    return fault(NO_ELIGIBLE_NODE, because('plaintext-versions'));
  return null;
}

function findRoomFault(node: Node, pods: PodHost, now: Now, entry: PodEntry, version: Version): Fault | null {
  const { availableBytes, maxPodBytes } = node.config.manifest.podStorage!;
  const next = withVersion(node, entry, version);
  const isOld = next.versions.length > currentVersionsOf(next.versions).length;
  const overLimit = (limit: Reason): Fault =>
    fault(NO_ELIGIBLE_NODE, isOld ? because('limit-with-hold', limit) : limit);
  if (bytesOf(next) > maxPodBytes) return overLimit(because('pod-size-limit', maxPodBytes));
  if (next.versions.length >= MAX_VERSIONS) return overLimit(because('pod-version-limit', MAX_VERSIONS));
  const addedBytes = bytesOf(next) - bytesOf(entry.wanted);
  const freeBytes = availableBytes - usedBytes(pods) - addedBytes;
  if (freeBytes < 0) return capacityFault(because('pod-storage-full'));
  const { owner } = entry.law.policy!.terms;
  const unpaid = node.hooks.findAccountFault(node, now, owner, addedBytes, 0);
  if (unpaid !== null) return capacityFault(unpaid);
  if (exceedsSpaceShare(node, owner, addedBytes, freeBytes))
    return capacityFault(because('owner-space-share'));
  if (currentVersionsOf(next.versions).length > MAX_OPEN_SIBLINGS)
    return capacityFault(because('concurrent-version-limit'));
  if (version.context.length >= MAX_VECTOR) return capacityFault(because('writer-limit'));
  return null;
}

/** Returns the version that this request already wrote, if it is still stored. */
function findWritten({ wanted }: PodEntry, { origin, originBoot, n }: Envelope): Version | null {
  const isMatch = (one: Version): boolean =>
    one.writer === origin && one.writerBoot === originBoot && one.n === n;
  return (wanted?.versions ?? []).find(isMatch) ?? null;
}

/** Creates the version for a write, or returns null if the write was applied and has been superseded. */
function versionOf(
  node: Node,
  entry: PodEntry,
  { content, context }: PodWrite,
  { origin: writer, originBoot: writerBoot, n }: Envelope,
  now: Now,
): Version | null {
  const isPast = (entry.wanted?.recent ?? []).some(
    (one) => one.writer === writer && one.writerBoot === writerBoot && one.n === n,
  );
  if (isPast) return null;
  const dot = allocateWriteDot(node, entry, context);
  return { content, dot, context, writer, writerBoot, n, wallUs: now.wallUs };
}

function withVersion(node: Node, entry: PodEntry, version: Version): PodCopy {
  const { writer, writerBoot, n } = version;
  const added = { ...EMPTY_COPY, versions: [version], recent: [{ writer, writerBoot, n }] };
  return mergeReplicas(node, mergeBaseOf(entry), added as unknown as PodCopy, hasLegalHold(entry.law));
}

/** Handles a read by the owner or by a consented reader (R6.2-1, R6.2-4). */
export function onPodRead(step: Step, pods: PodHost, envelope: Envelope): void {
  const { node, now } = step;
  const read = envelope.body as PodRead;
  const pod = podIdOf(node.pure, read.owner, read.number);
  const entry = pods.entries.get(pod);
  // A retry reuses the existing receipt and gets the same versions.
  const wanted = entry?.wanted ?? null;
  const isKnown = wanted !== null && receiptFor(wanted, node.self, envelope) !== undefined;
  const verdict = authoriseRead(node, pods, now, read, envelope, entry, isKnown);
  if (entry === undefined || (verdict !== null && 'code' in verdict)) {
    refuse(step, envelope, (verdict as Fault | null) ?? GONE);
    return;
  }

  if (verdict === null) {
    const denial = hasCiphertext(entry.copy!)
      ? findDecryptFault(node, now, read, read.owner, pod, envelope)
      : null;
    if (denial === null) sendPodContents(step, pods, entry, replyAddressOf(envelope), read);
    else refuse(step, envelope, denial);
    return;
  }
  if (!isKnown) {
    // Record the receipt before a non-owner gets any data.
    const receipt = receiptOf(node, now, entry, read, envelope, verdict);
    const counted = addUse(node.pure, entry.wanted!, receipt, verdict.limits);
    entry.wanted = { ...entry.wanted, ...counted } as PodEntry['wanted'];
  }

  const operation = createOperation(pods, now, envelope, READING, pod, read);
  operation.read = read as Operation['read'];
  continueWhenStored(step, pods, entry, operation);
}

/** Handles a permanent deletion on all hosts (R6.2-2). Repeating the request reports its progress. */
export function onPodDelete(step: Step, pods: PodHost, envelope: Envelope): void {
  const { node, now } = step;
  const { deletion, circle, ...time } = envelope.body as PodDelete;
  const pod = podIdOf(node.pure, deletion.owner, deletion.number);
  const policy = pods.entries.get(pod)?.law.policy ?? null;
  if (deletion.owner !== envelope.origin)
    refuse(step, envelope, fault(NOT_ADMITTED, because('delete-owner-only')));
  else if (!isDeletionSigned(node.pure, deletion))
    refuse(step, envelope, fault(NOT_ADMITTED, because('deletion-unsigned')));
  else if (policy?.terms.policy.retention.legalHold === true)
    refuse(step, envelope, fault(NO_ELIGIBLE_NODE, because('legal-hold')));
  else {
    const metadata = { pod, policy: null, deletion, book: NO_CONSENT_LOG };
    check?.(
      'state-consistent',
      !hasLegalHold(pods.entries.get(pod)?.law ?? metadata),
      'a pod is deleted under a legal hold',
    );
    const isRefused = findNewPodFault(node, pods, now, pod, deletion.owner) !== null;
    const entry = isRefused ? null : learnMetadata(step, pods, metadata);
    if (entry !== null) addWitnessed(entry, circle);
    startMetadataUpdate(step, pods, envelope, metadata, DELETING, time);
  }
}

/** Adds the hosts that the gateway knows to those that must confirm the deletion. */
function addWitnessed({ witnessed }: PodEntry, circle: readonly Peer[]): void {
  for (const peer of circle)
    if (!witnessed.includes(peer) && witnessed.length < MAX_KNOWN_HOSTS) witnessed.push(peer);
}

/** Handles a policy change (R6.1-6). It is in force once no host can still act on the old policy. */
export function onPodPolicy(step: Step, pods: PodHost, envelope: Envelope): void {
  const { policy, ...time } = envelope.body as PodRule;
  const pod = podIdOf(step.node.pure, policy.terms.owner, policy.terms.number);
  const entry = pods.entries.get(pod);
  const problem = findRuleFault(step.node, pods, step.now, policy, envelope.origin, entry);
  if (problem !== null) refuse(step, envelope, problem);
  else
    startMetadataUpdate(
      step,
      pods,
      envelope,
      { pod, policy, deletion: null, book: NO_CONSENT_LOG },
      SETTING_POLICY,
      time,
    );
}

function findRuleFault(
  node: Node,
  pods: PodHost,
  now: Now,
  policy: PodPolicy,
  origin: Peer,
  entry: PodEntry | undefined,
): Fault | null {
  const { terms } = policy;
  if (terms.owner !== origin) return fault(NOT_ADMITTED, because('policy-owner-only'));
  if (entry !== undefined && isDeletedOrExpired(entry, now)) return goneFault(node, entry, now);
  const refusal = findPodPolicyFault(node.pure, policy);
  if (refusal !== null) return fault(NO_ELIGIBLE_NODE, refusal);
  const known = entry?.law.policy ?? null;
  const isOld = known !== null && known.terms.version >= terms.version;
  if (isOld && known.signature !== policy.signature)
    return fault(NO_ELIGIBLE_NODE, because('policy-version-taken', known.terms.version));
  const unsealed = terms.policy.encryptionRequired
    ? findPlaintextFault(node, pods, now, policy, entry)
    : null;
  if (unsealed !== null) return unsealed;
  const rule = placementRuleOf({ pod: '', policy, deletion: null, book: NO_CONSENT_LOG } as PodEntry['law'])!;
  const isEligible = (place: PlacementHost): boolean =>
    isDurablePlace(rule, place.region) && mayHold(rule, place);
  if (placesOf(node, pods.peerHosts, now).some(isEligible)) return null;
  return countUnreported(node, pods.peerHosts) > 0
    ? fault(NOT_READY, HOSTS_UNKNOWN)
    : fault(NO_ELIGIBLE_NODE, because('no-host-in-allowed-region'));
}

/** Returns why a policy that requires encryption cannot be set yet, or null. */
function findPlaintextFault(
  node: Node,
  pods: PodHost,
  now: Now,
  policy: PodPolicy,
  entry: PodEntry | undefined,
): Fault | null {
  const held = findLegalHoldFault(policy, entry);
  if (held !== null) return held;
  const rule = placementRuleOf({ pod: '', policy, deletion: null, book: NO_CONSENT_LOG })!;
  // The new policy excludes this host, so its replica gets no encrypted writes and may be stale.
  if (!isFullyEncrypted(entry?.wanted ?? null) && !mayHold(rule, ownPlace(node, now)))
    return fault(NO_CAPABLE_NODE, because('host-excluded'));
  if (!isFullyEncrypted(entry?.wanted ?? null))
    return fault(NO_ELIGIBLE_NODE, because('plaintext-under-new-policy'));
  const known = entry?.law.policy ?? null;
  if (entry === undefined || entry.wanted !== null || known?.terms.policy.encryptionRequired !== false)
    return null;
  // Only the primary can conclude from a missing replica that the pod was never written.
  const before = placementRuleOf(entry.law)!;
  const [first] = eligibleHosts(node, pods.peerHosts, now, entry.pod, before);
  // If the cluster cannot satisfy the policy, the first host rejects writes but still counts as the primary.
  const isFirst =
    findPrimaryFault(node, pods, now, entry.pod, before) === null ||
    (first?.peer === node.self && countUnreported(node, pods.peerHosts) === 0);
  return isFirst ? null : fault(NO_CAPABLE_NODE, because('encryption-unverifiable'));
}

function startMetadataUpdate(
  step: Step,
  pods: PodHost,
  envelope: Envelope,
  metadata: PodMetadata,
  what: number,
  time: { readonly timeLeftUs: number; readonly notAfterWallUs: number },
): void {
  const unpaid = findNewPodFault(step.node, pods, step.now, metadata.pod, envelope.origin);
  const entry = unpaid === null ? learnMetadata(step, pods, metadata) : null;
  if (entry === null) {
    refuse(step, envelope, unpaid ?? capacityFault(because('policy-not-accepted')));
    return;
  }
  check?.(
    'state-consistent',
    metadata.policy?.terms.policy.encryptionRequired !== true || isFullyEncrypted(entry.wanted),
    'a policy that requires encryption is accepted for a plaintext replica',
  );
  const operation = createOperation(pods, step.now, envelope, what, metadata.pod, time);
  operation.lawVersion = metadata.policy?.terms.version ?? 0;
  if (what === SETTING_POLICY) operation.said = `${operation.lawVersion}`;
  continueWhenStored(step, pods, entry, operation);
}
