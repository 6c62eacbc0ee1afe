/** Tokens a second with eight clients and a trace's lengths, against one client and against llama-server with eight. */
import { readFileSync } from 'node:fs';
import type { BenchmarkResults } from '../main.ts';
import { withLlamaServer } from '../servers/llama-server.ts';
import { findModel, MODEL, withCluster, type Settings } from './cluster.ts';
import type { Endpoint } from './endpoint.ts';
import { throughput, type Cost, type Round } from './rounds.ts';

const PATH = '/completions';
const CLIENTS = 8;
/** Each word is one token. A model continues the cycle without ending, so answers reach their limit. */
const WORDS = [' rain', ' river', ' sea', ' cloud'];

interface Lengths {
  readonly prompt_tokens: number;
  readonly completion_tokens: number;
}

/** Neither side uses a prompt cache. */
export async function measureBatching(settings: Settings): Promise<BenchmarkResults> {
  const { provider, threads, rounds, gguf, trace } = settings;
  if (trace === undefined) return { batching: 'not measured: pass --trace AzureLLMInferenceTrace_conv.csv' };
  const model = await findModel(settings.languageModel).catch((error: Error) => error);
  if (model instanceof Error)
    return { batching: `not measured: ${model.message}; pass --language-model FOLDER` };
  const lengths = sampleLengths(trace, settings.requests);
  const context = Math.max(...lengths.map((one) => one.prompt_tokens + one.completion_tokens)) + 1;
  const options = `--parallel ${CLIENTS} --ctx-size ${CLIENTS * context} ${settings.llamaOptions}`.trim();
  const alone: Round[] = [];
  const llama: Round[] = [];
  await withCluster({ provider, cpuThreads: threads, modelFiles: { [MODEL]: model } }, async (cluster) => {
    for (let round = 0; round < rounds; round++) {
      const ours = await send(cluster, lengths, CLIENTS);
      if (gguf !== undefined)
        llama.push({
          ours,
          peer: await withLlamaServer(gguf, threads, options, (server) => send(server, lengths, CLIENTS)),
        });
      alone.push({ ours, peer: await send(cluster, lengths, 1) });
    }
  });
  const tokens = lengths.reduce((sum, one) => sum + one.completion_tokens, 0);
  return {
    'batching, lengths': lengths.map((one) => `${one.prompt_tokens}+${one.completion_tokens}`).join(' '),
    '8 clients against 1': throughput(alone, tokens),
    '8 clients against llama-server':
      gguf === undefined
        ? 'not measured: put llama-server on the PATH, and pass --gguf FILE with the same weights and precision'
        : throughput(llama, tokens),
  };
}

/** Returns the requests at evenly spaced quantiles of the prompt length, in the order of the Azure trace. */
function sampleLengths(trace: string, count: number): Lengths[] {
  const rows = [...readFileSync(trace, 'utf8').matchAll(/,(\d+),(\d+)$/gm)].sort(
    (a, b) => Number(a[1]) - Number(b[1]),
  );
  if (rows.length < count)
    throw new Error(`${trace} needs ${count} rows of TIMESTAMP,ContextTokens,GeneratedTokens`);
  return Array.from({ length: count }, (_, i) => rows[Math.floor(((i + 0.5) * rows.length) / count)])
    .sort((a, b) => a.index - b.index)
    .map(([, prompt, answer]) => ({ prompt_tokens: Number(prompt), completion_tokens: Number(answer) }));
}

async function send(endpoint: Endpoint, lengths: readonly Lengths[], clients: number): Promise<Cost> {
  const requestOf = ({ prompt_tokens: length, completion_tokens: max_tokens }: Lengths): object => {
    const prompt = Array.from({ length }, (_, i) => WORDS[i % WORDS.length]).join('');
    return { model: MODEL, prompt, temperature: 0, max_tokens };
  };
  await endpoint.postWhenReady(PATH, requestOf({ prompt_tokens: 64, completion_tokens: 8 }));
  const { answers, ...cost } = await endpoint.load(PATH, lengths.map(requestOf), clients);
  console.error(`batching: ${clients} at a time took ${(cost.wallMs / 1_000).toFixed(1)} s`);
  for (const [i, answer] of answers.entries())
    for (const [key, tokens] of Object.entries(lengths[i]))
      if (JSON.parse(answer).usage[key] !== tokens) throw new Error(`expected ${tokens} ${key}: ${answer}`);
  return cost;
}
