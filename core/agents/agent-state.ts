import type { Now } from '../kernel/time.ts';
import type { Envelope } from '../kernel/envelope.ts';
import type { Node } from './node.ts';
import { RequestTable } from '../kernel/request-table.ts';
import {
  optional,
  flag,
  integer,
  list,
  own,
  peer,
  record,
  ref,
  shared,
  upTo,
  type Of,
} from '../kernel/shape.ts';
import { ERROR_CODES, OK } from '../schema/outcomes.ts';
import { MAX_DETAIL } from '../schema/request-bodies.ts';
import {
  AGENT_BEGUN,
  AGENT_STATES,
  FIRST_ATTEMPT,
  MAX_STEPS,
  planShape,
  type AgentRecord,
  type AgentState,
  type Plan,
  type StepResult,
} from '../schema/agent-plan.ts';
import { usesOfStep } from '../consent/agent-proposal.ts';
import { reasonShape } from '../wording/reason-shape.ts';

/** A running agent, or a finished one that is kept to detect retries. */
const entryShape = record({
  key: integer,
  /** The id of the request that started the agent. `origin` is the owner. */
  origin: peer,
  originBoot: integer,
  n: integer,
  desk: peer,
  plan: shared(planShape),
  state: upTo(AGENT_STATES.length - 1),
  code: upTo(ERROR_CODES.length - 1),
  detail: reasonShape(MAX_DETAIL),
  results: list(shared(record({ answer: ref, generatedTokens: integer })), MAX_STEPS),
  spentTokens: integer,
  /** Remaining time budget as of `sinceUs`. */
  leftUs: integer,
  sinceUs: integer,
  /** Attempt number of the running step, or 0 if no step is running. */
  attempt: integer,
  tries: integer,
  /** Id of the checkpoint write in progress, or 0. `isChanged` means that another write must follow. */
  storing: integer,
  isChanged: flag,
  isOnDisk: flag,
  /** Number of results sent to the owner. */
  released: integer,
  /** Callers that get the agent's state after the next checkpoint. */
  waiting: list(record({ asker: peer, attempt: integer }), 4),
  /** The prompt token count of each finished step. The list is immutable. */
  promptTokens: optional(shared(list(integer, MAX_STEPS))),
});
export type Agent = Of<typeof entryShape>;

export const agentHostShape = record({
  agents: own(() => new RequestTable(entryShape)),
  nextAttempt: integer,
});
export type AgentHost = Of<typeof agentHostShape>;

export function hostOf(node: Node): AgentHost {
  return (node.agents ??= { agents: new RequestTable(entryShape), nextAttempt: FIRST_ATTEMPT });
}

export function createAgent(key: number, envelope: Envelope, plan: Plan, now: Now): Agent {
  const { origin, originBoot, n, from: desk } = envelope;
  return {
    key,
    origin,
    originBoot,
    n,
    desk,
    plan,
    state: AGENT_BEGUN,
    code: OK,
    detail: '',
    results: [],
    spentTokens: 0,
    leftUs: plan.plan.budgetUs,
    sinceUs: now.monoUs,
    attempt: 0,
    tries: 0,
    storing: 0,
    isChanged: false,
    isOnDisk: false,
    released: 0,
    waiting: [],
    promptTokens: null,
  };
}

export function agentOfRecord(key: number, kept: AgentRecord): Agent {
  const { owner: origin, ownerBoot: originBoot, n, desk, plan, state, code, detail } = kept;
  const { spentTokens, leftUs } = kept;
  return {
    key,
    origin,
    originBoot,
    n,
    desk,
    plan,
    state,
    code,
    detail,
    results: [...kept.results],
    spentTokens,
    leftUs,
    sinceUs: 0,
    attempt: 0,
    tries: 0,
    storing: 0,
    isChanged: false,
    isOnDisk: true,
    // The last result may not have been sent before the crash, so it is sent again.
    released: Math.max(0, kept.results.length - 1),
    waiting: [],
    promptTokens: kept.promptTokens ?? null,
  };
}

export function recordOfAgent(agent: Agent): AgentRecord {
  const { origin: owner, originBoot: ownerBoot, n, desk, plan, state, code, detail } = agent;
  const { spentTokens, leftUs, promptTokens } = agent;
  const results = agent.results.slice();
  return { owner, ownerBoot, n, desk, plan, state, code, detail, results, spentTokens, leftUs, promptTokens };
}

export function promptTokensOf({ promptTokens, plan }: Agent, step: number): number {
  return promptTokens?.[step] ?? plan.plan.steps[step].contextTokens;
}

/** Records the prompt tokens of the step that is finishing. Call it before adding the step's result. */
export function notePromptTokens(agent: Agent, tokens: number): void {
  if (agent.promptTokens === null && tokens === promptTokensOf(agent, agent.results.length)) return;
  agent.promptTokens = [...agent.results.map((_, step) => promptTokensOf(agent, step)), tokens];
}

export function findAgent(node: Node, { origin, originBoot, n }: Envelope): Agent | undefined {
  return node.agents?.agents.get(origin, originBoot, n);
}

/**
 * Returns the agent's state for a reply. It reveals nothing that is not yet on disk.
 * @param now null to report the remaining time as of the last checkpoint
 */
export function stateOf(node: Node, agent: Agent, now: Now | null): AgentState {
  const { origin: owner, originBoot: ownerBoot, n, results } = agent;
  const isKept = agent.storing === 0 && !agent.isChanged;
  const { state, code, detail } = isKept ? agent : RUNNING_STATE;
  const leftUs = now === null || state !== AGENT_BEGUN ? agent.leftUs : timeLeftOf(agent, now);
  const step = isKept ? results.length : agent.released;
  const { steps } = agent.plan.plan;
  const spentTokens = results
    .slice(0, step)
    .reduce((sum, { generatedTokens }, i) => sum + promptTokensOf(agent, i) + generatedTokens, 0);
  const status = { owner, ownerBoot, n, host: node.self, state, code, detail, step, spentTokens, leftUs };
  return { ...status, steps: steps.length };
}

/** The state reported while a checkpoint is pending. Only a running agent can have unsaved changes. */
const RUNNING_STATE: Pick<Agent, 'state' | 'code' | 'detail'> = { state: AGENT_BEGUN, code: OK, detail: '' };

export function resultOf(node: Node, { plan, results }: Agent, step: number): StepResult {
  return { host: node.self, step, ...results[step], used: usesOfStep(node.pure, plan, step) };
}

export function timeLeftOf({ leftUs, sinceUs, state }: Agent, now: Now): number {
  return state === AGENT_BEGUN ? Math.max(0, leftUs - (now.monoUs - sinceUs)) : leftUs;
}
