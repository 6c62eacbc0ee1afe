import seedrandom from 'seedrandom';
import { simulateAggregate } from '../../../sim/aggregate/simulation.ts';
import { loadScenarioText, simulate } from '../../../sim/index.ts';
import type { ResolvedScenario } from '../../../sim/scenario/resolved.ts';
import { analyse } from '../../../sim/study/analysis.ts';
import { measureRun } from '../../../sim/study/measures.ts';
import { reportStudy } from '../../../sim/study/report.ts';
import { compactResultOf, type VariantResults } from '../../../sim/study/results.ts';
import { findHeadline } from '../../../viz/study/headline.ts';

/** One server with two slots, which answers a request of the demand `steady` in a second. */
export function oneServer(sections: object, server: object = {}) {
  const gpu = { types: ['compute'], gpuMemory: '24GB', models: ['chat'], slots: 2, ...server };
  const text = JSON.stringify({
    scenario: 'one-server',
    duration: '110s',
    include: ['regions.yaml', 'llm-demand.yaml'],
    models: { chat: { memory: '16GB', reads: 1_000_000, writes: 100 } },
    demands: { steady: { gaps: ['100%', '100%'], contextTokens: [10, 10], generatedTokens: [100, 100] } },
    clusters: { town: { region: 'eu/fr', nodes: { door: { types: ['gateway', 'index'] }, gpu } } },
    ...sections,
  });
  return loadScenarioText(text, 'one-server.yaml');
}

export const group = (fields: object) => ({
  in: 'town',
  people: 5,
  demand: 'steady',
  asks: [{ model: 'chat' }],
  ...fields,
});

/** Poisson arrivals, one a second, with exponential lengths. */
export function randomTrace(seed: number, seconds: number, fields: object = {}) {
  const random = seedrandom(`trace ${seed}`);
  let text = 'time,context_tokens,generated_tokens\n';
  for (let at = 0; at < seconds; at -= Math.log(random()))
    text += `${at.toFixed(4)},10,${Math.ceil(-80 * Math.log(random()))}\n`;
  return { text, model: 'chat', ...fields };
}

export function runSeeds(scenario: ResolvedScenario, count: number, first = 1) {
  return Array.from({ length: count }, (_, i) => {
    const seeded = { ...scenario, seed: first + i };
    const measurements = scenario.aggregate
      ? simulateAggregate(seeded).measurements
      : measureRun(simulate(seeded, { fast: true }).summary());
    return compactResultOf({
      run: `${i}`,
      seed: seeded.seed,
      digest: '',
      verdict: 'pass',
      reason: '',
      measurements,
    });
  });
}

/** Returns the report and the headline of a comparison. */
export function compare(
  scenarios: ResolvedScenario[],
  metrics: string[] = [],
  results: VariantResults[] = scenarios.map((one) => runSeeds(one, 5)),
) {
  const variants = scenarios.map((scenario, i) => ({ name: 'ABC'[i], settings: {}, scenario }));
  const { length } = results[0];
  const progress = { done: 2 * length, total: 2 * length, precision: null };
  const study = { build: '', variants, results, seeds: { from: 1, to: length }, progress };
  const report = reportStudy(study, analyse(variants, results, { metrics }));
  return { ...report, headline: findHeadline(report, (i) => 'ABC'[i], []).text };
}

/** A small town whose revenue depends on the seed. It closes if that stays too far below its monthly costs. */
export function town(costs: number) {
  return oneServer({
    fidelity: 'aggregate',
    duration: '3y',
    parameters: { lifelineRequests: 0 },
    economy: {
      fixed: '1EUR',
      lifeline: 0,
      prepaid: 0,
      levy: '0%',
      jobs: '0%',
      blocks: [{ price: '0.003EUR' }],
      spending: [{ at: '0s', every: '1mo', for: 'operations', amount: `${costs}EUR` }],
    },
    aggregate: { spread: '60%', insolvency: { name: 'credit-limit', months: 1 } },
    users: [group({ people: 40, rate: '1200/d', demand: 'azure-conversation-2023' })],
  });
}
