/** Validates the body of an agent request. */
import { COMMUNITY } from '../../../core/trust/attestation.ts';
import { MAX_PROPOSAL_PODS } from '../../../core/schema/consent-documents.ts';
import { MAX_BUDGET_US, MAX_STEPS } from '../../../core/schema/agent-plan.ts';
import { MAX_PODS_OF_REQUEST } from '../../../core/schema/request-spec.ts';
import {
  DEFAULT_MAX_TOKENS,
  findUnknownField,
  isCount,
  isName,
  MAX_TEXT_CHARACTERS,
  MAX_TOKENS,
  describeLength,
  readPlacementTerms,
  describeValue,
  type PlacementTerms,
} from '../base/ask-request.ts';

interface RequestedStep {
  readonly model: string;
  /** Null if the step continues from the previous step's result. */
  readonly text: string | null;
  /** The most tokens that the step generates; 0 means as many as the budget and the model's context allow. */
  readonly maxTokens: number;
  /** Numbers of the owner's pods that the model also receives. */
  readonly pods: readonly number[];
}

export interface AgentRequest extends PlacementTerms {
  readonly steps: readonly RequestedStep[];
  /** A description of what the agent will do, and why. */
  readonly proposal: string;
  readonly budgetTokens: number;
  readonly budgetMs: number;
  /** The distinct pods of all steps. */
  readonly pods: readonly number[];
}

/** The request is malformed, or lacks the owner's consent. */
export interface AgentError {
  readonly code: 'BAD_REQUEST' | 'CONSENT_REQUIRED';
  readonly detail: string;
}

const FIELDS = [
  'steps',
  'proposal',
  'minTrust',
  'regions',
  'budgetTokens',
  'budgetMs',
  'understood',
  'authorise',
];
const STEP_FIELDS = ['model', 'text', 'pods', 'maxTokens'];
const MAX_PROPOSAL_CHARACTERS = 10_000;
const MAX_BUDGET_MS = MAX_BUDGET_US / 1_000;
const DEFAULT_BUDGET_MS = 60_000;
const MAX_BUDGET_TOKENS = 1_000_000_000;
/** Maximum number of regions in one consent to use a pod. */
const MAX_POD_REGIONS = 4;

/** Parses `POST /v1/agents`. Consent needs both `understood` and `authorise` (R6.2-4). `regions` defaults to home. */
export function readAgentRequest(body: unknown, homeRegion: string): AgentRequest | AgentError {
  if (typeof body !== 'object' || body === null || Array.isArray(body))
    return bad('a JSON object is expected, sent as application/json: {"steps": […], "proposal": "…", …}');
  const fields = body as Record<string, unknown>;
  const unknown = findUnknownField(fields, FIELDS, 'a request for an agent');
  if (unknown !== null) return bad(unknown);
  const steps = readSteps(fields['steps'], 'budgetTokens' in fields ? 0 : DEFAULT_MAX_TOKENS);
  if (typeof steps === 'string') return bad(steps);
  const { proposal, minTrust = COMMUNITY, regions = [homeRegion], budgetMs = DEFAULT_BUDGET_MS } = fields;
  if (typeof proposal !== 'string' || proposal === '' || proposal.length > MAX_PROPOSAL_CHARACTERS)
    return bad(
      `proposal: expected a description of what will happen and why, in 1 to ${MAX_PROPOSAL_CHARACTERS} characters, found ${describeLength(proposal)}`,
    );
  const terms = readPlacementTerms(minTrust, regions);
  if (typeof terms === 'string') return bad(terms);
  const { budgetTokens = MAX_BUDGET_TOKENS } = fields;
  if (!isCount(budgetTokens, MAX_BUDGET_TOKENS))
    return bad(
      `budgetTokens: a whole number of 1 to ${MAX_BUDGET_TOKENS} is expected, found ${describeValue(budgetTokens)}`,
    );
  if (!isCount(budgetMs, MAX_BUDGET_MS))
    return bad(
      `budgetMs: a whole number of 1 to ${MAX_BUDGET_MS} is expected, found ${describeValue(budgetMs)}`,
    );
  const pods = [...new Set(steps.flatMap((step) => step.pods))];
  if (pods.length > MAX_PROPOSAL_PODS)
    return bad(`steps: one agent may use at most ${MAX_PROPOSAL_PODS} pods`);
  if (pods.length > 0 && terms.regions.length > MAX_POD_REGIONS)
    return bad(`regions: an agent that uses pods may have at most ${MAX_POD_REGIONS} regions`);
  const closed = findClosedLock(fields);
  if (closed !== null) return { code: 'CONSENT_REQUIRED', detail: closed };
  return { steps, proposal, ...terms, budgetTokens, budgetMs, pods };
}

/** Returns a message about the missing consent field, or null. */
function findClosedLock({ understood, authorise }: Record<string, unknown>): string | null {
  if (understood !== true) return 'the owner must confirm having understood the proposal: "understood": true';
  if (authorise !== 'execute') return 'the owner must authorise the proposal: "authorise": "execute"';
  return null;
}

function readSteps(steps: unknown, defaultMaxTokens: number): RequestedStep[] | string {
  if (!Array.isArray(steps) || steps.length === 0 || steps.length > MAX_STEPS)
    return `steps: a list of 1 to ${MAX_STEPS} steps is expected, found ${Array.isArray(steps) ? `${steps.length} steps` : describeLength(steps)}`;
  const read: RequestedStep[] = [];
  for (const [i, step] of (steps as unknown[]).entries()) {
    const place = `steps[${i}]`;
    if (typeof step !== 'object' || step === null) return `${place}: an object is expected`;
    const unknown = findUnknownField(step as Record<string, unknown>, STEP_FIELDS, 'a step');
    if (unknown !== null) return `${place}: ${unknown}`;
    const { model, text = null } = step as Record<string, unknown>;
    if (!isName(model))
      return `${place}.model: the name of a model is expected, found ${describeValue(model)}`;
    if (text === null && i === 0) return `${place}.text: the first step needs a text`;
    if (text !== null && (typeof text !== 'string' || text === '' || text.length > MAX_TEXT_CHARACTERS))
      return `${place}.text: a text of 1 to ${MAX_TEXT_CHARACTERS} characters is expected, found ${describeLength(text)}`;
    const { pods = [] } = step as Record<string, unknown>;
    if (!isPodList(pods))
      return `${place}.pods: a list of at most ${MAX_PODS_OF_REQUEST} distinct pod numbers is expected, found ${describeValue(pods)}`;
    const { maxTokens } = step as Record<string, unknown>;
    if (maxTokens !== undefined && !isCount(maxTokens, MAX_TOKENS))
      return `${place}.maxTokens: a whole number of 1 to ${MAX_TOKENS} is expected, found ${describeValue(maxTokens)}`;
    read.push({ model, text, maxTokens: maxTokens ?? defaultMaxTokens, pods });
  }
  return read;
}

function isPodList(pods: unknown): pods is number[] {
  if (!Array.isArray(pods) || pods.length > MAX_PODS_OF_REQUEST || new Set(pods).size < pods.length)
    return false;
  return pods.every((number) => Number.isSafeInteger(number) && (number as number) >= 0);
}

function bad(detail: string): AgentError {
  return { code: 'BAD_REQUEST', detail };
}
