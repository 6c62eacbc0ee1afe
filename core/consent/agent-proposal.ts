import type { Peer, Pure } from '../kernel/peers.ts';
import type { Now } from '../kernel/time.ts';
import { hashDocument } from '../kernel/document-codec.ts';
import { MAX_DEADLINE_US, type PodOfRequest, type RequestSpec } from '../schema/request-spec.ts';
import { authorisationHash, findConsentError, understandingHash } from './consent.ts';
import type { Permission } from '../schema/consent-documents.ts';
import { proposedHash } from './consent-hashes.ts';
import { podIdOf } from '../schema/pod-documents.ts';
import { minTrustOf } from '../trust/permissions.ts';
import {
  proposedShape,
  type AgentStep,
  type Plan,
  type ProposedPlan,
  type UsedPod,
} from '../schema/agent-plan.ts';
import { because, type Reason } from '../wording/reason.ts';

/** Returns the hash that identifies a plan in a consent. Changing any step, budget or region changes it. */
export function proposalHash(pure: Pure, plan: ProposedPlan): string {
  return hashDocument(pure, proposedShape, plan);
}

/** Returns the terms and the two hashes that an owner signs to authorise this plan until it expires. */
export function locksOf(pure: Pure, plan: ProposedPlan, owner: Peer) {
  const proposal = proposalHash(pure, plan);
  const terms = { owner, proposal, authorisation: 0, untilWallUs: plan.untilWallUs };
  return {
    terms,
    understanding: understandingHash(pure, owner, proposal),
    authorisation: authorisationHash(pure, terms),
  };
}

/** Returns why an agent may not run, or null. The plan needs both of the owner's consent signatures, unexpired. */
export function findPlanError(pure: Pure, now: Now, asked: Plan, owner: Peer): Reason | null {
  const { plan, consent } = asked;
  const hash = proposalHash(pure, plan);
  const error = findConsentError(pure, now, consent, owner, hash);
  if (error !== null) return error;
  const isMissing = plan.steps.some(({ pods }) =>
    pods.some((pod) => permissionFor(pure, asked, hash, pod) === null),
  );
  return isMissing ? because('agent-consent-missing') : null;
}

/** Finds the plan's permission for one pod. The permission is not validated here; see `decideUse`. */
function permissionFor(
  pure: Pure,
  { permissions }: Plan,
  hash: string,
  { owner, number }: AgentStep['pods'][number],
): Permission | null {
  const pod = podIdOf(pure, owner, number);
  const found = permissions.find(
    ({ pod: of, permission }) => of === pod && permission.proposal.terms.plan === hash,
  );
  return found?.permission ?? null;
}

export function podsOfStep(pure: Pure, asked: Plan, step: number): PodOfRequest[] {
  const hash = proposalHash(pure, asked.plan);
  return asked.plan.steps[step].pods.map(({ owner, number }) => {
    const permission = permissionFor(pure, asked, hash, { owner, number }) as PodOfRequest['permission'];
    return { owner, number, plan: hash, permission };
  });
}

/** Returns the pods that a finished step used, each with the hash of the proposal that allowed it. */
export function usesOfStep(pure: Pure, asked: Plan, step: number): UsedPod[] {
  return podsOfStep(pure, asked, step).map(({ owner, number, permission }) => {
    const proposal = permission === null ? '' : proposedHash(pure, permission.proposal.terms);
    return { owner, number, proposal };
  });
}

/** Returns the request that a gateway uses to find a host for an agent. It describes the first step. */
export function specOfPlan({ plan, beginByWallUs }: Plan, now: Now): RequestSpec {
  const [first] = plan.steps;
  const timeLeftUs = Math.max(0, Math.min(MAX_DEADLINE_US, beginByWallUs - now.wallUs));
  return {
    model: first?.model ?? '',
    prompt: plan.proposal,
    contextTokens: first?.contextTokens ?? 0,
    maxTokens: first?.maxTokens ?? 0,
    minTrust: minTrustOf(
      plan.minTrust,
      plan.steps.some(({ pods }) => pods.length > 0),
    ),
    allowedRegions: plan.allowedRegions,
    // No pod data is read while a host is being chosen.
    pods: [],
    timeLeftUs,
    notAfterWallUs: beginByWallUs,
  };
}

export function agentKey(pure: Pure, owner: Peer, ownerBoot: number, n: number): string {
  return `agent/${pure.idOf(owner)}/${ownerBoot}/${n}`;
}
