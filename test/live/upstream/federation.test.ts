import { randomBytes } from 'node:crypto';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { expect } from 'chai';
import OpenAI, { APIError } from 'openai';
import { openIdentity } from '../../../live/base/identity.ts';
import { GatewayCalls } from '../../../live/client/gateway-calls.ts';
import { PodAgents } from '../../../live/client/pod-agents.ts';
import { PodOwner } from '../../../live/client/pod-owner.ts';
import { askStreamed } from '../../../live/client/streamed-answer.ts';
import { startFederation, type Federation } from '../../../live/pilot/federation.ts';
import { readUpstreamsFile } from '../../../live/upstream/config.ts';
import { AT_HOME } from '../../support/pods.ts';
import {
  ask,
  askUntil,
  expectReplays,
  makeFolder,
  pilotNode,
  pilotOf,
  refusalOf,
  removeFolder,
  until,
  type Json,
} from '../support/pilot.ts';
import { runCommandLine } from '../support/terminal.ts';
import { answer, delta, events, reply, ScriptedServer, usage } from './scripted-server.ts';

const KEY = 'sk-secret-0123456789';
const PROMPT = 'a question that no journal may contain';
const MESSAGES = [{ role: 'user' as const, content: PROMPT }];
const IN_EU = { headers: { 'Watershed-Regions': 'eu' } };
const QUICK_PODS = { podLeaseUs: 1_500_000, podRenewUs: 400_000, podWarmUs: 1_000_000 };

