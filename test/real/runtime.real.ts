/** Runs real weights from the hub, and the webgpu provider on SwiftShader, which is a Vulkan driver for the CPU. */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect } from 'chai';
import type { Provider } from '../../live/devices/accelerator.ts';
import { encodeModel, type GraphNode } from '../../live/models/onnx-writer.ts';
import type { Task } from '../../live/inference/task.ts';
import type { ModelLocation } from '../../live/models/archive.ts';
import { HubUnavailable } from '../../live/models/hub-client.ts';
import { fetchHubModel } from '../../live/models/hub-model.ts';
import { EXPECTED_CHAT, EXPECTED_EMBED, TINY_CHAT, TINY_EMBED } from '../live/inference/tiny-models.ts';
import {
  chat,
  graphVariant,
  largestDifference,
  readJson,
  useVariants,
} from '../live/inference/tiny-models.ts';
import { itLong } from '../support/long.ts';

const HERE = fileURLToPath(new URL('.', import.meta.url));
/** Debian's chromium-common installs SwiftShader and a Vulkan loader here. */
const VULKAN = '/usr/lib/chromium';
const DRIVER = join(VULKAN, 'vk_swiftshader_icd.json');
const HAS_SWIFTSHADER = process.arch === 'x64' && existsSync(DRIVER);

async function run(provider: Provider, location: ModelLocation, tasks: Task[], maxTokens = 0) {
  const job = JSON.stringify({ provider, model: { name: 'model', ...location }, tasks, maxTokens });
  return runProgram('runtime-job.ts', job);
}

async function runProgram(program: string, argument: string) {
  const env = { ...process.env, LD_LIBRARY_PATH: VULKAN, VK_DRIVER_FILES: DRIVER, VK_ICD_FILENAMES: DRIVER };
  const argv = ['--import', import.meta.resolve('tsx/esm'), join(HERE, program), argument];
  return JSON.parse((await promisify(execFile)(process.execPath, argv, { env })).stdout);
}

async function expectVectors(
  provider: Provider,
  location: ModelLocation,
  expected: Omit<typeof EXPECTED_EMBED, 'unnormalised'>,
) {
  const { error, notes, results } = await run(provider, location, [
    { kind: 'embed', inputs: expected.texts },
  ]);
  expect(error).to.equal(undefined);
  expect(results[0]).to.include({ provider, promptTokens: expected.tokens.reduce((a, b) => a + b) });
  const difference = largestDifference(results[0].output.vectors, expected.vectors);
  console.log(`      largest difference: ${difference.toExponential(1)}. ${notes.join(' ')}`);
  expect(difference).to.be.below(1e-5);
  return notes;
}

describe('MiniLM from the hub', function () {
  this.timeout(300_000);
  for (const provider of ['cpu', 'webgpu'] as const) {
    (provider === 'cpu' ? it : itLong)(`equals sentence-transformers on ${provider}`, async function () {
      if (provider === 'webgpu' && !HAS_SWIFTSHADER) this.skip();
      const location = await fetchHubModel('hf:Xenova/all-MiniLM-L6-v2').catch((error: unknown) => {
        if (error instanceof HubUnavailable) this.skip();
        throw error;
      });
      await expectVectors(provider, location, readJson(HERE, 'minilm.expected.json'));
    });
  }
});

