/** Completes two prompts together on webgpu, twice, for runtime.real.ts. Reports where each run found its KV cache. */
import '../../live/base/no-telemetry.ts';
import type { Tensor } from 'onnxruntime-node';
import { DEFAULT_TOKENIZER_LIMITS } from '../../live/inference/isolated-tokenizer.ts';
import { loadFolder } from '../../live/inference/load-folder.ts';
import { TransformerGraph } from '../../live/inference/transformer-graph.ts';
import { EXPECTED_CHAT, complete } from '../live/inference/tiny-models.ts';

const runs: string[] = [];
const tensors: Tensor[] = [];
const { run } = TransformerGraph.prototype;
TransformerGraph.prototype.run = async function (rows, padding, cache, names) {
  if (cache.length > 0) runs.push(`${rows.length} ${cache[0].location}`);
  const outputs = await run.call(this, rows, padding, cache, names);
  tensors.push(...Object.values(outputs));
  return outputs;
};

const settings = { cpuThreads: 1, tokenizerLimits: DEFAULT_TOKENIZER_LIMITS, promptCacheBytes: 1e8 };
const model = await loadFolder(process.argv[2], undefined, { ...settings, provider: 'webgpu' });

async function runTurn(): Promise<{ text: string; cachedTokens: number }[]> {
  const started = [];
  for (const { prompt } of EXPECTED_CHAT.complete.slice(0, 2)) {
    const job = model.run({ task: complete(prompt), maxTokens: 5, cachePartition: prompt });
    started.push({ job, cachedTokens: (await job.next()).value?.cachedTokens ?? 0 });
  }
  runs.length = 0;
  return Promise.all(
    started.map(async ({ job, cachedTokens }) => {
      let text = '';
      for await (const progress of job) text += progress.text ?? '';
      return { text, cachedTokens };
    }),
  );
}

const turns = [await runTurn(), await runTurn()];
const liveBuffers = tensors.filter(({ location }) => location === 'gpu-buffer').length;
await model.release();
console.log(JSON.stringify({ turns, runs, liveBuffers }));
