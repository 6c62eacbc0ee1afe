import { availableParallelism, cpus, loadavg } from 'node:os';
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import '../live/base/no-telemetry.ts';
import { oneOf, wholeNumber } from './arguments.ts';
import { measureBatching } from './inference/batching.ts';
import type { Settings } from './inference/cluster.ts';
import { measureContext } from './inference/context.ts';
import { measureEmbeddings } from './inference/embeddings.ts';
import { measureGeneration } from './inference/generation.ts';
import { measureMessagesCpu } from './inference/messages-cpu.ts';
import { measurePrefixReuse } from './inference/prefix-reuse.ts';
import { measureProxy } from './inference/proxy.ts';
import { measureTimings } from './inference/timings.ts';
import { measureRequestCpu } from './inference/request-cpu.ts';
import type { BenchmarkResults } from './main.ts';

const OPTIONS = {
  provider: { type: 'string', default: 'cpu' },
  threads: { type: 'string', default: '1' },
  rounds: { type: 'string', default: '5' },
  baseline: { type: 'string' },
  gguf: { type: 'string' },
  'llama-options': { type: 'string', default: '' },
  trace: { type: 'string' },
  requests: { type: 'string', default: '32' },
  python: { type: 'string' },
  only: { type: 'string' },
  'embedding-model': { type: 'string', default: 'hf:Xenova/all-MiniLM-L6-v2' },
  'language-model': { type: 'string', default: 'hf:HuggingFaceTB/SmolLM2-135M-Instruct' },
  peers: { type: 'string', default: fileURLToPath(new URL('../.cache/bench-peers', import.meta.url)) },
  table: { type: 'string', default: 'runs/timings.csv' },
  batches: { type: 'string', default: '1,2,4,8' },
  prompts: { type: 'string', default: '32,128,512' },
} as const;

const PARTS = {
  embeddings: measureEmbeddings,
  generation: measureGeneration,
  batching: measureBatching,
  context: measureContext,
  prefix: measurePrefixReuse,
  proxy: measureProxy,
  messages: measureMessagesCpu,
  cpu: measureRequestCpu,
  timings: measureTimings,
};

/** Compares a live cluster with bare onnxruntime, `@huggingface/transformers`, llama-server, the LiteLLM proxy and another checkout. */
export async function measure(args: string[]): Promise<BenchmarkResults> {
  const { values } = parseArgs({ args, options: OPTIONS });
  const all = Object.keys(PARTS) as (keyof typeof PARTS)[];
  const parts = values.only === undefined ? all : [oneOf('--only', values.only, all)];
  const settings: Settings = {
    provider: oneOf('--provider', values.provider, ['cpu', 'webgpu', 'cuda']),
    threads: wholeNumber('--threads', values.threads, 1, 256),
    rounds: wholeNumber('--rounds', values.rounds, 1, 100),
    embeddingModel: values['embedding-model'],
    languageModel: values['language-model'],
    peers: resolve(values.peers),
    baseline: values.baseline,
    gguf: values.gguf,
    llamaOptions: values['llama-options'],
    trace: values.trace,
    requests: wholeNumber('--requests', values.requests, 1, 10_000),
    python: values.python,
    timings: {
      file: resolve(values.table),
      batches: values.batches.split(',').map((size) => wholeNumber('--batches', size, 1, 4_096)),
      prompts: values.prompts.split(',').map((size) => wholeNumber('--prompts', size, 1, 1_000_000)),
    },
  };
  const figures: BenchmarkResults = {
    benchmark: 'inference',
    machine: `${availableParallelism()} cores, ${cpus()[0]?.model}, load ${loadavg()[0].toFixed(1)}`,
    provider: settings.provider,
    threads: settings.threads,
  };
  for (const part of parts) Object.assign(figures, await PARTS[part](settings));
  return figures;
}
