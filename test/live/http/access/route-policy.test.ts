/** Calls every route that a `node init` node mounts, on both ports. route-policy.hosts.test.ts covers removed callers. */
import { expect } from 'chai';
import type { Express } from 'express';
import pino from 'pino';
import { ephemeralIdentity, readIdentity } from '../../../../live/base/identity.ts';
import { NodeHost } from '../../../../live/host/node-host.ts';
import { ROUTES } from '../../../../live/http/access/route-policy.ts';
import { eventually, Hosts, must, type Host } from '../../hosts.ts';
import { mountedIn } from '../../support/mounted-routes.ts';
import { routesClosedTo, nameOf, routeCalls, type Caller } from '../../support/route-calls.ts';

describe('the route policy of a node made by node init', function () {
  this.timeout(120_000);
  const hosts = new Hosts();
  let gate: Host;
  let running: NodeHost;
  const { call, expectRefused, close } = routeCalls(() => gate);
  const user = readIdentity(hosts.key('ann'));
  const asUser = () => ['--owner', hosts.key('ann'), ...gate.gateway];
  const asOperator = () => ['--key', hosts.key('operator'), ...gate.gateway];

  before(async () => {
    gate = await hosts.init('gate', 'gateway,index,bridge,pod-host');
    await must('cluster', 'found', gate.folder, '--name', 'france', '--key', hosts.key('operator'));
    // The node runs in this process, so that the test can see its routes.
    running = new NodeHost(gate.folder, pino({}, { write: () => undefined }), (error) =>
      expect.fail(error.stack),
    );
    await running.start();
    await gate.until(true);
    await eventually('opening an account', () => must('ledger', 'subscribe', user.id, ...asOperator()));
  });
  after(async () => {
    close();
    await running?.stop();
    await hosts.close();
  });

  it('declares exactly the routes that are mounted', () => {
    const mounted = new Set(mountedIn((running.runtime!.live.handler as Express).router));
    const declared = ROUTES.map(nameOf);
    // A route for all methods of a declared path only answers 405, and the guard never lets a request reach it.
    const isFallback = (route: string) =>
      !declared.includes(route) && ROUTES.some(({ path }) => route === `ALL ${path}`);
    expect(
      [...mounted].filter((route) => !declared.includes(route) && !isFallback(route)),
      'undeclared',
    ).to.deep.equal([]);
    expect(
      declared.filter((route) => !mounted.has(route)),
      'not mounted',
    ).to.deep.equal([]);
  });

  it('has only the intended public routes', async () => {
    const open = ROUTES.filter(({ allow }) => allow === 'public');
    expect(open.map(nameOf)).to.have.members([
      'GET /',
      'GET /v1/health',
      'GET /v1/node',
      'POST /v1/vouchers',
      'POST /v1/decisions',
      'GET /member{/:file}',
      'ALL /dashboard{/*rest}',
      'POST /v1/cluster/apply',
      'POST /v1/cluster/admission',
      'POST /v1/cluster/report',
      'POST /v1/cluster/revocations',
    ]);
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
      'genesis',
      'rollback',
      'hasPodChunks',
      'protocol',
      'wallMs',
      'isGuarded',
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

  it("refuses a stranger on an Anthropic route in that API's format", async () => {
    const { text } = await call('POST /anthropic/v1/messages', { headers: { 'x-api-key': 'sk-anything' } });
    expect(JSON.parse(text)).to.nested.include({ type: 'error', 'error.type': 'authentication_error' });
  });

  it('names the base URL to a stranger, at the public address if there is a proxy', async () => {
    const { users } = running.runtime!;
    const hint = async () => JSON.parse((await call('POST /v1/messages', {})).text).error.message;
    expect(await hint()).to.include(`https://127.0.0.1:${gate.ports.users}/anthropic`);
    const { config } = users!;
    users!.config = { ...config, proxy: ['127.0.0.1'], origins: ['https://ai.example'] };
    const proxied = await hint().finally(() => (users!.config = config));
    expect(proxied).to.include('https://ai.example/anthropic');
  });

  it('redirects / to the member page if that is on, and only on the user port', async () => {
    const { users } = running.runtime!;
    users!.config = { ...users!.config, memberPage: true };
    const { status, text } = await call('GET /', {});
    expect(status).to.equal(302);
    expect(text).to.include('/member/');
    expect((await call('GET /', { tlsKey: ephemeralIdentity() })).text).to.include("a gateway's user port");
  });

  it('limits a user, an API key and a former user to their routes', async () => {
    await expectRefused({ signer: user }, 403, routesClosedTo('user'));
    const token = (
      await eventually('creating a key', () => must('key', 'create', 'test', ...asUser()))
    ).out.trim();
    expect((await call('GET /openai/v1/models', { token })).status).to.equal(200);
    await expectRefused({ token }, 403, routesClosedTo('key'));
    await must('ledger', 'subscribe', user.id, '--end', ...asOperator());
    await expectRefused({ token }, 403);
    await expectRefused({ signer: user }, 403, routesClosedTo('former'));
    await must('key', 'revoke', 'test', ...asUser());
  });
});
