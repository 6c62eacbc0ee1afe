/** Lists members and relays requests to them. A member checks the caller's signature; the relay adds no rights. */
import type { IncomingHttpHeaders } from 'node:http';
import { pipeline } from 'node:stream';
import type { Express, Request, Response } from 'express';
import { addressOf } from '../../../core/membership/members.ts';
import { NO_ADDRESS } from '../../../core/schema/admission-documents.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import { relayPathOf, splitRelayed } from '../../base/relay-path.ts';
import { hrefOf } from '../../net/link.ts';
import { isRelayed, PeerAgent, withHttps } from '../../net/peer-tls.ts';
import type { LiveNode } from '../../node/live-node.ts';
import { nameOf, sendError } from '../base/http-replies.ts';
import { openRequest } from '../../base/http-client.ts';
import { rosterOf } from '../../node/roster.ts';

/** Longer than the longest time that a request may ask a member to wait. */
const RELAY_MS = 70_000;
/** The headers that are relayed in both directions. */
const RELAYED_HEADER = /^(authorization|idempotency-key|content-(type|length)|retry-after|watershed-.*)$/;

/** Returns the URL at which a client reaches a member. A URL that is empty or starts with `/` is relative to this node's. */
export function memberUrlOf({ config, driver: { node }, ids }: LiveNode, peer: Peer): string {
  const id = ids.idOf(peer);
  return config.launch?.userUrls[id] ?? (peer === node.self ? '' : relayPathOf(id));
}

export function routeMembers(app: Express, live: LiveNode): void {
  app.get('/v1/members', (_request, response) => void response.json({ members: listMembers(live) }));
  const agents = new Map<string, PeerAgent>();
  app.all('/v1/members/:id/*path', (request, response) => relay(live, agents, request, response));
}

/** The first member is this node, even if it is not admitted. */
function listMembers(live: LiveNode): object[] {
  return rosterOf(live).map(({ id, peer, types, state }) => ({
    id,
    name: nameOf(live, peer),
    types,
    url: memberUrlOf(live, peer),
    isAlive: state === 'alive',
  }));
}

function relay(live: LiveNode, agents: Map<string, PeerAgent>, request: Request, response: Response): void {
  const { transport, identity, ids } = live;
  const { id = '', target } = splitRelayed(request.originalUrl) ?? {};
  if (live.user === null || isRelayed(request.socket) || request.url !== request.originalUrl)
    return sendError(
      response,
      404,
      'NOT_FOUND',
      'only a gateway relays requests; use the address of a gateway',
    );
  // A request for the gateway itself passes the guard again, with its inner path.
  if (id === identity.id) return void live.handler(Object.assign(request, { url: target }), response);
  const isKnown = transport.standingOf(id) === 'member';
  if (!isKnown && !rosterOf(live).some((member) => member.id === id))
    return sendError(response, 404, 'NOT_FOUND', 'no member of this cluster has this id');
  const peer = ids.peerOf(id);
  const fail = (reason: string): void => {
    if (response.headersSent) response.destroy();
    else
      sendError(
        response,
        502,
        'UNREACHABLE',
        `${live.config.name} cannot reach ${nameOf(live, peer)}: ${reason}`,
      );
  };
  if (!isKnown) return fail('it is down; start it first');
  const address = addressOf(live.driver.node, peer);
  const href = address === NO_ADDRESS ? 'https://outbound.invalid' : hrefOf(address);
  if (href === null) return fail('its address is invalid');
  const key = `${id} ${href}`;
  const openStream = address === NO_ADDRESS ? () => transport.tunnelTo(id) : undefined;
  const agent = agents.get(key) ?? new PeerAgent(identity, id, true, openStream);
  agents.set(key, agent);
  const options = { agent, method: request.method, path: target, headers: relayedHeaders(request.headers) };
  const sent = openRequest(withHttps(new URL(href)), { ...options, timeout: RELAY_MS }, (answer) => {
    if (answer.statusCode! < 200) return void sent.destroy(new Error('invalid HTTP status'));
    // A member must not be able to serve a page under the gateway's origin.
    const safety = { 'content-security-policy': 'sandbox', 'x-content-type-options': 'nosniff' };
    response.writeHead(answer.statusCode!, { ...relayedHeaders(answer.headers), ...safety });
    pipeline(answer, response, () => undefined);
  });
  sent.on('timeout', () => sent.destroy(new Error('timed out')));
  sent.on('error', ({ message }) => fail(message));
  response.once('close', () => response.writableFinished || sent.destroy());
  request.pipe(sent);
}

function relayedHeaders(headers: IncomingHttpHeaders): IncomingHttpHeaders {
  const kept = Object.entries(headers).filter(([name]) => RELAYED_HEADER.test(name));
  // Keep the body's framing headers, or the member would parse the body of a GET as a second request.
  return Object.fromEntries(
    'transfer-encoding' in headers ? [...kept, ['transfer-encoding', 'chunked']] : kept,
  );
}
