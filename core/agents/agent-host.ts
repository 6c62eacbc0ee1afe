/**
 * Agents (R4-6): multi-step plans that a compute node runs on behalf of an owner.
 *
 * agent-admission.ts checks a plan, this file runs its steps, and agent-state.ts defines the state. The host writes a
 * checkpoint after each step and sends a result only once it is on disk. Owners reach the host through any gateway
 * (agent-relay.ts).
 */
import { store } from '../base/device-calls.ts';
import { mark } from '../kernel/marks.ts';
import type { Peer } from '../kernel/peers.ts';
import { NEVER_US, type Now } from '../kernel/time.ts';
import { DISK_FINE } from '../schema/disk-conditions.ts';
import { recordOf } from '../schema/disk-records.ts';
import type { Envelope } from '../kernel/envelope.ts';
import * as kinds from '../schema/kinds.ts';
import type { Node, Step } from './node.ts';
import { reply } from '../base/send.ts';
import {
  CONSENT_REQUIRED,
  isRetryable,
  NO_ELIGIBLE_NODE,
  OK,
  REJECTED_UPSTREAM,
  type ErrorCode,
} from '../schema/outcomes.ts';
import { MAX_DEADLINE_US, WALL_SKEW_BOUND_US, type RequestSpec } from '../schema/request-spec.ts';
import {
  AGENT_BEGUN,
  AGENT_DONE,
  AGENT_EXHAUSTED,
  AGENT_FAILED,
  AGENT_REVOKED,
  AGENT_STOPPED,
  MAX_LISTED_AGENTS,
  type AgentRecord,
  FIRST_ATTEMPT,
  isStep,
} from '../schema/agent-plan.ts';
import { agentKey, findPlanError, podsOfStep } from '../consent/agent-proposal.ts';
import {
  agentOfRecord,
  createAgent,
  findAgent,
  hostOf,
  timeLeftOf,
  notePromptTokens,
  promptTokensOf,
  recordOfAgent,
  resultOf,
  stateOf,
  type Agent,
} from './agent-state.ts';
import { findJob, type StepTerms } from '../inference/jobs.ts';
import { discardJob } from '../inference/stopping.ts';
import { findPlanUpstreamError } from '../inference/upstreams.ts';
import { diskError } from '../pods/base/errors.ts';
import { findAdmissionError, type PlanError } from './agent-admission.ts';
import { codeOf, type Reason } from '../wording/reason.ts';

/** Retry delay after a step or a checkpoint write fails. */
const RETRY_US = 1_000_000;

/** Accepts or rejects a new agent. The host replies and starts the agent only once its checkpoint is on disk. */
export function onAgent(step: Step, envelope: Envelope<typeof kinds.AGENT>): void {
  const { node, now } = step;
  const plan = envelope.body;
  const { agents } = hostOf(node);
  const { origin, originBoot, n, from: asker, attempt } = envelope;
  const known = agents.get(origin, originBoot, n);
  if (known !== undefined) {
    replyWhenStored(step, known, asker, attempt);
    return;
  }
  const error = findAdmissionError(node, now, plan, origin);
  if (error !== null) {
    refuse(step, envelope, error);
    return;
  }
  const upstream = findPlanUpstreamError(node.config, plan.plan);
  if (upstream !== null) {
    refuse(step, envelope, { code: NO_ELIGIBLE_NODE, detail: upstream, reason: REJECTED_UPSTREAM });
    return;
  }
  const agent = createAgent(agents.takeKey(), envelope, plan, now);
  agent.waiting.push({ asker, attempt });
  agents.add(agent, now.monoUs + agent.leftUs);
  save(step, agent);
}

/** Stops an agent or revokes its consent at the owner's request. A running step is aborted. */
export function onStop(step: Step, envelope: Envelope<typeof kinds.AGENT_STOP>): void {
  const agent = findAgent(step.node, envelope);
  if (agent === undefined) {
    onList(step, envelope);
    return;
  }
  const { isRevoked } = envelope.body;
  if (agent.state === AGENT_BEGUN) end(step, agent, isRevoked ? AGENT_REVOKED : AGENT_STOPPED, OK);
  replyWhenStored(step, agent, envelope.from, envelope.attempt);
}

/** Lists the caller's agents. This is also the reply when a requested agent or result does not exist. */
export function onList(step: Step, envelope: Envelope): void {
  const { node, now } = step;
  const isReported = ({ origin, isOnDisk }: Agent): boolean => isOnDisk && origin === envelope.origin;
  const own = node.agents?.agents.entries().filter(isReported) ?? [];
  const agents = own.slice(0, MAX_LISTED_AGENTS).map((agent) => stateOf(node, agent, now));
  reply(step, envelope, kinds.AGENTS_FOUND, { by: node.self, asked: [], agents });
}

