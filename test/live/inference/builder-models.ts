/** Exports of onnxruntime-genai's builder, and the comparison with that runtime's stored answers. */
import { join } from 'node:path';
import { expect } from 'chai';
import '../../../live/base/no-telemetry.ts';
import { DEFAULT_TOKENIZER_LIMITS } from '../../../live/inference/isolated-tokenizer.ts';
import type { LanguageModel } from '../../../live/inference/language-model.ts';
import { loadFolder, type FolderSettings } from '../../../live/inference/load-folder.ts';
import { describeChoice } from '../../../live/inference/logprobs.ts';
import type { TokenLogprob } from '../../../live/inference/task.ts';
import { BUILDER, complete, readJson } from './tiny-models.ts';

interface Answer {
  readonly prompt: string;
  readonly promptTokens: number;
  /** `lead` is the distance to the second token's log probability. */
  readonly steps: { id: number; logprob: number; lead: number }[];
}

const END_ID = 2;

export const answersOf = (name: string): Answer[] => readJson(join(BUILDER, `${name}.expected.json`));

export async function withModel<T>(
  folder: string,
  settings: Partial<FolderSettings>,
  use: (model: LanguageModel) => Promise<T>,
): Promise<T> {
  const defaults = { cpuThreads: 1, tokenizerLimits: DEFAULT_TOKENIZER_LIMITS, promptCacheBytes: 1e8 };
  const model = await loadFolder(folder, undefined, { provider: 'cpu', ...defaults, ...settings });
  return use(model as LanguageModel).finally(() => model.release());
}

/** Answers alone, in a batch and from the prompt cache. Returns the leads of the near ties at which answers diverged. */
export async function expectAnswers(
  model: LanguageModel,
  answers: Answer[],
  tolerance: number,
): Promise<number[]> {
  const { decoder, vocabulary } = model.parts;
  const ties: number[] = [];
  let mostRows = 0;
  const append = decoder.append.bind(decoder);
  decoder.append = (steps, padding) =>
    append(steps, padding).then((logits) => {
      mostRows = Math.max(mostRows, steps.length);
      return logits;
    });
  const start = async ({ prompt, promptTokens, steps }: Answer, cachePartition: string, isCached = false) => {
    const job = model.run({
      task: complete(prompt, { logprobs: 0 }),
      maxTokens: steps.length,
      cachePartition,
    });
    let read = 0;
    while (read < promptTokens) {
      const progress = (await job.next()).value!;
      if (read === 0) expect(progress.cachedTokens).to.equal(isCached ? promptTokens - 1 : undefined);
      read += progress.promptTokens;
    }
    expect(read).to.equal(promptTokens);
    return async (): Promise<void> => {
      const found: TokenLogprob[] = [];
      for await (const { logprobs = [] } of job) found.push(...logprobs);
      for (const [i, { id, logprob, lead }] of steps.entries()) {
        const bytes =
          id === END_ID ? undefined : describeChoice(new Float32Array(id + 1), id, 0, vocabulary).bytes;
        if (String(found[i]?.bytes) !== String(bytes) && lead < tolerance) return void ties.push(lead);
        expect(found[i]?.bytes, `token ${i}, which leads by ${lead}`).to.deep.equal(bytes);
        if (id !== END_ID) expect(found[i].logprob).to.be.closeTo(logprob, tolerance);
      }
    };
  };
  for (const isCached of [false, true])
    for (const answer of answers) await (await start(answer, answer.prompt, isCached))();
  const started = await Promise.all(answers.map((answer) => start(answer, 'batch')));
  await Promise.all(started.map((finish) => finish()));
  expect(mostRows).to.equal(answers.length);
  return ties;
}
