/** The endings and errors of Ollama, llama.cpp and vLLM, in the words of their source code. */
import { expect } from 'chai';
import type { InferenceJob } from '../../../live/inference/task.ts';
import { readUpstreams } from '../../../live/upstream/config.ts';
import { Upstream } from '../../../live/upstream/upstream.ts';
import { until } from '../support/pilot.ts';
import { FakeOllama, lines } from './fake-ollama.ts';
import { answer, delta, events, reply, ScriptedServer, usage, type Script } from './scripted-server.ts';

const TOOLS = [
  { type: 'function', function: { name: 'f' } },
  {
    type: 'function',
    function: {
      name: 'g',
      parameters: {
        required: ['path'],
        properties: {
          path: { type: 'string' },
          lines: { type: ['integer', 'null'] },
          mode: { enum: ['read'] },
          edits: { type: 'array', items: { required: ['old'] } },
        },
      },
    },
  },
];
const IMAGE = [{ type: 'image_url', image_url: { url: 'data:image/png;base64,AAAA' } }];
const LLAMA_PROPS = {
  default_generation_settings: { n_ctx: 2_048 },
  total_slots: 4,
  modalities: { vision: false },
  chat_template: '{% if enable_thinking %}',
  chat_template_caps: { supports_tools: false, supports_tool_calls: false },
};
const llamaError = (message: string, code = 500) => ({ error: { code, message, type: 'server_error' } });

