import type { Peer } from '../../kernel/peers.ts';
import type { Now } from '../../kernel/time.ts';
import type { Node, Step } from '../node.ts';
import { findPodPolicyError } from '../../schema/pod-documents.ts';
import type { PodPolicy } from '../../schema/pod-terms.ts';
import { DEADLINE_EXCEEDED, NO_ELIGIBLE_NODE, NOT_ADMITTED } from '../../schema/outcomes.ts';
import { WALL_SKEW_BOUND_US } from '../../schema/request-spec.ts';
import { podError, findPrimaryError, GONE, capacityError, type PodError } from '../base/errors.ts';
import { podShareOf } from '../base/fair-share.ts';
import { podLimitsOf } from '../metadata/pod-limits.ts';
import { isFullyEncrypted } from './exports.ts';
import { goneError, isDeletedOrExpired, learnMetadata, NO_CONSENT_LOG } from '../metadata/metadata.ts';
import type { PodMetadata, PodWrite } from '../../schema/pod-records.ts';
import { placementRuleOf, type PodEntry, type PodHost } from '../base/state.ts';
import { because } from '../../wording/reason.ts';

/** Checks that the sender owns the pod, the request is unexpired, the policy is current and the pod is not deleted. */
export function findWriterError(
  node: Node,
  now: Now,
  policy: PodPolicy,
  notAfterWallUs: number,
  origin: Peer,
  entry: PodEntry | undefined,
): PodError | null {
  if (policy.terms.owner !== origin) return podError(NOT_ADMITTED, because('write-owner-only'));
  if (now.wallUs >= notAfterWallUs + WALL_SKEW_BOUND_US)
    return podError(DEADLINE_EXCEEDED, because('signed-request-expired'));
  if (entry !== undefined && isDeletedOrExpired(entry, now)) return goneError(node, entry, now);
  const refusal = findPodPolicyError(node.pure, policy);
  if (refusal !== null) return podError(NO_ELIGIBLE_NODE, refusal);
  if ((entry?.metadata.policy?.terms.version ?? 0) > policy.terms.version)
    return podError(NO_ELIGIBLE_NODE, because('policy-outdated'));
  return findLegalHoldError(policy, entry);
}

/** Rejects a policy that requires encryption while its legal hold would preserve plaintext. */
export function findLegalHoldError({ terms }: PodPolicy, entry: PodEntry | undefined): PodError | null {
  const { encryptionRequired, retention } = terms.policy;
  if (!encryptionRequired || !retention.legalHold || isFullyEncrypted(entry?.wanted ?? null)) return null;
  return podError(NO_ELIGIBLE_NODE, because('plaintext-under-hold'));
}

const LIMIT_REASONS = {
  living: { full: 'pod-limit', share: 'owner-pod-share' },
  deleted: { full: 'tombstone-limit', share: 'owner-tombstone-share' },
} as const;

/**
 * Refuses a new pod beyond a limit, its owner's share of one, or the share of all owners without an account (R2-5).
 * The deletion of an unknown pod adds a tombstone, so it is limited too: any key can sign any number of them.
 */
export function findNewPodError(
  node: Node,
  pods: PodHost,
  now: Now,
  { pod, deletion }: PodMetadata,
  owner: Peer,
): PodError | null {
  if (pods.entries.has(pod)) return null;
  const limits = podLimitsOf(node, pods).filter(({ counts }) => deletion === null || counts !== 'living');
  for (const { counts, most, used, usedBy } of limits) {
    const unpaid = node.hooks.findAccountFault(node, now, owner, 1, { most, usedBy });
    if (unpaid !== null) return capacityError(unpaid);
    if (used >= most) return capacityError(because(LIMIT_REASONS[counts].full));
    const own = usedBy(owner);
    if (own >= podShareOf(most, used - own)) return capacityError(because(LIMIT_REASONS[counts].share));
  }
  return null;
}

/** Merges a write's policy. Returns the pod's entry if this host is the primary, otherwise the error. */
export function openPod(
  step: Step,
  pods: PodHost,
  pod: string,
  { policy, skipped }: Pick<PodWrite, 'policy' | 'skipped'>,
): PodEntry | PodError {
  const { node, now } = step;
  const metadata = {
    pod,
    policy: policy as PodMetadata['policy'],
    deletion: null,
    consentLog: NO_CONSENT_LOG,
  };
  const unpaid = findNewPodError(node, pods, now, metadata, policy.terms.owner);
  if (unpaid !== null) return unpaid;
  const entry = learnMetadata(step, pods, metadata);
  if (entry === null) return capacityError(because('policy-not-accepted'));
  const rule = placementRuleOf(entry.metadata);
  if (rule === null || isDeletedOrExpired(entry, now)) return GONE;
  return findPrimaryError(node, pods, now, pod, rule, skipped ?? []) ?? entry;
}
