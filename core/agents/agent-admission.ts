import type { Peer } from '../kernel/peers.ts';
import { type Now } from '../kernel/time.ts';
import type { Node } from './node.ts';
import { findVersion } from '../models/model-host.ts';
import { AGENT_USE } from '../schema/consent-documents.ts';
import { isRegionAllowed } from '../schema/regions.ts';
import * as outcomes from '../schema/outcomes.ts';

export interface PlanError {
  readonly code: outcomes.ErrorCode;
  readonly detail: Reason;
  /** The rejection reason, where the error code alone does not identify it. */
  readonly reason?: number;
}
import { WALL_SKEW_BOUND_US } from '../schema/request-spec.ts';
import { type Plan } from '../schema/agent-plan.ts';
import { findPlanError, podsOfStep } from '../consent/agent-proposal.ts';
import { stallReasonOf } from '../base/device-calls.ts';
import { hostOf } from './agent-state.ts';
import { findPodsError } from '../consent/request-validation.ts';
import { because, type Reason } from '../wording/reason.ts';

/** Returns the reason to reject an agent, or null. The whole plan is checked before any step runs (R4-6, R5.3-4). */
export function findAdmissionError(node: Node, now: Now, asked: Plan, owner: Peer): PlanError | null {
  const { manifest, parameters } = node.config;
  const { plan, beginByWallUs } = asked;
  const refusal = findPlanError(node.pure, now, asked, owner);
  if (refusal !== null) return { code: outcomes.CONSENT_REQUIRED, detail: refusal };
  if (now.wallUs >= beginByWallUs + WALL_SKEW_BOUND_US)
    return { code: outcomes.DEADLINE_EXCEEDED, detail: because('agent-start-expired') };
  if (!isRegionAllowed(plan.allowedRegions, manifest.region))
    return {
      code: outcomes.NO_ELIGIBLE_NODE,
      detail: because('agent-region'),
      reason: outcomes.REJECTED_REGION,
    };
  if (plan.steps.length === 0 || plan.steps[0].prompt === null)
    return { code: outcomes.NO_ELIGIBLE_NODE, detail: because('agent-without-prompt') };
  const denial = findPodConsentError(node, now, asked, owner);
  if (denial !== null) return denial;
  const absent = plan.steps.find(({ model }) => findVersion(node, model, now) === null);
  if (absent !== undefined)
    return { code: outcomes.NO_CAPABLE_NODE, detail: because('agent-model-missing', absent.model) };
  const stall = stallReasonOf(node, now, 'agents');
  if (stall !== null) return { code: outcomes.NOT_READY, detail: stall };
  if (hostOf(node).agents.size >= parameters.maxAgents)
    return {
      code: outcomes.OVERLOADED,
      detail: because('agent-limit'),
      reason: outcomes.REJECTED_AGENT_LIMIT,
    };
  return null;
}

/** Checks each step's pod permissions, as far as is possible without contacting the pod hosts (R6.2-4). */
function findPodConsentError(node: Node, now: Now, asked: Plan, owner: Peer): PlanError | null {
  const { region } = node.config.manifest;
  for (const [step, { model }] of asked.plan.steps.entries()) {
    const pods = podsOfStep(node.pure, asked, step);
    // The error is NO_ELIGIBLE_NODE because another host may be in a region that the owner approved.
    if (pods.some(({ permission }) => !isRegionAllowed(permission!.proposal.terms.regions, region)))
      return {
        code: outcomes.NO_ELIGIBLE_NODE,
        detail: because('agent-consent-region'),
        reason: outcomes.REJECTED_REGION,
      };
    const detail = findPodsError(node, now, { model, pods }, owner, AGENT_USE);
    if (detail !== null) return { code: outcomes.CONSENT_REQUIRED, detail };
  }
  return null;
}
