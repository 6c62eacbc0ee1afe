import { setImmediate as nextTurn } from 'node:timers/promises';
import { inspect } from 'node:util';
import { expect } from 'chai';
import fc from 'fast-check';
import { InvalidRequest, type InferenceJob, type Task } from '../../../live/inference/task.ts';
import { CompletionStream } from '../../../live/upstream/completion-stream.ts';
import { readUpstreams } from '../../../live/upstream/config.ts';
import { UpstreamError } from '../../../live/upstream/errors.ts';
import { Upstream } from '../../../live/upstream/upstream.ts';
import { until } from '../support/pilot.ts';
import { answer, delta, events, reply, ScriptedServer, usage, type Script } from './scripted-server.ts';
import { testSeed } from '../../support/seeds.ts';

const KEY = 'sk-secret-0123456789';
const PROMPT = 'a private question';
const ECHO = `${KEY} ${PROMPT}`;
const CHAT = {
  kind: 'chat',
  messages: [{ role: 'user', content: PROMPT }],
  sampling: {},
  upstream: {},
} as const;
const EMBED: Task = { kind: 'embed', inputs: ['a', 'b'] };
const toolNamed = (name: string) => ({ type: 'function', function: { name } });

describe('an upstream', () => {
  let server: ScriptedServer;
  let upstream: Upstream;

  function configure(fields: object = {}, limits = {}): void {
    upstream?.close();
    const entry = {
      model: 'public',
      upstreamModel: 'inner',
      url: server.url,
      apiKeyEnv: 'WATERSHED_TEST_KEY',
    };
    upstream = new Upstream(readUpstreams([{ ...entry, ...fields }])[0], limits);
  }

  const run = (job: Partial<InferenceJob> = {}) =>
    upstream.run({ model: 'public', task: CHAT, maxTokens: 0, ...job });

  /** Runs a job that must fail, and checks that the error is fit for a journal. */
  async function failure(script: Script, job: Partial<InferenceJob> = {}): Promise<Error> {
    server.script = script;
    const error: Error = await run(job).then(
      () => expect.fail('the job succeeded'),
      (thrown) => thrown,
    );
    expect(inspect(error)).not.to.include(KEY).and.not.include(PROMPT).and.not.include('127.0.0.1');
    expect(error.message).to.match(/^[\x20-\x7e]{1,160}$/);
    return error;
  }

  beforeEach(async () => {
    process.env['WATERSHED_TEST_KEY'] = KEY;
    server = await ScriptedServer.start();
    configure();
  });

  afterEach(async () => {
    delete process.env['WATERSHED_TEST_KEY'];
    upstream.close();
    await server.stop();
  });

  describe('sends', () => {
    it('only known fields, and no header but its own key', async () => {
      const call = { id: 'c', type: 'function', function: { name: 'f', arguments: '{}' } };
      const passed = {
        tools: [toolNamed('f')],
        response_format: { type: 'json_object' },
        presence_penalty: 1,
      };
      const task = {
        kind: 'chat',
        messages: [
          { role: 'assistant', content: '', toolCalls: [{ ...call, extra: 1 }], extra: 1 },
          { role: 'tool', content: '3', toolCallId: 'c' },
        ],
        sampling: { temperature: 0, topP: 0.5, seed: 7, stop: ['x'], extra: 1 },
        upstream: { ...passed, model: 'other', n: 9, lora: [] },
      };
      await run({ task: task as Task, maxTokens: 5 });
      const [{ path, headers, body }] = server.requests;
      expect(path).to.equal('/v1/chat/completions');
      expect(headers).to.have.keys('host', 'connection', 'content-type', 'content-length', 'authorization');
      expect(headers.authorization).to.equal(`Bearer ${KEY}`);
      expect(body).to.deep.equal({
        model: 'inner',
        stream: true,
        stream_options: { include_usage: true },
        messages: [
          { role: 'assistant', content: '', tool_calls: [call] },
          { role: 'tool', content: '3', tool_call_id: 'c' },
        ],
        max_tokens: 5,
        temperature: 0,
        top_p: 0.5,
        seed: 7,
        stop: ['x'],
        ...passed,
      });
      expect(inspect(upstream, { depth: 3 })).not.to.include(KEY);
    });

    it("plain text as the task that suits the model's type", async () => {
      const task: Task = { kind: 'text', text: PROMPT };
      await run({ task });
      configure({ type: 'completion' });
      await run({ task });
      configure({ type: 'embedding' });
      server.script = reply(200, { data: [{ embedding: [1] }], usage: { prompt_tokens: 4 } });
      await run({ task });
      const [chat, completion, embedding] = server.requests.map(({ body }) => body);
      expect(chat).to.deep.include({ messages: CHAT.messages, temperature: 0 });
      expect(completion).to.include({ prompt: PROMPT, temperature: 0, max_tokens: null });
      expect(embedding).to.deep.include({ input: [PROMPT] });
    });

    it('nothing for a task that the model cannot do', async () => {
      const empty: Task = { kind: 'complete', prompt: '', sampling: {}, upstream: {} };
      for (const [type, task] of [
        ['chat', EMBED],
        ['embedding', CHAT],
        ['completion', CHAT],
        ['chat', empty],
      ] as const) {
        configure({ type });
        expect(await failure(answer('x'), { task })).to.be.instanceOf(InvalidRequest);
      }
      expect(server.requests).to.deep.equal([]);
    });

    it('a different cache salt to vLLM with each request', async () => {
      configure({ server: 'vllm' });
      await run();
      await run();
      const [first, second] = server.requests.map(({ body }) => body);
      expect(first.cache_salt).to.be.a('string').and.not.equal(second.cache_salt);
      expect(first.stream_options.continuous_usage_stats).to.equal(true);
    });

    it('R6.1-7: one cache salt per caller until it expires, only if the operator allows reuse', async () => {
      const distinctSalts = async (...partitions: (string | undefined)[]) => {
        for (const cachePartition of partitions) await run(cachePartition ? { cachePartition } : {});
        return new Set(server.requests.map(({ body }) => body.cache_salt)).size;
      };
      configure({ server: 'vllm' });
      expect(await distinctSalts('ann', 'ann')).to.equal(2);
      configure({ server: 'vllm', reusePrefix: true });
      expect(await distinctSalts('ann', 'bob', 'ann')).to.equal(4);
      expect(await distinctSalts(undefined, undefined)).to.equal(6);
      const laterMs = performance.now() + 301_000;
      performance.now = () => laterMs;
      try {
        expect(await distinctSalts('ann')).to.equal(7);
      } finally {
        Reflect.deleteProperty(performance, 'now');
      }
    });

    it('R6.1-7: no permission to reuse a cache with pod data to a llama.cpp that was declared as vLLM', async () => {
      configure({ server: 'vllm', reusePrefix: true, mayReceivePods: true });
      server.onProbe = (response) => response.end('{"data":[{"owned_by":"llamacpp"}]}');
      await run({ cachePartition: 'ann' });
      expect(server.requests[0].body.cache_prompt).to.equal(false);
    });

    it('inline images and earlier reasoning, but no URL to fetch and no template', async () => {
      const partsOf = (url: string) =>
        [
          { type: 'text', text: 'a' },
          { type: 'image_url', image_url: { url } },
        ] as const;
      const taskOf = (url: string): Task => ({
        ...CHAT,
        messages: [
          { role: 'user', content: '', parts: partsOf(url) },
          { role: 'assistant', content: 'b', reasoning: 'c' },
        ],
      });
      for (const task of [
        taskOf(server.url),
        { ...CHAT, upstream: { response_format: { json_schema: { schema: { $ref: server.url } } } } },
        { ...CHAT, upstream: { chat_template_kwargs: { chat_template: 'x' } } },
      ])
        expect(await failure(answer('x'), { task })).to.be.instanceOf(InvalidRequest);
      const inline = 'data:image/png;base64,AAAA';
      await run({ task: taskOf(inline) });
      expect(server.requests.map(({ body }) => body.messages)).to.deep.equal([
        [
          { role: 'user', content: partsOf(inline) },
          { role: 'assistant', content: 'b', reasoning_content: 'c' },
        ],
      ]);
    });

    it('reasoning_effort and repetition_penalty under the names that llama.cpp reads', async () => {
      configure({ server: 'llama.cpp' });
      await run({ task: { ...CHAT, upstream: { reasoning_effort: 'none', repetition_penalty: 2 } } });
      expect(server.requests[0].body).to.deep.include({
        chat_template_kwargs: { enable_thinking: false },
        repeat_penalty: 2,
      });
    });

    it('requests over one connection, and retries if the server has just closed it', async () => {
      await run();
      await run();
      expect(server.connections).to.equal(1);
      server.script = (response) => {
        server.script = answer('again');
        response.destroy();
      };
      expect((await run()).output).to.include({ text: 'again' });
      expect(server.connections).to.equal(2);
    });
  });

  describe('returns', () => {
    it("streamed text and the server's token counts", async () => {
      server.script = async (response) => {
        for (const byte of Buffer.from(
          events(delta({ content: 'né' }), delta({ content: '😀' }, 'length'), usage(9, 5)),
        )) {
          response.write(Buffer.of(byte));
          await nextTurn();
        }
        response.end();
      };
      const pieces: string[] = [];
      const result = await run({ onText: (text) => pieces.push(text) });
      expect(pieces.join('')).to.equal('né😀');
      expect(result).to.deep.include({ promptTokens: 9, generatedTokens: 5, provider: 'upstream' });
      expect(result.output).to.deep.equal({ kind: 'text', text: 'né😀', finishReason: 'length' });
    });

    it('an endless answer as cut', async () => {
      server.script = (response) => response.write(events(delta({ content: 'x'.repeat(2 ** 19) })).repeat(3));
      expect((await run()).output).to.include({ finishReason: 'length' });
      await server.requests[0].closed;
    });

    it('the same text however the stream is divided, and never half a character', () => {
      const streams = fc.tuple(
        fc.string({ unit: 'binary' }),
        fc.constantFrom('\n', '\r\n'),
        fc.integer({ min: 1, max: 200 }),
      );
      const property = fc.property(streams, ([text, newline, size]) => {
        const deltas = text.split('').map((content) => delta({ content }));
        const body = `: comment\n\n${events(...deltas, '[DONE]')}`.replaceAll('\n', newline);
        const pieces: string[] = [];
        const stream = new CompletionStream(CHAT, (piece) => pieces.push(piece));
        for (let at = 0; at < body.length; at += size) stream.push(body.slice(at, at + size));
        expect([stream.text, pieces.join('')]).to.deep.equal([text, text]);
        for (const piece of pieces) expect(piece).not.to.match(/\p{Surrogate}/u);
      });
      fc.assert(property, { seed: testSeed(1) });
    });

    it('interleaved tool calls, with keep-alives while they arrive', async () => {
      const call = (index: number, fields: object, id?: string) =>
        delta({ tool_calls: [{ index, id, function: fields }] });
      const calls = [
        call(0, { name: 'f', arguments: '{"a"' }, 'x'),
        call(1, { name: 'g', arguments: '{}' }, 'y'),
        call(0, { arguments: ':1}' }),
      ];
      server.script = reply(
        200,
        events(delta({ reasoning_content: 'hm' }), ...calls, delta({}, 'tool_calls'), usage(3, 9)),
      );
      const pieces: string[] = [];
      const { output } = await run({ onText: (text) => pieces.push(text) });
      expect([...new Set(pieces)]).to.deep.equal(['']);
      expect(output).to.deep.equal({
        kind: 'text',
        text: '',
        reasoning: 'hm',
        finishReason: 'tool_calls',
        toolCalls: [
          { id: 'x', type: 'function', function: { name: 'f', arguments: '{"a":1}' } },
          { id: 'y', type: 'function', function: { name: 'g', arguments: '{}' } },
        ],
      });
    });

    it('separate tool calls however the server labels their fragments', () => {
      const labels: ((call: number, fragment: number) => object)[] = [
        (call, fragment) => ({ index: 0, id: fragment === 0 ? `c${call}` : undefined }),
        (call) => ({ id: `c${call}` }),
        (call, fragment) => ({ index: call, id: `c${call}-${fragment}` }),
        () => ({ index: 0 }),
      ];
      for (const label of labels) {
        const stream = new CompletionStream(CHAT, undefined);
        for (const call of [0, 1])
          [{ name: 'f', arguments: '{"a":' }, { arguments: `${call}}` }].forEach((fields, fragment) =>
            stream.push(events(delta({ tool_calls: [{ ...label(call, fragment), function: fields }] }))),
          );
        expect(stream.toolCalls.map((call) => call.function.arguments)).to.deep.equal(['{"a":0}', '{"a":1}']);
        expect(stream.toolCalls[0].id).not.to.equal(stream.toolCalls[1].id);
      }
    });

    it("a text completion's logprobs in the chat format, or an error if the server omits them", async () => {
      const task: Task = { kind: 'complete', prompt: 'x', sampling: { logprobs: 1 }, upstream: {} };
      const logprobs = { tokens: ['a'], token_logprobs: [-2], top_logprobs: [{ a: -2, b: -1 }] };
      server.script = reply(
        200,
        events({ choices: [{ text: 'a', logprobs, finish_reason: 'stop' }] }, usage(1, 1)),
      );
      expect((await run({ task })).output).to.deep.include({
        logprobs: [
          { token: 'a', logprob: -2, bytes: null, top_logprobs: [{ token: 'b', logprob: -1, bytes: null }] },
        ],
      });
      expect(await failure(answer('a'), { task })).to.include({ code: 'unsupported_parameter' });
    });

    it('embeddings in the order of the inputs, from base64 or numbers', async () => {
      configure({ type: 'embedding' });
      const base64 = Buffer.from(Float32Array.of(3, 4).buffer).toString('base64');
      const data = [
        { index: 1, embedding: base64 },
        { index: 0, embedding: [1, 2] },
      ];
      server.script = reply(200, { data, usage: { prompt_tokens: 6 } });
      const { output, promptTokens } = await run({ task: { ...EMBED, dimensions: 2 } });
      expect(output).to.deep.equal({
        kind: 'embeddings',
        vectors: [Float32Array.of(1, 2), Float32Array.of(3, 4)],
      });
      expect(promptTokens).to.equal(6);
      expect(await failure(server.script, { task: { ...EMBED, dimensions: 1 } })).to.include({
        code: 'unsupported_parameter',
      });
      expect(await failure(server.script, { task: EMBED, budgetTokens: 5 })).to.include({
        code: 'over_budget',
      });
    });
  });

  describe('has a health that', () => {
    const probed = async () => (await upstream.probe(), upstream.health.report.state);

    it('follows the probes, and reports each change once', async () => {
      const changes: string[] = [];
      upstream.health.onChange = ({ state }) => changes.push(state);
      for (const status of [401, 401, 200, 404, 429, 503]) {
        server.onProbe = (response) => response.writeHead(status).end(ECHO);
        await upstream.probe();
      }
      expect(changes).to.deep.equal(['down', 'up', 'down']);
      expect(server.requests).to.deep.equal([]);
    });

    it("is degraded by a failed job until one succeeds, but not by overload or a client's error", async () => {
      for (const status of [400, 429]) await failure(reply(status, ECHO));
      expect(await probed()).to.equal('up');
      await failure(reply(429, { error: { code: 'insufficient_quota' } }));
      expect(await probed()).to.equal('degraded');
      server.script = answer('x');
      await run();
      expect(upstream.health.report).to.deep.equal({ state: 'up', problem: null });
    });

    it('stays up if the server lists only other names, and reports them until a request succeeds', async () => {
      const namesAfterListing = async (...ids: string[]) => {
        server.onProbe = (response) => response.end(JSON.stringify({ data: ids.map((id) => ({ id })) }));
        expect(await probed()).to.equal('up');
        return upstream.otherNames;
      };
      expect(await namesAfterListing('a', 'inner')).to.deep.equal([]);
      expect(await namesAfterListing('inner:latest')).to.deep.equal([]);
      expect(await namesAfterListing('a', 'b')).to.deep.equal(['a', 'b']);
      await failure(reply(400, ''));
      expect(upstream.otherNames).to.deep.equal(['a', 'b']);
      server.script = answer('x');
      await run();
      expect(await namesAfterListing('a', 'b')).to.deep.equal([]);
    });

    it('tells only the operator which model name a failed request used', async () => {
      server.script = reply(404, '');
      expect(await run().catch(String))
        .to.include('404')
        .and.not.include('inner');
      expect(upstream.health.report.problem).to.include('upstreamModel is "inner"');
    });

    it('is down if vLLM does not list the model', async () => {
      for (const [id, state] of [
        ['other', 'down'],
        ['inner', 'up'],
      ]) {
        server.onProbe = (response) => response.end(JSON.stringify({ data: [{ id, owned_by: 'vllm' }] }));
        expect(await probed()).to.equal(state);
      }
      expect(upstream.config.server).to.equal('vllm');
    });
  });

  describe('within a token budget', () => {
    it('generates only what the prompt leaves room for', async () => {
      const pieces: string[] = [];
      await run({ budgetTokens: 15, onText: (text) => pieces.push(text) });
      await run({ budgetTokens: 15, maxTokens: 2 });
      expect(server.requests.map(({ body }) => body.max_tokens)).to.deep.equal([1, 4, 1, 2]);
      expect(pieces).to.deep.equal(['ok']);
    });

    it('rejects a prompt that leaves no room', async () => {
      expect(await failure(answer('x'), { budgetTokens: 11 })).to.include({ code: 'over_budget' });
    });
  });

  describe('when cancelled', () => {
    async function cancelAfter(...items: unknown[]) {
      const controller = new AbortController();
      server.script = (response) => response.write(events(...items));
      const result = await run({ signal: controller.signal, onText: () => controller.abort() });
      await server.requests[0].closed;
      return result;
    }

    it('closes the connection, counts the deltas and estimates the prompt', async () => {
      const result = await cancelAfter(
        delta({ reasoning: 'r' }),
        delta({ content: 'a' }),
        delta({ content: 'b' }),
      );
      expect(result.output).to.deep.equal({
        kind: 'text',
        text: 'ab',
        reasoning: 'r',
        finishReason: 'cancelled',
      });
      expect(result).to.include({ promptTokens: Math.ceil(`user${PROMPT}`.length / 5), generatedTokens: 3 });
    });

    it("prefers the server's running counts", async () => {
      const result = await cancelAfter({ ...usage(40, 2), ...delta({ content: 'ab' }) });
      expect(result).to.include({ promptTokens: 40, generatedTokens: 2 });
    });

    it('counts the prompt if the server has received it, and nothing otherwise', async () => {
      expect(await run({ signal: AbortSignal.abort() })).to.include({ promptTokens: 0, generatedTokens: 0 });
      expect(server.requests).to.deep.equal([]);
      const controller = new AbortController();
      server.script = () => controller.abort();
      expect(await run({ signal: controller.signal })).to.include({ promptTokens: 5, generatedTokens: 0 });
    });
  });

  describe('treats the token limit as a ceiling', () => {
    const refuse = (message: string): Script => reply(400, { error: { message: `${message} ${ECHO}` } });
    const TOO_MANY = refuse("This model's maximum context length is 32768 tokens. However, you requested");
    const unlessLimited =
      (refusal: Script, script: Script): Script =>
      (response, request) =>
        (request.body['max_tokens'] ? refusal : script)(response, request);
    const limitsSent = () => server.requests.map(({ body }) => body['max_tokens']);

    for (const [title, refusal] of Object.entries({
      'does not fit after the prompt': TOO_MANY,
      'exceeds the context': refuse('max_tokens=32000 cannot be greater than max_model_len=4096.'),
      'exceeds the longest answer': refuse('max_tokens is too large: 32000.'),
    }))
      it(`by omitting a limit that ${title}`, async () => {
        server.script = unlessLimited(refusal, answer('a', 'b'));
        const result = await run({ maxTokens: 32_000 });
        expect(result).to.include({ promptTokens: 11, generatedTokens: 2 });
        expect(result.output).to.include({ text: 'ab', finishReason: 'stop' });
        expect(limitsSent()).to.deep.equal([32_000, undefined]);
      });

    it('by ending the answer at the omitted limit', async () => {
      const tokens = [...'abcd'].map((content, i) => ({ ...usage(40, i + 1), ...delta({ content }) }));
      server.script = unlessLimited(TOO_MANY, (response) => response.write(events(...tokens)));
      let streamed = '';
      const result = await run({ maxTokens: 3, onText: (text) => (streamed += text) });
      expect(result).to.include({ promptTokens: 40, generatedTokens: 3 });
      expect(result.output).to.include({ text: 'abc', finishReason: 'length' });
      expect(streamed).to.equal('abc');
      await server.requests[1].closed;
    });

    it('but does not repeat a request that has produced output', async () => {
      const error = { code: 400, message: 'context length' };
      let fail: () => void;
      const script: Script = (response) => {
        response.write(events(delta({ content: 'a' })));
        fail = () => response.end(events({ error }));
      };
      await failure(script, { maxTokens: 5, onText: () => fail() });
      expect(limitsSent()).to.deep.equal([5]);
    });

    it('and states the context if the prompt alone is too long', async () => {
      for (const second of [TOO_MANY, refuse('max_tokens must be at least 1, got -5.')]) {
        const error = await failure(unlessLimited(TOO_MANY, second), { maxTokens: 32_000 });
        expect(error).to.include({ code: 'context_length_exceeded' });
        expect(error.message).to.contain('32768 tokens');
      }
      expect(limitsSent()).to.deep.equal([32_000, undefined, 32_000, undefined]);
    });
  });

  describe("reports the client's error", () => {
    const cases: [string, Script, string][] = [
      [
        'a prompt that is too long for llama.cpp',
        reply(400, { error: { type: 'exceed_context_size_error', message: ECHO } }),
        'context_length_exceeded',
      ],
      [
        'a prompt that is too long for vLLM',
        reply(400, { object: 'error', message: `maximum context length ${ECHO}` }),
        'context_length_exceeded',
      ],
      ['a body that is too large for a proxy', reply(413, `<html>${ECHO}`), 'context_length_exceeded'],
      ['a bad parameter', reply(400, { error: { message: ECHO, param: ECHO } }), 'invalid_value'],
      [
        'an unsupported parameter',
        reply(400, { error: `${ECHO} does not support tools` }),
        'unsupported_parameter',
      ],
      [
        'an error event with code 400',
        reply(200, events({ error: { code: 400, message: ECHO } })),
        'invalid_value',
      ],
    ];
    for (const [title, script, code] of cases)
      it(`for ${title}`, async () =>
        expect(await failure(script))
          .to.be.instanceOf(InvalidRequest)
          .and.include({ code }));
  });

  describe("reports the server's failure", () => {
    const text = delta({ content: 'a' });
    const cases: [string, Script, string][] = [
      ['a wrong key', reply(401, { error: { message: ECHO } }), 'check the API key'],
      ['an unknown model', reply(400, { error: { message: `model '${ECHO}' not found` } }), 'upstreamModel'],
      ['overload', reply(429, ECHO), 'retry later'],
      ['an endless error page', (response) => response.writeHead(500).write(ECHO.repeat(9_000)), 'HTTP 500'],
      [
        'an error event',
        reply(200, events(text, { error: { code: 500, message: ECHO } })),
        'reported an error',
      ],
      [
        'a stream without a finish reason',
        reply(200, events(text, usage(1, 1), '[DONE]')),
        'without a finish reason',
      ],
      ['an aborted generation', reply(200, events(delta({}, ECHO), usage(1, 1))), 'abnormally'],
      ['a stream without usage', reply(200, events(text, delta({}, 'stop'))), 'no token usage'],
      ['negative usage', reply(200, events(delta({}, 'stop'), usage(-1, 1))), 'no token usage'],
      ['an event that is not JSON', reply(200, events(ECHO)), 'not a JSON object'],
      ['an endless event', (response) => response.write(`data: ${'x'.repeat(2 ** 20)}`), 'too long'],
      [
        'a connection that breaks',
        (response) => response.write(events(text), () => response.destroy()),
        'mid-response',
      ],
    ];
    for (const [title, script, expected] of cases)
      it(`for ${title}`, async () => {
        const error = await failure(script);
        expect(error).to.be.instanceOf(UpstreamError);
        expect(error.message).to.include(expected);
        await server.requests[0].closed;
      });

    it('for a redirect, which it does not follow', async () => {
      const target = await ScriptedServer.start();
      try {
        for (const status of [301, 302, 307, 308])
          expect((await failure(reply(status, '', { location: target.url }))).message).to.include(
            'not followed',
          );
        expect(target.connections).to.equal(0);
      } finally {
        await target.stop();
      }
    });

    it('for malformed embeddings', async () => {
      configure({ type: 'embedding' });
      for (const second of [
        { index: 0, embedding: [1] },
        { embedding: [1, 2] },
        { embedding: [null] },
        { embedding: 'AAA' },
        undefined,
      ]) {
        const data = [{ embedding: [1] }, second].filter(Boolean);
        const error = await failure(reply(200, { data, usage: { prompt_tokens: 1 } }), { task: EMBED });
        expect(error.message).to.include('malformed');
      }
    });

    it('when a limit on time or size is exceeded', async () => {
      configure({ silenceSeconds: 1 });
      expect((await failure(() => undefined)).message).to.include('sent nothing');
      configure({}, { maxResponseBytes: 100 });
      expect((await failure(reply(200, ': ping\n\n'.repeat(20)))).message).to.include('exceeds 100 bytes');
    });

    it('when it is not running, or does not speak TLS', async () => {
      configure({ url: server.url.replace('http:', 'https:') });
      expect((await failure(answer('x'))).message).to.include('TLS');
      configure();
      await server.stop();
      expect((await failure(answer('x'))).message).to.include('ECONNREFUSED');
    });

    it('for jobs in progress when it is closed', async () => {
      await run();
      const failed = failure(() => undefined);
      await until(() => server.requests.length === 2, 5_000);
      upstream.close();
      expect(await failed).to.be.instanceOf(UpstreamError);
      expect(server.requests).to.have.length(2);
    });
  });
});