describe('a live federation with upstream servers', function () {
  this.timeout(90_000);
  const folder = makeFolder();
  const nodesFolder = join(folder, 'nodes');
  let federation: Federation;
  let server: ScriptedServer;
  let spare: ScriptedServer;
  let url: string;
  let client: OpenAI;

  before(async () => {
    [server, spare] = await Promise.all([ScriptedServer.start(), ScriptedServer.start(answer('spare'))]);
    writeFileSync(join(folder, 'key.txt'), `${KEY}\n`);
    const entries = [
      { model: 'near', url: server.url, apiKeyFile: 'key.txt' },
      { model: 'far', url: server.url, apiKeyFile: 'key.txt', upstreamModel: 'inner' },
      { model: 'abroad', url: server.url, region: 'americas/us' },
      { model: 'private', url: server.url, mayReceivePods: true },
      { model: 'twice', url: server.url, nodes: ['france/worker'] },
      { model: 'twice', url: spare.url, nodes: ['france/spare'] },
    ];
    writeFileSync(join(folder, 'upstreams.json'), JSON.stringify(entries));
    const nodes = [
      pilotNode('france/front', 'eu/fr', ['gateway', 'index', 'bridge', 'pod-host']),
      pilotNode('france/worker', 'eu/fr', ['compute'], ['near', 'abroad', 'private', 'twice']),
      pilotNode('france/spare', 'eu/fr', ['compute'], ['twice']),
      pilotNode('germany/all', 'eu/de', ['index', 'bridge', 'compute'], ['far']),
    ];
    const pilot = pilotOf(nodes, [['france', 'germany']]);
    const models = pilot.models.map((model) => ({ ...model, requiredMemoryBytes: 1e6 }));
    const scenario = { ...pilot, models, parameters: { ...pilot.parameters, ...QUICK_PODS } };
    const upstreams = readUpstreamsFile(join(folder, 'upstreams.json'));
    federation = await startFederation(scenario, { folder: nodesFolder, upstreams });
    [url] = federation.gatewayUrls;
    client = new OpenAI({ baseURL: `${url}/openai/v1`, apiKey: 'key-of-the-client', maxRetries: 0 });
    for (const model of ['near', 'far'])
      await askUntil(url, { model, text: 'ready?', regions: ['eu'] }, ({ status }) => status === 200, 30_000);
  });

  beforeEach(() => {
    server.script = answer('o', 'k');
    server.requests.length = 0;
  });

  after(async () => {
    await federation?.stop();
    await Promise.all([server.stop(), spare.stop()]);
    removeFolder(folder);
  });

  const chat = (model: string, options = {}) =>
    client.chat.completions.create({ model, messages: MESSAGES }, options);
  const errorOf = (call: Promise<unknown>): Promise<APIError> =>
    call.then(
      () => expect.fail('it succeeded'),
      (error) => error,
    );

  it("routes to another cluster, and forwards tools but none of the client's headers", async () => {
    const call = { id: 'c', type: 'function', function: { name: 'f', arguments: '{}' } };
    server.script = reply(
      200,
      events(delta({ tool_calls: [{ index: 0, ...call }] }, 'tool_calls'), usage(31, 7)),
    );
    const passed = {
      tools: [{ type: 'function' as const, function: { name: 'f' } }],
      response_format: { type: 'json_object' as const },
    };
    const { data, response } = await client.chat.completions
      .create(
        { model: 'far', messages: MESSAGES, ...passed },
        { headers: { ...IN_EU.headers, cookie: 'a=b' } },
      )
      .withResponse();
    expect(data.choices[0].message.tool_calls).to.deep.equal([call]);
    expect(data.usage).to.include({ prompt_tokens: 31, completion_tokens: 7 });
    expect(Object.fromEntries(response.headers)).to.include({
      'watershed-cluster': 'germany',
      'watershed-provider': 'upstream',
    });
    const [{ headers, body }] = server.requests;
    expect(body).to.deep.include({ model: 'inner', messages: MESSAGES, ...passed });
    expect(headers).to.have.keys('host', 'connection', 'content-type', 'content-length', 'authorization');
    expect(headers.authorization).to.equal(`Bearer ${KEY}`);
  });

  it("R5.3-4: sends a request only if it allows the upstream's declared region", async () => {
    expect(await errorOf(chat('abroad'))).to.include({ status: 403 });
    expect(await errorOf(chat('abroad', IN_EU))).to.include({ status: 403 });
    expect(server.requests).to.deep.equal([]);
    const { response } = await chat('abroad', {
      headers: { 'Watershed-Regions': 'eu, americas' },
    }).withResponse();
    expect(response.headers.get('watershed-region')).to.equal('americas/us');
  });

  it('gives pod data only to an upstream that may receive it', async () => {
    const owner = new PodOwner(openIdentity(join(folder, 'ann')), [url]);
    const agents = new PodAgents(owner, [url]);
    await owner.write(owner.signPolicy(1, 1, 'eu/fr', AT_HOME), Buffer.from('my diary'));
    const begin = (model: string) =>
      agents.begin({
        proposal: 'Summarises my diary.',
        steps: [{ model, text: 'Summarise.', pods: [1] }],
        understood: true,
        authorise: 'execute',
      });
    expect(await refusalOf(begin('near'))).to.include({ code: 'NO_ELIGIBLE_NODE' });
    expect(server.requests).to.deep.equal([]);
    await begin('private');
    await until(() => server.requests.length === 2, 20_000);
    expect(server.requests.at(-1)!.body.messages[0].content).to.include('my diary');
  });

  it("R5.3-6: bills the server's token counts, and bills a cancelled stream too", async () => {
    const type = async (line: string) => (await runCommandLine(line, nodesFolder)).code;
    const ann = openIdentity(join(nodesFolder, 'ann'));
    expect(await type('ledger tariff --fixed 1EUR --lifeline 20 --block 0.004EUR --federation ~')).to.equal(
      0,
    );
    expect(await type(`ledger subscribe ${ann.id} --prepaid 0 --federation ~`)).to.equal(0);
    await until(async () => (await type('account --owner ~/ann --federation ~')) === 0, 30_000);
    const calls = new GatewayCalls(ann, [url]);
    const askAs = (key: string, onText: (text: string) => void) => {
      const body = Buffer.from(
        JSON.stringify({ model: 'near', text: PROMPT, stream: true, untilMs: Date.now() + 10_000 }),
      );
      return askStreamed(calls, { method: 'POST', path: '/v1/ask', key, body, patienceMs: 10_000 }, onText);
    };
    // The server refuses the token limit, so the node sends this request twice.
    const whole = server.script;
    const tooMany = reply(400, { error: { message: "This model's maximum context length is 64 tokens." } });
    server.script = (response, request) => (request.body['max_tokens'] ? tooMany : whole)(response, request);
    await askAs('whole', () => undefined);
    expect(server.requests).to.have.length(2);
    server.script = (response) => response.write(events({ ...usage(17, 3), ...delta({ content: 'abc' }) }));
    await errorOf(askAs('cancelled', () => expect.fail('the client hangs up')));
    const billed = async () => {
      await type('receipts --fetch --export ~/receipts.json --force --owner ~/ann --federation ~');
      const { receipts } = JSON.parse(readFileSync(join(nodesFolder, 'receipts.json'), 'utf8')) as {
        receipts: Json[];
      };
      return receipts.map(({ contextTokens, generatedTokens }) => `${contextTokens}+${generatedTokens}`);
    };
    await until(async () => (await billed()).length === 2, 10_000);
    expect(await billed()).to.have.members(['11+2', '17+3']);
  });

  it("R5.3-6: closes the upstream's connection when the client disconnects", async () => {
    server.script = (response) => response.write(events(delta({ content: 'a' })));
    const stream = await client.chat.completions.create(
      { model: 'far', messages: MESSAGES, stream: true },
      IN_EU,
    );
    for await (const chunk of stream) if (chunk.choices[0].delta.content === 'a') break;
    await server.requests[0].closed;
  });

  it('R5.3-5: ends the stream with an error if the upstream dies in mid-answer', async () => {
    let die = (): unknown => undefined;
    server.script = (response) => {
      response.write(events(delta({ content: 'a' })));
      die = () => response.destroy();
    };
    const stream = await client.chat.completions.create({ model: 'near', messages: MESSAGES, stream: true });
    const read = async () => {
      for await (const chunk of stream) if (chunk.choices[0].delta.content === 'a') die();
    };
    expect(await errorOf(read())).to.be.instanceOf(APIError);
    expect(server.requests).to.have.length(1);
  });

  it("R5.3-7: returns the upstream's 400 without a retry, and never its text", async () => {
    const echo = { error: { message: `context length exceeded by ${PROMPT} with ${KEY}` } };
    server.script = reply(400, echo);
    const invalid = await errorOf(chat('near'));
    expect(invalid).to.include({ status: 400, code: 'context_length_exceeded' });
    expect(server.requests).to.have.length(1);
    server.script = reply(401, echo);
    const failed = await errorOf(chat('far', IN_EU));
    expect(failed.status).to.be.at.least(500);
    expect(invalid.message + failed.message)
      .not.to.include(KEY)
      .and.not.include(PROMPT);
  });

  it("returns an upstream's 429 as overload, with a retry delay", async () => {
    server.script = reply(429, '');
    const busy = await errorOf(chat('private'));
    expect(busy.status).to.equal(429);
    expect(Number(busy.headers!.get('retry-after'))).to.be.above(0);
  });

  it('carries 12 MB of photos to another node and another cluster, and refuses more', async () => {
    const send = (model: string, photo: string) => {
      const content = [{ type: 'image_url' as const, image_url: { url: photo } }];
      return client.chat.completions.create({ model, messages: [{ role: 'user', content }] }, IN_EU);
    };
    const photo = `data:image/jpeg;base64,${randomBytes(12e6).toString('base64')}`;
    for (const model of ['near', 'far']) {
      await send(model, photo);
      expect(server.requests.pop()!.body.messages[0].content[0].image_url.url === photo).to.equal(true);
    }
    const refusal = await errorOf(send('near', photo + 'A'.repeat(1e6)));
    expect(refusal.message).to.match(/^413 .*12 MB of image files/);
  });

  it('sends instructions and a developer message as one system message', async () => {
    const input = [{ role: 'developer' as const, content: 'B' }, ...MESSAGES];
    await client.responses.create({ model: 'near', instructions: 'A', input });
    expect(server.requests[0].body.messages).to.deep.equal([
      { role: 'system', content: 'A\n\nB' },
      ...MESSAGES,
    ]);
  });

  it('says when all tokens went into reasoning', async () => {
    const think = (content: string) =>
      reply(200, events(delta({ reasoning_content: 'Hmm', content }, 'length'), usage(5, 9)));
    server.script = think('\n');
    expect((await chat('near')).usage!.completion_tokens_details).to.deep.equal({ reasoning_tokens: 9 });
    expect((await client.responses.create({ model: 'near', input: PROMPT })).usage).to.deep.include({
      input_tokens_details: { cached_tokens: 0, cache_write_tokens: 0 },
      output_tokens_details: { reasoning_tokens: 9 },
    });
    openIdentity(join(nodesFolder, 'ann'));
    const printed = async () =>
      JSON.stringify(await runCommandLine('ask Why --model near --owner ~/ann --federation ~', nodesFolder));
    expect(await printed()).to.match(/all its tokens on reasoning.*--max-tokens/);
    server.script = think('Because');
    expect(await printed())
      .to.include('--max-tokens')
      .and.not.include('reasoning');
  });

  it('R5.3-5: keeps slow streams alive, and can still fail over or refuse afterwards', async () => {
    let release = (): void => undefined;
    const keptAlive = new Promise<void>((resolve) => (release = resolve));
    const seen = new Set<string>();
    server.script = spare.script = async (response, request) => {
      const text = request.body.messages[0].content;
      if (seen.has(text)) return answer('second')(response, request);
      seen.add(text);
      if (text === 'pause') response.write(events(delta({ content: 'a' })));
      await keptAlive;
      const status = text === 'refuse' ? 413 : 503;
      return (text === 'pause' ? answer('b') : reply(status, ''))(response, request);
    };
    const post = (text: string) =>
      fetch(`${url}/v1/ask`, {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify({ model: 'far', regions: ['eu'], text, stream: true }),
      });
    // Each call resolves when its headers arrive.
    const [moved, refused, paused, failed] = await Promise.all([
      client.chat.completions.create({ model: 'twice', messages: MESSAGES, stream: true }).asResponse(),
      client.responses.create({ model: 'near', input: 'refuse', stream: true }),
      post('pause'),
      post('fail'),
    ]);
    release();
    expect(await moved.text()).to.match(/\n: keep-alive\n.*"second".*\[DONE]/s);
    expect(await errorOf(Readable.from(refused).toArray())).to.include({ code: 'context_length_exceeded' });
    expect(await paused.text()).to.match(/^{"piece":"a"}\n{"piece":""}\n.*"text":"ab"/s);
    expect(await failed.json()).to.include({ definite: true });
    spare.requests.length = 0;
  });

  it('fails over to another node when an upstream is down', async () => {
    const textOf = async () => (await chat('twice')).choices[0].message.content;
    // The gateway may choose either node, so the server that is asked first fails.
    let attempts = 0;
    server.script = spare.script = (response, request) =>
      (attempts++ === 0 ? reply(503, '') : answer('second'))(response, request);
    expect(await textOf()).to.equal('second');
    expect([server.requests.length, spare.requests.length]).to.deep.equal([1, 1]);
    spare.script = answer('spare');
    await server.stop();
    for (let i = 0; i < 10; i++) expect(await textOf()).to.equal('spare');
    expect((await ask(url, { model: 'near', text: PROMPT })).status).to.equal(503);
  });

  it('keeps the API key and the prompt out of manifests, metrics, journals and logs', async () => {
    const pages = federation.nodes.flatMap((node) => [`${node.url}/v1/node`, `${node.url}/metrics`]);
    const published = (await Promise.all(pages.map(async (page) => (await fetch(page)).text()))).join();
    expect(published).to.include('germany').and.not.include(KEY).and.not.include(server.url);
    await federation.stop();
    const files = readdirSync(nodesFolder, { recursive: true, withFileTypes: true }).filter((entry) =>
      entry.isFile(),
    );
    const stored = files
      .map(({ parentPath, name }) => readFileSync(join(parentPath, name), 'latin1'))
      .join('\n');
    // Journals store messages in base64.
    const decoded = [...stored.matchAll(/"([\w+/=]{24,})"/g)]
      .map(([, text]) => Buffer.from(text, 'base64').toString('latin1'))
      .join('\n');
    expect(decoded.includes('the upstream server returned HTTP 401'), 'the search finds errors').to.equal(
      true,
    );
    for (const secret of [KEY, PROMPT]) expect((stored + decoded).includes(secret), secret).to.equal(false);
    expectReplays(federation);
  });
});
