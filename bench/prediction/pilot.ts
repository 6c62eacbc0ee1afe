/** Runs on the gateway's host: forms two clusters, exports a scenario, and compares it with later traffic. */
import { readFileSync } from 'node:fs';
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parse, stringify } from 'yaml';
import { readIdentity } from '../../live/base/identity.ts';
import { quantile } from '../../core/kernel/quantile.ts';
import { createIntegerSampler } from '../../sim/engine/seeds.ts';
import { loadScenarioText, simulate } from '../../sim/index.ts';
import { DEFAULT_PERIODS, eventually, must, peer, type Host, type Hosts } from '../../test/live/hosts.ts';
import { Endpoint } from '../inference/endpoint.ts';
import type { BenchmarkResults } from '../main.ts';
import { addressOf, runOn } from './network.ts';

const NEAR = 'bench/near-v1';
const FAR = 'bench/far-v1';
/** One node for each host. The first is the gateway, and the last forms the peered cluster. */
export const NODES = [
  { name: 'paris', region: 'eu/fr', roles: 'gateway,index,bridge', model: `${NEAR}=remote` },
  { name: 'lyon', region: 'eu/fr', roles: 'index,compute', model: `${NEAR}=built-in` },
  { name: 'nice', region: 'eu/fr', roles: 'index,bridge', model: `${NEAR}=remote` },
  { name: 'bonn', region: 'eu/de', roles: 'index,bridge,compute', model: `${FAR}=built-in` },
];
const MEAN_GAP_MS = 250;
/** Time for the cluster to declare a killed node dead. */
const SETTLE_S = 20;

export interface Plan {
  readonly network: string;
  readonly seconds: number;
  readonly seed: number;
  readonly signal: AbortSignal;
}

interface Sample {
  readonly model: string;
  /** Null if the request failed. */
  readonly ms: number | null;
}

interface Exported {
  readonly users: { asks: { model: string }[] }[];
}

export async function compareWithExport(hosts: Hosts, plan: Plan): Promise<BenchmarkResults> {
  const { nodes, operator, endpoint } = await formFederation(hosts, plan.network);
  const dice = createIntegerSampler(plan.seed, 0);
  const drive = (title: string): Promise<Sample[]> => {
    console.error(`${title}: ${plan.seconds} s of traffic`);
    return sendTraffic(endpoint, dice, plan);
  };
  try {
    await drive('before the export');
    const file = join(hosts.root, 'pilot.yaml');
    await must('cluster', 'export', file, ...operator);
    const text = readFileSync(file, 'utf8');
    console.error(text);
    const healthy = await drive('after the export');
    await nodes[2]!.stop('SIGKILL');
    await sleep(SETTLE_S * 1_000, null, plan);
    const degraded = await drive('without nice');
    const loadAverage = loadavg()[1];
    const exported = parse(text) as Exported;
    const crashed = { ...exported, faults: [{ at: '1s', crash: ['france/nice'] }] };
    return {
      'all requests': compare(exported, healthy, null),
      'within the cluster': compare(exported, healthy, NEAR),
      'across the border': compare(exported, healthy, FAR),
      'within the cluster, one site down': compare(crashed, degraded, NEAR),
      'across the border, one site down': compare(crashed, degraded, FAR),
      loadAverage,
    };
  } finally {
    endpoint.close();
  }
}

async function formFederation(hosts: Hosts, network: string) {
  const nodes: Host[] = [];
  for (const [i, { name, region, roles, model }] of NODES.entries()) {
    const options = ['--region', region, '--address', addressOf(i + 1), '--model', model];
    const node = await hosts.init(name, roles, ...options);
    node.launcher = runOn(network, i + 1);
    nodes.push(node);
  }
  const gateway = nodes[0]!;
  const france = await hosts.form('france', nodes.slice(0, -1), { set: DEFAULT_PERIODS });
  const germany = await hosts.form('germany', nodes.slice(-1), { set: DEFAULT_PERIODS });
  await peer(france, germany, '--import', 'all');
  const operator = [...gateway.gateway, '--key', france.keys[0]!];
  const user = hosts.key('user');
  await must('ledger', 'tariff', '--fixed', '1EUR', '--lifeline', '20', '--block', '0.01EUR', ...operator);
  await must('ledger', 'subscribe', readIdentity(user).id, ...operator);
  const limits = ['--region', 'eu', '--rate', '6000'];
  const { out } = await eventually('an API key', () =>
    must('key', 'create', 'bench', '--owner', user, ...limits, ...gateway.gateway),
  );
  const endpoint = new Endpoint(`${gateway.url}/openai/v1`, [], out.trim(), readFileSync(gateway.ca, 'utf8'));
  for (const model of [NEAR, FAR]) await endpoint.postWhenReady('/embeddings', { model, input: 'water' });
  return { nodes, operator, endpoint };
}

/** Sends Poisson arrivals without waiting for answers, as simulated users do. One request in four crosses the border. */
async function sendTraffic(
  endpoint: Endpoint,
  dice: (most: number) => number,
  plan: Plan,
): Promise<Sample[]> {
  const samples: Promise<Sample>[] = [];
  for (const endMs = performance.now() + plan.seconds * 1_000; performance.now() < endMs;) {
    await sleep(-MEAN_GAP_MS * Math.log((1 + dice(9_999)) / 10_000), null, plan);
    const model = dice(3) === 0 ? FAR : NEAR;
    const startMs = performance.now();
    samples.push(
      endpoint.post('/embeddings', { model, input: 'water '.repeat(1 + dice(60)) }).then(
        () => ({ model, ms: performance.now() - startMs }),
        () => ({ model, ms: null }),
      ),
    );
  }
  return Promise.all(samples);
}

/** Compares the latency at the client with the simulated latency, for one model or for all. */
function compare(scenario: Exported, samples: readonly Sample[], only: string | null): BenchmarkResults {
  const isWanted = ({ model }: { model: string }): boolean => only === null || model === only;
  const users = scenario.users.filter(({ asks }) => asks.some(isWanted));
  const { latencyMs, requests } = simulate(
    loadScenarioText(stringify({ ...scenario, users }), 'pilot.yaml'),
  ).summary();
  const sent = samples.filter(isWanted);
  const live = sent.flatMap(({ ms }) => ms ?? []);
  return {
    liveAnswered: `${live.length} of ${sent.length}`,
    predictedAnswered: `${requests.ok} of ${requests.total}`,
    liveMedianMs: Math.round(quantile(live, 0.5)),
    predictedMedianMs: Math.round(latencyMs.p50 ?? NaN),
    medianErrorPercent: Number((100 * ((latencyMs.p50 ?? NaN) / quantile(live, 0.5) - 1)).toFixed(1)),
    liveP95Ms: Math.round(quantile(live, 0.95)),
    predictedP95Ms: Math.round(latencyMs.p95 ?? NaN),
  };
}
