/** Calls every route that a `node init` node mounts, on both ports, as each kind of caller that must be refused. */
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { request, type RequestOptions } from 'node:https';
import { join } from 'node:path';
import { expect } from 'chai';
import type { Express, Router } from 'express';
import pino from 'pino';
import { ephemeralIdentity, hashBytes, readIdentity, type Identity } from '../../live/base/identity.ts';
import { authorize } from '../../live/base/signed-request.ts';
import { NodeHost } from '../../live/host/node-host.ts';
import { ROUTES, type RouteRule } from '../../live/http/route-policy.ts';
import { PeerAgent } from '../../live/net/peer-tls.ts';
import { eventually, Hosts, must, type Host } from './hosts.ts';

const GUARDED = ROUTES.filter(({ allow }) => allow !== 'public');
const nameOf = ({ method, path }: Pick<RouteRule, 'path'> & { method: string }) =>
  `${method.toUpperCase()} ${path}`;

/** Lists the routes in an Express router. Express does not keep the prefix of a nested router, so the policy supplies it. */
function mountedIn({ stack }: Router, prefix = ''): string[] {
  return stack.flatMap((layer) => {
    const { route, handle } = layer;
    if (route !== undefined) {
      const methods = new Set(route.stack.map(({ method }) => method ?? 'all'));
      const paths = [route.path].flat().map((path) => prefix + path);
      return paths.flatMap((path) =>
        (methods.size > 5 ? ['all'] : [...methods]).map((method) => nameOf({ method, path })),
      );
    }
    if (!('stack' in handle)) return [];
    const matcher = layer as unknown as { match(path: string): boolean; path: string };
    return mountedIn(handle as Router, ROUTES.some(({ path }) => matcher.match(path)) ? matcher.path : '/?');
  });
}

