/** Compares coarse stream pieces and fast mode with the full simulation at 100 ms pieces, by an equivalence test. */
import { parseArgs } from 'node:util';
import { quantile } from '../core/kernel/quantile.ts';
import { ERROR_CODES, OK } from '../core/schema/outcomes.ts';
import { withFastMode } from '../sim/base/fast-mode.ts';
import { TRACE_PIECE_US } from '../sim/base/stream-pieces.ts';
import { loadScenarioText } from '../sim/run/load.ts';
import type { ResolvedScenario } from '../sim/scenario/resolved.ts';
import { studentQuantile } from '../sim/study/distributions.ts';
import { World } from '../sim/world/world.ts';
import type { BenchmarkResults } from './main.ts';
import { CAPACITY, INCLUDES, LARGE_MODEL } from './routing/federations.ts';

const FIRST_SEED = 201;
const MARGINS = { points: 1, percent: 5 };

const users = (servers: number, more = ''): string =>
  `users: [{ in: fr, people: 100, rate: ${(servers * CAPACITY.h100).toFixed(2)}/s, streamed: 100%, ${more}
  demand: azure-conversation-2023, asks: [{ model: ${LARGE_MODEL}, regions: [eu] }] }]`;
const ONE_CLUSTER = 'clusters: { fr: { region: eu/fr, nodes: { gateway: 1, index: 1, h100: 2 } } }';
const TWO_CLUSTERS = `clusters:
  fr: { region: eu/fr, nodes: { gateway: 1, index: 1, bridge: 1, a100: 1 } }
  de: { region: eu/de, exports: all, nodes: { index: 1, bridge: 1, h100: 2 } }
peerings: full-mesh`;

/** The faults begin after fast mode has lengthened the timers. */
const SCENARIOS = {
  steady: [ONE_CLUSTER, users(1.2)],
  overload: [ONE_CLUSTER, users(3, 'deadline: 15s, cancelled: 5%,')],
  overflow: [TWO_CLUSTERS, users(1.5)],
  outages: [
    TWO_CLUSTERS,
    users(1.2),
    'faults: [{ at: 150s, for: 1min, crash: de/h100-1 }, { at: 240s, for: 30s, cut: { between: [fr, de] } }]',
  ],
  pauses: [
    ONE_CLUSTER,
    users(1.2),
    `faults: [${[150, 180, 210, 240].map((at) => `{ at: ${at}s, for: 2500ms, pause: fr/h100-1 }`).join()}]`,
  ],
  loss: [
    TWO_CLUSTERS,
    users(1.2),
    'faults: [{ at: 150s, for: 2min, loss: { between: [fr, de], chance: 10% } }]',
  ],
};

export const MODES = {
  coarse: (one: ResolvedScenario) => ({ ...one, parameters: { ...one.parameters, pieceUs: TRACE_PIECE_US } }),
  fast: (one: ResolvedScenario) => withFastMode(one),
};
type Mode = (scenario: ResolvedScenario) => ResolvedScenario;

/** The 90 % interval of a paired difference: in points for an outcome, and in percent of the full run for a timing. */
interface Difference {
  readonly name: string;
  readonly low: number;
  readonly high: number;
  /** True if the whole interval lies within the margin, so that noise counts against agreement. */
  readonly agrees: boolean;
}

export function estimateAgreement(name: string, differences: readonly number[], margin: number): Difference {
  const mean = meanOf(differences);
  const freedom = differences.length - 1;
  const standardError = Math.sqrt(meanOf(differences.map((one) => (one - mean) ** 2)) / freedom);
  const half = studentQuantile(freedom, 0.95) * standardError;
  return { name, low: mean - half, high: mean + half, agrees: Math.abs(mean) + half <= margin };
}

export function runWorld(scenario: ResolvedScenario): World {
  const world = new World(scenario);
  world.start();
  world.run(scenario.durationUs);
  return world;
}

function measureRun(scenario: ResolvedScenario) {
  const world = runWorld(scenario);
  const { requests } = world.users;
  const answered = requests.filter(({ code }) => code === OK);
  const streams = answered.filter(
    ({ firstTokenUs, answer }) => firstTokenUs !== null && answer!.generatedTokens > 1,
  );
  const samples = {
    'first token': streams.map((one) => one.firstTokenUs! - one.askedUs),
    'per token': streams.map((one) => (one.endedUs - one.firstTokenUs!) / (one.answer!.generatedTokens - 1)),
    latency: answered.map((one) => one.endedUs - one.askedUs),
  };
  return {
    events: world.events,
    shares: ERROR_CODES.map(
      (_, code) => (100 * requests.filter((one) => one.code === code).length) / requests.length,
    ),
    timings: Object.entries(samples).flatMap(([name, values]) =>
      [50, 95].map((percent) => ({ name: `${name} p${percent}`, us: quantile(values, percent / 100) })),
    ),
  };
}

/** Returns each mode's differences from the full simulation, and its share of the events. */
export function compareModes(
  scenario: ResolvedScenario,
  modes: readonly Mode[],
  seedCount = 8,
): { differences: Difference[]; eventShare: number }[] {
  const seeds = Array.from({ length: seedCount }, (_, i) => FIRST_SEED + i);
  const full = seeds.map((seed) => measureRun({ ...scenario, seed }));
  return modes.map((mode) => {
    const runs = seeds.map((seed) => measureRun(mode({ ...scenario, seed })));
    const outcomes = ERROR_CODES.flatMap((name, code) => {
      if ([...full, ...runs].every(({ shares }) => shares[code] === 0)) return [];
      const points = runs.map(({ shares }, i) => shares[code] - full[i].shares[code]);
      return estimateAgreement(name, points, MARGINS.points);
    });
    const timings = full[0].timings.map(({ name }, at) => {
      const percents = runs.map((run, i) => 100 * (run.timings[at].us / full[i].timings[at].us - 1));
      return estimateAgreement(name, percents, MARGINS.percent);
    });
    const eventShare = meanOf(runs.map(({ events }, i) => events / full[i].events));
    return { differences: [...outcomes, ...timings], eventShare };
  });
}

export function loadAgreementScenario(name: keyof typeof SCENARIOS): ResolvedScenario {
  return loadScenarioText(
    [`scenario: ${name}`, 'duration: 7min', INCLUDES, ...SCENARIOS[name]].join('\n'),
    `${name}.yaml`,
  );
}

export function measure(args: string[]): BenchmarkResults {
  const { only } = parseArgs({ args, options: { only: { type: 'string' } } }).values;
  const names = Object.keys(SCENARIOS) as (keyof typeof SCENARIOS)[];
  if (only !== undefined && !Object.hasOwn(SCENARIOS, only))
    throw new Error(`--only: expected one of ${names.join(', ')}`);
  const results: BenchmarkResults = {};
  for (const name of names.filter((one) => one === (only ?? one))) {
    console.error(`simulating ${name}`);
    compareModes(loadAgreementScenario(name), Object.values(MODES)).forEach(
      ({ differences, eventShare }, i) => {
        const cells = differences.map((one) => [
          one.name,
          `${one.low.toFixed(1)} to ${one.high.toFixed(1)}${one.agrees ? '' : ' (outside the margin)'}`,
        ]);
        results[`${name}, ${Object.keys(MODES)[i]}`] = {
          ...Object.fromEntries(cells),
          eventShare: Number(eventShare.toFixed(2)),
        };
      },
    );
  }
  return results;
}

function meanOf(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}
