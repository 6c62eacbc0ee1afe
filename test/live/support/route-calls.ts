/** Calls the routes of the policy table on a node made by `node init`. */
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { Agent, request, type RequestOptions } from 'node:https';
import { expect } from 'chai';
import { hashBytes, type Identity } from '../../../live/base/identity.ts';
import { authorize } from '../../../live/base/signed-request.ts';
import { ROUTES, type RouteRule } from '../../../live/http/access/route-policy.ts';
import { PeerAgent } from '../../../live/net/peer-tls.ts';
import type { Host } from '../hosts.ts';
import { OWN_PROTOCOL_HEADER } from '../../../live/base/protocol.ts';

const GUARDED = ROUTES.filter(({ allow }) => allow !== 'public');
export const nameOf = ({ method, path }: Pick<RouteRule, 'path'> & { method: string }) =>
  `${method.toUpperCase()} ${path}`;

export const routesClosedTo = (role: string) => GUARDED.filter(({ allow }) => !allow.includes(role as never));

export interface Caller {
  signer?: Identity;
  token?: string;
  /** With a TLS key, the request goes to the peer port. */
  tlsKey?: Identity;
  headers?: Record<string, string>;
  body?: string;
}

/** The default address is 127.0.0.1. */
export type Target = Pick<Host, 'id' | 'ca' | 'ports'> & { address?: string };

/** `target` is called for each request, so the host need not exist yet. Call `close` in `after`. */
export function routeCalls(target: () => Target) {
  const userAgent = new Agent({ keepAlive: true });

  function call(route: string, { signer, token, tlsKey, headers: more, body = '' }: Caller) {
    const gate = target();
    const [verb, pattern] = route.split(' ') as [string, string];
    const method = verb === 'ALL' ? 'GET' : verb;
    const path = pattern
      .replace(':number', '1')
      .replace(/[{}]/g, '')
      .replace(/[:*]\w+/g, gate.id);
    const headers: Record<string, string> = {
      'idempotency-key': randomUUID(),
      ...OWN_PROTOCOL_HEADER,
      ...more,
    };
    if (token !== undefined) headers['authorization'] = `Bearer ${token}`;
    if (signer !== undefined) {
      const target = path.replace(/^\/v1\/members\/\w+(?=\/)/, '');
      const terms = {
        method,
        target,
        gateway: gate.id,
        untilMs: Date.now() + 60_000,
        bodyHash: hashBytes(''),
      };
      headers['authorization'] = authorize(signer, { ...terms, key: headers['idempotency-key']! });
    }
    const port: RequestOptions =
      tlsKey === undefined
        ? { port: gate.ports.users, ca: readFileSync(gate.ca), servername: 'localhost', agent: userAgent }
        : { port: gate.ports.peers, agent: agentOf(tlsKey) };
    return new Promise<{ status: number; text: string }>((resolve, reject) => {
      request({ host: gate.address ?? '127.0.0.1', method, path, headers, ...port }, (reply) => {
        let text = '';
        reply
          .on('data', (data) => (text += data))
          .on('end', () => resolve({ status: reply.statusCode!, text }));
      })
        .on('error', reject)
        .end(body);
    });
  }

  /** The peer port limits a stranger's handshakes, so each key keeps its connection. */
  const agents = new Map<string, PeerAgent>();
  function agentOf(key: Identity): PeerAgent {
    if (!agents.has(key.id))
      agents.set(key.id, Object.assign(new PeerAgent(key, target().id), { keepAlive: true }));
    return agents.get(key.id)!;
  }

  async function expectRefused(caller: Caller, status: number, rules = GUARDED): Promise<void> {
    for (const rule of rules)
      expect((await call(nameOf(rule), caller)).status, nameOf(rule)).to.equal(status);
  }

  return {
    call,
    expectRefused,
    close: () => [userAgent, ...agents.values()].forEach((agent) => agent.destroy()),
  };
}
