/** Routes to start, list, inspect and stop agents (R4-6), for the request's signer or else the gateway's default user. */
import type { Express, Request, RequestHandler, Response } from 'express';
import { AGENT_STATES, type AgentState } from '../../../core/schema/agent-plan.ts';
import { ERROR_CODES, OK, UNKNOWN_OUTCOME } from '../../../core/schema/outcomes.ts';
import { idOf, type AgentId, type FoundAgents, type AgentOutcome, type StepOutput } from './agent-calls.ts';
import type { AgentOwner } from './agent-owner.ts';
import { readAgentRequest } from './agent-request.ts';
import type { SignedAgents } from './signed-agents.ts';
import {
  describeReason,
  nameOf,
  readKey,
  sendError,
  sendKeyReused,
  sendRefused,
} from '../base/http-replies.ts';
import { isDirectlyLocal } from '../../../formats/host-check.ts';
import { decodeResult, payloadType } from '../../devices/payloads.ts';
import type { LiveNode } from '../../node/live-node.ts';
import { readJson } from '../base/json-body.ts';
import { sendUnsigned, sendRequestError, type Authenticator } from '../access/authenticator.ts';

const AGENT_ID = /^(\d{1,15})-(\d{1,15})$/;
/** Size limit of a signed plan with its texts. */
const PLAN_LIMIT = 512 * 1024;

/** The handlers for the gateway's default user (`owner`) and for signed requests (`visits`). */
export interface AgentHttp {
  readonly owner: AgentOwner;
  readonly visits: SignedAgents;
  readonly authenticator: Authenticator;
  readonly readBody: RequestHandler;
}

/** Lists the agents of the authenticated caller only. */
type Lister = () => Promise<FoundAgents>;

export function routeAgents(app: Express, live: LiveNode, http: AgentHttp): void {
  const { owner, readBody } = http;
  app.post(
    '/v1/agents',
    (request, response, next) => (isSigned(request) ? beginSigned(live, http, request, response) : next()),
    (request, response, next) => {
      if (mayActUnsigned(request, response)) next();
    },
    readBody,
    (request, response) => beginAgent(live, owner, request, response),
  );
  app.get('/v1/agents', async (request, response) => {
    const list = listerOf(http, request, response);
    if (list === null) return;
    const found = await list();
    response.json({
      agents: found.agents.map((state) => describe(live, state)),
      ...describeHosts(live, found),
    });
  });
  app.get('/v1/agents/:id', async (request, response) => {
    const found = await findAgent(live, http, request, response);
    if (found === null) return;
    const made = await owner.calls.fetch(found);
    response.json({
      ...describe(live, found),
      results: made.map(readResult),
      used: describeUses(live, made),
    });
  });
  app.delete('/v1/agents/:id', (request, response) => stopAgent(live, http, request, response));
  app.all(['/v1/agents', '/v1/agents/:id'], (request, response) => {
    const allowed = request.path === '/v1/agents' ? 'GET, POST' : 'GET, DELETE';
    sendError(
      response.setHeader('Allow', allowed),
      405,
      'METHOD_NOT_ALLOWED',
      `the allowed methods are ${allowed}`,
    );
  });
}

function isSigned(request: Request): boolean {
  return request.get('Authorization') !== undefined;
}

/** Unsigned requests act as the gateway's own user, so they must be local. Otherwise anyone could control its agents. */
function mayActUnsigned(request: Request, response: Response): boolean {
  if (isDirectlyLocal(request)) return true;
  sendUnsigned(
    response,
    'agent requests from another machine or through a proxy must be signed: Authorization: Watershed key=…',
  );
  return false;
}

/** Returns null, after sending an error response, if authentication fails. */
function listerOf(
  { owner, visits, authenticator }: AgentHttp,
  request: Request,
  response: Response,
): Lister | null {
  if (!isSigned(request)) return mayActUnsigned(request, response) ? () => owner.list() : null;
  const visit = authenticator.admitPerson(request, response);
  return visit === null ? null : () => visits.list(visit.person);
}

async function beginAgent(
  live: LiveNode,
  owner: AgentOwner,
  request: Request,
  response: Response,
): Promise<void> {
  const asked = readAgentRequest(request.body, live.driver.node.config.manifest.region);
  if ('detail' in asked) {
    sendError(response, asked.code === 'BAD_REQUEST' ? 400 : 403, asked.code, asked.detail);
    return;
  }
  if (asked.pods.length > 0) {
    sendUnsigned(
      response,
      'a request for an agent that uses pods must be signed by their owner: Authorization: Watershed key=…',
    );
    return;
  }
  const key = readKey(request, response);
  if (key === undefined) return;
  try {
    const { id, outcome } = await owner.begin(asked, key);
    sendStarted(live, response, id, outcome);
  } catch (error) {
    sendKeyReused(response, error);
  }
}

