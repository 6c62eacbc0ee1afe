import { name } from './manifest.ts';
import type { Peer } from '../kernel/peers.ts';
import {
  added,
  flag,
  integer,
  list,
  optional,
  peer,
  record,
  ref,
  text,
  upTo,
  type Of,
  type Shape,
  type WithOptional,
} from '../kernel/shape.ts';
import { hash, permissionShape } from './consent-documents.ts';
import { consentShape } from './authorisations.ts';
import { agreementKey } from './key-kinds.ts';
import { podId } from './pod-terms.ts';
import { ERROR_CODES } from './outcomes.ts';
import { MAX_DETAIL } from './request-bodies.ts';
import { MAX_PODS_OF_REQUEST } from './request-spec.ts';

/** No agent has more steps. */
export const MAX_STEPS = 32;
/** Permissions that a plan can bring along. */
export const MAX_PERMISSIONS = 16;
/** No agent is at work for longer than a day. */
export const MAX_BUDGET_US = 24 * 3_600 * 1_000_000;

const stepShape = record({
  model: name,
  /** What the model is given; null: what the step before it has made. */
  prompt: optional(ref),
  contextTokens: integer,
  maxTokens: integer,
  /** Pods that the model is given, too (R6.2-4). */
  pods: list(record({ owner: peer, number: integer }), MAX_PODS_OF_REQUEST),
});
export type AgentStep = Readonly<Of<typeof stepShape>>;

/** All that an agent will do (R4-6): what its owner is asked about, and consents to. */
const proposedFields = record({
  /** In words, for the owner: what will happen, why, and what it touches. */
  proposal: ref,
  steps: list(stepShape, MAX_STEPS),
  minTrust: upTo(4),
  allowedRegions: list(name, 32),
  budgetTokens: integer,
  /** How long it may be at work, and when it ends in any case. */
  budgetUs: upTo(MAX_BUDGET_US),
  untilWallUs: integer,
  /** The owner's X25519 public key. If it is set, the host encrypts each step's result for it. Encrypted pods require it (R6.1-4). */
  resultKey: added(agreementKey),
});
export type ProposedPlan = WithOptional<Of<typeof proposedFields>, 'resultKey'>;
export const proposedShape: Shape<ProposedPlan> = proposedFields;

export const planShape = record({
  plan: proposedShape,
  consent: optional(consentShape),
  /** Of the owners of the pods that it touches. They name the plan by its hash. */
  permissions: list(record({ pod: podId, permission: permissionShape }), MAX_PERMISSIONS),
  /** It is begun by then, or not at all: whoever asks again later does not begin it a second time. */
  beginByWallUs: integer,
});
export type Plan = Readonly<Of<typeof planShape>>;

/** How an agent does. The numbers are on the wire and on disk: never reused. */
export const AGENT_STATES = ['begun', 'done', 'stopped', 'revoked', 'exhausted', 'failed'] as const;
export const AGENT_BEGUN = 0;
export const AGENT_DONE = 1;
export const AGENT_STOPPED = 2;
/** Its owner has withdrawn the consent. */
export const AGENT_REVOKED = 3;
/** It has no tokens or no time left. */
export const AGENT_EXHAUSTED = 4;
export const AGENT_FAILED = 5;

export const agentStateShape = record({
  /** Names the agent: the request that began it. */
  owner: peer,
  ownerBoot: integer,
  n: integer,
  host: peer,
  state: upTo(AGENT_STATES.length - 1),
  /** Why it failed; OK if it did not. */
  code: upTo(ERROR_CODES.length - 1),
  /** The same in words, for its owner; '' where there is nothing to say. */
  detail: text(MAX_DETAIL),
  /** Steps that it has done, and how many there are. */
  step: integer,
  steps: integer,
  spentTokens: integer,
  leftUs: integer,
});
export type AgentState = Readonly<Of<typeof agentStateShape>>;

/** A pod that a step was given, and under what: the hash of the proposal to which the pod's owner has consented. */
const usedPodShape = record({ owner: peer, number: integer, proposal: hash });
export type UsedPod = Readonly<Of<typeof usedPodShape>>;

/** What a step has made, and of which pods besides its prompt (R6.2-4). */
export const stepResultShape = record({
  host: peer,
  step: integer,
  answer: ref,
  generatedTokens: integer,
  used: list(usedPodShape, MAX_PODS_OF_REQUEST),
});
export type StepResult = Readonly<Of<typeof stepResultShape>>;

/** What its host must know of an agent to go on after a crash. */
const agentRecordFields = record({
  owner: peer,
  ownerBoot: integer,
  n: integer,
  /** The gateway through which its owner speaks with it. */
  desk: peer,
  plan: planShape,
  state: upTo(AGENT_STATES.length - 1),
  code: upTo(ERROR_CODES.length - 1),
  detail: text(MAX_DETAIL),
  /** What each step that it has done has made: the checkpoint. */
  results: list(record({ answer: ref, generatedTokens: integer }), MAX_STEPS),
  spentTokens: integer,
  leftUs: integer,
  /** The prompt tokens of each finished step, as the model counted them. Null if they all equal the plan's estimates. */
  promptTokens: added(list(integer, MAX_STEPS)),
});
export type AgentRecord = WithOptional<Of<typeof agentRecordFields>, 'promptTokens'>;
export const agentRecordShape: Shape<AgentRecord> = agentRecordFields;

/** Bodies of what is said of agents. */
export const stopBody = record({ host: peer, isRevoked: flag });
export const stepBody = record({ host: peer, step: integer });
export const MAX_LISTED = 64;
export const MAX_ASKED = 256;
export const agentsBody = record({
  by: peer,
  /** Who has been asked, by a gateway; each answers for itself. */
  asked: list(peer, MAX_ASKED),
  agents: list(agentStateShape, MAX_LISTED),
});
export type StopAgent = Readonly<Of<typeof stopBody>>;
export type AskStep = Readonly<Of<typeof stepBody>>;
export type AgentsFound = Readonly<Of<typeof agentsBody>>;

/** Runs of steps are told from other runs of the same request by attempts that no search reaches. */
export const FIRST_ATTEMPT = 1 << 16;

/** Whether a run is a step of an agent of this node. One that is a gateway, too, also asks itself for what people want. */
export function isStep({ self }: { readonly self: Peer }, asker: Peer, attempt: number): boolean {
  return asker === self && attempt >= FIRST_ATTEMPT;
}