/** Resends the result of a step to an owner that missed it. */
export function onStep(step: Step, envelope: Envelope<typeof kinds.STEP>): void {
  const { step: stepIndex } = envelope.body;
  const agent = findAgent(step.node, envelope);
  // A result that is not on disk yet could be computed again after a crash, and differ.
  if (agent === undefined || stepIndex >= agent.released) onList(step, envelope);
  else reply(step, envelope, kinds.STEP_RESULT, resultOf(step.node, agent, stepIndex));
}

/** Returns false for a RUN that belongs to an agent step that has since been abandoned. */
export function isStepWanted(node: Node, envelope: Envelope): boolean {
  return envelope.attempt < FIRST_ATTEMPT || findAgent(node, envelope)?.attempt === envelope.attempt;
}

/** Returns the agent's remaining tokens and its result key, if this RUN is one of its steps. */
export function termsOfStep(node: Node, envelope: Envelope): StepTerms | null {
  const agent = isStep(node, envelope.from, envelope.attempt) ? findAgent(node, envelope) : undefined;
  if (agent === undefined) return null;
  const { budgetTokens, resultKey = null } = agent.plan.plan;
  return { budgetTokens: Math.max(0, budgetTokens - agent.spentTokens), resultKey };
}

/** Handles the node's reply to its own RUN of an agent step. Returns false if the reply is not for an agent. */
export function onStepAnswered(step: Step, envelope: Envelope): boolean {
  const { node, now } = step;
  const agent = findAgent(node, envelope);
  if (agent === undefined || envelope.attempt < FIRST_ATTEMPT) return false;
  // Ignore replies to an abandoned attempt.
  if (mark('agent-late-reply', agent.attempt !== envelope.attempt)) return true;
  if (envelope.kind === kinds.WORKING) {
    setDue(node, agent, now.monoUs + node.config.parameters.silenceUs);
    return true;
  }

  agent.attempt = 0;
  if (envelope.kind === kinds.ANSWER) {
    const { answer, contextTokens, generatedTokens } = envelope.body;
    notePromptTokens(agent, contextTokens);
    agent.results.push({ answer, generatedTokens });
    agent.spentTokens += contextTokens + generatedTokens;
    agent.tries = 0;
    if (agent.results.length === agent.plan.plan.steps.length) end(step, agent, AGENT_DONE, OK);
    else save(step, agent);
  } else if (envelope.kind === kinds.REFUSED) {
    const { code, detail } = envelope.body;
    const isFinal = !isRetryable(code) || agent.tries > node.config.parameters.retries;
    // A pod's owner withdrew consent. The agent ends as if its own owner had revoked it.
    if (mark('agent-consent-lost', code === CONSENT_REQUIRED)) end(step, agent, AGENT_REVOKED, code, detail);
    else if (codeOf(detail) === 'over-budget') end(step, agent, AGENT_EXHAUSTED, OK);
    else if (isFinal) end(step, agent, AGENT_FAILED, code, detail);
    else setDue(node, agent, now.monoUs + RETRY_US);
  }
  return true;
}

/** Handles a finished checkpoint write. The agent may have been removed in the meantime. */
export function onAgentStored(step: Step, n: number, condition: number): void {
  const { node, now } = step;
  const agent = node.agents?.agents.entries().find(({ storing }) => storing === n);
  if (agent === undefined) return;
  agent.storing = 0;
  if (condition !== DISK_FINE) onCheckpointFailed(step, agent, condition);
  else if (agent.isChanged) save(step, agent);
  else {
    agent.isOnDisk = true;
    publishCheckpoint(step, agent);
    if (agent.state === AGENT_BEGUN) startNextStep(step, agent);
    else setDue(node, agent, forgetAtUs(node, agent, now));
  }
}

export function onAgentsAlarm(step: Step): void {
  const { node, now } = step;
  if (node.agents === null) return;
  const { agents } = node.agents;
  for (let agent = agents.firstDue(now.monoUs); agent !== undefined; agent = agents.firstDue(now.monoUs)) {
    agents.deadlines.set(agent.key, NEVER_US);
    if (agent.isChanged) save(step, agent);
    else if (agent.state === AGENT_BEGUN) {
      if (agent.attempt !== 0 && node.compute !== null) {
        // After a process pause, the timeout can fire although the step is still in this node's own queue.
        const isQueued = findJob(node.compute.jobs, agent, agent.attempt) !== undefined;
        if (isQueued && timeLeftOf(agent, now) > 0) {
          setDue(node, agent, now.monoUs + node.config.parameters.silenceUs);
          continue;
        }
        discardStep(step, agent);
      }
      agent.attempt = 0;
      startNextStep(step, agent);
    } else forget(step, agent);
  }
}

