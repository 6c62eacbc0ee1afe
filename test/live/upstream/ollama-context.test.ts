import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import {
  checkUpstream,
  describeAbilities,
  listUpstreamNotes,
  reportUpstream,
} from '../../../live/ops/upstream-status.ts';
import { readUpstreams } from '../../../live/upstream/config.ts';
import { CHOICES_FILE } from '../../../live/upstream/context-choices.ts';
import { shareModels } from '../../../live/upstream/shared-model.ts';
import { Upstream } from '../../../live/upstream/upstream.ts';
import { makeFolder, removeFolder } from '../support/pilot.ts';
import { BYTES_PER_TOKEN, FakeOllama, WEIGHT_BYTES } from './fake-ollama.ts';

const bytesFor = (tokens: number) => WEIGHT_BYTES + tokens * BYTES_PER_TOKEN;
const TOOLS = [{ type: 'function', function: { name: 'shell' } }];

describe("Ollama's context", () => {
  let ollama: FakeOllama, upstream: Upstream, folder: string;

  async function startNode(fields: object = {}): Promise<number | undefined> {
    upstream?.close();
    const [entry] = readUpstreams([{ model: 'm', url: ollama.server.url, ...fields }]);
    upstream = new Upstream(entry, {}, shareModels([entry], folder)[0]);
    await upstream.probe();
    return upstream.abilities.contextTokens;
  }
  const ask = (messages: object[], fields = {}, signal?: AbortSignal) =>
    upstream.run({
      model: 'm',
      task: { kind: 'chat', messages, sampling: {}, upstream: fields } as never,
      maxTokens: 0,
      ...(signal && { signal }),
    });
  const message = (role: string, length: number) => ({ role, content: 'x'.repeat(length) });

  beforeEach(async () => {
    folder = makeFolder();
    ollama = await FakeOllama.start();
  });

  afterEach(async () => {
    upstream.close();
    await ollama.server.stop();
    removeFolder(folder);
  });

  const hugeCache = {
    'general.architecture': 'llama',
    'llama.block_count': 2 ** 20,
    'llama.attention.head_count': 1,
    'llama.embedding_length': 4_096,
  };
  const cases: [string, Partial<FakeOllama>, number, number[]][] = [
    ['is raised for coding agents', {}, 32_768, [4_096, 32_768]],
    ["stops at the model's own", { modelContext: 8_192 }, 8_192, [4_096, 8_192]],
    ['is never lowered', { serverContext: 65_536 }, 65_536, [65_536]],
    ['stays on the GPU', { gpuBytes: bytesFor(20_000) }, 16_384, [4_096, 32_768, 16_384]],
    ['stays if the GPU is full', { gpuBytes: WEIGHT_BYTES / 2 }, 4_096, [4_096]],
    [
      'returns to the default if nothing fits',
      { gpuBytes: bytesFor(5_000) },
      4_096,
      [4_096, 32_768, 16_384, 8_192, 4_096],
    ],
    [
      'is halved if the server refuses it',
      { memoryBytes: bytesFor(20_000) },
      16_384,
      [4_096, 32_768, 16_384],
    ],
    ['is not even tried if it would fill the main memory', { info: hugeCache }, 4_096, [4_096]],
  ];
  for (const [title, machine, expected, loads] of cases)
    it(title, async () => {
      Object.assign(ollama, machine);
      expect(await startNode()).to.equal(expected);
      await ask([message('user', expected - 100)]);
      expect(ollama.loads).to.deep.equal(loads);
    });

  it('is the one that the operator states', async () => {
    expect(await startNode({ context: 2_048 })).to.equal(2_048);
    expect(await startNode({ context: 500_000 })).to.equal(ollama.modelContext);
    expect(ollama.loads).to.deep.equal([2_048, ollama.modelContext]);
  });

  it('is the one that an entry states, although another entry for the model states none', async () => {
    const { url } = ollama.server;
    const entries = readUpstreams([
      { model: 'm', url },
      { model: 'n', upstreamModel: 'm', url, context: 65_536 },
    ]);
    upstream = new Upstream(entries[1], {}, shareModels(entries)[1]);
    await upstream.probe();
    expect(upstream.abilities.contextTokens).to.equal(65_536);
  });

  it('causes no load after a job that was stopped before its first token', async () => {
    await startNode();
    const controller = new AbortController();
    ollama.answer = () => controller.abort();
    await ask([message('user', 1)], {}, controller.signal);
    ollama.answer = undefined;
    await upstream.probe();
    await ask([message('user', 1)]);
    expect(ollama.loads).to.deep.equal([4_096, 32_768]);
  });

  it('is remembered, and chosen again if the file is damaged', async () => {
    ollama.gpuBytes = bytesFor(20_000);
    await startNode();
    ollama.loads.length = 0;
    ollama.gpuBytes = Infinity;
    expect(await startNode()).to.equal(16_384);
    expect(ollama.loads).to.deep.equal([]);
    ollama.restart();
    expect(await startNode()).to.equal(16_384);
    writeFileSync(join(folder, CHOICES_FILE), '{"m');
    expect(await startNode()).to.equal(32_768);
  });

  it('follows a server that restarts with a larger one', async () => {
    await startNode();
    ollama.serverContext = 65_536;
    ollama.restart();
    await ask([message('user', 50_000)]);
    expect(upstream.abilities.contextTokens).to.equal(65_536);
  });

  for (const sign of ['was down', 'reports it'])
    it(`follows an idle server that has a larger one and ${sign}`, async () => {
      const { onProbe } = ollama.server;
      await startNode();
      // Ollama unloads an idle model when it expires.
      ollama.keepAliveMs = 0;
      await upstream.probe();
      ollama.restart();
      await upstream.probe();
      ollama.serverContext = 65_536;
      if (sign === 'reports it') ollama.statedContext = 65_536;
      else ollama.server.onProbe = (response) => response.writeHead(502).end();
      await upstream.probe();
      ollama.server.onProbe = onProbe;
      await upstream.probe();
      expect(upstream.abilities.contextTokens).to.equal(65_536);
    });

  it('is stated to the member and to the operator when it is too small', async () => {
    ollama.gpuBytes = WEIGHT_BYTES / 2;
    await startNode();
    const [note] = listUpstreamNotes([upstream]);
    expect(note.message).to.include('4,096 tokens').and.include('32,768');
    const error = await ask([message('user', 5_000)]).catch((thrown) => thrown);
    expect(error).to.include({ code: 'context_length_exceeded' });
    expect(error.message).to.match(/input of 50\d\d tokens.* 4096 tokens/);
    const report = reportUpstream(upstream);
    expect(describeAbilities(report)[0]).to.equal(
      'Context: 4,096 tokens, exceeded by 1 request in the last hour',
    );
    const [problem] = checkUpstream(report);
    expect(problem.message).to.include('4,096 tokens');
    expect(problem.remedy).to.include('memory');
    expect(report.state).to.equal('up');
  });

  it('asks an agent to compact its conversation only if that can help', async () => {
    await startNode({ context: 4_096 });
    const errorOf = (...messages: object[]) => ask(messages, { tools: TOOLS }).catch((thrown) => thrown);
    const history = [message('user', 1), message('assistant', 5_000), message('user', 1)];
    expect(await errorOf(message('system', 100), ...history)).to.include({ code: 'context_length_exceeded' });
    const error = await errorOf(message('system', 30_000), ...history);
    expect(error).to.include({ code: 'invalid_value' });
    expect(error.message).to.include('4096 tokens').and.include('about 8000').and.have.length.at.most(200);
  });
});
