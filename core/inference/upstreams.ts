import type { NodeConfig, Upstream } from '../schema/config.ts';
import type { ProposedPlan } from '../schema/agent-plan.ts';
import { isRegionAllowed } from '../schema/regions.ts';
import { because, type Reason } from '../wording/reason.ts';

/** Residency rules for models that an upstream server computes (R5.3-4). The caller checks the node's own region. */

export function upstreamOf({ upstreams }: NodeConfig, model: string): Upstream | undefined {
  return upstreams?.find((upstream) => upstream.model === model);
}

/** Returns the region in which the model actually runs: that of its upstream server, or else the node's own. */
export function regionOfModel(config: NodeConfig, model: string): string {
  return upstreamOf(config, model)?.region ?? config.manifest.region;
}

/** Returns why the model's upstream server may not be given this input, or null if it may or if the model is local. */
export function findUpstreamError(
  config: NodeConfig,
  model: string,
  allowedRegions: readonly string[],
  hasPodData: boolean,
): Reason | null {
  const upstream = upstreamOf(config, model);
  if (upstream === undefined) return null;
  if (!isRegionAllowed(allowedRegions, upstream.region)) return because('upstream-region', upstream.region);
  if (hasPodData && !(upstream.mayReceivePods && upstream.region === config.manifest.region))
    return because('upstream-pod-data');
  return null;
}

/** Applies `findUpstreamError` to each agent step. A step that reads the previous step's output inherits its pod data. */
export function findPlanUpstreamError(config: NodeConfig, plan: ProposedPlan): Reason | null {
  let hasPodData = false;
  for (const { model, prompt, pods } of plan.steps) {
    hasPodData = pods.length > 0 || (prompt === null && hasPodData);
    const error = findUpstreamError(config, model, plan.allowedRegions, hasPodData);
    if (error !== null) return error;
  }
  return null;
}
