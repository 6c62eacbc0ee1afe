/** Generates small federations, and measures them at both fidelities. */
import fc from 'fast-check';
import { OK } from '../../../core/schema/outcomes.ts';
import { sumsOver } from '../../../sim/aggregate/records.ts';
import { simulateAggregate } from '../../../sim/aggregate/simulation.ts';
import { sumOf } from '../../../sim/base/arithmetic.ts';
import { reportDecisions, type DecisionReport } from '../../../sim/checks/decisions.ts';
import { reportMoney } from '../../../sim/checks/money.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import { load } from './support.ts';

/** About 134 s. It divides the wall-clock time at which a run starts, so both fidelities have the same months. */
const MONTH_US = 2 ** 27;
const HARDWARE = ['slots: 2', 'slots: 3, speed: 150%', 'slots: 4, profile: slow', 'slots: 8, profile: fast'];
const FAULTS = [
  'crash: harbour/gpu-1',
  'crash: harbour/gpu',
  'pause: harbour/gpu-2',
  'wipe: harbour/gpu-1',
  'crash: valley/door',
  'outOfMemory: harbour/gpu',
  'slowAccelerator: { nodes: harbour/gpu, to: 50% }',
  'cut: { between: [harbour, valley] }',
];
const PEOPLE = [
  '{ operators: harbour, votes: 60% }',
  '{ operators: [2, 3], are: colluding }',
  '{ operators: 4, are: delegating, to: 1 }',
  '{ operators: [3, 4], are: delegating, to: 2 }',
  '{ operators: 3, are: bribed, by: 1 }',
  '{ operators: 2, also: [abstaining] }',
];
const DECISIONS = [
  'peerings: { valley: false }',
  'exports: { m: false }',
  'nodes: { harbour/gpu-2: false }',
  'tracks: { policy: { quorum: 60% } }',
];
const PAYMENTS = ['share: 100%', 'share: 0%', 'share: 50%', 'from: 5min', 'after: 70s'];

const between = (min: number, max: number) => fc.integer({ min, max });

/** The valley has no accelerators, and buys from the harbour. */
export const scenarios = fc
  .noBias(
    fc.record({
      seed: between(1, 1e6),
      hardware: fc.constantFrom(...HARDWARE),
      queue: between(2, 8),
      rates: fc.tuple(between(60, 180), between(60, 120)),
      faults: fc.array(fc.tuple(fc.constantFrom(...FAULTS), between(30, 240), between(60, 150)), {
        maxLength: 2,
      }),
      people: fc.shuffledSubarray(PEOPLE, { maxLength: 2 }),
      decision: fc.tuple(fc.constantFrom(...DECISIONS), between(100, 300), between(-1, 2)),
      pays: fc.constantFrom(...PAYMENTS),
    }),
  )
  .map(
    ({ seed, hardware, queue, rates, faults, people, decision: [change, at, appeal], pays }) => `
scenario: pair
seed: ${seed}
duration: ${3 * MONTH_US}us
start: settled
include: [regions.yaml, llm-demand.yaml]
models: { m: { memory: 1GB, reads: 10000, writes: 200 } }
profiles:
  slow: { prefill: { 100: 30ms, 4000: 600ms }, decode: { 1: 7ms, 4: 9ms } }
  fast: { prefill: { 100: 10ms, 4000: 300ms }, decode: { 1: 8ms, 8: 10ms } }
templates:
  door: { types: [gateway, index, bridge], trust: verified }
  seat: { types: [index], trust: verified }
  gpu: { types: [compute], gpuMemory: 2GB, models: [m], trust: verified, queue: ${queue}, ${hardware} }
clusters:
  harbour:
    region: eu/fr
    exports: all
    operators: { count: 4 }
    nodes: { door: 1, seat: 3, gpu: 2 }
    governance:
      ballot: 60s
      people: [${people.join()}]
      proposals: [{ at: ${at}s, appeal: ${appeal}, ${change} }]
  valley: { region: eu/de, nodes: { door: 1 } }
peerings: [{ between: [harbour, valley], price: 0.005EUR, pays: { valley: { ${pays} } } }]
parameters: { billingDay: ${MONTH_US / 2}us, billingMonth: ${MONTH_US}us, lifelineRequests: 1, debtDue: 20s, debtNotice: 20s }
economy:
  fixed: 0.1EUR
  lifeline: 1
  prepaid: 0
  blocks: [{ price: 0.01EUR }]
  people: { spends: 100%, late: 0%, inequality: 0%, worth: 1EUR }
x-users: &users { people: 10, until: 392s, deadline: 10s, demand: azure-conversation-2023, asks: [{ model: m, regions: [eu] }] }
users:
  - { <<: *users, in: harbour, rate: ${rates[0]}/min }
  - { <<: *users, in: valley, rate: ${rates[1]}/min }
faults: [${faults.map(([fault, from, seconds]) => `{ at: ${from}s, for: ${seconds}s, ${fault} }`).join()}]
`,
  );

function tallyOf({ outcome, yes, no }: Pick<DecisionReport, 'outcome' | 'yes' | 'no'>) {
  return { outcome, yes, no };
}

/** Returns each quantity at the message level and in aggregate mode. */
export function runPair(text: string) {
  const { world } = simulate(load(text), { fast: true });
  const { months, votes, warnings, verdict } = simulateAggregate(
    load(text, 'fidelity=aggregate', 'aggregate.churn=none'),
  );
  const answeredIn = (name: string) => {
    const sent = world.users.requests.filter(({ cluster }) => world.scenario.clusters[cluster].name === name);
    const sum = sumsOver(months.filter(({ cluster }) => cluster === name));
    return [
      (100 * sent.filter(({ code }) => code === OK).length) / sent.length,
      (100 * sum('answered')) / sum('sent'),
    ];
  };
  const billed = reportMoney(world).filter(({ fromUs }) => fromUs >= 0 && fromUs < world.scenario.durationUs);
  return {
    verdict,
    warnings,
    tallies: [reportDecisions(world).map(tallyOf), votes.map(tallyOf)],
    answered: [answeredIn('harbour'), answeredIn('valley')],
    charged: [sumOf(billed, ({ chargedMicros }) => chargedMicros) / 1e6, sumsOver(months)('charged')],
  };
}
