/** API keys in a live cluster with two gateways and a tariff, used through the `openai` client and the command line. */
import { cpSync, readdirSync, readFileSync, renameSync } from 'node:fs';
import { request } from 'node:http';
import { join } from 'node:path';
import { expect } from 'chai';
import OpenAI from 'openai';
import { openIdentity } from '../../../../live/base/identity.ts';
import { GatewayCalls } from '../../../../live/client/gateway-calls.ts';
import { startFederation, type Federation } from '../../../../live/pilot/federation.ts';
import { CHAT, journalledBytes, MODEL_FILES, waitUntilServed } from '../../support/chat-pilot.ts';
import {
  ask,
  expectReplays,
  makeFolder,
  pilotNode,
  pilotOf,
  removeFolder,
  until,
  type Json,
} from '../../support/pilot.ts';
import { runCommandLine } from '../../support/terminal.ts';

const QUESTION = { model: CHAT, text: 'Where does the water go?', maxTokens: 4 };

describe('API keys in a live cluster', function () {
  this.timeout(120_000);
  const folder = makeFolder();
  const ann = openIdentity(join(folder, 'ann'));
  const tokens: string[] = [];
  let federation: Federation;
  let one = '';
  let two = '';

  const key = (line: string, owner = 'ann') =>
    runCommandLine(`key ${line} --owner ~/${owner} --federation ${one}`, folder);
  const askWith = (token: string, url = one, body = {}, headers = {}) =>
    ask(url, { ...QUESTION, ...body }, { authorization: `Bearer ${token}`, ...headers });
  const isRefused = async (token: string, url: string, status: number) => {
    const headers = { authorization: `Bearer ${token}` };
    return (await fetch(`${url}/openai/v1/models`, { headers })).status === status;
  };

  async function create(line: string): Promise<string> {
    const { code, output } = await key(`create ${line}`);
    expect(code, output).to.equal(0);
    const token = /^wsk_\w+/.exec(output)![0];
    tokens.push(token);
    for (const url of [one, two]) expect(await isRefused(token, url, 200), 'works at once').to.equal(true);
    return token;
  }

  async function receipts(): Promise<Json[]> {
    const call = { method: 'GET', path: '/v1/receipts', patienceMs: 5_000 } as const;
    return JSON.parse(Buffer.from(await new GatewayCalls(ann, [one]).ask(call)).toString()).receipts;
  }

  async function listed(name: string): Promise<Json> {
    return JSON.parse((await key('list --json')).output).find((found: Json) => found['name'] === name);
  }

  before(async () => {
    const nodes = [
      pilotNode('france/one', 'eu/fr', ['gateway', 'index']),
      pilotNode('france/two', 'eu/fr', ['gateway']),
      pilotNode('france/worker', 'eu/fr', ['compute', 'index'], [CHAT]),
    ];
    federation = await startFederation(pilotOf(nodes), { folder, modelFiles: { [CHAT]: MODEL_FILES[CHAT] } });
    [one, two] = federation.gatewayUrls as [string, string];
    for (const url of [one, two]) await waitUntilServed(url, CHAT);
    for (const line of ['tariff --fixed 1EUR --lifeline 20 --block 1EUR', `subscribe ${ann.id} --prepaid 0`])
      expect((await runCommandLine(`ledger ${line} --federation ~`, folder)).code).to.equal(0);
    for (const url of [one, two])
      await until(
        async () => (await runCommandLine(`account --owner ~/ann --federation ${url}`, folder)).code === 0,
        30_000,
      );
  });
  after(async () => {
    await federation?.stop();
    if (federation !== undefined) expectReplays(federation);
    removeFolder(folder);
  });

  it('bills a streamed chat and a retried request once each, to the owner', async () => {
    const apiKey = await create('chat');
    const stream = await new OpenAI({ baseURL: `${one}/openai/v1`, apiKey }).chat.completions.create({
      model: CHAT,
      messages: [{ role: 'user', content: QUESTION.text }],
      max_tokens: 8,
      stream: true,
      stream_options: { include_usage: true },
    });
    let chatTokens = 0;
    for await (const { usage } of stream) chatTokens += usage?.total_tokens ?? 0;
    const retry = () => askWith(apiKey, one, {}, { 'idempotency-key': 'same' });
    const first = await retry();
    const second = await retry();
    expect(second.body['receipt']).to.deep.equal(first.body['receipt']).and.include({ subscriber: ann.id });
    const askTokens = first.body['tokens'].context + first.body['tokens'].generated;
    const billed = (await receipts()).map((use) => use['contextTokens'] + use['generatedTokens']);
    expect(billed).to.have.members([chatTokens, askTokens]);
    expect(await listed('chat')).to.include({ status: 'active', spentTokens: chatTokens + askTokens });
  });

  it('enforces regions, trust, rate, quota and lifetime', async () => {
    const brief = await create('brief --expires 4s');
    const french = await create('french --rate 2');
    expect((await askWith(french, one, { regions: ['eu'] })).body['code']).to.equal('REGION_NOT_ALLOWED');
    const replies = [
      await askWith(french),
      await askWith(french),
      await askWith(french),
      await askWith(french, two),
    ];
    expect(replies.map(({ status }) => status)).to.deep.equal([200, 200, 429, 200]);
    expect(Number(replies[2]!.headers.get('retry-after'))).to.be.within(1, 60);

    const strict = await create('strict --min-trust verified');
    expect((await askWith(strict, one, { minTrust: 1 })).body['code']).to.equal('TRUST_TOO_LOW');
    const abroad = await create('abroad --region americas');
    expect((await askWith(abroad)).body['code']).to.equal('NO_ELIGIBLE_NODE');

    const small = await create('small --quota 1');
    expect((await askWith(small)).status).to.equal(200);
    expect((await askWith(small)).body).to.include({ code: 'INSUFFICIENT_QUOTA', retryable: false });
    expect(await until(() => isRefused(small, two, 429), 15_000)).to.equal(true);
    expect(await until(() => isRefused(brief, one, 401), 10_000)).to.equal(true);
  });

  it('exceeds a quota by less than one request in a burst through two gateways', async () => {
    const token = await create('burst --quota 100');
    const replies = await Promise.all(
      Array.from({ length: 40 }, (_, i) => askWith(token, i % 2 === 0 ? one : two)),
    );
    const served = replies.filter(({ status }) => status === 200).map(({ body }) => body['tokens']);
    const each = served[0].context + served[0].generated;
    expect(served).to.have.length(Math.ceil(100 / each));
    const refusals = replies.filter(({ status }) => status !== 200).map(({ body }) => body['code']);
    expect(new Set(refusals)).to.deep.equal(new Set(['INSUFFICIENT_QUOTA']));
  });

  it('ends the reservations of streams on the OpenAI routes', async () => {
    const apiKey = await create('streams --quota 400');
    const client = new OpenAI({ baseURL: `${one}/openai/v1`, apiKey, maxRetries: 0 });
    const messages = [{ role: 'user' as const, content: QUESTION.text }];
    // The quota covers the tokens of all these chats, but the reservations of only a few.
    const chats = Array.from({ length: 6 }, async () => {
      const stream = await client.chat.completions.create({
        model: CHAT,
        messages,
        max_tokens: 2,
        stream: true,
      });
      let reason: string | null | undefined;
      for await (const { choices } of stream) reason ??= choices[0]?.finish_reason;
      return reason;
    });
    expect(await Promise.all(chats)).to.deep.equal(Array(6).fill('length'));
  });

  it('accepts a key at a gateway that was down when the key was created', async () => {
    await federation.kill('france/two');
    const token = /^wsk_\w+/.exec((await key('create missed')).output)![0];
    await federation.restart('france/two');
    const { status } = await fetch(`${two}/openai/v1/models`, {
      headers: { authorization: `Bearer ${token}` },
    });
    expect(status).to.be.oneOf([200, 503]);
    expect(await until(() => isRefused(token, two, 200), 20_000)).to.equal(true);
  });

  it('rejects a flood of unknown keys with less than one step of the core for each', async () => {
    const countSteps = async () =>
      Number(/^watershed_steps_total\S* (\d+)/m.exec(await (await fetch(`${two}/metrics`)).text())![1]);
    const before = await countSteps();
    const unknown = (i: number) => `wsk_${String(i).padStart(64, '0')}_${'0'.repeat(64)}`;
    const results = await Promise.all(Array.from({ length: 400 }, (_, i) => isRefused(unknown(i), two, 401)));
    expect(results).not.to.include(false);
    expect((await countSteps()) - before).to.be.below(results.length);
  });

  it('allows nothing but inference, and only with the whole secret', async () => {
    const token = await create('narrow');
    const routes = [`GET /v1/pods/${ann.id}/1/contents`, 'POST /v1/agents', 'POST /v1/keys', 'GET /v1/keys'];
    for (const route of [...routes, 'POST /v1/messages/REQUEST/governance', 'GET /v1/account']) {
      const [method, path] = route.split(' ') as [string, string];
      const { status } = await fetch(one + path, { method, headers: { authorization: `Bearer ${token}` } });
      expect(status, route).to.equal(403);
    }
    for (const wrong of [token.slice(0, -1), token.slice(0, -64) + '0'.repeat(64)])
      expect((await askWith(wrong)).body['code']).to.equal('INVALID_API_KEY');
  });

  it('explains bad input', async () => {
    openIdentity(join(folder, 'ben'));
    expect((await key('create mine', 'ben')).output).to.contain('you have no account');
    expect((await key('revoke chat', 'ben')).output).to.contain('no API key with this id or name');
    expect((await key('create x --expires 2y')).output).to.contain('1s to 366d');
    expect((await key('create x --region Europe')).output).to.contain('--region: paths such as');
  });

  it('refuses a request whose body arrives after the revocation', async () => {
    const token = await create('slow');
    const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
    const held = request(`${one}/v1/ask`, { method: 'POST', headers });
    const status = new Promise((resolve) =>
      held.on('response', (reply) => resolve(reply.resume().statusCode)),
    );
    await new Promise((resolve) => held.write(' ', resolve));
    expect((await key(`revoke ${token}`)).output)
      .to.contain('Revoked')
      .and.not.contain(token);
    held.end(JSON.stringify(QUESTION));
    expect(await status).to.equal(401);
    expect(await until(() => isRefused(token, two, 401), 30_000), 'at the other gateway').to.equal(true);
  });

  it('does not revive a revoked key at a gateway that is restored from a backup', async () => {
    const doomed = await create('doomed');
    const kept = await create('kept');
    const records = join(federation.nodes[1]!.folder, 'records.log');
    await federation.kill('france/two');
    cpSync(records, `${records}.backup`);
    expect((await key('revoke doomed')).code).to.equal(0);
    const client = new OpenAI({ baseURL: `${one}/openai/v1`, apiKey: doomed });
    expect(await client.models.list().catch((error: unknown) => error)).to.be.instanceOf(
      OpenAI.AuthenticationError,
    );
    renameSync(`${records}.backup`, records);
    await federation.restart('france/two');
    const isRevoked = async () => {
      const { status } = await askWith(doomed, two);
      expect(status).to.be.oneOf([401, 503]);
      return status === 401;
    };
    expect(await until(isRevoked, 20_000)).to.equal(true);
    expect(await until(() => isRefused(kept, two, 200), 20_000)).to.equal(true);
  });

  it('does not list a key as active if its creation has failed', async () => {
    const others = ['france/two', 'france/worker'];
    for (const name of others) await federation.kill(name);
    const { code, output } = await key('create unissued');
    expect(code).not.to.equal(0);
    expect(output).to.include('no key was issued').and.not.include('wsk_').and.not.include('revoke it');
    const unknown = `wsk_${'0'.repeat(64)}_${'0'.repeat(64)}`;
    expect(await isRefused(unknown, one, 503), 'without a majority, no key is called invalid').to.equal(true);
    for (const name of others) await federation.restart(name);
    expect(await listed('unissued')).to.include({ status: 'revoked' });
  });

  it('stores no secret in any file or journal', async () => {
    await federation.stop();
    const files = readdirSync(folder, { recursive: true, withFileTypes: true }).filter((entry) =>
      entry.isFile(),
    );
    const stored = Buffer.concat([
      ...files.map(({ parentPath, name }) => readFileSync(join(parentPath, name))),
      journalledBytes(federation),
    ]);
    expect(stored.includes('doomed')).to.equal(true);
    for (const secret of tokens.map((token) => token.slice(-64))) {
      expect(stored.includes(secret)).to.equal(false);
      expect(stored.includes(Buffer.from(secret, 'hex'))).to.equal(false);
    }
  });
});
