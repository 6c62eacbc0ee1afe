/**
 * Benchmarks: `npm run -s bench -- NAME [options]`. Each prints one line per figure, or one JSON object with `--json`.
 */

/** A benchmark's results by name. A name ends with its unit. */
export type BenchmarkResults = Record<string, unknown>;

interface Benchmark {
  readonly summary: string;
  readonly load: () => Promise<{ measure: (args: string[]) => BenchmarkResults | Promise<BenchmarkResults> }>;
}

const BENCHMARKS: Record<string, Benchmark> = {
  aggregate: {
    summary:
      'five years in aggregate mode, compared with Mesa  [--python PATH] [--seeds N] [--service] [--requests N]',
    load: () => import('./aggregate.ts'),
  },
  members: {
    summary: 'CPU time to read and run a table of 200,000 members, compared with 20,000',
    load: () => import('./members.ts'),
  },
  scale: {
    summary: 'CPU time and memory of a run, by the number of nodes  [--nodes LIST] [--fast]',
    load: () => import('./scale.ts'),
  },
  commands: {
    summary:
      'CPU time of whole commands, compared with another release  --baseline DIR [--trace CSV] [--rounds N]',
    load: () => import('./commands.ts'),
  },
  fuzz: {
    summary:
      'fuzzer throughput, compared with runs without invariants  [--scenario F] [--seeds N] [--rounds N]',
    load: () => import('./fuzz.ts'),
  },
  checks: {
    summary:
      'study runs per second with `--checks guarantees`, compared with all checks  [--scenario F] [--seeds N]',
    load: () => import('./checks.ts'),
  },
  'long-run': {
    summary: 'CPU time and memory of a million requests, compared with 100,000  [--requests N] [--out DIR]',
    load: () => import('./long-run.ts'),
  },
  swim: {
    summary:
      'failure detection times and false positives  [--seeds N] [--members 3,5,…] [--frozen SEEDS] [--hours H]',
    load: () => import('./swim.ts'),
  },
  capacity: {
    summary:
      'memory, start, idle cost and listing of a live pod host with many files  [--files N,N] [--deleted N] [--hosts N] [--seconds S] [--keep]',
    load: () => import('./capacity.ts'),
  },
  pods: {
    summary:
      'idle cost, memory, copy rate and chat latency of live pod hosts  [--only PART] [--pods N] [--megabytes M] [--seconds S]',
    load: () => import('./pods.ts'),
  },
  photos: {
    summary:
      "a gateway's memory under one member's chats with photos, and another member's chats  [--chats N] [--worker]",
    load: () => import('./photos.ts'),
  },
  folders: {
    summary:
      'CPU time to upload and delete many small files, compared with another release  [--baseline DIR] [--files N]',
    load: () => import('./folders.ts'),
  },
  disk: {
    summary:
      'latency and throughput of small writes, compared with another release  [--baseline DIR] [--rounds N]',
    load: () => import('./disk.ts'),
  },
  cores: {
    summary: 'speed-up of a 100,000-node run on several cores  [--nodes N] [--cores C] [--seconds S]',
    load: () => import('./cores.ts'),
  },
  'model-transfer': {
    summary: 'peak memory of publishing and pulling a large and a small model  [--small MIB] [--large MIB]',
    load: () => import('./model-transfer.ts'),
  },
  'home-network': {
    summary:
      'transfers and chats behind NAT and 5 Mbit/s uplinks  [--only PARTS] [--photos N] [--megabytes M] [--seconds S]',
    load: () => import('./home-network.ts'),
  },
  truth: {
    summary:
      'live nodes on this machine, compared with their simulation (two minutes)  [--seconds S] [--seed N]',
    load: () => import('./truth.ts'),
  },
  history: {
    summary:
      'a gateway with a million usage records, compared with an empty one  [--records N] [--accounts N] [--faults]',
    load: () => import('./history.ts'),
  },
  crashes: {
    summary:
      'kills and power cuts under load: lost writes, double billing  [--kills N] [--minutes M] [--seed N] [--control]',
    load: () => import('./crashes.ts'),
  },
  prediction: {
    summary:
      'an exported scenario against its live cluster, with network delay  [--delay MS] [--seconds S] [--seed N]',
    load: () => import('./prediction.ts'),
  },
  inference: {
    summary:
      'a live cluster against onnxruntime, transformers.js and LiteLLM  [--provider P] [--threads N] [--only PART]',
    load: () => import('./inference.ts'),
  },
  crossing: {
    summary: 'latency of an answer from a peered cluster with a price, compared with 0.6.0  [--chats N]',
    load: () => import('./crossing.ts'),
  },
  profiles: {
    summary: 'simulated batches against GPU measurements that the fit has not seen  FILE',
    load: () => import('./profiles.ts'),
  },
  estimate: {
    summary:
      'estimated profiles against published benchmarks and two vLLM runs  FOLDER [--plot FILE] [--fit]',
    load: () => import('./estimate.ts'),
  },
  memory: {
    summary: "estimated weights and KV caches against vLLM's logs  FOLDER",
    load: () => import('./memory.ts'),
  },
  vllm: {
    summary: 'the shipped 8B profiles against two measured vLLM runs  FOLDER [--plot FILE]',
    load: () => import('./vllm.ts'),
  },
  llama: {
    summary:
      'a llama-server, profiled by URL, against its simulation  --gguf FILE [--plot FILE] [--requests N] [--rounds N] [--seed N]',
    load: () => import('./llama.ts'),
  },
  agreement: {
    summary: 'coarse stream pieces and fast mode against the full simulation  [--only SCENARIO]',
    load: () => import('./agreement.ts'),
  },
  routing: {
    summary:
      'routing against three baselines and an ideal queue  [--only baselines|ideal] [--loads LIST] [--seeds N] [--first N]',
    load: () => import('./routing.ts'),
  },
  steps: {
    summary: 'time per core step, by message kind  [FILE]',
    load: () => import('./steps.ts'),
  },
};

function describeUsage(): string {
  const width = Math.max(...Object.keys(BENCHMARKS).map((name) => name.length));
  const lines = Object.entries(BENCHMARKS).map(
    ([name, { summary }]) => `  ${name.padEnd(width)}  ${summary}`,
  );
  return ['usage: npm run -s bench -- NAME [options] [--json]', ...lines].join('\n');
}

async function main(): Promise<number> {
  const [name, ...rest] = process.argv.slice(2);
  if (name === '--help') {
    console.log(describeUsage());
    return 0;
  }
  const benchmark = name !== undefined && Object.hasOwn(BENCHMARKS, name) ? BENCHMARKS[name] : undefined;
  if (benchmark === undefined) {
    if (name !== undefined) console.error(`there is no benchmark ${JSON.stringify(name)}`);
    console.error(describeUsage());
    return 2;
  }
  const { measure } = await benchmark.load();
  const figures = await measure(rest.filter((arg) => arg !== '--json'));
  if (rest.includes('--json')) console.log(JSON.stringify(figures));
  else for (const [key, value] of Object.entries(figures)) console.log(`${key}: ${JSON.stringify(value)}`);
  return Number(process.exitCode ?? 0);
}

try {
  process.exitCode = await main();
} catch (error) {
  const isUsage =
    error instanceof TypeError && String((error as { code?: unknown }).code).startsWith('ERR_PARSE_ARGS');
  console.error(isUsage ? `${error.message}\n${describeUsage()}` : error);
  process.exitCode = isUsage ? 2 : 1;
}
