/**
 * Decides which of an owner's deletions and policies to send again after a rollback (R6.1-14).
 *
 * Safety: the owner's other devices may have acted since the change, before or after the rollback. So nothing here does
 * what cannot be undone, unless the owner's last word on the listed contents is certain:
 * - A file's pod number follows from its path, so a later upload can land in a pod whose deletion was lost. A pod is
 *   deleted only if it and all its versions are older than the deletion.
 * - Version numbers from before and after a rollback are not comparable. A policy replaces only one that this device
 *   saw before the rollback, or the pod's first.
 * - Another device may have tightened the policy later, and not have resubmitted yet. So no data moves to a new region,
 *   and no encryption or legal hold ends. Likewise, no retention period applies that has already run out.
 */
import { compilePolicy, expiryOf, type DataLocationPolicy } from '../../core/schema/location-policy.ts';
import type { PodPolicy, PolicyTerms } from '../../core/schema/pod-terms.ts';
import { isRegionAllowed } from '../../core/schema/regions.ts';
import type { KeptPolicy } from './pod-changes.ts';

/** What the hosts have of a pod now. */
export interface RestoredPod {
  readonly policy: PodPolicy;
  readonly versions: readonly { readonly wallUs: number }[];
}

export function wasWrittenAfter({ policy, versions }: RestoredPod, wallUs: number): boolean {
  return policy.terms.sinceWallUs > wallUs || versions.some((version) => version.wallUs > wallUs);
}

/** Returns the last policy that this device saw before the rollback, unless the hosts have it or a successor of it. */
export function findLostPolicy(
  { policy }: RestoredPod,
  kept: readonly KeptPolicy[],
  rollbackWallUs: number,
): KeptPolicy | null {
  const last = kept.findLast(({ wallUs }) => wallUs <= rollbackWallUs);
  if (last === undefined || last.policy.signature === policy.signature) return null;
  return last.policy.terms.version < policy.terms.version ? null : last;
}

/** Returns true if the hosts' policy is certainly older than the lost one. */
export function precedesLost(
  { policy }: RestoredPod,
  lost: KeptPolicy,
  kept: readonly KeptPolicy[],
): boolean {
  if (policy.terms.sinceWallUs !== lost.policy.terms.sinceWallUs) return false;
  const earlier = kept.slice(0, kept.indexOf(lost));
  return policy.terms.version === 1 || earlier.some((one) => one.policy.signature === policy.signature);
}

export type Terms = Pick<PolicyTerms, 'homeRegion' | 'policy'>;

/**
 * Returns the hosts' terms, with those parts of the lost policy that are safe to apply.
 * @param hasPlaintext true if a replica is not encrypted. Only a new write can encrypt it.
 */
export function mergeSafeTerms(
  pod: RestoredPod,
  lost: KeptPolicy,
  { hasPlaintext, nowWallUs }: { readonly hasPlaintext: boolean; readonly nowWallUs: number },
): Terms {
  const current = pod.policy.terms;
  const wanted = lost.policy.terms;
  const { homeRegion, policy: regions } = staysWithin(wanted, current) ? wanted : current;
  const endOf = ({ policy, sinceWallUs }: PolicyTerms): number =>
    expiryOf(withoutHold(policy), sinceWallUs) ?? Infinity;
  const mayShorten = endOf(wanted) > nowWallUs && !wasWrittenAfter(pod, lost.wallUs);
  const { maxDays } = (endOf(wanted) >= endOf(current) || mayShorten ? wanted : current).policy.retention;
  const legalHold = current.policy.retention.legalHold || wanted.policy.retention.legalHold;
  const encryptionRequired =
    current.policy.encryptionRequired || (wanted.policy.encryptionRequired && !hasPlaintext);
  return { homeRegion, policy: { ...regions, encryptionRequired, retention: { maxDays, legalHold } } };
}

export function withoutHold(policy: DataLocationPolicy): DataLocationPolicy {
  return { ...policy, retention: { ...policy.retention, legalHold: false } };
}

function staysWithin(inner: Terms, outer: Terms): boolean {
  const allowed = compilePolicy(outer.homeRegion, outer.policy).selectors;
  const { selectors } = compilePolicy(inner.homeRegion, inner.policy);
  return selectors.every((region) => isRegionAllowed(allowed, region));
}

export function haveSameTerms(one: Terms, other: Terms): boolean {
  const textOf = ({ homeRegion, policy }: Terms): string =>
    JSON.stringify([homeRegion, policy], Object.keys({ ...one.policy, ...one.policy.retention }));
  return textOf(one) === textOf(other);
}
