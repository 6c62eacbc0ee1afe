/**
 * A live node's HTTP API. This file installs the access and overload guards, and mounts the routes from the `*-http.ts`
 * files, `openai/` and `anthropic/`. Routes validate a request, authenticate it with `Authenticator`, and pass it to the
 * core as an envelope.
 */
import express, { type ErrorRequestHandler, type Express, type Request, type Response } from 'express';
import { isStarted } from '../../core/membership/members.ts';
import { READY, type Node } from '../../core/node/node-state.ts';
import type { Refused } from '../../core/schema/kinds.ts';
import { loadOf } from '../../core/inference/load.ts';
import { OVERLOADED } from '../../core/schema/outcomes.ts';
import { attestedTrust, TRUST_LEVELS } from '../../core/trust/attestation.ts';
import { routeAccounts } from './economy/accounts-http.ts';
import { SignedAgents } from './agents/signed-agents.ts';
import { routeAgents } from './agents/agents-http.ts';
import { KeyRequests } from './access/api-key-access.ts';
import { Denied, sendDenied } from './access/denied.ts';
import { routeKeys } from './access/keys-http.ts';
import { Bookkeeper } from './economy/bookkeeper.ts';
import { routeContents } from './models/contents-http.ts';
import { describeRollback } from './cluster/resubmission-http.ts';
import { routeDecisions } from './cluster/decisions-http.ts';
import type { GatewayUser } from './inference/gateway-user.ts';
import { callerOf, createGuard, isGuarded } from './access/guard.ts';
import { sendError, sendRefused } from './base/http-replies.ts';
import { jsonReader } from './base/json-body.ts';
import { MemoryShares, ShareUsed } from './base/memory-shares.ts';
import { BodyError } from './base/request-body.ts';
import { anthropicRouter } from './anthropic/anthropic-router.ts';
import { ApiCalls } from './api/api-calls.ts';
import { ANTHROPIC, apiOf, OPENAI } from './base/apis.ts';
import { openAiRouter } from './openai/openai-router.ts';
import type { LiveNode } from '../node/live-node.ts';
import { readinessOf } from '../node/readiness.ts';
import { Metrics } from './metrics.ts';
import { routePods } from './pods/pods-http.ts';
import type { PodRequests } from './pods/pod-requests.ts';
import { OpenRequests } from './base/open-requests.ts';
import { routeEnvelopes } from './cluster/envelopes-http.ts';
import { routeFrontPage } from './front-page.ts';
import { routeMemberPage } from './member-page.ts';
import { routeMembers } from './cluster/members-http.ts';
import { routeMessages } from './messages-http.ts';
import { routeModels } from './models/models-http.ts';
import { routeOwnPods, routePodHosts, routeInventory } from './pods/pod-inventory.ts';
import { countPods } from '../node/pod-counts.ts';
import { Authenticator, sendRequestError } from './access/authenticator.ts';
import { maxDeadlineMsOf } from './inference/answers.ts';
import { routeAsk } from './inference/ask-http.ts';
import { routeSettlements } from './economy/settlements-http.ts';
import { routeTrust } from './cluster/trust-http.ts';
import { routeVouchers } from './economy/vouchers-http.ts';
import { checkProtocol } from './access/protocol-check.ts';
import { routeKeptEntries } from './economy/kept-entries-http.ts';
import { genesisHash } from '../../core/trust/genesis.ts';
import { PROTOCOL } from '../../core/node/version.ts';

const readJson = jsonReader(512 * 1024);

const BUSY: Refused = {
  code: OVERLOADED,
  retryAfterUs: 1_000_000,
  detail: 'this gateway has too many open requests; retry later',
  rejected: [],
};
const GATEWAY_PATHS = /^\/v1\/(ask|agents|keys|messages|pods|ledger|account|bill|receipts|vouchers)(\/|$)/;
const PHASES = ['down', 'loading', 'storing', 'signing', 'ready'] as const;

/** Routes from a higher layer. They are mounted behind the guard, so the route policy must declare them. */
interface HttpExtension {
  mount(app: Express, authenticator: Authenticator, metrics: Metrics): void;
}

