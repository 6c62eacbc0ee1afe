/** Deletions and policy changes. */
import type { Peer } from '../../kernel/peers.ts';
import type { Now } from '../../kernel/time.ts';
import type { Envelope } from '../../kernel/envelope.ts';
import type { POD_DELETE, POD_RULE } from '../../schema/kinds.ts';
import type { Node, Step } from '../node.ts';
import { isDurablePlace } from '../../schema/location-policy.ts';
import { findPodPolicyError, isDeletionSigned, podIdOf } from '../../schema/pod-documents.ts';
import type { PodDeletion, PodPolicy } from '../../schema/pod-terms.ts';
import { NO_CAPABLE_NODE, NO_ELIGIBLE_NODE, NOT_ADMITTED, NOT_READY } from '../../schema/outcomes.ts';
import { HOSTS_UNKNOWN } from '../client/candidates.ts';
import { isFullyEncrypted } from '../access/exports.ts';
import { podError, findPrimaryError, capacityError, refuse, type PodError } from '../base/errors.ts';
import { goneError, isDeletedOrExpired, learnMetadata, NO_CONSENT_LOG } from '../metadata/metadata.ts';
import {
  countUnreported,
  eligibleHosts,
  isAlive,
  mayHold,
  ownPlace,
  placesOf,
  type PlacementHost,
} from '../base/placement.ts';
import { MAX_KNOWN_HOSTS, type PodMetadata } from '../../schema/pod-records.ts';
import { DELETING, SETTING_POLICY } from '../base/request-state.ts';
import { hasLegalHold, placementRuleOf, type PodEntry, type PodHost } from '../base/state.ts';
import { createOperation } from './operations.ts';
import { continueWhenStored } from './progress.ts';
import { findLegalHoldError, findNewPodError } from '../access/write-checks.ts';
import { because } from '../../wording/reason.ts';
import { check } from '../../kernel/check.ts';

/** Handles a permanent deletion on all hosts (R6.2-2). Repeating the request reports its progress. */
export function onPodDelete(step: Step, pods: PodHost, envelope: Envelope<typeof POD_DELETE>): void {
  const { node, now } = step;
  const { deletion, knownHosts, ...time } = envelope.body;
  const pod = podIdOf(node.pure, deletion.owner, deletion.number);
  const policy = pods.entries.get(pod)?.metadata.policy ?? null;
  if (deletion.owner !== envelope.origin)
    refuse(step, envelope, podError(NOT_ADMITTED, because('delete-owner-only')));
  else if (!isDeletionSigned(node.pure, deletion))
    refuse(step, envelope, podError(NOT_ADMITTED, because('deletion-unsigned')));
  else if (policy?.terms.policy.retention.legalHold === true)
    refuse(step, envelope, podError(NO_ELIGIBLE_NODE, because('legal-hold')));
  else {
    const metadata = { pod, policy: null, deletion, consentLog: NO_CONSENT_LOG };
    check?.(
      'state-consistent',
      !hasLegalHold(pods.entries.get(pod)?.metadata ?? metadata),
      'a pod is deleted under a legal hold',
    );
    const isRefused = findNewPodError(node, pods, now, metadata, deletion.owner) !== null;
    const entry = isRefused ? null : learnMetadata(step, pods, metadata);
    if (entry !== null) addWitnessed(entry, knownHosts);
    startMetadataUpdate(step, pods, envelope, metadata, DELETING, time);
  }
}

/** Stores, spreads and certifies the tombstone of an erasure to which a majority of hosts has agreed (R6.2-5). */
export function startErasure(
  step: Step,
  pods: PodHost,
  envelope: Envelope,
  deletion: PodDeletion,
  timeLeftUs: number,
): void {
  const pod = podIdOf(step.node.pure, deletion.owner, deletion.number);
  const metadata = { pod, policy: null, deletion, consentLog: NO_CONSENT_LOG };
  const time = { timeLeftUs, notAfterWallUs: step.now.wallUs + timeLeftUs };
  startMetadataUpdate(step, pods, envelope, metadata, DELETING, time);
}

/** Adds the hosts that the gateway knows to those that must confirm the deletion. */
function addWitnessed({ witnessed }: PodEntry, knownHosts: readonly Peer[]): void {
  for (const peer of knownHosts)
    if (!witnessed.includes(peer) && witnessed.length < MAX_KNOWN_HOSTS) witnessed.push(peer);
}

/** Handles a policy change (R6.1-6). It is in force once no host can still act on the old policy. */
export function onPodPolicy(step: Step, pods: PodHost, envelope: Envelope<typeof POD_RULE>): void {
  const { policy, ...time } = envelope.body;
  const pod = podIdOf(step.node.pure, policy.terms.owner, policy.terms.number);
  const entry = pods.entries.get(pod);
  const problem = findRuleError(step.node, pods, step.now, policy, envelope.origin, entry);
  if (problem !== null) refuse(step, envelope, problem);
  else
    startMetadataUpdate(
      step,
      pods,
      envelope,
      { pod, policy, deletion: null, consentLog: NO_CONSENT_LOG },
      SETTING_POLICY,
      time,
    );
}