export function nextAgentUs(node: Node): number {
  return node.agents === null ? NEVER_US : node.agents.agents.deadlines.nextUs;
}

/** Loads an agent from its checkpoint. `resumeAgents` restarts it once the node is ready. */
export function restoreAgent(node: Node, kept: AgentRecord): void {
  const { agents } = hostOf(node);
  agents.add(agentOfRecord(agents.takeKey(), kept), NEVER_US);
}

export function resumeAgents(step: Step): void {
  const { node, now } = step;
  for (const agent of node.agents?.agents.entries() ?? []) {
    agent.sinceUs = now.monoUs;
    // Report finished steps again, because their usage records may have been lost in the crash.
    for (let stepIndex = 0; stepIndex < agent.released; stepIndex++) reportStepDone(step, agent, stepIndex);
    publishCheckpoint(step, agent);
    if (agent.state === AGENT_BEGUN) startNextStep(step, agent);
    else setDue(node, agent, forgetAtUs(node, agent, now));
  }
}

/** Starts the next step, or ends the agent if consent, upstream policy or budget no longer allows it. */
function startNextStep(step: Step, agent: Agent): void {
  const { node, now, out } = step;
  if (agent.storing !== 0 || agent.attempt !== 0) return;
  const { plan } = agent.plan;
  const stepIndex = agent.results.length;
  const { model, prompt, contextTokens, maxTokens } = plan.steps[stepIndex];
  const leftUs = timeLeftOf(agent, now);

  const denial = findPlanError(node.pure, now, agent.plan, agent.origin);
  if (denial !== null) {
    end(step, agent, AGENT_REVOKED, CONSENT_REQUIRED, denial);
    return;
  }
  // The node may have been restarted with different upstream servers since it accepted the agent.
  const upstream = findPlanUpstreamError(node.config, plan);
  if (upstream !== null) {
    end(step, agent, AGENT_FAILED, NO_ELIGIBLE_NODE, upstream);
    return;
  }
  const isExhausted =
    leftUs === 0 ||
    now.wallUs >= plan.untilWallUs ||
    agent.spentTokens + contextTokens + maxTokens > plan.budgetTokens;
  if (isExhausted) {
    end(step, agent, AGENT_EXHAUSTED, OK);
    return;
  }

  const timeLeftUs = Math.min(leftUs, MAX_DEADLINE_US);
  const spec: RequestSpec = {
    model,
    prompt: prompt ?? agent.results[stepIndex - 1].answer,
    contextTokens,
    maxTokens,
    minTrust: plan.minTrust,
    allowedRegions: plan.allowedRegions,
    pods: podsOfStep(node.pure, agent.plan, stepIndex),
    timeLeftUs,
    notAfterWallUs: now.wallUs + timeLeftUs,
  };
  agent.tries++;
  agent.attempt = node.agents!.nextAttempt++;
  setDue(node, agent, now.monoUs + node.config.parameters.silenceUs);
  out.send(kinds.RUN, node.self, node.self, agent.origin, agent.originBoot, agent.n, agent.attempt, spec);
}

function end(step: Step, agent: Agent, state: number, code: ErrorCode, detail: Reason = ''): void {
  // A queued step would otherwise still receive data that the agent may no longer read.
  if (mark('agent-step-aborted', agent.attempt !== 0)) discardStep(step, agent);
  // `timeLeftOf` stops counting once an agent has ended, so call it before changing the state.
  agent.leftUs = timeLeftOf(agent, step.now);
  agent.detail = detail;
  agent.state = state;
  agent.code = code;
  agent.attempt = 0;
  save(step, agent);
}

/** Removes the agent's current step from the queue, or stops it at the accelerator. */
function discardStep(step: Step, agent: Agent): void {
  const jobs = step.node.compute?.jobs ?? [];
  const job = findJob(jobs, agent, agent.attempt);
  if (job !== undefined) discardJob(step, jobs, job);
}

/** Writes a checkpoint. If a write is already in progress, another one follows it. */
function save(step: Step, agent: Agent): void {
  agent.leftUs = timeLeftOf(agent, step.now);
  agent.sinceUs = step.now.monoUs;
  agent.isChanged = agent.storing !== 0;
  if (agent.isChanged) return;
  agent.storing = write(step, agent, recordOfAgent(agent));
  setDue(step.node, agent, NEVER_US);
}

