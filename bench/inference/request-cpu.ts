/** The nodes' CPU time per request, against the same cluster started by another checkout. */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { startFederation } from '../../live/pilot/federation.ts';
import type { loadScenarioText } from '../../sim/run/load.ts';
import type { BenchmarkResults } from '../main.ts';
import { MODEL, WARM_UP_REQUESTS, withCluster, type Settings } from './cluster.ts';
import { CAN_MEASURE_CPU, type Endpoint } from './endpoint.ts';
import { alternate, median, type Cost } from './rounds.ts';

const REQUESTS = 600;
const PATH = '/embeddings';
const BODY = { model: MODEL, input: 'Where does the water go?', encoding_format: 'base64' };

export async function measureRequestCpu({ rounds, baseline }: Settings): Promise<BenchmarkResults> {
  if (!CAN_MEASURE_CPU) return { cpu: 'not measured: it needs /proc, which only Linux has' };
  if (baseline === undefined) return { cpu: 'not measured: name a built checkout with --baseline' };
  const load = <T>(file: string): Promise<T> => import(pathToFileURL(join(baseline, file)).href);
  const other = {
    ...(await load<{ startFederation: typeof startFederation }>('dist/live/pilot/federation.js')),
    ...(await load<{ loadScenarioText: typeof loadScenarioText }>('dist/sim/index.js')),
  };
  return withCluster({}, (ours) => withCluster({}, (theirs) => compare(ours, theirs, rounds), other));
}

async function compare(own: Endpoint, other: Endpoint, rounds: number): Promise<BenchmarkResults> {
  for (const endpoint of [own, other]) {
    await endpoint.postWhenReady(PATH, BODY);
    await endpoint.load(PATH, bodiesOf(WARM_UP_REQUESTS), 8);
  }
  const figures: BenchmarkResults = {};
  for (const clients of [1, 8]) {
    const title = `cpu, ${clients} at a time`;
    const run = (endpoint: Endpoint) => (): Promise<Cost> => endpoint.load(PATH, bodiesOf(REQUESTS), clients);
    const results = await alternate(title, rounds, run(own), run(other));
    figures[title] = {
      cpuRatio: median(results, ({ ours, peer }) => ours.cpuMs / peer.cpuMs),
      cpuMs: median(results, ({ ours }) => ours.cpuMs / REQUESTS),
      baselineCpuMs: median(results, ({ peer }) => peer.cpuMs / REQUESTS),
    };
  }
  return figures;
}

function bodiesOf(count: number): object[] {
  return Array.from({ length: count }, () => BODY);
}