function findRuleError(
  node: Node,
  pods: PodHost,
  now: Now,
  policy: PodPolicy,
  origin: Peer,
  entry: PodEntry | undefined,
): PodError | null {
  const { terms } = policy;
  if (terms.owner !== origin) return podError(NOT_ADMITTED, because('policy-owner-only'));
  if (entry !== undefined && isDeletedOrExpired(entry, now)) return goneError(node, entry, now);
  const refusal = findPodPolicyError(node.pure, policy);
  if (refusal !== null) return podError(NO_ELIGIBLE_NODE, refusal);
  const known = entry?.metadata.policy ?? null;
  const isOld = known !== null && known.terms.version >= terms.version;
  if (isOld && known.signature !== policy.signature)
    return podError(NO_ELIGIBLE_NODE, because('policy-version-taken', known.terms.version));
  const unsealed = terms.policy.encryptionRequired
    ? findPlaintextError(node, pods, now, policy, entry)
    : null;
  if (unsealed !== null) return unsealed;
  const rule = placementRuleOf({
    pod: '',
    policy,
    deletion: null,
    consentLog: NO_CONSENT_LOG,
  } as PodEntry['metadata'])!;
  const isEligible = (place: PlacementHost): boolean =>
    isDurablePlace(rule, place.region) && mayHold(rule, place);
  if (placesOf(node, pods.peerHosts, now).some(isEligible)) return null;
  return countUnreported(node, pods.peerHosts) > 0
    ? podError(NOT_READY, HOSTS_UNKNOWN)
    : podError(NO_ELIGIBLE_NODE, because('no-host-in-allowed-region'));
}

/** Returns why a policy that requires encryption cannot be set yet, or null. */
function findPlaintextError(
  node: Node,
  pods: PodHost,
  now: Now,
  policy: PodPolicy,
  entry: PodEntry | undefined,
): PodError | null {
  const held = findLegalHoldError(policy, entry);
  if (held !== null) return held;
  const rule = placementRuleOf({ pod: '', policy, deletion: null, consentLog: NO_CONSENT_LOG })!;
  // The new policy excludes this host, so its replica gets no encrypted writes and may be stale.
  if (!isFullyEncrypted(entry?.wanted ?? null) && !mayHold(rule, ownPlace(node, now)))
    return podError(NO_CAPABLE_NODE, because('host-excluded'));
  if (!isFullyEncrypted(entry?.wanted ?? null))
    return podError(NO_ELIGIBLE_NODE, because('plaintext-under-new-policy'));
  const known = entry?.metadata.policy ?? null;
  if (entry === undefined || entry.wanted !== null || known?.terms.policy.encryptionRequired !== false)
    return null;
  // Only the primary can conclude from a missing replica that the pod was never written, unless it passed the writes on.
  if ([...entry.others].some(([peer, { print }]) => print !== '' && isAlive(node, peer)))
    return podError(NO_CAPABLE_NODE, because('encryption-unverifiable'));
  const before = placementRuleOf(entry.metadata)!;
  const [first] = eligibleHosts(node, pods.peerHosts, now, entry.pod, before);
  // If the cluster cannot satisfy the policy, the first host rejects writes but still counts as the primary.
  const isFirst =
    findPrimaryError(node, pods, now, entry.pod, before) === null ||
    (first?.peer === node.self && countUnreported(node, pods.peerHosts) === 0);
  return isFirst ? null : podError(NO_CAPABLE_NODE, because('encryption-unverifiable'));
}

function startMetadataUpdate(
  step: Step,
  pods: PodHost,
  envelope: Envelope,
  metadata: PodMetadata,
  what: number,
  time: { readonly timeLeftUs: number; readonly notAfterWallUs: number },
): void {
  const unpaid = findNewPodError(step.node, pods, step.now, metadata, envelope.origin);
  const entry = unpaid === null ? learnMetadata(step, pods, metadata) : null;
  if (entry === null) {
    refuse(step, envelope, unpaid ?? capacityError(because('policy-not-accepted')));
    return;
  }
  check?.(
    'state-consistent',
    metadata.policy?.terms.policy.encryptionRequired !== true || isFullyEncrypted(entry.wanted),
    'a policy that requires encryption is accepted for a plaintext replica',
  );
  const operation = createOperation(pods, step.now, envelope, what, metadata.pod, time);
  operation.metadataVersion = metadata.policy?.terms.version ?? 0;
  if (what === SETTING_POLICY) operation.logHash = `${operation.metadataVersion}`;
  continueWhenStored(step, pods, entry, operation);
}