describe('an upstream', () => {
  let ollama: FakeOllama, server: ScriptedServer, upstream: Upstream;

  function use(url: string, fields: object = {}): void {
    upstream?.close();
    upstream = new Upstream(readUpstreams([{ model: 'm', url, ...fields }])[0]);
  }
  function serve(listed: object, props: object = {}, fields: object = {}): Promise<void> {
    server.onProbe = (response, path) =>
      response.end(JSON.stringify(path === '/props' ? props : { data: [{ id: 'm', ...listed }] }));
    use(server.url, fields);
    return upstream.probe();
  }
  const serveLlama = (props = {}, fields = {}) =>
    serve({ owned_by: 'llamacpp' }, { ...LLAMA_PROPS, ...props }, fields);
  const run = (fields: object = {}, job: Partial<InferenceJob> = {}, parts?: object[]) => {
    const task = {
      kind: 'chat',
      messages: [{ role: 'user', content: 'hi', parts }],
      sampling: {},
      upstream: fields,
    };
    return upstream.run({ model: 'm', task: task as never, maxTokens: 0, ...job });
  };
  const errorOf = (call: Promise<unknown>): Promise<Error> =>
    call.then(
      () => expect.fail('it succeeded'),
      (error) => error,
    );

  beforeEach(async () => {
    ollama = await FakeOllama.start();
    server = await ScriptedServer.start();
    use(ollama.server.url);
  });

  afterEach(async () => {
    upstream.close();
    await Promise.all([ollama.server.stop(), server.stop()]);
  });

  describe('records', () => {
    it('one slot until it knows the server, and for Ollama', async () => {
      expect(upstream.abilities.slots).to.equal(1);
      await upstream.probe();
      expect(upstream.abilities).to.deep.include({
        slots: 1,
        slotsSource: 'default',
        capabilities: ['tools'],
      });
    });

    it('what llama.cpp and vLLM report, and the defaults of the rest', async () => {
      await serveLlama({ total_slots: 16 });
      expect(upstream.abilities).to.deep.include({
        contextTokens: 2_048,
        slots: 16,
        capabilities: ['reasoning'],
      });
      await serve({ owned_by: 'vllm', max_model_len: 40_960 });
      expect(upstream.abilities).to.include({ contextTokens: 40_960, slots: 256, capabilities: undefined });
      await serve({});
      expect(upstream.abilities).to.include({ contextTokens: undefined, slots: 8 });
      server.script = reply(400, {
        error: { message: "This model's maximum context length is 9000 tokens" },
      });
      await errorOf(run());
      expect(upstream.abilities.contextTokens).to.equal(9_000);
    });

    it('no doubt about the name of a model that llama.cpp describes', async () => {
      await serveLlama({}, { upstreamModel: 'any' });
      expect(upstream.otherNames).to.deep.equal([]);
    });

    it("the operator's values, but no more than the server has", async () => {
      await serveLlama({}, { context: 1_024, slots: 2, capabilities: ['tools'] });
      expect(upstream.abilities).to.deep.include({ contextTokens: 1_024, slots: 2, capabilities: ['tools'] });
      await serveLlama({}, { context: 9_000, slots: 9 });
      expect(upstream.abilities).to.include({ contextTokens: 2_048, slots: 4 });
    });
  });

  describe("whose model's output fails", () => {
    const zero = { message: { content: '0' } };
    const endings: Record<string, (texts: number) => Script> = {
      "Ollama's missing last line": (texts) => lines(...Array(texts).fill(zero)),
      "Ollama's repeat limit": (texts) =>
        lines(...Array(texts).fill(zero), { error: 'prediction aborted, token repeat limit reached' }),
      "Ollama's parser of tool calls": (texts) =>
        lines(...Array(texts).fill(zero), {
          error: "error parsing tool call: raw='{', err=unexpected end of JSON input",
          status: 500,
        }),
      "llama.cpp's parser": (texts) =>
        reply(
          200,
          events(
            ...Array(texts).fill(delta({ content: '0' })),
            llamaError('The model produced output that does not match the expected peg-native format'),
          ),
        ),
      'a tool call that is not JSON': (texts) =>
        reply(
          200,
          events(
            ...Array(texts).fill(delta({ content: '0' })),
            delta({ tool_calls: [{ function: { name: 'f', arguments: '{"a":' } }] }, 'tool_calls'),
            usage(5, 3),
          ),
        ),
      "vLLM's repetition": (texts) =>
        reply(200, events(...Array(texts).fill(delta({ content: '0' })), delta({}, 'repetition'))),
    };
    for (const [title, ending] of Object.entries(endings))
      it(`by ${title} returns the text as cut, or else names the cause, and stays up`, async () => {
        if (!title.startsWith('Ollama')) await serve({});
        await upstream.probe();
        const end = (texts: number) => (ollama.answer = server.script = ending(texts));
        end(3);
        let streamed = '';
        const { output, generatedTokens, promptTokens } = await run(
          {},
          { onText: (text) => (streamed += text) },
        );
        expect(output).to.deep.equal({ kind: 'text', text: '000', finishReason: 'length' });
        expect([streamed, generatedTokens >= 3, promptTokens > 0]).to.deep.equal(['000', true, true]);
        end(0);
        expect(await errorOf(run())).to.include({ code: 'invalid_model_output' });
        expect(upstream.health.report.state).to.equal('up');
      });

    it("bills Ollama's own count of the prompt", async () => {
      const counted = lines({ done: true, done_reason: 'length', prompt_eval_count: 83, eval_count: 1 });
      ollama.answer = (response, request) =>
        (request.body.options.num_predict === 1 ? counted : lines(zero, zero))(response, request);
      expect(await run()).to.include({ promptTokens: 83, generatedTokens: 2 });
    });

    it('names the cause after whitespace or reasoning, which is billed only if it was streamed', async () => {
      const failure = { error: 'error parsing tool call' };
      const streamed = { onText: () => undefined };
      ollama.answer = lines({ message: { content: '\n\n' } }, failure);
      expect(await errorOf(run({}, streamed))).to.include({ code: 'invalid_model_output' });
      ollama.answer = lines({ message: { thinking: 'hm' } }, failure);
      expect(await errorOf(run())).to.include({ code: 'invalid_model_output' });
      expect((await run({}, streamed)).output)
        .to.have.property('fault')
        .that.includes('cannot be parsed');
    });

    it('names the cause after text too if the request has tools, because an agent takes cut text for a result', async () => {
      ollama.answer = lines({ message: { content: 'I will run it.' } }, { error: 'error parsing tool call' });
      expect(await errorOf(run({ tools: TOOLS }))).to.include({ code: 'invalid_model_output' });
      const { output, generatedTokens } = await run({ tools: TOOLS }, { onText: () => undefined });
      expect(output).to.have.property('fault').that.includes('cannot be parsed');
      expect(generatedTokens).to.be.above(0);
    });

    it('does not take a tool call that Ollama has dropped for an empty answer', async () => {
      const end = (tokens: number, thinking = '') =>
        (ollama.answer = lines({
          message: { thinking },
          done: true,
          done_reason: 'stop',
          prompt_eval_count: 9,
          eval_count: tokens,
        }));
      const toolCalls = [{ id: 'c', type: 'function', function: { name: 'f', arguments: '{}' } }];
      const messages = [
        { role: 'assistant', content: '', toolCalls },
        { role: 'tool', content: 'result' },
      ];
      const task = { kind: 'chat', messages, sampling: {}, upstream: { tools: TOOLS } } as never;
      end(4);
      expect(await errorOf(run({ tools: TOOLS }))).to.include({ code: 'invalid_model_output' });
      expect((await run()).output, 'without tools').to.include({ text: '', finishReason: 'stop' });
      expect((await run({}, { task })).output, 'after a result').to.include({ finishReason: 'stop' });
      end(20, 'The tool has done all that the user asked for, so there is nothing left to say.');
      expect((await run({}, { task })).output, 'after reasoning').to.include({ finishReason: 'stop' });
      end(20);
      expect(await errorOf(run({}, { task }))).to.include({ code: 'invalid_model_output' });
    });

    it('names the token limit if Ollama has dropped a call that it cut off', async () => {
      const end = (tokens: number) =>
        (ollama.answer = lines({
          done: true,
          done_reason: 'length',
          prompt_eval_count: 9,
          eval_count: tokens,
        }));
      end(1);
      expect((await run({ tools: TOOLS })).output).to.include({ finishReason: 'length' });
      end(100);
      expect((await errorOf(run({ tools: TOOLS }))).message).to.include('token limit');
    });

    describe('by a wrong tool call', () => {
      /** The last call is the model's new answer, and the others are the earlier rounds. */
      const callInTurn = (
        written: string[],
        finishReason = 'tool_calls',
        isUserAfter = (_round: number) => true,
      ) => {
        const calls = written.map((one) => {
          const [name, given = '{}'] = one.split(' ');
          return { id: 'c', type: 'function', function: { name, arguments: given } };
        });
        server.script = reply(200, events(delta({ tool_calls: [calls.pop()] }, finishReason), usage(5, 3)));
        const rounds = calls.flatMap((call, round) => [
          { role: 'assistant', content: '', toolCalls: [call] },
          { role: 'tool', content: 'result' },
          ...(isUserAfter(round)
            ? [{ role: 'user', content: 'a question, or a reminder by the agent' }]
            : []),
        ]);
        const messages = [{ role: 'user', content: 'hi' }, ...rounds];
        const task = { kind: 'chat', messages, sampling: {}, upstream: { tools: TOOLS } };
        return run({}, { task: task as never });
      };
      const thrice = (call: string) => [call, call, call];
      beforeEach(() => serve({}));

      for (const [title, calls] of Object.entries({
        'an unknown tool': thrice('typo'),
        'changing mistakes': ['typo', 'g', 'other'],
        'calls that opencode has renamed': ['invalid', 'invalid', 'g {"path":1}'],
        'changing lists in place of a string': [1, 2, 3].map((n) => `g {"path":[${n}]}`),
        'a value that the schema does not list': thrice('g {"path":"a","mode":"all"}'),
        'an incomplete item of a list': thrice('g {"path":"a","edits":[{}]}'),
        'a required argument that is null': thrice('g {"path":null}'),
        'the same argument of the wrong type': thrice('g {"path":"a","lines":"5"}'),
      }))
        it(`stops the third in a row: ${title}`, async () => {
          expect((await errorOf(callInTurn(calls))).message).to.include('three times in a row');
        });

      it('stops the second in a row that the token limit cuts off, and names the limit', async () => {
        const cut = 'f {"pa';
        expect((await callInTurn([cut], 'length')).output).to.include({ finishReason: 'length' });
        expect((await errorOf(callInTurn([cut, cut], 'length'))).message).to.include('token limit');
      });

      it('passes on one more after the user has asked again', async () => {
        const isUserAfter = (round: number) => round === 1;
        const again = await callInTurn(thrice('typo'), 'tool_calls', isUserAfter);
        expect(again.output).to.include({ finishReason: 'tool_calls' });
        const next = callInTurn([...thrice('typo'), 'typo'], 'tool_calls', isUserAfter);
        expect(await errorOf(next)).to.include({ code: 'invalid_model_output' });
      });

      it('gives a call without arguments an empty object, which clients can parse', async () => {
        expect((await callInTurn(['f '])).output).to.nested.include({
          'toolCalls[0].function.arguments': '{}',
        });
      });

      for (const [title, calls] of Object.entries({
        'a second mistake': ['f', 'typo', 'typo'],
        'a corrected call': ['g', 'g', 'g {"path":"a"}'],
        'a mistake after a correction': ['typo', 'typo', 'f', 'typo'],
        'a repeated valid call': thrice('g {"path":"a","lines":null,"mode":"read","edits":[{"old":1}]}'),
        'different calls whose types an agent may convert': [1, 2, 3].map(
          (n) => `g {"path":"a","lines":"${n}"}`,
        ),
      }))
        it(`passes on ${title}`, async () => {
          expect((await callInTurn(calls)).output).to.include({ finishReason: 'tool_calls' });
        });
    });

    it('is not confused with a server that crashes', async () => {
      ollama.answer = lines(zero, {
        error: 'an error was encountered while running the model: unexpected EOF',
      });
      expect(await errorOf(run())).to.include({ name: 'UpstreamError' });
      expect(upstream.health.report.state).to.equal('degraded');
    });
  });

  describe('names a missing capability', () => {
    it('before it sends the request, if the server has reported it', async () => {
      ollama.capabilities = ['completion'];
      for (const prepare of [() => undefined, serveLlama]) {
        await prepare();
        expect((await errorOf(run({ tools: TOOLS }))).message).to.include('does not support tools');
        expect((await errorOf(run({}, {}, IMAGE))).message).to.include('does not support images');
      }
      expect([ollama.prompts, server.requests]).to.deep.equal([[], []]);
    });

    it("from the server's error", async () => {
      await serve({ owned_by: 'vllm' });
      for (const [message, cause] of [
        ['acme/m is not a multimodal model', 'does not support images'],
        [
          '"auto" tool choice requires --enable-auto-tool-choice and --tool-call-parser to be set',
          'tool calls turned off',
        ],
      ]) {
        server.script = reply(400, { error: { message } });
        expect((await errorOf(run())).message).to.include(cause);
      }
      expect(upstream.health.report.state).to.equal('up');
    });
  });

  describe('drops a reasoning effort', () => {
    it('that a model on Ollama cannot use, and maps the others', async () => {
      await run({ reasoning_effort: 'low' });
      ollama.capabilities = ['completion', 'thinking'];
      for (const effort of ['minimal', 'xhigh', 'none', 'new']) await run({ reasoning_effort: effort });
      expect(ollama.prompts.map(({ body }) => body.think)).to.deep.equal([
        undefined,
        'low',
        'high',
        false,
        undefined,
      ]);
    });

    it("that llama.cpp's template rejects", async () => {
      await serveLlama();
      const refusal = reply(
        400,
        llamaError('reasoning_effort "xhigh" is not supported by the chat template', 400),
      );
      server.script = (response, request) =>
        (request.body.reasoning_effort ? refusal : answer('ok'))(response, request);
      expect((await run({ reasoning_effort: 'xhigh' })).output).to.include({ text: 'ok' });
    });
  });

  describe('on a llama.cpp whose slots share one context', () => {
    const FULL = llamaError('Context size has been exceeded.');

    it('runs jobs together only while they fit', async () => {
      await serveLlama();
      const held: (() => unknown)[] = [];
      server.script = (...call) => held.push(() => answer('ok')(...call));
      const jobs = [1_200, 500, 1_200].map((maxTokens) => run({}, { maxTokens }));
      await until(() => held.length === 2);
      await upstream.probe();
      expect(held).to.have.length(2);
      server.script = answer('ok');
      for (const release of held) release();
      await Promise.all(jobs);
    });

    it('repeats a stopped job, or ends it as cut if its client has a part', async () => {
      await serveLlama();
      const stop: Script = (response) => {
        server.script = answer('whole');
        response.write(events(delta({ content: 'part' })), () =>
          setTimeout(() => response.end(events(FULL)), 20),
        );
      };
      server.script = stop;
      expect((await run()).output).to.include({ text: 'whole', finishReason: 'stop' });
      server.script = stop;
      expect((await run({}, { onText: () => undefined })).output).to.include({
        text: 'part',
        finishReason: 'length',
      });
      expect(upstream.health.report.state).to.equal('up');
    });
  });

  it('R6.1-7: keeps callers apart in the caches for embeddings', async () => {
    const embed = (cachePartition: string) =>
      upstream.run({
        model: 'm',
        task: { kind: 'embed', inputs: [cachePartition] },
        maxTokens: 0,
        cachePartition,
      });
    server.script = (response, request) =>
      reply(200, { data: request.body.input.map(() => ({ embedding: [1] })), usage: { prompt_tokens: 1 } })(
        response,
        request,
      );
    await serveLlama({ total_slots: 2 }, { type: 'embedding' });
    await Promise.all(['ann', 'ann', 'bob'].map(embed));
    expect(server.requests.splice(0).map(({ body }) => body.input.join(''))).to.deep.equal([
      '..',
      'ann',
      'ann',
      '..',
      'bob',
    ]);
    await serve({ owned_by: 'vllm' }, {}, { type: 'embedding' });
    await Promise.all(['ann', 'bob'].map(embed));
    expect(new Set(server.requests.map(({ body }) => body.cache_salt)).size).to.equal(2);
  });
});
