/** Embeddings through a cluster, against bare onnxruntime on texts that are already tokenized. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Tokenizer } from '@huggingface/tokenizers';
import type { BenchmarkResults } from '../main.ts';
import { findModel, MODEL, WARM_UP_REQUESTS, withCluster, type Settings } from './cluster.ts';
import { alternate, costOf, throughput, type Cost } from './rounds.ts';

const TEXT_COUNT = 192;
const CLIENTS = 4;
const TEXTS = Array.from(
  { length: TEXT_COUNT },
  (_, i) =>
    `On day ${i + 1} the river carried melted snow from the mountains through the valley, past farms and small towns, and down to the sea.`,
);

export async function measureEmbeddings(settings: Settings): Promise<BenchmarkResults> {
  const { provider, threads, rounds } = settings;
  const model = await findModel(settings.embeddingModel).catch((error: Error) => error);
  if (model instanceof Error)
    return { embeddings: `not measured: ${model.message}; pass --embedding-model FOLDER` };

  const { InferenceSession, Tensor } = await import('onnxruntime-node');
  const readJson = (name: string): object =>
    JSON.parse(readFileSync(join(model.path, name), 'utf8')) as object;
  const tokenizer = new Tokenizer(readJson('tokenizer.json'), readJson('tokenizer_config.json'));
  const encoded: number[][] = TEXTS.map((text) => tokenizer.encode(text).ids);
  const tokens = encoded.flat().length;

  return withCluster({ provider, cpuThreads: threads, modelFiles: { [MODEL]: model } }, async (cluster) => {
    const session = await InferenceSession.create(join(model.path, model.graph), {
      executionProviders: [provider],
      intraOpNumThreads: threads,
      interOpNumThreads: 1,
    });
    const feeds = encoded.map((ids) => {
      const valuesOf = (name: string): number[] =>
        name === 'input_ids' ? ids : ids.map(() => Number(name === 'attention_mask'));
      return Object.fromEntries(
        session.inputNames.map((name) => [name, new Tensor('int64', valuesOf(name), [1, ids.length])]),
      );
    });
    const bare = (): Promise<Cost> =>
      costOf(async () => {
        for (const feed of feeds) await session.run(feed);
      });

    console.error('embeddings: starting');
    const short = { model: MODEL, input: 'ready', encoding_format: 'base64' };
    await cluster.postWhenReady('/embeddings', short);
    await cluster.load(
      '/embeddings',
      Array.from({ length: WARM_UP_REQUESTS }, () => short),
      CLIENTS,
    );
    const figures: BenchmarkResults = { 'embeddings, tokens per text': Math.round(tokens / TEXT_COUNT) };
    for (const size of [1, 16]) {
      const bodies = Array.from({ length: TEXT_COUNT / size }, (_, i) => ({
        model: MODEL,
        input: TEXTS.slice(i * size, (i + 1) * size),
        encoding_format: 'base64',
      }));
      const ours = async (): Promise<Cost> => {
        const { answers, ...cost } = await cluster.load('/embeddings', bodies, CLIENTS);
        const usages = answers.map(
          (answer) => (JSON.parse(answer) as { usage: { prompt_tokens: number } }).usage,
        );
        const counted = usages.reduce((sum, usage) => sum + usage.prompt_tokens, 0);
        if (counted !== tokens)
          throw new Error(`the cluster embedded ${counted} tokens, and onnxruntime ${tokens}`);
        return cost;
      };
      const title = `embeddings, ${size} per request`;
      figures[title] = throughput(await alternate(title, rounds, ours, bare), TEXT_COUNT);
    }
    await session.release();
    return figures;
  });
}
