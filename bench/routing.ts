/** Compares routing with an ideal shared queue. All times are simulated, so the figures do not depend on the machine. */
import { parseArgs } from 'node:util';
import { OK } from '../core/schema/outcomes.ts';
import { loadScenarioText } from '../sim/run/load.ts';
import { World } from '../sim/world/world.ts';
import { wholeNumber } from './arguments.ts';
import type { BenchmarkResults } from './main.ts';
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
const [FROM_US, UNTIL_US] = [120e6, 420e6];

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
  const { values } = parseArgs({
    args,
    options: { federations: { type: 'string', default: '50' }, first: { type: 'string', default: '1' } },
  });
  const length = wholeNumber('--federations', values.federations, 1, 10_000);
  const first = wholeNumber('--first', values.first, 1, 1_000_000);
  const results = Array.from({ length }, (_, i) => compareFederation(first + i));
  const [lost, ratios] = [results.map((one) => one.lostPoints), results.map((one) => one.latencyRatio)];
  return {
    answeredBelowIdealPoints: { mean: round(mean(lost)), worst: round(Math.max(...lost)) },
    meanLatencyRatio: { mean: round(mean(ratios)), worst: round(Math.max(...ratios)) },
    meanLatencyRatios: ratios.map(round),
    overloadThroughputRatio: Object.fromEntries(
      OVERLOADS.map((one) => [`${one.like}, ${one.deadline} deadline`, round(measureOverload(one))]),
    ),
  };
}
