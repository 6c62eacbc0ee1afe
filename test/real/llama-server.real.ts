/** The official `openai` client, through a live federation, against a real `llama-server` from the PATH. */
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import OpenAI, { APIError } from 'openai';
import { startFederation, type Federation } from '../../live/pilot/federation.ts';
import { readUpstreams, type UpstreamConfig } from '../../live/upstream/config.ts';
import { Upstream } from '../../live/upstream/upstream.ts';
import { freePort } from '../support/free-port.ts';
import {
  askUntil,
  expectReplays,
  makeFolder,
  pilotNode,
  pilotOf,
  removeFolder,
  until,
  type Json,
} from '../live/support/pilot.ts';

const MODEL_FILE = fileURLToPath(new URL('../tiny-models/tiny-gguf/model.gguf', import.meta.url));
const KEY = 'sk-llama-0123456789';
const CHAT = { model: 'chat', messages: [{ role: 'user' as const, content: 'hi' }], temperature: 0 };
/** The model has one token per byte, and its template adds 19 tokens. */
const PROMPT_TOKENS = 21;
const CONTEXT_TOKENS = 8_192;
const CITY = {
  type: 'object',
  properties: { city: { enum: ['Paris', 'Rio'] } },
  required: ['city'],
  additionalProperties: false,
};
const TOOLS = ['weather', 'time'].map((name) => ({
  type: 'function' as const,
  function: { name, parameters: CITY },
}));

