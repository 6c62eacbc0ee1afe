/** Measures a language model by batch size and prompt length, and writes a table for `watershed profile`. */
import { appendFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import { Accelerator } from '../../live/devices/accelerator.ts';
import { median } from '../../core/kernel/quantile.ts';
import type { BenchmarkResults } from '../main.ts';
import { findModel, MODEL, type Settings } from './cluster.ts';

const MAX_TOKENS = 12;
const HEADER = 'model,hardware,prompt_size,batch_size,token_size,prompt_time,token_time,e2e_time\n';

/** Batches are measured with the first prompt length, and the other lengths with a single request. */
export async function measureTimings(settings: Settings): Promise<BenchmarkResults> {
  const { provider, threads, rounds, languageModel } = settings;
  const { file, batches, prompts } = settings.timings;
  const model = await findModel(languageModel).catch((error: Error) => error);
  if (model instanceof Error)
    return { timings: `not measured: ${model.message}; pass --language-model FOLDER` };
  const models = [{ name: MODEL, ...model }];
  const accelerator = await Accelerator.create({ models, provider, cpuThreads: threads });
  const labels = [basename(languageModel).replace(/[^\w.-]/g, '-'), `${provider}-${threads}-threads`];
  const cases = [
    ...batches.map((batch) => [batch, prompts[0]]),
    ...prompts.slice(1).map((words) => [1, words]),
  ];
  try {
    await runBatch(accelerator, 1, prompts[0]);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, HEADER);
    for (let round = 1; round <= rounds; round++)
      for (const [batch, words] of cases) {
        console.error(`timings: round ${round} of ${rounds}, batch ${batch}, prompt ${words}`);
        appendFileSync(file, `${[...labels, ...(await runBatch(accelerator, batch, words))].join()}\n`);
      }
  } finally {
    await accelerator.close();
  }
  return { timings: { rows: rounds * cases.length, file } };
}

/** Starts `batch` requests at once, and returns the cells from `prompt_size` on. Times are medians over the requests. */
async function runBatch(
  accelerator: Accelerator,
  batch: number,
  words: number,
): Promise<(number | string)[]> {
  // The word is one token in common vocabularies, and models go on repeating it instead of ending the answer.
  const task = {
    kind: 'complete',
    prompt: ' the'.repeat(words),
    sampling: { temperature: 0 },
    upstream: {},
  } as const;
  const startMs = performance.now();
  const runs = await Promise.all(
    Array.from({ length: batch }, async () => {
      let firstMs = NaN;
      const onText = (): void => void (firstMs ||= performance.now() - startMs);
      const result = await accelerator.run({ model: MODEL, task, maxTokens: MAX_TOKENS, onText });
      const endMs = performance.now() - startMs;
      if (result.generatedTokens < 2 || Number.isNaN(firstMs))
        throw new Error('the model ended its answer at once, so its time per token cannot be measured');
      return { ...result, firstMs, tokenMs: (endMs - firstMs) / (result.generatedTokens - 1), endMs };
    }),
  );
  const times = (['firstMs', 'tokenMs', 'endMs'] as const).map((key) => median(runs.map((run) => run[key])));
  return [runs[0].promptTokens, batch, runs[0].generatedTokens, ...times.map((ms) => ms.toFixed(4))];
}
