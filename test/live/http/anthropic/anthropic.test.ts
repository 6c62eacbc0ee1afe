/** Anthropic's official client, with an API key, through a live gateway that bills and a scripted upstream. */
import { join } from 'node:path';
import Anthropic, { type APIError } from '@anthropic-ai/sdk';
import { expect } from 'chai';
import OpenAI from 'openai';
import { openIdentity } from '../../../../live/base/identity.ts';
import { ApiKeyClient } from '../../../../live/client/api-keys.ts';
import { GatewayCalls } from '../../../../live/client/gateway-calls.ts';
import { startFederation, type Federation } from '../../../../live/pilot/federation.ts';
import { readUpstreams } from '../../../../live/upstream/config.ts';
import { eventually } from '../../hosts.ts';
import { waitUntilServed } from '../../support/chat-pilot.ts';
import { makeFolder, pilotNode, pilotOf, removeFolder, type Json } from '../../support/pilot.ts';
import { runCommandLine } from '../../support/terminal.ts';
import { answer, delta, events, reply, ScriptedServer, usage } from '../../upstream/scripted-server.ts';
import { AGENT_HEADERS, agentRequest } from './agent-request.ts';

const model = 'test/chat';
const ORIGIN = 'app://notes.example';
const PROMPT = { model, messages: [{ role: 'user' as const, content: 'Will it rain in Pau on Monday?' }] };
const QUESTION = { ...PROMPT, max_tokens: 50 };
const KEY_TERMS = {
  label: 'test',
  minTrust: 1,
  regions: ['eu'],
  lifetimeUs: 3_600e6,
  quotaTokens: null,
  requestsPerMinute: 6_000,
};
const callOf = (id: string, given: string) => ({
  tool_calls: [{ id, type: 'function', function: { name: 'open', arguments: given } }],
});