describe('llama-server as an upstream @llama', function () {
  this.timeout(120_000);
  let folder: string;
  let server: ChildProcess;
  let federation: Federation;
  let upstreams: UpstreamConfig[];
  let origin: string;
  let client: OpenAI;
  let direct: OpenAI;

  before(async function () {
    if (spawnSync('llama-server', ['--version']).error !== undefined) {
      console.log('    skipped: llama-server is not on the PATH (conda-forge package llama.cpp)');
      this.skip();
    }
    folder = makeFolder();
    const apiKeyFile = join(folder, 'key.txt');
    writeFileSync(apiKeyFile, `${KEY}\n`);
    const port = await freePort();
    origin = `http://127.0.0.1:${port}`;
    const options = `--host 127.0.0.1 --port ${port} --offline --metrics --threads 1 --parallel 1 --embeddings --pooling mean`;
    server = spawn(
      'llama-server',
      ['--model', MODEL_FILE, '--api-key-file', apiKeyFile, ...options.split(' ')],
      { stdio: 'ignore' },
    );
    const entry = { url: `${origin}/v1`, apiKeyFile };
    upstreams = readUpstreams([
      { ...entry, model: 'chat' },
      { ...entry, model: 'embed', type: 'embedding' },
    ]);
    const nodes = [
      pilotNode('france/front', 'eu/fr', ['gateway', 'index', 'bridge']),
      pilotNode('germany/front', 'eu/de', ['index', 'bridge']),
      pilotNode('germany/compute', 'eu/de', ['compute'], ['chat', 'embed']),
    ];
    const isHealthy = () =>
      fetch(`${origin}/health`).then(
        ({ ok }) => ok,
        () => false,
      );
    expect(await until(isHealthy, 60_000), 'llama-server starts').to.equal(true);
    federation = await startFederation(pilotOf(nodes, [['france', 'germany']]), { folder, upstreams });
    const [url] = federation.gatewayUrls;
    await askUntil(
      url,
      { model: 'embed', text: 'ready?', regions: ['eu'] },
      ({ status }) => status === 200,
      30_000,
    );
    const defaultHeaders = { 'Watershed-Regions': 'eu' };
    client = new OpenAI({ baseURL: `${url}/openai/v1`, apiKey: 'unused', maxRetries: 0, defaultHeaders });
    direct = new OpenAI({ baseURL: `${origin}/v1`, apiKey: KEY });
  });

  after(async () => {
    server?.kill('SIGKILL');
    await federation?.stop();
    if (federation !== undefined) expectReplays(federation);
    if (folder !== undefined) removeFolder(folder);
  });

  const errorOf = (call: Promise<unknown>): Promise<APIError> =>
    call.then(
      () => expect.fail('it succeeded'),
      (error) => error,
    );
  const read = (path: string) => fetch(origin + path, { headers: { authorization: `Bearer ${KEY}` } });
  const slot = async (): Promise<Json> => ((await (await read('/slots')).json()) as Json[])[0];

  it("streams the server's own answer and token counts from another cluster", async () => {
    const request = { ...CHAT, max_tokens: 40 };
    const expected = (await direct.chat.completions.create(request)).choices[0].message.content;
    const final = await client.chat.completions
      .stream({ ...request, stream_options: { include_usage: true } })
      .finalChatCompletion();
    expect(final.choices[0].message.content).to.have.length(40).and.equal(expected);
    expect(final.choices[0].finish_reason).to.equal('length');
    expect(final.usage).to.include({ prompt_tokens: PROMPT_TOKENS, completion_tokens: 40 });
  });

  it('completes text up to a stop sequence', async () => {
    const request = { model: 'chat', prompt: 'Once upon a time', temperature: 0, max_tokens: 30 };
    const whole = (await direct.completions.create(request)).choices[0].text;
    const stop = whole.slice(10, 13);
    const { choices, usage } = await client.completions.create({ ...request, stop });
    expect(choices[0]).to.include({ text: whole.slice(0, whole.indexOf(stop)), finish_reason: 'stop' });
    expect(usage!.prompt_tokens).to.equal(request.prompt.length);
  });

  it('calls the tool that tool_choice names, and accepts its result', async () => {
    for (const tool of TOOLS) {
      const { name } = tool.function;
      const request = {
        ...CHAT,
        tools: TOOLS,
        tool_choice: { type: 'function' as const, function: { name } },
        max_tokens: 300,
      };
      const [{ message, finish_reason }] = (
        await client.chat.completions.stream(request).finalChatCompletion()
      ).choices;
      const [call] = message.tool_calls!;
      if (call.type !== 'function') expect.fail(`a ${call.type} tool was called`);
      expect([finish_reason, call.function.name]).to.deep.equal(['tool_calls', name]);
      expect(JSON.parse(call.function.arguments).city).to.be.oneOf(['Paris', 'Rio']);
      const result = { role: 'tool' as const, tool_call_id: call.id, content: 'sunny' };
      const next = await client.chat.completions.create({
        ...CHAT,
        messages: [...CHAT.messages, message, result],
        max_tokens: 1,
      });
      expect(next.usage!.prompt_tokens).to.be.above(PROMPT_TOKENS + 50);
    }
  });

  it('follows a JSON schema in response_format', async () => {
    const format = { type: 'json_schema' as const, json_schema: { name: 'place', schema: CITY } };
    const { choices } = await client.chat.completions.create({
      ...CHAT,
      response_format: format,
      max_tokens: 300,
    });
    expect(JSON.parse(choices[0].message.content!).city).to.be.oneOf(['Paris', 'Rio']);
  });

  it("returns the server's embeddings, and refuses dimensions that it would ignore", async () => {
    const request = { model: 'embed', input: ['river', 'sea'] };
    const ours = await client.embeddings.create(request);
    const expected = await direct.embeddings.create(request);
    expect(ours.usage.prompt_tokens).to.equal(8);
    expected.data.forEach(({ embedding }, i) => {
      expect(ours.data[i].embedding).to.have.length(64);
      embedding.forEach((value, j) => expect(ours.data[i].embedding[j]).to.be.closeTo(value, 1e-3));
    });
    expect(await errorOf(client.embeddings.create({ ...request, dimensions: 8 }))).to.include({
      status: 400,
      code: 'unsupported_parameter',
    });
  });

  it("reports overlong input and malformed tools as the client's errors", async () => {
    const long = 'x'.repeat(CONTEXT_TOKENS + 1);
    const tooLong = { status: 400, code: 'context_length_exceeded' };
    const error = await errorOf(client.completions.create({ model: 'chat', prompt: long }));
    expect(error).to.include(tooLong);
    expect(error.message).to.contain(`${CONTEXT_TOKENS} tokens`);
    expect(await errorOf(client.embeddings.create({ model: 'embed', input: long }))).to.include(tooLong);
    const tools = [{ type: 'function', function: {} }] as never;
    expect(await errorOf(client.chat.completions.create({ ...CHAT, tools }))).to.include({ status: 400 });
  });

  it('answers a request whose token limit exceeds the context', async () => {
    const prompt = 'x'.repeat(CONTEXT_TOKENS - 20);
    const { usage } = await client.completions.create({ model: 'chat', prompt, max_tokens: 32_000 });
    expect(usage!.completion_tokens).to.be.within(1, 20);
  });

  it('stops the server when the client disconnects', async () => {
    // Without a limit, this model generates until its context is full.
    for await (const chunk of await client.chat.completions.create({ ...CHAT, stream: true }))
      if (chunk.choices[0].delta.content) break;
    expect(await until(async () => !(await slot()).is_processing, 30_000)).to.equal(true);
    expect([(await slot()).next_token].flat()[0].n_decoded).to.be.within(
      1,
      CONTEXT_TOKENS - PROMPT_TOKENS - 100,
    );
  });

  it('counts exact tokens for a cancelled job and for a budget', async () => {
    const upstream = new Upstream(upstreams[0]);
    const job = { model: 'chat', task: { kind: 'text', text: 'hi' }, maxTokens: 0 } as const;
    const controller = new AbortController();
    let length = 0;
    const onText = (text: string) => (length += text.length) >= 5 && controller.abort();
    const cancelled = await upstream.run({ ...job, signal: controller.signal, onText });
    expect(cancelled).to.include({ promptTokens: PROMPT_TOKENS, generatedTokens: length });
    expect(await upstream.run({ ...job, budgetTokens: 30 })).to.include({
      promptTokens: PROMPT_TOKENS,
      generatedTokens: 9,
    });
    upstream.close();
  });

  it("returns the server's logprobs, applies top_k, and refuses an image for a text model", async () => {
    const request = { ...CHAT, max_tokens: 8, logprobs: true, top_logprobs: 2 };
    const [expected] = (await direct.chat.completions.create(request)).choices;
    const greedy = { ...request, temperature: 2, top_k: 1 };
    const [ours] = (await client.chat.completions.create(greedy)).choices;
    expect(ours.message.content).to.equal(expected.message.content);
    expected.logprobs!.content!.forEach(({ logprob }, i) =>
      expect(ours.logprobs!.content![i].logprob).to.be.closeTo(logprob, 0.05),
    );
    const [text] = (
      await client.completions.create({
        model: 'chat',
        prompt: 'a',
        temperature: 0,
        max_tokens: 3,
        logprobs: 0,
      })
    ).choices;
    expect(text.logprobs!.tokens!.join('')).to.have.length(3).and.equal(text.text);
    const content = [{ type: 'image_url' as const, image_url: { url: 'data:image/png;base64,AAAA' } }];
    expect(
      await errorOf(client.chat.completions.create({ ...CHAT, messages: [{ role: 'user', content }] })),
    ).to.include({ status: 400, code: 'unsupported_parameter' });
  });

  it('R6.1-7: reuses a prefix only if the operator allows it and the job has a partition', async () => {
    const total = async () =>
      Number(/^llamacpp:prompt_tokens_total (\S+)/m.exec(await (await read('/metrics')).text())![1]);
    const tokensReadAgain = async (reusePrefix: boolean, partition: object) => {
      const upstream = new Upstream({ ...upstreams[0], reusePrefix });
      const job = { model: 'chat', task: { kind: 'text', text: 'hi' }, maxTokens: 1, ...partition } as const;
      await upstream.run(job);
      const before = await total();
      const { promptTokens, output } = await upstream.run(job);
      upstream.close();
      expect(promptTokens).to.equal(PROMPT_TOKENS);
      expect(output).not.to.have.property('cachedTokens');
      return (await total()) - before;
    };
    expect(await tokensReadAgain(false, { cachePartition: 'ann' })).to.equal(PROMPT_TOKENS);
    expect(await tokensReadAgain(true, {})).to.equal(PROMPT_TOKENS);
    expect(await tokensReadAgain(true, { cachePartition: 'ann' })).to.equal(1);
  });

  it('fails the probe without its API key', async () => {
    const upstream = new Upstream(readUpstreams([{ model: 'chat', url: `${origin}/v1` }])[0]);
    await upstream.probe();
    upstream.close();
    expect(upstream.health.report.problem).to.include('API key');
  });

  it('gives the client an error if the server dies in mid-answer', async () => {
    const exited = once(server, 'exit');
    const readAll = async () => {
      for await (const chunk of await client.chat.completions.create({ ...CHAT, stream: true }))
        if (chunk.choices[0].delta.content) server.kill('SIGKILL');
    };
    expect(await errorOf(readAll())).to.be.instanceOf(APIError);
    await exited;
  });
});