function write(step: Step, agent: Agent, kept: AgentRecord | null): number {
  const key = agentKey(step.node.pure, agent.origin, agent.originBoot, agent.n);
  const entry = { key, record: kept === null ? null : recordOf({ agent: kept }) };
  return store(step, 'agents', [entry]);
}

/** Handles a failed checkpoint write: a new agent is rejected, and a running agent retries the write. */
function onCheckpointFailed({ node, now, out }: Step, agent: Agent, condition: number): void {
  if (agent.isOnDisk) {
    agent.isChanged = true;
    setDue(node, agent, now.monoUs + RETRY_US);
    return;
  }
  const body = { retryAfterUs: RETRY_US, ...diskError(condition), rejected: [] };
  for (const { asker, attempt } of agent.waiting)
    out.send(kinds.REFUSED, node.self, asker, agent.origin, agent.originBoot, agent.n, attempt, body);
  node.agents!.agents.delete(agent);
}

/** Sends stored results to the owner and the agent's state to waiting callers. Call only after a checkpoint. */
function publishCheckpoint(step: Step, agent: Agent): void {
  const { node, now, out } = step;
  const { origin, originBoot, n, desk } = agent;
  for (; agent.released < agent.results.length; agent.released++) {
    const body = resultOf(node, agent, agent.released);
    out.send(kinds.STEP_RESULT, node.self, desk, origin, originBoot, n, 0, body);
    reportStepDone(step, agent, agent.released);
  }
  const state = stateOf(node, agent, now);
  for (const { asker, attempt } of agent.waiting)
    out.send(kinds.AGENT_STATE, node.self, asker, origin, originBoot, n, attempt, state);
  const isReported = agent.waiting.some(({ asker }) => asker === desk);
  agent.waiting = [];
  if (agent.state !== AGENT_BEGUN && !isReported)
    out.send(kinds.AGENT_STATE, node.self, desk, origin, originBoot, n, 0, state);
}

function reportStepDone(step: Step, agent: Agent, stepIndex: number): void {
  const { origin: owner, originBoot: ownerBoot, n, plan, results } = agent;
  const contextTokens = promptTokensOf(agent, stepIndex);
  const { generatedTokens } = results[stepIndex];
  const { beginByWallUs } = plan;
  step.node.hooks.onStepDone(step, {
    owner,
    ownerBoot,
    n,
    step: stepIndex,
    contextTokens,
    generatedTokens,
    beginByWallUs,
  });
}

function replyWhenStored({ node, out }: Step, agent: Agent, asker: Peer, attempt: number): void {
  if (agent.storing !== 0 || agent.isChanged) {
    if (agent.waiting.length === 4) agent.waiting.shift();
    agent.waiting.push({ asker, attempt });
    return;
  }
  const { origin, originBoot, n } = agent;
  const state = stateOf(node, agent, null);
  out.send(kinds.AGENT_STATE, node.self, asker, origin, originBoot, n, attempt, state);
}

/** Returns when to remove a finished agent. It is kept while a retried request could start it again (R5.3-3). */
function forgetAtUs(node: Node, { plan }: Agent, now: Now): number {
  const mayBeAskedUs = plan.beginByWallUs + 2 * WALL_SKEW_BOUND_US - now.wallUs;
  return now.monoUs + Math.max(node.config.parameters.rememberUs, mayBeAskedUs);
}

function forget(step: Step, agent: Agent): void {
  write(step, agent, null);
  step.node.agents!.agents.delete(agent);
}

/** Sets the agent's timer. For a running agent, it fires no later than the end of the time budget. */
function setDue(node: Node, agent: Agent, dueUs: number): void {
  const endsUs = agent.state === AGENT_BEGUN ? agent.sinceUs + agent.leftUs : NEVER_US;
  const isIdle = dueUs === NEVER_US || agent.storing !== 0;
  node.agents!.agents.deadlines.set(agent.key, isIdle ? NEVER_US : Math.min(dueUs, endsUs));
}

function refuse(step: Step, envelope: Envelope, { code, detail, reason }: PlanError): void {
  const rejected =
    reason === undefined
      ? []
      : [{ peer: step.node.self, cluster: step.node.config.manifest.cluster, reason }];
  const retryAfterUs = isRetryable(code) ? RETRY_US : 0;
  reply(step, envelope, kinds.REFUSED, { code, retryAfterUs, detail, rejected });
}