describe("a gateway with Anthropic's client", function () {
  this.timeout(120_000);
  const folder = makeFolder();
  const ann = openIdentity(join(folder, 'ann'));
  let upstream: ScriptedServer;
  let federation: Federation;
  let url: string;
  let client: Anthropic;

  const received = (): Json => upstream.requests.at(-1)!.body;
  const createKey = async (terms = {}) =>
    (await new ApiKeyClient(ann, [url]).create({ ...KEY_TERMS, ...terms })).token;
  const errorOf = (call: Promise<unknown>): Promise<APIError> =>
    call.then(
      () => expect.fail('the call succeeded'),
      (error) => error,
    );
  /** Returns the same answer as one body and from a stream. */
  const askBothWays = async () => [
    await client.messages.create(QUESTION),
    await client.messages.stream(QUESTION).finalMessage(),
  ];

  function replyWith(...chunks: object[]): void {
    upstream.script = (response) => response.end(events(...chunks, usage(11, 3), '[DONE]'));
  }

  async function billedTokens(): Promise<number> {
    const call = { method: 'GET', path: '/v1/receipts', patienceMs: 5_000 } as const;
    const { receipts } = JSON.parse(Buffer.from(await new GatewayCalls(ann, [url]).ask(call)).toString());
    return (receipts as Json[]).reduce((sum, use) => sum + use['contextTokens'] + use['generatedTokens'], 0);
  }

  before(async () => {
    upstream = await ScriptedServer.start();
    const node = pilotNode('france/all', 'eu/fr', ['gateway', 'index', 'compute'], [model]);
    const upstreams = readUpstreams([{ model, url: upstream.url }]);
    federation = await startFederation(pilotOf([node]), { folder, upstreams, allowedOrigins: [ORIGIN] });
    url = federation.gatewayUrls[0];
    await waitUntilServed(url, model);
    for (const line of ['tariff --fixed 1EUR --block 1EUR', `subscribe ${ann.id}`])
      expect((await runCommandLine(`ledger ${line} --federation ~`, folder)).code).to.equal(0);
    const apiKey = await eventually('an API key', () => createKey());
    client = new Anthropic({ baseURL: `${url}/anthropic`, apiKey, authToken: null, maxRetries: 0 });
  });
  beforeEach(() => (upstream.script = answer('It ', 'rains.')));
  after(async () => {
    await Promise.all([federation?.stop(), upstream.stop()]);
    removeFolder(folder);
  });

  it('bills a message for a key in either header, and says where it ran', async () => {
    const before = await billedTokens();
    const { data, response, request_id: id } = await client.messages.create(QUESTION).withResponse();
    expect(data).to.include({ type: 'message', role: 'assistant', model, stop_reason: 'end_turn' });
    expect(data.content).to.deep.equal([{ type: 'text', text: 'It rains.', citations: null }]);
    expect(data.usage).to.include({ input_tokens: 11, output_tokens: 2 });
    expect(response.headers.get('Watershed-Region')).to.equal('eu/fr');
    expect(id).to.match(/^france\/all\//);
    await client.withOptions({ apiKey: null, authToken: client.apiKey }).messages.create(QUESTION);
    expect((await billedTokens()) - before).to.equal(26);
  });

  it('passes on images, sampling and a schema', async () => {
    const data = 'A'.repeat(4_000_000);
    const schema = { type: 'object' };
    // The SDK's types no longer have these, but older clients send them.
    const sampling = { temperature: 0.5, top_k: 4 };
    await client.messages.create({
      ...QUESTION,
      messages: [
        {
          role: 'user',
          content: [{ type: 'image', source: { type: 'base64', media_type: 'image/png', data } }],
        },
      ],
      stop_sequences: ['END'],
      output_config: { format: { type: 'json_schema', schema } },
      ...sampling,
    });
    expect(received()['messages'][0].content[0].image_url.url === `data:image/png;base64,${data}`).to.equal(
      true,
    );
    expect(received()).to.deep.include({
      max_tokens: 50,
      stop: ['END'],
      temperature: 0.5,
      top_k: 4,
      response_format: { type: 'json_schema', json_schema: { name: 'output', schema } },
    });
  });

  it('returns the same reasoning, text and tool calls in a body and in a stream', async () => {
    replyWith(
      delta({ reasoning_content: 'Hm.' }),
      delta({ content: 'Wait.' }),
      delta(callOf('c1', '{"path":"a"}')),
      delta(callOf('c2', ''), 'tool_calls'),
    );
    for (const message of await askBothWays()) {
      expect(message.content).to.deep.equal([
        { type: 'thinking', thinking: 'Hm.', signature: 'unsigned' },
        { type: 'text', text: 'Wait.', citations: null },
        { type: 'tool_use', id: 'c1', name: 'open', input: { path: 'a' } },
        { type: 'tool_use', id: 'c2', name: 'open', input: {} },
      ]);
      expect(message.stop_reason).to.equal('tool_use');
      expect(message.usage).to.include({ input_tokens: 11, output_tokens: 3 });
    }
  });

  it("serves a coding agent's requests through a tool call", async () => {
    const ask = (...later: object[]) =>
      client.beta.messages
        .stream(agentRequest(model, ...later) as never, { headers: AGENT_HEADERS })
        .finalMessage();
    replyWith(delta({ reasoning_content: 'Hm.' }), delta(callOf('c1', '{"path":"rain.txt"}'), 'tool_calls'));
    const { content } = await ask();
    upstream.script = answer('4 mm.');
    const result = {
      type: 'tool_result',
      tool_use_id: 'c1',
      content: '4',
      cache_control: { type: 'ephemeral' },
    };
    const last = await ask({ role: 'assistant', content }, { role: 'user', content: [result] });
    expect(last.content[0]).to.include({ text: '4 mm.' });
    expect(received()['messages']).to.deep.equal([
      { role: 'system', content: 'You edit files.\n\nBe brief.' },
      { role: 'user', content: 'It is Monday.\n\nRead rain.txt.\n\nThe folder is /notes.' },
      { role: 'assistant', content: '', reasoning_content: 'Hm.', ...callOf('c1', '{"path":"rain.txt"}') },
      { role: 'tool', content: '4', tool_call_id: 'c1' },
    ]);
    expect(received()['tools'].map((tool: Json) => tool['function'].name)).to.deep.equal(['open']);
  });

  it('never presents a cut answer or its tool calls as complete', async () => {
    const endings = [
      { last: delta(callOf('c1', '{}'), 'length'), reason: 'max_tokens' },
      { last: delta(callOf('c1', '{"path":'), 'tool_calls'), reason: 'max_tokens' },
      { last: delta({}, 'content_filter'), reason: 'refusal' },
    ];
    for (const { last, reason } of endings) {
      replyWith(delta({ content: 'Wait.' }), last);
      for (const message of await askBothWays()) {
        expect(message.stop_reason).to.equal(reason);
        expect(message.content.map(({ type }) => type)).to.deep.equal(['text']);
      }
    }
  });

  it('ends a stream with an error if the upstream breaks off', async () => {
    let breakOff = (): void => {};
    upstream.script = (response) => {
      response.write(events(delta({ content: 'It ' })));
      breakOff = () => response.destroy();
    };
    const stream = client.messages.stream(QUESTION).on('text', () => breakOff());
    const { message, error } = await errorOf(stream.finalMessage());
    expect(message).to.include('broke before the answer was complete');
    expect(error).to.nested.include({ 'error.type': 'api_error' });
    upstream.script = answer('ok');
    await waitUntilServed(url, model);
  });

  it('counts tokens with a request for one token, which is billed', async () => {
    const before = await billedTokens();
    upstream.script = answer('It');
    expect(await client.messages.countTokens(PROMPT)).to.deep.equal({ input_tokens: 11 });
    expect(received()).to.include({ max_tokens: 1 });
    expect((await billedTokens()) - before).to.equal(12);
  });

  it('keeps messages and counts out of regions that the request excludes', async () => {
    const sent = upstream.requests.length;
    const options = { headers: { 'Watershed-Regions': 'eu/de' } };
    const refusal = { status: 403, type: 'permission_error' };
    expect(await errorOf(client.messages.create(QUESTION, options))).to.include(refusal);
    expect(await errorOf(client.messages.countTokens(PROMPT, options))).to.include(refusal);
    expect(upstream.requests).to.have.length(sent);
  });

  it('names faulty output that follows streamed reasoning', async () => {
    const call = delta({ tool_calls: [{ function: { name: 'f', arguments: '{' } }] }, 'tool_calls');
    upstream.script = reply(200, events(delta({ reasoning_content: 'hm' }), call, usage(11, 3)));
    const error = await errorOf(client.messages.stream(QUESTION).finalMessage());
    expect(error.message).to.include('cannot be parsed');
  });

  it('words an overflow as Claude Code expects, and forbids a retry', async () => {
    const message = 'request (5000 tokens) exceeds the available context size (4096 tokens)';
    upstream.script = reply(400, { error: { code: 400, message } });
    const error = await errorOf(client.messages.stream(QUESTION).finalMessage());
    expect(error).to.include({ status: 400, type: 'invalid_request_error' });
    expect((error.error as Json)['error'].message).to.equal('prompt is too long: 5000 tokens > 4096 maximum');
    expect(error.headers!.get('x-should-retry')).to.equal('false');
  });

  it("refuses keys, quotas, origins, models and routes in Anthropic's format", async () => {
    const withKey = (apiKey: string) => client.withOptions({ apiKey }).messages;
    const small = withKey(await createKey({ label: 'small', quotaTokens: 1 }));
    await small.countTokens(PROMPT);
    const foreign = { headers: { origin: 'https://other.example' } };
    const cases: [() => Promise<unknown>, number, string][] = [
      [() => withKey('wsk_wrong').create(QUESTION), 401, 'authentication_error'],
      [() => small.countTokens(PROMPT), 429, 'rate_limit_error'],
      [() => client.messages.create(QUESTION, foreign), 403, 'permission_error'],
      [() => client.messages.create({ ...QUESTION, model: 'no/such' }), 404, 'not_found_error'],
      [() => client.messages.batches.list(), 404, 'not_found_error'],
      [() => client.get('/v1/models/%zz'), 400, 'invalid_request_error'],
    ];
    for (const [call, status, type] of cases) {
      const error = await errorOf(call());
      expect(error, error.message).to.include({ status, type });
      expect(error.error).to.include({ type: 'error' });
    }
  });

  it('answers the preflight of an allowed origin', async () => {
    const options = { method: 'OPTIONS', headers: { origin: ORIGIN } };
    expect((await fetch(`${url}/anthropic/v1/messages`, options)).status).to.equal(204);
  });

  it('gives both base URLs at / while the member page is off', async () => {
    const page = await (await fetch(url)).text();
    expect(page).to.include(`${url}/openai/v1\n`).and.include(`${url}/anthropic\n`);
  });

  it('lists the models', async () => {
    const page = await client.models.list();
    expect(page.data).to.deep.equal([await client.models.retrieve(model)]);
    expect(page.data[0]).to.include({ type: 'model', id: model });
    expect(page.hasNextPage()).to.equal(false);
  });

  it('names the right base URL to either client, with or without a key', async () => {
    for (const apiKey of [client.apiKey!, 'unused']) {
      for (const path of ['', '/v1', '/openai', '/anthropic/v1', '/openai/v1']) {
        const wrong = client.withOptions({ baseURL: url + path, apiKey });
        const calls = [wrong.messages.create(QUESTION), wrong.messages.countTokens(PROMPT)];
        for (const error of await Promise.all(calls.map(errorOf)))
          expect((error.error as Json)['error'].message, path).to.match(new RegExp(` ${url}/anthropic$`));
      }
      for (const path of ['', '/v1', '/openai', '/api/v1', '/openai/v1/v1']) {
        const wrong = new OpenAI({ baseURL: url + path, apiKey });
        const calls = [
          wrong.chat.completions.create(PROMPT),
          wrong.responses.create({ model, input: 'Rain?' }),
          wrong.models.list(),
        ];
        for (const error of await Promise.all(calls.map(errorOf)))
          expect(error.message, path).to.match(new RegExp(` ${url}/openai/v1$`));
      }
    }
    const listing = client.withOptions({ baseURL: url }).models.list();
    const error = await errorOf(listing);
    expect(error.message).to.include(`${url}/anthropic`);
    expect(error.status, 'Claude Code hides the message of a 404').to.equal(400);
    expect((await fetch(`${url}/v1/models`)).status, "Watershed's own route").to.equal(200);
  });
});
