import { expect } from 'chai';
import { Accelerator } from '../../../live/devices/accelerator.ts';
import { InvalidRequest, type InferenceJob, type Sampling, type Task } from '../../../live/inference/task.ts';
import { EXPECTED_CHAT, LONG_PROMPT, TINY_CHAT } from './tiny-models.ts';
import { chat, complete, failureOf, generate, resultOf, useVariants } from './tiny-models.ts';

describe('text generation', () => {
  const variant = useVariants();
  const [hello] = EXPECTED_CHAT.chat;
  let accelerator: Accelerator;
  const run = (task: Task, job: Partial<InferenceJob> = {}) => generate(accelerator, 'chat', task, job);

  before(async () => {
    accelerator = await Accelerator.create({ models: [{ name: 'chat', path: TINY_CHAT }], provider: 'cpu' });
  });
  after(() => accelerator.close());

  it('describes the model', () => {
    expect(accelerator.describe('chat')).to.deep.equal({
      task: 'generation',
      contextTokens: 4096,
      hasChatTemplate: true,
      pooling: null,
      notes: [],
    });
  });

  it('equals PyTorch for concurrent chats and completions', async () => {
    const cases = [...EXPECTED_CHAT.chat, ...EXPECTED_CHAT.complete];
    expect(cases.map((one) => one.finishReason)).to.include.members(['stop', 'length']);
    await Promise.all(
      cases.map(async (expected) => {
        const pieces: string[] = [];
        const task = 'messages' in expected ? chat(expected.messages) : complete(expected.prompt);
        expect(await run(task, { onText: (text) => pieces.push(text) })).to.include(resultOf(expected));
        expect(pieces.join('')).to.equal(expected.text);
      }),
    );
  });

  it('answers plain text as a user message', async () => {
    expect(await run({ kind: 'text', text: hello.messages[0].content })).to.include(resultOf(hello));
  });

  it('ends before a stop sequence, and streams none of it', async () => {
    const stop = hello.text.slice(20, 32);
    let streamed = '';
    const result = await run(chat(hello.messages, { stop: ['never', stop] }), {
      onText: (t) => (streamed += t),
    });
    expect(result).to.include({ text: hello.text.slice(0, 20), finishReason: 'stop' });
    expect(streamed).to.equal(result.text);
    const unfinished = `${hello.text.slice(-5)} and more`;
    expect(await run(chat(hello.messages, { stop: [unfinished] }))).to.include(resultOf(hello));
  });

  it('samples reproducibly from a seed', async () => {
    const sample = async (sampling: Sampling) => (await run(chat(hello.messages, sampling))).text;
    const first = await sample({ temperature: 1, seed: 7 });
    expect(first).not.to.equal(hello.text);
    expect(await sample({ temperature: 1, seed: 7 })).to.equal(first);
    expect(await sample({ temperature: 1, seed: 8 })).not.to.equal(first);
    expect(await sample({ temperature: 1 })).not.to.equal(await sample({ temperature: 1 }));
    expect(await sample({ temperature: 1, topP: 0 })).to.equal(hello.text);
  });

  it('takes defaults, end tokens and the context from the configuration', async () => {
    const path = variant(TINY_CHAT, {
      'generation_config.json': { do_sample: true, temperature: 5, eos_token_id: [2, hello.generatedIds[3]] },
      'config.json': { max_position_embeddings: 40 },
      'chat_template.jinja': null,
    });
    await accelerator.load({ name: 'other', path });
    const other = (task: Task) => generate(accelerator, 'other', task, { maxTokens: 0 });
    const [expected] = EXPECTED_CHAT.complete;
    const sampled = await other(complete(expected.prompt, { seed: 1 }));
    expect(sampled.text.slice(0, 20)).not.to.equal(expected.text.slice(0, 20));
    const continued = await other({ kind: 'text', text: expected.prompt });
    expect(continued.text.startsWith(expected.text)).to.equal(true);
    expect(continued.promptTokens + continued.generatedTokens).to.equal(40);
    expect((await failureOf(other(chat('Hello')))).message).to.include('no chat template');
    await accelerator.unload('other');

    const ends = { eos_token_id: [2, hello.generatedIds[3]] };
    await accelerator.load({ name: 'other', path: variant(TINY_CHAT, { 'generation_config.json': ends }) });
    expect(await other(chat(hello.messages))).to.include({ generatedTokens: 4, finishReason: 'stop' });
  });

  it("streams each token's probability, which sampling settings do not change", async () => {
    const streamed: unknown[] = [];
    const { logprobs = [] } = await run(chat(hello.messages, { logprobs: 20 }), {
      onText: (_text, details) => streamed.push(...details!.logprobs!),
    });
    expect(streamed).to.deep.equal(logprobs);
    expect(Buffer.from(logprobs.flatMap(({ bytes }) => bytes ?? [])).toString()).to.equal(hello.text);
    for (const { top_logprobs: top, ...chosen } of logprobs) {
      expect(top)
        .to.have.lengthOf(20)
        .and.deep.equal(top.toSorted((a, b) => b.logprob - a.logprob));
      expect(top[0]).to.deep.equal(chosen);
    }
    const sampled = await run(chat(hello.messages, { logprobs: 3, temperature: 2, seed: 1 }));
    expect(sampled.logprobs![0].top_logprobs).to.deep.equal(logprobs[0].top_logprobs.slice(0, 3));
    const stop = [logprobs[5].token + logprobs[6].token];
    expect((await run(chat(hello.messages, { logprobs: 0, stop }))).logprobs).to.deep.equal(
      logprobs.slice(0, 5).map((one) => ({ ...one, top_logprobs: [] })),
    );
  });

  it('keeps within a budget', async () => {
    const budgetTokens = hello.promptIds.length + 3;
    const result = await run(chat(hello.messages), { budgetTokens });
    expect(result).to.include({ generatedTokens: 3, finishReason: 'length' });
    expect((await failureOf(run(chat(hello.messages), { budgetTokens: 5 }))).code).to.equal('over_budget');
  });

  it('ignores a reasoning effort', async () => {
    const task = complete('a', { temperature: 0 });
    const { text } = await run({ ...task, upstream: { reasoning_effort: 'low' } } as Task);
    expect(text)
      .to.equal((await run(task)).text)
      .and.not.equal('');
  });

  it("rejects the client's errors without quoting the request", async () => {
    const cases: [Task, string][] = [
      [chat('secret '.repeat(5_000)), 'context_length_exceeded'],
      [complete('secret '.repeat(500_000)), 'context_length_exceeded'],
      [complete(''), 'invalid_value'],
      [chat('secret', { logprobs: 21 }), 'invalid_value'],
      [chat([{ role: 'user', content: '', parts: [] }]), 'unsupported_parameter'],
      [chat([]), 'invalid_value'],
      [chat('secret', { temperature: NaN }), 'invalid_value'],
      [chat('secret', { topP: 2 }), 'invalid_value'],
      [chat([{ role: 'tool', content: 'secret' }]), 'unsupported_parameter'],
      [
        { kind: 'complete', prompt: 'secret', sampling: {}, upstream: { tools: [] } },
        'unsupported_parameter',
      ],
      [{ kind: 'embed', inputs: ['secret'] }, 'invalid_value'],
    ];
    for (const [task, code] of cases) {
      const error = await failureOf(run(task));
      expect(error).to.be.instanceOf(InvalidRequest).and.include({ code });
      expect(error.message)
        .to.match(/^[ -~]{1,160}$/)
        .and.not.include('secret');
    }
  });

  it('lets a short job overtake a long one, and cancels the long one with its output so far', async () => {
    const controller = new AbortController();
    let streamed = '';
    const { signal } = controller;
    const long = run(chat(LONG_PROMPT), { maxTokens: 0, signal, onText: (text) => (streamed += text) });
    expect(await run(chat(hello.messages))).to.include(resultOf(hello));
    controller.abort();
    const result = await long;
    expect(result).to.include({ finishReason: 'cancelled', text: streamed });
    expect(result.generatedTokens).to.be.within(28, 2_000);
    await run(chat(hello.messages));
    expect(streamed).to.equal(result.text);
    expect(await run(chat('Hello'), { signal })).to.include({ finishReason: 'cancelled', promptTokens: 0 });
  });

  it('cancels during a long prefill', async () => {
    const controller = new AbortController();
    const long = run(complete('~'.repeat(4_000)), { signal: controller.signal });
    await run(chat('Hello'), { maxTokens: 2 });
    controller.abort();
    const result = await long;
    expect(result).to.include({ finishReason: 'cancelled', generatedTokens: 0 });
    expect(result.promptTokens).to.be.within(64, 3_999);
  });

  it('fails only the job whose listener throws', async () => {
    const onText = () => {
      throw new Error('listener');
    };
    expect((await failureOf(run(chat('Hello'), { onText }))).message).to.equal('listener');
  });

  it('finishes running jobs before it unloads their model', async () => {
    const running = run(chat(hello.messages));
    await accelerator.unload('chat');
    expect(await running).to.include(resultOf(hello));
    expect((await failureOf(run(chat('Hello')))).code).to.equal('UNKNOWN_MODEL');
  });
});
