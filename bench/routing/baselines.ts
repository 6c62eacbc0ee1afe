/** Compares the default routing with textbook policies, in one cluster of four servers. */
import { quantile } from '../../core/kernel/quantile.ts';
import { OK } from '../../core/schema/outcomes.ts';
import { isWithinObjective } from '../../sim/base/token-timings.ts';
import { BASELINE_ROUTING } from '../../sim/extensions/routing-policy.ts';
import { loadScenarioText } from '../../sim/run/load.ts';
import { simulate } from '../../sim/run/simulate.ts';
import type { BenchmarkResults } from '../main.ts';
import { CAPACITY, INCLUDES, LARGE_MODEL } from './federations.ts';

export const FLEETS = { equal: { h100: 4, a100: 0 }, mixed: { h100: 2, a100: 2 } };
/** Each workload's demand, one server's capacity in requests a second, and an objective that a light load mostly meets. */
export const WORKLOADS = {
  conversation: {
    users: 'demand: azure-conversation-2023',
    capacity: CAPACITY,
    objective: 'firstToken: 1s, perToken: 100ms',
  },
  code: {
    users: 'demand: azure-code-2023',
    capacity: { h100: 4.8, a100: 2.2 },
    objective: 'firstToken: 5s, latency: 15s',
  },
  prefixes: {
    users: 'demand: azure-conversation-2023, turns: 6',
    capacity: { h100: 1.8, a100: 0.9 },
    objective: 'firstToken: 1s, perToken: 100ms',
  },
};

interface Setting {
  readonly fleet: keyof typeof FLEETS;
  readonly workload: keyof typeof WORKLOADS;
  readonly gateways: number;
  readonly loadPercent: number;
}

interface Figures {
  readonly p95FirstTokenMs: number;
  readonly p95LatencyMs: number;
  readonly meanLatencyMs: number;
  /** The share of all requests that were answered within the objective. */
  readonly goodputPercent: number;
}

/** Requests are counted after the warm-up, and the run continues until they have ended. */
const WARM_UP_S = 40;
const COUNTED_S = 160;
const DRAIN_S = 100;

function writeScenario({ fleet, workload, gateways, loadPercent }: Setting, policy: string): string {
  const { users, capacity, objective } = WORKLOADS[workload];
  const { h100, a100 } = FLEETS[fleet];
  const rate = ((h100 * capacity.h100 + a100 * capacity.a100) * loadPercent) / 100;
  const servers = Object.entries(FLEETS[fleet])
    .filter(([, count]) => count > 0)
    .map(([name, count]) => `${name}: { count: ${count}, prefixCache: 1000000 }`);
  return `
scenario: baselines
duration: ${WARM_UP_S + COUNTED_S + DRAIN_S}s
${INCLUDES}
objective: { ${objective} }
clusters:
  fr: { region: eu/fr, routing: ${policy}, nodes: { gateway: ${gateways}, index: 1, ${servers.join(', ')} } }
users:
  - { in: fr, people: 120, rate: ${rate.toFixed(2)}/s, until: ${WARM_UP_S + COUNTED_S}s, streamed: 100%, ${users}, asks: [{ model: ${LARGE_MODEL} }] }
`;
}

/** Pools the requests of all seeds. The timings are those of answered requests. */
function measurePolicy(setting: Setting, policy: string, seeds: readonly number[]): Figures {
  const firstTokensUs: number[] = [];
  const latenciesUs: number[] = [];
  let total = 0;
  let good = 0;
  for (const seed of seeds) {
    const scenario = loadScenarioText(writeScenario(setting, policy), 'baselines.yaml', { seed });
    for (const request of simulate(scenario, { fast: true }).world.users.requests) {
      const { code, askedUs, firstTokenUs, endedUs } = request;
      if (askedUs < WARM_UP_S * 1e6) continue;
      total++;
      if (isWithinObjective(request, scenario) === true) good++;
      if (code !== OK) continue;
      firstTokensUs.push((firstTokenUs ?? endedUs) - askedUs);
      latenciesUs.push(endedUs - askedUs);
    }
  }
  return {
    p95FirstTokenMs: Math.round(quantile(firstTokensUs, 0.95) / 1e3),
    p95LatencyMs: Math.round(quantile(latenciesUs, 0.95) / 1e3),
    meanLatencyMs: Math.round(latenciesUs.reduce((sum, us) => sum + us, 0) / latenciesUs.length / 1e3),
    goodputPercent: Number(((100 * good) / total).toFixed(1)),
  };
}

/** Returns each policy's figures in each setting, and the default's figures relative to the best baseline's. */
export function compareWithBaselines(
  settings: readonly Setting[],
  seeds: readonly number[],
  onProgress?: (line: string) => void,
): BenchmarkResults {
  const results: BenchmarkResults = {};
  for (const [i, setting] of settings.entries()) {
    const label = `${setting.workload}, ${setting.fleet}, gateways ${setting.gateways}, load ${setting.loadPercent}%`;
    onProgress?.(`${i + 1}/${settings.length} ${label}`);
    const measure = (policy: string): Figures =>
      (results[`${label}, ${policy}`] = measurePolicy(setting, policy, seeds));
    const own = measure('least-work');
    const baselines = Object.fromEntries(Object.keys(BASELINE_ROUTING).map((name) => [name, measure(name)]));
    const all = (key: keyof Figures): number[] => Object.values(baselines).map((one) => one[key]);
    const round = (value: number): number => Number(value.toFixed(2));
    results[`${label}, comparison`] = {
      p95FirstTokenRatio: round(own.p95FirstTokenMs / Math.min(...all('p95FirstTokenMs'))),
      p95LatencyRatio: round(own.p95LatencyMs / Math.min(...all('p95LatencyMs'))),
      goodputPoints: round(own.goodputPercent - Math.max(...all('goodputPercent'))),
      meanLatencyToLeastInFlightRatio: round(own.meanLatencyMs / baselines['least-in-flight'].meanLatencyMs),
    };
  }
  return results;
}
