import { name } from './manifest.ts';
import type { Peer } from '../kernel/peers.ts';
import {
  addedField,
  flag,
  integer,
  list,
  optional,
  peer,
  record,
  ref,
  upTo,
  type Of,
  type Shape,
  type WithOptional,
} from '../kernel/shape.ts';
import { hash, permissionShape } from './consent-documents.ts';
import { consentShape } from './authorisations.ts';
import { agreementKey } from './key-bodies.ts';
import { podId } from './pod-terms.ts';
import { ERROR_CODES } from './outcomes.ts';
import { MAX_DETAIL } from './request-bodies.ts';
import { MAX_PODS_OF_REQUEST } from './request-spec.ts';
import { reasonShape } from '../wording/reason-shape.ts';

export const MAX_STEPS = 32;
const MAX_PERMISSIONS = 16;
export const MAX_BUDGET_US = 24 * 3_600 * 1_000_000;

const stepShape = record({
  model: name,
  /** The step's prompt; null means the output of the previous step. */
  prompt: optional(ref),
  contextTokens: integer,
  maxTokens: integer,
  /** The pods that the model receives with the prompt (R6.2-4). */
  pods: list(record({ owner: peer, number: integer }), MAX_PODS_OF_REQUEST),
});
export type AgentStep = Readonly<Of<typeof stepShape>>;

/** The complete plan of an agent, to which its owner consents (R4-6). */
const proposedFields = record({
  /** A description for the owner of the plan's actions, purpose and data. */
  proposal: ref,
  steps: list(stepShape, MAX_STEPS),
  minTrust: upTo(4),
  allowedRegions: list(name, 32),
  budgetTokens: integer,
  /** The agent's time budget, and its absolute deadline. */
  budgetUs: upTo(MAX_BUDGET_US),
  untilWallUs: integer,
  /** The owner's X25519 public key. If it is set, the host encrypts each step's result for it. Encrypted pods require it (R6.1-4). */
  resultKey: addedField(agreementKey),
});
export type ProposedPlan = WithOptional<Of<typeof proposedFields>, 'resultKey'>;
export const proposedShape: Shape<ProposedPlan> = proposedFields;

export const planShape = record({
  plan: proposedShape,
  consent: optional(consentShape),
  /** Permissions from the owners of the pods that the plan uses. They identify the plan by its hash. */
  permissions: list(record({ pod: podId, permission: permissionShape }), MAX_PERMISSIONS),
  /** The agent cannot start after this time, so a late retry cannot start it a second time. */
  beginByWallUs: integer,
});
export type Plan = Readonly<Of<typeof planShape>>;

/** The states of an agent. Their numbers appear on the wire and on disk, so they must never be reused. */
export const AGENT_STATES = ['begun', 'done', 'stopped', 'revoked', 'exhausted', 'failed'] as const;
export const AGENT_BEGUN = 0;
export const AGENT_DONE = 1;
export const AGENT_STOPPED = 2;
/** The owner has withdrawn consent. */
export const AGENT_REVOKED = 3;
/** The token or time budget has run out. */
export const AGENT_EXHAUSTED = 4;
export const AGENT_FAILED = 5;

export const agentStateShape = record({
  /** An agent is identified by the id of the request that started it. */
  owner: peer,
  ownerBoot: integer,
  n: integer,
  host: peer,
  state: upTo(AGENT_STATES.length - 1),
  /** The error code of a failed agent; otherwise OK. */
  code: upTo(ERROR_CODES.length - 1),
  /** An explanation for the owner, or ''. */
  detail: reasonShape(MAX_DETAIL),
  /** The number of completed steps, and the total number. */
  step: integer,
  steps: integer,
  spentTokens: integer,
  leftUs: integer,
});
export type AgentState = Readonly<Of<typeof agentStateShape>>;

/** A pod that a step used, with the hash of the proposal to which the pod's owner consented. */
const usedPodShape = record({ owner: peer, number: integer, proposal: hash });
export type UsedPod = Readonly<Of<typeof usedPodShape>>;

/** A step's output, and the pods that it was derived from (R6.2-4). */
export const stepResultShape = record({
  host: peer,
  step: integer,
  answer: ref,
  generatedTokens: integer,
  used: list(usedPodShape, MAX_PODS_OF_REQUEST),
});
export type StepResult = Readonly<Of<typeof stepResultShape>>;

/** The disk record that lets a host resume an agent after a crash. */
const agentRecordFields = record({
  owner: peer,
  ownerBoot: integer,
  n: integer,
  /** The gateway through which the owner reaches the agent. */
  desk: peer,
  plan: planShape,
  state: upTo(AGENT_STATES.length - 1),
  code: upTo(ERROR_CODES.length - 1),
  detail: reasonShape(MAX_DETAIL),
  /** The results of the completed steps, which serve as the checkpoint. */
  results: list(record({ answer: ref, generatedTokens: integer }), MAX_STEPS),
  spentTokens: integer,
  leftUs: integer,
  /** The prompt tokens of each finished step, as the model counted them. Null if they all equal the plan's estimates. */
  promptTokens: addedField(list(integer, MAX_STEPS)),
});
export type AgentRecord = WithOptional<Of<typeof agentRecordFields>, 'promptTokens'>;
export const agentRecordShape: Shape<AgentRecord> = agentRecordFields;

export const stopBody = record({ host: peer, isRevoked: flag });
export const stepBody = record({ host: peer, step: integer });
export const MAX_LISTED_AGENTS = 64;
export const MAX_QUERIED_HOSTS = 256;
export const agentsBody = record({
  by: peer,
  /** The hosts that the gateway has queried. Each of them replies separately. */
  asked: list(peer, MAX_QUERIED_HOSTS),
  agents: list(agentStateShape, MAX_LISTED_AGENTS),
});
export type StopAgent = Readonly<Of<typeof stopBody>>;
export type AskStep = Readonly<Of<typeof stepBody>>;
export type AgentsFound = Readonly<Of<typeof agentsBody>>;

/** Agent steps use attempt numbers from this value up, which ordinary requests never reach. */
export const FIRST_ATTEMPT = 1 << 16;

/** Returns true for a local agent's step. It checks the attempt number, as a gateway also sends itself user requests. */
export function isStep({ self }: { readonly self: Peer }, asker: Peer, attempt: number): boolean {
  return asker === self && attempt >= FIRST_ATTEMPT;
}
