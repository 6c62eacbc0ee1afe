/** Compares routing with textbook policies and an ideal queue. Times are simulated, so they do not depend on the machine. */
import { parseArgs } from 'node:util';
import { OK } from '../core/schema/outcomes.ts';
import { loadScenarioText } from '../sim/run/load.ts';
import { World } from '../sim/world/world.ts';
import { oneOf, wholeNumber } from './arguments.ts';
import type { BenchmarkResults } from './main.ts';
import { compareWithBaselines, FLEETS, WORKLOADS } from './routing/baselines.ts';
import { CAPACITY, generateFederation, INCLUDES, LARGE_MODEL, SMALL_MODEL } from './routing/federations.ts';
import { replayIdeally } from './routing/ideal-queue.ts';

const OVERLOADS = [
  { like: 'helper', slots: 4, model: SMALL_MODEL, capacity: 4 * CAPACITY.slot, deadline: '10s' },
  { like: 'helper', slots: 4, model: SMALL_MODEL, capacity: 4 * CAPACITY.slot, deadline: '30s' },
  { like: 'h100', slots: 64, model: LARGE_MODEL, capacity: CAPACITY.h100, deadline: '60s' },
  { like: 'a100', slots: 64, model: LARGE_MODEL, capacity: CAPACITY.a100, deadline: '60s' },
  { like: 'a100', slots: 64, model: LARGE_MODEL, capacity: CAPACITY.a100, deadline: '30s' },
];
/** The period in which answers under overload are counted. The queue has filled before it. */
const FROM_US = 120e6;
const UNTIL_US = 420e6;

const mean = (values: readonly number[]): number => values.reduce((sum, one) => sum + one, 0) / values.length;
const round = (value: number): number => Number(value.toFixed(2));

function run(text: string, seed: number): World {
  const scenario = loadScenarioText(text, 'routing.yaml', { seed });
  const world = new World(scenario);
  world.start();
  world.run(scenario.durationUs);
  return world;
}

function compareFederation(seed: number): { lostPoints: number; latencyRatio: number } {
  const world = run(generateFederation(seed), seed);
  const { requests } = world.users;
  const routed = requests.filter(({ code }) => code === OK).map(({ askedUs, endedUs }) => endedUs - askedUs);
  const ideal = replayIdeally(world).map(({ latencyUs }) => latencyUs);
  return {
    lostPoints: (100 * (ideal.length - routed.length)) / requests.length,
    latencyRatio: mean(routed) / mean(ideal),
  };
}

/** Returns one node's answers at twice its capacity, as a share of those that it gives if no request has a deadline. */
function measureOverload({ like, slots, model, capacity, deadline }: (typeof OVERLOADS)[number]): number {
  const text = `
scenario: overload
duration: ${UNTIL_US}us
${INCLUDES}
clusters:
  fr: { region: eu/fr, nodes: { gateway: 1, index: 1, ${like}: { slots: ${slots}, queue: 500 } } }
users:
  - { in: fr, people: 50, rate: ${2 * capacity}/s, until: ${UNTIL_US}us, deadline: ${deadline}, demand: azure-conversation-2023, asks: [{ model: ${model} }] }
`;
  const world = run(text, 1);
  const isCounted = (us: number): boolean => us >= FROM_US && us < UNTIL_US;
  const answers = world.users.requests.filter(({ code, endedUs }) => code === OK && isCounted(endedUs));
  return answers.length / replayIdeally(world, false).filter(({ atUs }) => isCounted(atUs)).length;
}

export function measure(args: string[]): BenchmarkResults {
  const text = (value: string) => ({ type: 'string', default: value }) as const;
  const { values } = parseArgs({
    args,
    options: {
      only: { type: 'string' },
      fleets: text(Object.keys(FLEETS).join()),
      workloads: text(Object.keys(WORKLOADS).join()),
      gateways: text('1,3'),
      loads: text('30,60,90,200'),
      seeds: text('3'),
      federations: text('50'),
      first: text('101'),
    },
  });
  const only = values.only === undefined ? null : oneOf('--only', values.only, ['baselines', 'ideal']);
  const first = wholeNumber('--first', values.first, 1, 1_000_000);
  const seeds = Array.from({ length: wholeNumber('--seeds', values.seeds, 1, 1_000) }, (_, i) => first + i);
  const federations = wholeNumber('--federations', values.federations, 1, 10_000);
  const keys = <T extends object>(option: 'fleets' | 'workloads', all: T) =>
    values[option]
      .split(',')
      .map((one) => oneOf(`--${option}`, one, Object.keys(all) as (keyof T & string)[]));
  const numbers = (option: 'gateways' | 'loads', most: number): number[] =>
    values[option].split(',').map((one) => wholeNumber(`--${option}`, one, 1, most));
  const settings = keys('workloads', WORKLOADS).flatMap((workload) =>
    keys('fleets', FLEETS).flatMap((fleet) =>
      numbers('gateways', 100).flatMap((gateways) =>
        numbers('loads', 1_000).map((loadPercent) => ({ workload, fleet, gateways, loadPercent })),
      ),
    ),
  );
  return {
    ...(only !== 'ideal' && compareWithBaselines(settings, seeds, console.error)),
    ...(only !== 'baselines' && compareWithIdeal(first, federations)),
  };
}

function compareWithIdeal(first: number, length: number): BenchmarkResults {
  const results = Array.from({ length }, (_, i) => compareFederation(first + i));
  const lost = results.map((one) => one.lostPoints);
  const ratios = results.map((one) => one.latencyRatio);
  return {
    answeredBelowIdealPoints: { mean: round(mean(lost)), worst: round(Math.max(...lost)) },
    meanLatencyRatio: { mean: round(mean(ratios)), worst: round(Math.max(...ratios)) },
    meanLatencyRatios: ratios.map(round),
    overloadThroughputRatio: Object.fromEntries(
      OVERLOADS.map((one) => [`${one.like}, ${one.deadline} deadline`, round(measureOverload(one))]),
    ),
  };
}