/** Creates the Express app. `user` and `visitors` are null except on a gateway. `onError` receives internal errors. */
export function createHttp(
  live: LiveNode,
  user: GatewayUser | null,
  visitors: PodRequests | null,
  onError: (error: unknown) => void,
  extensions: readonly HttpExtension[] = [],
): Express {
  const app = express();
  app.disable('x-powered-by');
  const open = new OpenRequests((request) => callerOf(request)?.peer);
  live.http.once('close', () => open.close());
  const memory = new MemoryShares();
  const bookkeeper = new Bookkeeper(live);
  const metrics = new Metrics(live, user, visitors, () => open.refused + memory.refused, bookkeeper);
  const authenticator = new Authenticator(live);
  app.use(checkProtocol);
  app.use(createGuard(live, authenticator));
  app.use(memory.track(memoryShareOf));
  const keys = user === null ? null : new KeyRequests(live, user);
  const calls = user === null || keys === null ? null : new ApiCalls(live, user, keys, metrics);
  app.use(OPENAI.path, openAiRouter(live, { calls, open, onError }));
  app.use(ANTHROPIC.path, anthropicRouter(live, { calls, open, onError }));
  app.use(
    ['/v1/ask', '/v1/agents', '/v1/messages', '/v1/pods', '/v1/members', '/v1/envelopes'],
    open.guard((response) => sendRefused(live, response, OVERLOADED, BUSY, {})),
  );
  app.get('/v1/health', (request, response) =>
    sendHealth(live, response, !isGuarded(request) || callerOf(request) !== undefined),
  );
  app.get('/v1/node', (request, response) => {
    const isStranger = isGuarded(request) && callerOf(request) === undefined;
    const known = (isStranger ? describeIdentity(live) : describeNode(live)) as object;
    const genesis = genesisHash(live.ids, live.driver.node.config.genesis);
    const rollback = describeRollback(live.driver.node);
    const description = {
      ...known,
      genesis,
      rollback,
      protocol: PROTOCOL,
      hasPodChunks: true,
      wallMs: Date.now(),
    };
    response.json(isGuarded(request) ? { ...description, isGuarded: true } : description);
  });
  app.get('/metrics', async (_request, response) => {
    response.type(metrics.contentType).send(await metrics.read());
  });
  routeFrontPage(app, user !== null);
  routeMemberPage(app, user !== null);
  routeMembers(app, live);
  routeEnvelopes(app, live, authenticator);
  routeContents(app, live);
  routeModels(app, live);
  routeDecisions(app, live);
  routeKeptEntries(app, () => live);
  routeSettlements(app, live, authenticator);
  routeTrust(app, live, authenticator);
  if (user !== null && keys !== null) {
    routeKeys(app, live, user, authenticator);
    routeAsk(app, live, { user, keys, metrics, authenticator });
    routeMessages(app, live, user, readJson);
    routeAccounts(app, live, authenticator, bookkeeper);
    routeVouchers(app, live, user, readJson);
  }
  if (user !== null && visitors !== null) {
    const visits = new SignedAgents(live, user.owner.calls, visitors);
    routeAgents(app, live, { owner: user.owner, visits, authenticator, readBody: readJson });
  }
  routePodHosts(app, live);
  routeOwnPods(app, live, authenticator);
  routeInventory(app, live, authenticator);
  if (visitors !== null) routePods(app, live, authenticator, visitors);
  for (const extension of extensions) extension.mount(app, authenticator, metrics);
  app.use((request, response) => {
    const isOfGateways = GATEWAY_PATHS.test(request.path);
    const detail =
      isOfGateways && user === null
        ? 'this node is not a gateway; use the address of a gateway'
        : 'unknown route; the routes are /openai/v1, /anthropic/v1, /v1/ask, /v1/agents, /v1/messages/TYPE/OPERATION, /v1/pods/OWNER/NUMBER, /v1/pod-hosts, /v1/models, /v1/decisions, /v1/keys, /v1/ledger, /v1/account, /v1/bill, /v1/receipts, /v1/settlements, /v1/trust, /v1/health, /v1/node, /metrics';
    sendError(response, 404, 'NOT_FOUND', detail);
  });
  app.use(handleError(live, onError));
  return app;
}

/** An answer can take minutes, so inference has a share apart from the caller's uploads. Anonymous callers count as one. */
function memoryShareOf(request: Request): string {
  return `${callerOf(request)?.peer} ${apiOf(request) !== undefined}`;
}

/** @param mayExplain false for strangers, because the reason lists the addresses of members */
function sendHealth(live: LiveNode, response: Response, mayExplain: boolean): void {
  const { isReady, phase, reason } = readinessOf(live);
  // A full or stalled disk is reported even while the node can serve without it.
  const full = live.room.isFull ? { disk: 'full' } : {};
  const disk = live.disk.stalledMs === null ? full : { disk: 'stalled' };
  const why = phase === 'isolated' && mayExplain ? { reason } : {};
  response.status(isReady ? 200 : 503).json({ name: live.config.name, phase, ...why, ...disk });
}

/** A node is `outside`, and serves no requests, if it is not yet admitted, has left, or its admission has expired. */
function phaseOf(node: Node): (typeof PHASES)[number] | 'outside' {
  return node.phase === READY && !isStarted(node) ? 'outside' : PHASES[node.phase]!;
}

/** Returns only the fields of the node's description that a client needs to sign a request. */
function describeIdentity({ config, driver: { node }, identity, bootNumber }: LiveNode): unknown {
  const { cluster, region, types } = node.config.manifest;
  const manifest = { id: identity.id, cluster, region, types };
  return { name: config.name, phase: phaseOf(node), bootNumber, manifest };
}

function describeNode(live: LiveNode): unknown {
  const { node } = live.driver;
  const { manifest, attestations } = node.config;
  const now = { monoUs: 0, wallUs: Date.now() * 1_000 };
  const valid = node.phase === READY ? node.presence.valid : -1;
  return {
    name: live.config.name,
    phase: phaseOf(node),
    address: node.config.address,
    bootCount: live.bootCount,
    bootNumber: live.bootNumber,
    provider: live.config.models.length === 0 ? null : live.config.provider,
    manifest: { ...manifest, id: live.identity.id },
    version: { epoch: node.epoch, version: node.manifestVersion },
    trust: TRUST_LEVELS[attestedTrust(node.config, now, manifest, attestations, valid)],
    load: loadOf(node, now),
    maxDeadlineMs: maxDeadlineMsOf(live),
    pods: countPods(node, live.names, live.driver.readClocks()),
  };
}

/** Handles the errors of routes and body readers. Internal errors go to `onError`, and their details are hidden from the client. */
function handleError(live: LiveNode, onError: (error: unknown) => void): ErrorRequestHandler {
  return (error: { status?: number }, request, response, next) => {
    if (error instanceof Denied) return sendDenied(request, response, error);
    if (error instanceof BodyError || error instanceof ShareUsed)
      return sendRequestError(live, response, null, error);
    const status = error.status ?? 500;
    if (status >= 500) onError(error);
    if (response.headersSent) return next(error);
    if (status < 500)
      sendDenied(request, response, new Denied(status, 'BAD_REQUEST', 'the request is malformed'));
    else sendDenied(request, response, new Denied(500, 'INTERNAL', 'the gateway failed'));
  };
}