describe('webgpu on SwiftShader', function () {
  this.timeout(300_000);
  if (!HAS_SWIFTSHADER) {
    it('needs the driver', function () {
      this.skip();
    });
    return;
  }
  const variant = useVariants();

  it('embeds as PyTorch does, and reports the operators on the CPU', async () => {
    const notes = await expectVectors('webgpu', { path: TINY_EMBED }, EXPECTED_EMBED);
    expect(notes.join()).to.match(/\d+ of \d+ operators run on the CPU: .*Unsqueeze/);
  });

  for (const [form, test] of Object.entries({ plain: itLong, fused: it })) {
    test(`generates as PyTorch does with ${form} attention`, async () => {
      const path =
        form === 'plain' ? TINY_CHAT : variant(TINY_CHAT, { 'onnx/model.onnx': graphVariant(form) });
      const cases = [0, 2].map((index) => EXPECTED_CHAT.chat[index]);
      const tasks = cases.map(({ messages }) => chat(messages));
      const { error, notes, results } = await run('webgpu', { path }, tasks, 6);
      expect(error).to.equal(undefined);
      console.log(`      ${notes.join(' ')}`);
      cases.forEach(({ text }, i) => {
        expect(results[i]).to.include({ provider: 'webgpu', generatedTokens: 6 });
        expect(results[i].output.text).to.equal(text.slice(0, Math.max(6, results[i].output.text.length)));
      });
    });

    test(`keeps the KV cache on the device, reuses prompts and frees every buffer with ${form} attention`, async () => {
      const path =
        form === 'plain' ? TINY_CHAT : variant(TINY_CHAT, { 'onnx/model.onnx': graphVariant(form) });
      const { turns, runs, liveBuffers } = await runProgram('device-cache-job.ts', path);
      // The cached prompts are uploaded once, as a batch of two rows.
      expect(runs.slice(0, 4)).to.deep.equal(['2 cpu', ...Array(3).fill('2 gpu-buffer')]);
      for (const [turn, results] of turns.entries())
        for (const [i, { text, cachedTokens }] of results.entries()) {
          const expected = EXPECTED_CHAT.complete[i];
          expect(text).to.equal(expected.text.slice(0, Math.max(4, text.length)));
          expect(cachedTokens).to.equal(turn * (expected.promptIds.length - 1));
        }
      expect(liveBuffers).to.equal(0);
    });
  }

  for (const family of ['llama', 'qwen3', 'phi3', 'gemma2'])
    (family === 'qwen3' ? it : itLong)(`equals onnxruntime-genai with the builder's ${family}`, async () => {
      const notes = (await runProgram('builder-job.ts', family)).join(' ');
      expect(notes.includes('The CPU cannot run this graph')).to.equal(family === 'qwen3');
      // SwiftShader is wrong for long pieces, and the check without the CPU must notice that too.
      if (family === 'qwen3') expect(notes).to.include('16 tokens at a time');
    });

  const node = (operator: string, inputs: string[], outputs: string[], attributes = {}): GraphNode => ({
    name: operator,
    operator,
    inputs,
    outputs,
    attributes,
  });
  function runNodes(provider: Provider, nodes: GraphNode[]) {
    const graph = encodeModel({
      name: 'test',
      description: '',
      inputs: [{ name: 'features', shape: [1, 512] }],
      outputs: [{ name: 'output', shape: [1, 'width'] }],
      initializers: [],
      nodes: [...nodes, node('Tanh', ['x'], ['output'])],
    });
    const path = join(variant(TINY_EMBED, { 'graph.onnx': graph }), 'graph.onnx');
    return run(provider, { path }, [{ kind: 'text', text: 'a' }]);
  }

  it('refuses a model whose matrix products would run on the CPU', async () => {
    const { error } = await runNodes('webgpu', [
      node('DynamicQuantizeLinear', ['features'], ['row', 'scale', 'zero']),
      node('Transpose', ['row'], ['column']),
      node('MatMulInteger', ['row', 'column'], ['product']),
      node('Cast', ['product'], ['x'], { to: { type: 'int', value: 1 } }),
    ]);
    expect(error).to.match(/^MODEL_REFUSED: .*to the CPU \(1 MatMulInteger\).*cpu provider/);
  });

  it("refuses a model whose output differs from the CPU's", async () => {
    // The sine of a huge number is far less accurate in a shader.
    const { error } = await runNodes('webgpu', [
      node('Constant', [], ['factor'], { value_float: { type: 'float', value: 1e12 } }),
      node('Mul', ['features', 'factor'], ['huge']),
      node('Sin', ['huge'], ['x']),
    ]);
    expect(error).to.match(/^MODEL_REFUSED: .*differs from the CPU's by/);
  });
});