async function beginSigned(
  live: LiveNode,
  { visits, authenticator }: AgentHttp,
  request: Request,
  response: Response,
): Promise<void> {
  const visit = authenticator.admitPerson(request, response);
  if (visit === null) return;
  try {
    const { id, outcome } = await visits.begin(visit, await readJson(request, PLAN_LIMIT));
    sendStarted(live, response, id, outcome);
  } catch (error) {
    sendRequestError(live, response, null, error);
  }
}

function sendStarted(live: LiveNode, response: Response, id: AgentId, outcome: AgentOutcome): void {
  const agent = nameAgent(id);
  if (outcome !== null && 'state' in outcome) response.status(201).location(`/v1/agents/${agent}`);
  sendOutcome(live, response, agent, outcome);
}

function sendOutcome(live: LiveNode, response: Response, agent: string, outcome: AgentOutcome): void {
  if (outcome === null) sendRefused(live, response, UNKNOWN_OUTCOME, null, { agent });
  else if ('refused' in outcome)
    sendRefused(live, response, outcome.refused.code, outcome.refused, { agent });
  else response.json(describe(live, outcome.state));
}

async function stopAgent(
  live: LiveNode,
  http: AgentHttp,
  request: Request,
  response: Response,
): Promise<void> {
  const { revoke } = request.query;
  if (revoke !== undefined && revoke !== 'true' && revoke !== 'false') {
    sendError(response, 400, 'BAD_REQUEST', 'revoke: true or false is expected');
    return;
  }
  const found = await findAgent(live, http, request, response);
  if (found === null) return;
  const outcome = await http.owner.calls.stop(found, revoke === 'true');
  sendOutcome(live, response, nameAgent(idOf(found)), outcome);
}

/** Fetches the state of the agent in the path. Returns null, after sending an error response, if the caller has none. */
async function findAgent(
  live: LiveNode,
  http: AgentHttp,
  request: Request,
  response: Response,
): Promise<AgentState | null> {
  const list = listerOf(http, request, response);
  if (list === null) return null;
  const name = String(request.params['id']);
  const [, boot, n] = AGENT_ID.exec(name) ?? [];
  if (boot === undefined) {
    sendError(response, 404, 'NOT_FOUND', 'an agent id consists of two numbers, e.g. 1-7');
    return null;
  }
  const found = await list();
  const state = found.agents.find(
    ({ ownerBoot, n: number }) => ownerBoot === Number(boot) && number === Number(n),
  );
  if (state !== undefined) return state;
  if (found.silent.length === 0) sendError(response, 404, 'NOT_FOUND', `no host has an agent ${name}`);
  else {
    const silent = found.silent.map((host) => nameOf(live, host)).join(', ');
    const detail = `no answer from ${silent}`.slice(0, 250);
    const refused = { code: UNKNOWN_OUTCOME, retryAfterUs: 1_000_000, detail, rejected: [] };
    sendRefused(live, response, UNKNOWN_OUTCOME, refused, { agent: name });
  }
  return null;
}

function describe(live: LiveNode, state: AgentState): Record<string, unknown> {
  return {
    agent: nameAgent(idOf(state)),
    state: AGENT_STATES[state.state],
    ...(state.code === OK ? {} : { code: ERROR_CODES[state.code] }),
    ...(state.detail === '' ? {} : describeReason(state.detail)),
    step: state.step,
    steps: state.steps,
    host: nameOf(live, state.host),
    spentTokens: state.spentTokens,
    leftMs: Math.floor(state.leftUs / 1_000),
  };
}

function describeHosts(live: LiveNode, { asked, silent }: FoundAgents): Record<string, string[]> {
  return {
    asked: asked.map((host) => nameOf(live, host)),
    silent: silent.map((host) => nameOf(live, host)),
  };
}

/** Returns a step's result, or null if it could not be fetched. Only the agent's owner can read an encrypted result. */
function readResult(made: StepOutput | undefined): unknown {
  if (made === undefined) return null;
  const { bytes } = made;
  return payloadType(bytes) === 'encrypted'
    ? { encrypted: Buffer.from(bytes).toString('base64') }
    : decodeResult(bytes);
}

/** Lists the pods that each step read, with the consent hash that also appears on receipts (R6.2-4). */
function describeUses(live: LiveNode, made: readonly (StepOutput | undefined)[]): object[] {
  return made.flatMap((step, i) =>
    (step?.used ?? []).map(({ owner, number, proposal }) => {
      return { step: i + 1, pod: { owner: live.ids.idOf(owner), number }, consent: proposal };
    }),
  );
}

/** The name is unique among one owner's agents. */
function nameAgent({ boot, n }: Pick<AgentId, 'boot' | 'n'>): string {
  return `${boot}-${n}`;
}
