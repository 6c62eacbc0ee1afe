/** Tokens streamed through a cluster, against `@huggingface/transformers` in one process. */
import { fork } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { BenchmarkResults } from '../main.ts';
import { findModel, MODEL, withCluster, type Settings } from './cluster.ts';
import { readChat } from './endpoint.ts';
import { alternate, throughput, type Cost } from './rounds.ts';
import type { PeerJob, PeerResult } from './transformers-process.ts';

const MESSAGES = [{ role: 'user', content: 'Write a long story about a river that flows to the sea.' }];
const MAX_TOKENS = 96;

export async function measureGeneration(settings: Settings): Promise<BenchmarkResults> {
  const { provider, threads, rounds, peers } = settings;
  if (!existsSync(join(peers, 'node_modules/@huggingface/transformers')))
    return {
      generation: `not measured: run npm install --ignore-scripts --prefix ${peers} @huggingface/transformers@4.3.2`,
    };
  const model = await findModel(settings.languageModel).catch((error: Error) => error);
  if (model instanceof Error)
    return { generation: `not measured: ${model.message}; pass --language-model FOLDER` };

  return withCluster({ provider, cpuThreads: threads, modelFiles: { [MODEL]: model } }, async (cluster) => {
    // The library brings its own copy of onnxruntime, so it gets its own process.
    const child = fork(new URL('transformers-process.ts', import.meta.url), {
      stdio: ['ignore', 2, 2, 'ipc'],
    });
    const job: PeerJob = { ...model, peers, provider, threads, messages: MESSAGES, maxTokens: MAX_TOKENS };
    const texts = new Set<string>();
    const counts = new Set<number | undefined>();
    const peer = async (): Promise<Cost> => {
      const { text, tokens, ...cost } = await new Promise<PeerResult>((resolve, reject) => {
        child.removeAllListeners('exit').once('message', resolve);
        child.once('exit', () => reject(new Error('@huggingface/transformers failed; its error is above')));
        child.send(job);
      });
      texts.add(text);
      counts.add(tokens);
      return cost;
    };
    const request = { model: MODEL, messages: MESSAGES, temperature: 0, max_tokens: MAX_TOKENS };
    const streamed = { ...request, stream: true, stream_options: { include_usage: true } };
    const ours = async (): Promise<Cost> => {
      const { answers, ...cost } = await cluster.load('/chat/completions', [streamed], 1);
      const { text, tokens } = readChat(answers[0]);
      texts.add(text);
      counts.add(tokens);
      return cost;
    };
    try {
      await cluster.postWhenReady('/chat/completions', { ...request, max_tokens: 1 });
      const results = await alternate('generation', rounds, ours, peer);
      const [tokens] = counts;
      if (tokens === undefined || counts.size > 1)
        throw new Error(`the answers differ in length: ${[...counts].join(', ')} tokens`);
      return {
        generation: throughput(results, tokens),
        'generation, answer': { tokens, isSameText: texts.size === 1 },
      };
    } finally {
      child.kill();
    }
  });
}
