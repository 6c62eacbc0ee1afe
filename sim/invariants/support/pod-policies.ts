import type { OwnedPod, OwnedPolicy } from '../../people/pods/owned-pod.ts';
import type { World } from '../../world/world.ts';
import { isCovered } from './invariant.ts';
import { DEADLINE_EXCEEDED, UNKNOWN_OUTCOME, DAY_US } from './constants.ts';
import { CLOCKS_APART_US } from './node-conditions.ts';
import type { PodPolicy } from '../../../core/schema/pod-terms.ts';

/**
 * Returns the policies that nodes may act on: the last policy confirmed to the owner, any policy requested since, and
 * the policy of each request that may still be in progress.
 *
 * A request may still be in progress if its outcome is unknown, if it is a read that timed out, or if it is a write
 * that moved to another gateway or had to repeat a chunk. The first gateway may continue it for as long as the maximum clock skew.
 */
export function applicablePolicies({ nowUs }: World, { policies, requests }: OwnedPod): OwnedPolicy[] {
  if (policies.length === 1) return policies;
  const inForce = policies.filter(({ inForceUs }) => inForceUs <= nowUs).length - 1;
  const doubtful = new Set(
    requests
      .filter(
        ({ act, code, dueUs, attempt, transfer }) =>
          ((code === UNKNOWN_OUTCOME || code < 0 || (act === 'read' && code === DEADLINE_EXCEEDED)) &&
            nowUs < dueUs + CLOCKS_APART_US) ||
          (act === 'write' &&
            (attempt > 2 || transfer?.wasRetried === true) &&
            nowUs < dueUs + CLOCKS_APART_US),
      )
      .map(({ policyVersion }) => policyVersion),
  );
  return policies.filter((_, i) => i >= inForce || doubtful.has(i + 1));
}

/** Returns true if the policy allows the region (R6.1-1). Deliberately independent of the core's implementation. */
export function allows({ document }: OwnedPolicy, region: string): boolean {
  const { homeRegion, policy } = document.terms;
  if (policy.crossBorderAllowed) return isCovered(region, policy.allowedRegions);
  return isCovered(region, [policy.requiredRegion ?? homeRegion]);
}

export function isHold({ document }: OwnedPolicy): boolean {
  return document.terms.policy.retention.legalHold;
}

export function nameOf({ name }: OwnedPod): string {
  return `pod ${name}`;
}

/** Returns the name of the cluster that stores a pod. */
export function homeOf({ scenario, podOwners }: World, { owner }: OwnedPod): string {
  return scenario.clusters[podOwners.clusterOf(owner)].name;
}

/** Returns the wall time at which a policy's retention ends, or Infinity. */
export function endOf({ terms: { policy, sinceWallUs } }: PodPolicy): number {
  const { maxDays, legalHold } = policy.retention;
  return maxDays === null || legalHold ? Infinity : sinceWallUs + maxDays * DAY_US;
}
