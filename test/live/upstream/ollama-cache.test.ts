import { expect } from 'chai';
import fc from 'fast-check';
import type { Task } from '../../../live/inference/task.ts';
import { readUpstreams } from '../../../live/upstream/config.ts';
import { shareModels } from '../../../live/upstream/shared-model.ts';
import { Upstream } from '../../../live/upstream/upstream.ts';
import { testSeed } from '../../support/seeds.ts';
import { FakeOllama, TEMPLATES } from './fake-ollama.ts';

/** Every private text starts with this, so a cached prefix that reaches any of them contains it. */
const SECRET = '§';
const secret = (role: 'system' | 'user' | 'assistant') => ({ role, content: `${SECRET} of the ${role}` });
const TOOLS = [{ type: 'function', function: { name: 'f', description: `${SECRET} of a tool` } }];
const chat = (messages: ReturnType<typeof secret>[], upstream = {}, sampling = {}): Task => ({
  kind: 'chat',
  messages,
  sampling,
  upstream,
});
const TURNS = [secret('user'), secret('assistant'), secret('user')];
const COMPLETION: Task = { kind: 'complete', prompt: `${SECRET} of a prompt`, sampling: {}, upstream: {} };
const TASKS = [
  chat([secret('user')]),
  chat(TURNS),
  chat([secret('system'), ...TURNS]),
  chat([secret('system'), secret('user')], { tools: TOOLS }),
  chat(TURNS, {}, { seed: 1 }),
  COMPLETION,
];

describe("R6.1-7: Ollama's prompt cache", () => {
  let ollama: FakeOllama, upstream: Upstream;

  function configure(fields: object = {}): void {
    upstream?.close();
    upstream = new Upstream(readUpstreams([{ model: 'm', url: ollama.server.url, ...fields }])[0]);
  }
  async function send(caller: string | undefined, task: Task) {
    await upstream.run({ model: 'm', task, maxTokens: 0, ...(caller && { cachePartition: caller }) });
    return ollama.prompts.at(-1)!;
  }

  beforeEach(async () => {
    ollama = await FakeOllama.start();
    configure();
  });

  afterEach(async () => {
    upstream.close();
    await ollama.server.stop();
  });

  for (const [name, template] of Object.entries(TEMPLATES))
    it(`gives no caller another's text, with a template that has ${name}`, async () => {
      ollama.template = template;
      let callers = 0;
      const batches = fc.array(fc.constantFrom(...TASKS), { minLength: 2, maxLength: 4 });
      const property = fc.asyncProperty(batches, async (tasks) => {
        await Promise.all([...tasks, ...tasks].map((task) => send(`caller ${callers++}`, task)));
        for (const { cached } of ollama.prompts.splice(0)) expect(cached).not.to.include(SECRET);
      });
      await fc.assert(property, { seed: testSeed(1), numRuns: 6 });
    });

  it("reuses a caller's own prompts without a reload, but not those that read pods", async () => {
    for (const task of TASKS) {
      await send('ann', task);
      const { text, cached } = await send('ann', task);
      expect(cached).to.equal(text);
      await send('bob', TASKS[0]);
    }
    expect(ollama.loads).to.deep.equal([4_096, 32_768]);
    for (const task of [...TASKS, ...TASKS])
      expect((await send(undefined, task)).cached).not.to.include(SECRET);
  });

  it('is emptied with one load, also while probes run', async () => {
    await send('ann', COMPLETION);
    const probes = setInterval(() => void upstream.probe(), 1);
    for (const caller of ['bob', 'ann', 'bob']) await send(caller, COMPLETION);
    clearInterval(probes);
    await upstream.probe();
    expect(ollama.loads).to.deep.equal([4_096, ...Array(4).fill(32_768)]);
  });

  it('sends a completion, and a chat with a seed, unchanged', async () => {
    for (const caller of ['ann', 'bob']) {
      expect((await send(caller, COMPLETION)).text).to.equal(COMPLETION.prompt);
      expect((await send(caller, chat(TURNS, {}, { seed: 1 }))).body.messages).to.deep.equal(TURNS);
    }
  });

  it("keeps the model's system prompt, whether the Modelfile or the template has it", async () => {
    ollama.template = TEMPLATES['default system prompt'];
    expect((await send('ann', chat(TURNS))).text).to.include('You are Otter.');
    ollama.system = 'Answer in French.';
    configure();
    const { text, body } = await send('ann', chat(TURNS));
    expect(text).to.include('Answer in French.');
    expect(body.messages.slice(1)).to.deep.equal(TURNS);
    expect((await send('ann', chat([secret('system'), ...TURNS]))).text).not.to.include('French');
  });

  for (const second of [{ upstreamModel: 'm:latest', context: 2_048 }, { upstreamModel: 'copy' }])
    it(`is not shared through a second entry for ${second.upstreamModel}, which causes no load either`, async () => {
      const { url } = ollama.server;
      const entries = readUpstreams([
        { model: 'm', url },
        { model: 'n', url: url.replace('/v1', ''), ...second },
      ]);
      const shared = shareModels(entries);
      const both = entries.map((entry, i) => new Upstream(entry, {}, shared[i]));
      const sendTo = (i: number, caller: string, task: Task) => {
        upstream = both[i];
        return send(caller, task);
      };
      for (const one of both) await one.probe();
      ollama.loads.length = 0;
      for (const i of [0, 1, 0]) await sendTo(i, 'ann', COMPLETION);
      expect(ollama.loads).to.deep.equal([]);
      await sendTo(1, 'bob', { ...COMPLETION, prompt: 'other' });
      await sendTo(0, 'ann', COMPLETION);
      expect((await sendTo(1, 'bob', COMPLETION)).cached).to.equal('');
      both[0].close();
    });

  it('is shared, and prompts are unchanged, if the operator allows it', async () => {
    configure({ reusePrefix: true });
    await send('ann', chat(TURNS));
    const { text, cached, body } = await send('bob', chat(TURNS));
    expect([cached, body.messages]).to.deep.equal([text, TURNS]);
  });
});
