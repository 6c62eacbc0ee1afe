/** The rate limit (GCRA) on public inference at a node with trust level `peer` (R8.1-2). */
import type { Now } from '../kernel/time.ts';
import type { RequestSpec } from '../schema/request-spec.ts';
import { ownTrust } from '../trust/attestation.ts';
import { isRateLimited, servingOperation } from '../trust/permissions.ts';
import type { Compute } from './compute.ts';
import type { Node } from './node.ts';

export function isLimitedHere(node: Node, now: Now, want: RequestSpec): boolean {
  return isRateLimited(ownTrust(node, now), servingOperation(want.minTrust));
}

/** Returns the delay until the rate limit admits another job, allowing for bursts. Zero or less means no delay. */
export function rateLimitDelayUs(node: Node, compute: Compute, now: Now): number {
  const { publicEveryUs, publicBurst } = node.config.parameters;
  return nextArrivalUs(node, compute, now) - now.monoUs - publicEveryUs * Math.max(1, publicBurst);
}

export function nextArrivalUs(node: Node, { evenUs }: Compute, now: Now): number {
  return Math.max(evenUs, now.monoUs) + node.config.parameters.publicEveryUs;
}
