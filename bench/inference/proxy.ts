/** The overhead of a cluster in front of an upstream server, against the bare server and against the LiteLLM proxy. */
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { readUpstreams } from '../../live/upstream/config.ts';
import type { BenchmarkResults } from '../main.ts';
import { MODEL, WARM_UP_REQUESTS, withCluster, type Settings } from './cluster.ts';
import { CAN_MEASURE_CPU, Endpoint, readChat } from './endpoint.ts';
import { alternate, median, type Cost } from './rounds.ts';
import { listen, startStubUpstream, TOKENS } from './stub-upstream.ts';

const PATH = '/chat/completions';
const REQUESTS = 200;
/** LiteLLM gets fewer requests, so that its rounds take about as long as ours. */
const PEER_REQUESTS = 48;
/** Files that LiteLLM downloads unless it is configured to use its bundled copies. */
const LITELLM_DOWNLOADS = [
  'MODEL_COST_MAP',
  'ANTHROPIC_BETA_HEADERS',
  'AUTOROUTER_PRESETS',
  'BLOG_POSTS',
  'POLICY_TEMPLATES',
];
const LOADS = [
  { title: '1 client', clients: 1, stream: false },
  { title: '8 clients', clients: 8, stream: false },
  { title: '8 clients, streamed', clients: 8, stream: true },
];

export async function measureProxy({ peers, rounds }: Settings): Promise<BenchmarkResults> {
  if (!CAN_MEASURE_CPU)
    return { proxy: 'not measured: the CPU time of other processes is read from /proc, which needs Linux' };
  const environment = join(peers, 'litellm');
  const program = join(environment, 'bin/litellm');

  const { url, close } = await startStubUpstream();
  const upstreams = readUpstreams([{ model: MODEL, url }]);
  const bare = new Endpoint(url, []);
  try {
    return await withCluster({ upstreams }, async (cluster) => {
      console.error('proxy: starting');
      await cluster.postWhenReady(PATH, bodyOf(0, false));
      await send(cluster, WARM_UP_REQUESTS, 8, false);
      const figures = await compare('Watershed', cluster, REQUESTS, bare, rounds);
      if (!existsSync(program))
        return {
          ...figures,
          LiteLLM: `not measured: run python3 -m venv ${environment} && ${environment}/bin/pip install 'litellm[proxy]'`,
        };
      return withLiteLlm(program, url, async (liteLlm) => {
        await liteLlm.postWhenReady(PATH, bodyOf(0, false));
        return { ...figures, ...(await compare('LiteLLM', liteLlm, PEER_REQUESTS, bare, rounds)) };
      });
    });
  } finally {
    bare.close();
    close();
  }
}

/** Sends `count` requests through a proxy and directly to the upstream server, in alternating rounds. */
async function compare(
  name: string,
  proxy: Endpoint,
  count: number,
  bare: Endpoint,
  rounds: number,
): Promise<BenchmarkResults> {
  const figures: BenchmarkResults = {};
  for (const { title, clients, stream } of LOADS) {
    const run = (endpoint: Endpoint) => (): Promise<Cost> => send(endpoint, count, clients, stream);
    const results = await alternate(`${name}, ${title}`, rounds, run(proxy), run(bare));
    figures[`${name}, ${title}`] = {
      addedMs: median(results, ({ ours, peer }) => ours.wallMs - peer.wallMs),
      latencyRatio: median(results, ({ ours, peer }) => ours.wallMs / peer.wallMs),
      cpuMs: median(results, ({ ours }) => ours.cpuMs),
    };
  }
  return figures;
}

/** Returns the mean latency and the CPU time of one request. Each client waits for an answer before it asks again. */
async function send(endpoint: Endpoint, count: number, clients: number, stream: boolean): Promise<Cost> {
  const bodies = Array.from({ length: count }, (_, i) => bodyOf(i, stream));
  const { answers, ...cost } = await endpoint.load(PATH, bodies, clients);
  const wrong = answers.find((body) => readChat(body).text !== TOKENS.join(''));
  if (wrong !== undefined) throw new Error(`an answer differs from the upstream's: ${wrong}`);
  return { wallMs: (cost.wallMs * clients) / count, cpuMs: cost.cpuMs / count };
}

function bodyOf(i: number, stream: boolean): object {
  return {
    model: MODEL,
    messages: [{ role: 'user', content: `Where does the water go on day ${i}?` }],
    stream,
  };
}

/** Runs LiteLLM with one worker, without a database, telemetry or downloads. */
async function withLiteLlm<T>(
  program: string,
  upstreamUrl: string,
  use: (endpoint: Endpoint) => Promise<T>,
): Promise<T> {
  const finder = createServer();
  const port = await listen(finder);
  await once(finder.close(), 'close');
  const folder = mkdtempSync(join(tmpdir(), 'watershed-litellm-'));
  const config = {
    model_list: [
      {
        model_name: MODEL,
        litellm_params: { model: 'openai/bench', api_base: upstreamUrl, api_key: 'none' },
      },
    ],
    litellm_settings: { telemetry: false },
  };
  writeFileSync(join(folder, 'config.yaml'), JSON.stringify(config));
  const key = `sk-${randomBytes(32).toString('hex')}`;
  const local = LITELLM_DOWNLOADS.map((name) => [`LITELLM_LOCAL_${name}`, 'True'] as const);
  const child = spawn(
    program,
    ['--config', 'config.yaml', '--host', '127.0.0.1', '--port', `${port}`, '--telemetry', 'False'],
    {
      cwd: folder,
      env: {
        PATH: process.env['PATH'],
        HOME: folder,
        LITELLM_MASTER_KEY: key,
        ...Object.fromEntries(local),
        LITELLM_LOG: 'ERROR',
      },
      stdio: ['ignore', 'ignore', 'inherit'],
    },
  );
  const exited = once(child, 'exit');
  process.once('exit', () => child.kill('SIGKILL'));
  const endpoint = new Endpoint(`http://127.0.0.1:${port}/v1`, [child.pid!], key);
  try {
    return await use(endpoint);
  } finally {
    endpoint.close();
    child.kill('SIGKILL');
    await exited;
    rmSync(folder, { recursive: true, force: true });
  }
}
