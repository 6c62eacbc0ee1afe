/** Derives a node's capacity from its accelerator profile. */
import { sumOf } from '../base/arithmetic.ts';
import { cacheTokensOf } from '../devices/cache-rule.ts';
import { steadyLatencyUs } from '../devices/profile-times.ts';
import type { ResolvedNode, ResolvedScenario, ResolvedWorkload } from '../scenario/resolved.ts';
import { canServe, type FleetNode } from './fleet.ts';
import { meanOf, nominalSeconds, sampleOf } from './user-group.ts';

/**
 * Adds `batching` to a node with a profile, and limits its slots to the requests that fit its KV cache. The sizes are
 * those that the node's cluster requests from it, or else those that other clusters do.
 */
export function withBatching(node: ResolvedNode, { workloads, models }: ResolvedScenario): FleetNode {
  const { profile: usual, modelProfiles = {} } = node;
  if (usual === undefined) return node;
  const all = workloads.filter(({ asks }) => asks.some((ask) => canServe(node, ask)));
  const own = all.filter(({ cluster }) => cluster === node.cluster);
  const served = own.length > 0 ? own : all;
  const slots = Math.min(node.slots, countFitting(node, served));
  let nominalUs = 0;
  let aloneUs = 0;
  let fullUs = 0;
  for (const workload of served) {
    const { asks, contextTokens, generatedTokens, fromUs, untilUs, meanGapUs } = workload;
    const prompts = sampleOf(contextTokens);
    const read = meanOf(contextTokens);
    const written = meanOf(generatedTokens);
    for (const ask of asks.filter((one) => canServe(node, one))) {
      const model = models.find(({ name }) => name === ask.model)!;
      const profile = Object.hasOwn(modelProfiles, ask.model) ? modelProfiles[ask.model] : usual;
      const requests = (((untilUs - fromUs) / meanGapUs) * ask.weight) / sumOf(asks, ({ weight }) => weight);
      const inBatchUs = (size: number): number =>
        (model.requestUs ?? 0) +
        sumOf(prompts, (tokens) => steadyLatencyUs(profile, size, tokens, written)) / prompts.length;
      nominalUs += requests * nominalSeconds(model, read, written) * 1e6;
      aloneUs += requests * inBatchUs(1);
      fullUs += requests * inBatchUs(slots);
    }
  }
  if (fullUs === 0) return node;
  return { ...node, slots, batching: { speed: nominalUs / fullUs, contention: 1 - aloneUs / fullUs } };
}

/** Returns how many requests of the mean size fit a node's KV cache. On average, a running request has half its answer. */
function countFitting(
  { accelerator, profile }: ResolvedNode,
  workloads: readonly ResolvedWorkload[],
): number {
  if (accelerator?.kvCapacity === undefined || workloads.length === 0) return Infinity;
  const rate = sumOf(workloads, ({ meanGapUs }) => 1 / meanGapUs);
  const tokenRate = sumOf(
    workloads,
    (one) =>
      cacheTokensOf(profile?.cacheLayers, meanOf(one.contextTokens) + meanOf(one.generatedTokens) / 2) /
      one.meanGapUs,
  );
  return Math.max(1, Math.floor((accelerator.kvCapacity * rate) / tokenRate));
}