describe('the route policy of a node made by node init', function () {
  this.timeout(240_000);
  const hosts = new Hosts();
  let gate: Host;
  let doomed: Host;
  let running: NodeHost;
  let keys: string[];
  const user = readIdentity(hosts.key('ann'));
  const asUser = () => ['--owner', hosts.key('ann'), ...gate.gateway];
  const asOperator = (i = 0) => ['--key', keys[i]!, ...gate.gateway];

  interface Caller {
    signer?: Identity;
    token?: string;
    /** With a TLS key, the request goes to the peer port. */
    tlsKey?: Identity;
    headers?: Record<string, string>;
    body?: string;
  }

  function call(route: string, { signer, token, tlsKey, headers: more, body = '' }: Caller) {
    const [verb, pattern] = route.split(' ') as [string, string];
    const method = verb === 'ALL' ? 'GET' : verb;
    const path = pattern
      .replace(':number', '1')
      .replace(/[{}]/g, '')
      .replace(/[:*]\w+/g, gate.id);
    const headers: Record<string, string> = { 'idempotency-key': randomUUID(), ...more };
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
        ? { port: gate.ports.users, ca: readFileSync(gate.ca), servername: 'localhost', agent: false }
        : { port: gate.ports.peers, agent: agentOf(tlsKey) };
    return new Promise<{ status: number; text: string }>((resolve, reject) => {
      request({ host: '127.0.0.1', method, path, headers, ...port }, (reply) => {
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
      agents.set(key.id, Object.assign(new PeerAgent(key, gate.id), { keepAlive: true }));
    return agents.get(key.id)!;
  }

  async function expectRefused(caller: Caller, status: number, rules = GUARDED): Promise<void> {
    for (const rule of rules)
      expect((await call(nameOf(rule), caller)).status, nameOf(rule)).to.equal(status);
  }

  const closedTo = (role: string) => GUARDED.filter(({ allow }) => !allow.includes(role as never));

  before(async () => {
    gate = await hosts.init('gate', 'gateway,index,bridge,pod-host');
    doomed = await hosts.init('doomed', 'index');
    const third = await hosts.init('third', 'index');
    ({ keys } = await hosts.form('france', [gate, third, doomed], { operators: 3, threshold: 2 }));
    // The gateway runs in this process, so that the test can see its routes.
    await gate.stop();
    running = new NodeHost(gate.folder, pino({ enabled: false }), (error) => expect.fail(error.stack));
    await running.start();
    await eventually('opening an account', () => must('ledger', 'subscribe', user.id, ...asOperator()));
  });
  after(async () => {
    for (const agent of agents.values()) agent.destroy();
    await running?.stop();
    await hosts.close();
  });

  it('declares exactly the routes that are mounted', () => {
    const mounted = new Set(mountedIn((running.runtime!.live.handler as Express).router));
    const declared = ROUTES.map(nameOf);
    // A route for all methods of a declared path only answers 405, and the guard never lets a request reach it.
    const isFallback = (route: string) =>
      !declared.includes(route) && ROUTES.some(({ path }) => route === `ALL ${path}`);
    expect([...mounted].filter((route) => !isFallback(route))).to.have.members(declared);
  });

  it('has only the documented public routes', async () => {
    const page = readFileSync(new URL('../../docs/reference/access.md', import.meta.url), 'utf8');
    const documented = [...page.matchAll(/`((?:GET|POST|ALL) \/\S+)`(?=.* \|$)/gm)].map((match) => match[1]);
    const open = ROUTES.filter(({ allow }) => allow === 'public');
    expect(documented).to.have.members(open.map(nameOf));
    for (const rule of open.filter(({ checks }) => checks !== undefined))
      for (const caller of [{}, { tlsKey: ephemeralIdentity() }])
        expect((await call(nameOf(rule), caller)).status, nameOf(rule)).to.be.within(400, 499);
    const fieldsFor = async (caller: Caller) =>
      Object.keys(JSON.parse((await call('GET /v1/node', caller)).text));
    expect(await fieldsFor({ signer: ephemeralIdentity() })).to.have.members([
      'name',
      'phase',
      'bootNumber',
      'manifest',
    ]);
    expect(await fieldsFor({ signer: user })).to.include('load');
  });

  it('refuses a stranger, with or without a fresh key', async () => {
    const stranger = ephemeralIdentity();
    await expectRefused({}, 401);
    await expectRefused({ token: 'sk-anything', headers: { 'x-forwarded-for': '127.0.0.1' } }, 401);
    await expectRefused({ signer: stranger }, 403);
    await expectRefused({ tlsKey: stranger }, 403);
    await expectRefused({ signer: { ...stranger, publicKey: user.publicKey } }, 401);
    expect(running.runtime!.live.ids.find(stranger.id)).to.equal(null);
  });

  it('gives no other spelling, method, site or body a way around the guard', async () => {
    for (const route of ['GET /V1/Decisions/', 'HEAD /v1/decisions', 'GET /OpenAI/v1/models'])
      expect((await call(route, {})).status, route).to.equal(401);
    for (const route of [
      'OPTIONS /v1/ask',
      'PATCH /v1/ask',
      'GET //v1/decisions',
      'GET /v1/health/../decisions',
    ])
      expect((await call(route, {})).status, route).to.equal(404);
    const upgrade = { connection: 'Upgrade', upgrade: 'websocket' };
    expect((await call('GET /socket.io/?EIO=4&transport=websocket', { headers: upgrade })).status).to.equal(
      404,
    );
    expect((await call('GET /v1/decisions', { signer: user })).status).to.equal(200);
    for (const headers of [{ host: 'other.example' }, { origin: 'https://other.example' }])
      expect((await call('GET /v1/decisions', { signer: user, headers })).text).to.contain('OTHER_SITE');
    const swapped = { signer: user, headers: { 'content-type': 'application/json' }, body: '{}' };
    expect((await call('POST /openai/v1/completions', swapped)).text).to.contain(
      'does not match the signed hash',
    );
  });

  it('limits a user, an API key, a member and a former user to their routes', async () => {
    await expectRefused({ signer: user }, 403, closedTo('user'));
    await expectRefused({ tlsKey: readIdentity(doomed.folder) }, 403, closedTo('member'));
    const token = (
      await eventually('creating a key', () => must('key', 'create', 'test', ...asUser()))
    ).out.trim();
    expect((await call('GET /openai/v1/models', { token })).status).to.equal(200);
    await expectRefused({ token }, 403, closedTo('key'));
    await must('ledger', 'subscribe', user.id, '--end', ...asOperator());
    await expectRefused({ token }, 403);
    await expectRefused({ signer: user }, 403, closedTo('former'));
    await must('key', 'revoke', 'test', ...asUser());
  });

  it('refuses a removed operator and a removed node', async () => {
    const [operator, node] = [readIdentity(keys[2]!), readIdentity(doomed.folder)];
    const isServed = async (caller: Caller) => (await call('GET /v1/decisions', caller)).status === 200;
    expect([await isServed({ signer: operator }), await isServed({ tlsKey: node })]).to.deep.equal([
      true,
      true,
    ]);
    const charter = join(hosts.root, 'charter.json');
    const validators = ['gate', 'third', 'doomed'].flatMap((name) => ['--validator', name]);
    await must('charter', charter, ...validators, ...asOperator());
    for (const i of [0, 1, 2]) await must('charter', charter, '--sign', ...asOperator(i));
    const changes = ['--remove', '3', '--remove-node', node.id, '--track', 'emergency'];
    await eventually('proposing', () => must('propose', 'Removals', ...changes, ...asOperator()));
    for (const i of [2, 1, 0])
      await eventually('voting', () => must('vote', 'Removals', 'yes', ...asOperator(i)));
    await eventually(
      'the removals',
      async () => !(await isServed({ signer: operator })) && !(await isServed({ tlsKey: node })),
    );
    for (const identity of [operator, node]) {
      await expectRefused({ signer: identity }, 403);
      await expectRefused({ tlsKey: identity }, 403);
    }
  });
});
