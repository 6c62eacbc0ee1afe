import type { Peer } from '../../kernel/peers.ts';
import type { Now } from '../../kernel/time.ts';
import type { Node, Step } from '../node.ts';
import { findPodPolicyFault } from '../../schema/pod-documents.ts';
import type { PodPolicy } from '../../schema/pod-terms.ts';
import { DEADLINE_EXCEEDED, NO_ELIGIBLE_NODE, NOT_ADMITTED } from '../../schema/outcomes.ts';
import { WALL_SKEW_BOUND_US } from '../../schema/request-spec.ts';
import { fault, findPrimaryFault, GONE, capacityFault, type Fault } from '../base/errors.ts';
import { exceedsPodShare } from '../base/fair-share.ts';
import { isFullyEncrypted } from './exports.ts';
import { goneFault, isDeletedOrExpired, learnMetadata, NO_CONSENT_LOG } from '../metadata/metadata.ts';
import type { PodMetadata } from '../../schema/pod-records.ts';
import { placementRuleOf, type PodEntry, type PodHost } from '../base/state.ts';
import { because } from '../../wording/reason.ts';

/** Checks that the sender owns the pod, the request is unexpired, the policy is current and the pod is not deleted. */
export function findWriterFault(
  node: Node,
  now: Now,
  policy: PodPolicy,
  notAfterWallUs: number,
  origin: Peer,
  entry: PodEntry | undefined,
): Fault | null {
  if (policy.terms.owner !== origin) return fault(NOT_ADMITTED, because('write-owner-only'));
  if (now.wallUs >= notAfterWallUs + WALL_SKEW_BOUND_US)
    return fault(DEADLINE_EXCEEDED, because('signed-request-expired'));
  if (entry !== undefined && isDeletedOrExpired(entry, now)) return goneFault(node, entry, now);
  const refusal = findPodPolicyFault(node.pure, policy);
  if (refusal !== null) return fault(NO_ELIGIBLE_NODE, refusal);
  if ((entry?.law.policy?.terms.version ?? 0) > policy.terms.version)
    return fault(NO_ELIGIBLE_NODE, because('policy-outdated'));
  return findLegalHoldFault(policy, entry);
}

/** Rejects a policy that requires encryption while its legal hold would preserve plaintext. */
export function findLegalHoldFault({ terms }: PodPolicy, entry: PodEntry | undefined): Fault | null {
  const { encryptionRequired, retention } = terms.policy;
  if (!encryptionRequired || !retention.legalHold || isFullyEncrypted(entry?.wanted ?? null)) return null;
  return fault(NO_ELIGIBLE_NODE, because('plaintext-under-hold'));
}

/** Refuses a new pod beyond its owner's share, or beyond the quota that owners without an account share (R2-5). */
export function findNewPodFault(node: Node, pods: PodHost, now: Now, pod: string, owner: Peer): Fault | null {
  if (pods.entries.has(pod)) return null;
  const unpaid = node.hooks.findAccountFault(node, now, owner, 0, 1);
  if (unpaid !== null) return capacityFault(unpaid);
  return exceedsPodShare(node, pods, owner) ? capacityFault(because('owner-pod-share')) : null;
}

/** Merges a write's policy. Returns the pod's entry if this host is the primary, otherwise the error. */
export function openPod(step: Step, pods: PodHost, pod: string, policy: PodPolicy): PodEntry | Fault {
  const { node, now } = step;
  const unpaid = findNewPodFault(node, pods, now, pod, policy.terms.owner);
  if (unpaid !== null) return unpaid;
  const metadata = { pod, policy: policy as PodMetadata['policy'], deletion: null, book: NO_CONSENT_LOG };
  const entry = learnMetadata(step, pods, metadata);
  if (entry === null) return capacityFault(because('pod-limit'));
  const rule = placementRuleOf(entry.law);
  if (rule === null || isDeletedOrExpired(entry, now)) return GONE;
  return findPrimaryFault(node, pods, now, pod, rule) ?? entry;
}
