import { expect } from 'chai';
import fc from 'fast-check';
import { simulateAggregate } from '../../../sim/aggregate/simulation.ts';
import { loadScenarioText } from '../../../sim/run/load.ts';
import { testSeed } from '../../support/seeds.ts';

/** The month in which a later tariff starts, counted from 1. */
const LATER_MONTH = 3;
/** A bill is rounded to a token and to a millionth, and the tables to a cent. */
const ROUNDING = 0.011;

const whole = (min: number, max: number) => fc.integer({ min, max });
const euros = (micros: number): string => `${(micros / 1e6).toFixed(6)}EUR`;

/** The prices are the fixed charge and then each block's, in millionths. */
const cases = fc.record({
  fixed: whole(1, 30).map((units) => units * 1e6),
  blockPrices: fc.array(fc.oneof(whole(1, 5_000), whole(5_000, 300_000)), { minLength: 1, maxLength: 3 }),
  blockTokens: whole(5_000, 300_000),
  lifeline: fc.constantFrom(0, 0, 3),
  prepaid: fc.constantFrom(0, 0, 50_000),
  changed: fc.nat(),
  /** In tenths of today's price. The protocol lets a later tariff at most double it. */
  factors: fc.uniqueArray(whole(0, 20), { minLength: 2, maxLength: 2 }),
  route: fc.constantFrom('setting', 'later tariff'),
  people: fc.constantFrom('table', 'users', 'users at their use today'),
  rows: fc.array(fc.tuple(whole(0, 3_000), whole(100, 3_000), whole(200, 8_000)), {
    minLength: 1,
    maxLength: 8,
  }),
  use: fc.oneof(
    fc.constant('willingness-to-pay'),
    whole(0, 20).map((tenths) => ({ name: 'constant-elasticity', elasticity: tenths / 10 })),
  ),
  worth: whole(5_000, 300_000),
  spends: fc.constantFrom('1%', '100%'),
});
type Case = typeof cases extends fc.Arbitrary<infer One> ? One : never;

/** A member who decided request by request wasted the cheap first block, and so gained from a higher price in it. */
const FULL_BLOCK: Case = {
  fixed: 1_000_000,
  blockPrices: [5_000, 300_000],
  blockTokens: 100_000,
  lifeline: 0,
  prepaid: 0,
  changed: 1,
  factors: [10, 20],
  route: 'later tariff',
  people: 'users',
  rows: [[3_000, 1_000, 1_000]],
  use: { name: 'constant-elasticity', elasticity: 0.5 },
  worth: 20_000,
  spends: '100%',
};

function tariffOf({ blockTokens }: Case, [fixed, ...blockPrices]: readonly number[]) {
  const blocks = blockPrices.map((price, i) => ({
    ...(i < blockPrices.length - 1 && { upTo: (i + 1) * blockTokens }),
    price: euros(price),
  }));
  return { fixed: euros(fixed), blocks };
}

/** Every row is a group of its own, so the results show each payer. */
function peopleOf({ people, rows }: Case) {
  if (people === 'table') {
    const lines = rows.map(([requests, size, income], i) => [requests, requests * size, income, `m${i}`]);
    return { members: [{ text: ['requests,tokens,income,group', ...lines].join('\n') }] };
  }
  const users = rows.map(([requests], i) => ({
    name: `m${i}`,
    in: 'town',
    people: 1,
    rate: `${1 + Math.round(requests / 30)}/d`,
    demand: 'short',
    asks: [{ model: 'chat' }],
  }));
  return { users };
}

/** Returns each payer's surplus in the month in which one price becomes `tenths` tenths of today's. */
function surplusesAt(one: Case, tenths: number): number[] {
  const today = [one.fixed, ...one.blockPrices];
  const at = one.changed % today.length;
  const price = Math.round((today[at] * tenths) / 10);
  const isLater = one.route === 'later tariff';
  const later = { from: `${LATER_MONTH - 1}mo`, ...tariffOf(one, today.with(at, price)) };
  const scenario = {
    scenario: 'prices',
    fidelity: 'aggregate',
    ...(isLater ? { duration: `${LATER_MONTH}mo`, warmUp: later.from } : { duration: '1mo' }),
    regions: { eu: { label: 'Europe', latitude: 50, longitude: 5 } },
    models: { chat: { memory: '1GB', reads: 1_000_000, writes: 100_000 } },
    demands: { short: { contextTokens: [200, 1_000], generatedTokens: [50, 300] } },
    clusters: {
      town: {
        region: 'eu',
        nodes: {
          all: { types: ['gateway', 'index', 'compute'], gpuMemory: '2GB', models: ['chat'], slots: 64 },
        },
      },
    },
    parameters: { lifelineRequests: 0, tariffRise: '100%' },
    economy: {
      ...tariffOf(one, today),
      lifeline: one.lifeline,
      prepaid: one.prepaid,
      people: { worth: euros(one.worth), spends: one.spends },
      ...(isLater && { tariffs: { later } }),
    },
    aggregate: { use: one.use, churn: 'none', baseline: one.people === 'users' ? 'free' : 'today' },
    ...peopleOf(one),
  };
  const path = at === 0 ? 'economy.fixed' : `economy.blocks.${at - 1}.price`;
  const settings = isLater ? [] : [{ path, value: euros(price) }];
  const { months, cohorts } = simulateAggregate(
    loadScenarioText(JSON.stringify(scenario), 'prices.yaml', { settings }),
  );
  const month = months.at(-1)!;
  expect(month).to.include({ tariff: isLater ? 'later' : 'first', answered: month.sent, left: 0 });
  expect(cohorts).to.have.length(one.rows.length);
  return cohorts.map(({ surplus }) => surplus);
}

describe('a higher price', () => {
  it('never makes a payer better off in the month of the change', () => {
    const property = fc.property(cases, (one) => {
      const [cheap, dear] = one.factors.toSorted((a, b) => a - b).map((tenths) => surplusesAt(one, tenths));
      dear.forEach((surplus, i) => expect(surplus, `payer ${i}`).to.be.at.most(cheap[i] + ROUNDING));
    });
    fc.assert(property, { seed: testSeed(1), numRuns: 150, examples: [[FULL_BLOCK]] });
  });
});
