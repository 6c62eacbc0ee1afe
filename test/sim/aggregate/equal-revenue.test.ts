import assert from 'node:assert/strict';
import fc from 'fast-check';
import { findPrice } from '../../../sim/aggregate/price-search.ts';
import { simulateAggregate } from '../../../sim/aggregate/simulation.ts';
import { testSeed } from '../../support/seeds.ts';
import { load, TOWN } from './support.ts';

/** Runs a town in which nobody leaves and every request is answered, so each month's bills equal their forecast. */
function run(tariffs: string, more = '', ...set: string[]) {
  const text = TOWN.replace(
    /^economy: .*$/m,
    `economy: { fixed: 6EUR, lifeline: 0, prepaid: 0, blocks: [{ price: 0.004EUR }], tariffs: { ${tariffs} } }
aggregate: { spread: 40%, churn: none, growth: 0% }
${more}`,
  );
  const usual = ['duration=1y', 'clusters.town.nodes.gpu=8', 'parameters.tariffRise=100%'];
  return simulateAggregate(load(text, ...usual, ...set));
}

function assertNear(actual: number, expected: number, share: number): void {
  assert.ok(Math.abs(actual - expected) <= share * expected, `${actual} is not near ${expected}`);
}

const SAME_USE = 'aggregate.use={name: constant-elasticity, elasticity: 0}';
const NO_BUDGETS = 'economy.people={spends: 100%}';

describe('tariffs at equal revenue', () => {
  const cases = {
    fixed: 'blocks: [{ price: 0.002EUR }]',
    blocks: 'fixed: 5EUR, blocks: [{ upTo: 500000, price: 0.001EUR }, { price: 0.002EUR }]',
    'block 2': 'fixed: 6EUR, blocks: [{ upTo: 500000, price: 0.003EUR }, { price: 0.003EUR }]',
  };
  for (const [moved, terms] of Object.entries(cases))
    it(`a tariff with the found price of "${moved}" written out keeps the revenue at the same use`, () => {
      const result = run(`next: { from: 3mo, ${terms}, equalRevenue: ${moved} }`, '', SAME_USE, NO_BUDGETS);
      const [found, ...others] = result.equalRevenue!;
      assert.deepEqual([found.moved, found.isReached, found.month, others], [moved, true, 3, []]);
      const blocks = found.blockPrices.map((price, i, all) =>
        i < all.length - 1 ? `{ upTo: 500000, price: ${price}EUR }` : `{ price: ${price}EUR }`,
      );
      const written = run(
        `next: { from: 3mo, fixed: ${found.fixed}EUR, blocks: [${blocks.join(', ')}] }`,
        '',
        SAME_USE,
        NO_BUDGETS,
      );
      assert.deepEqual(result.months, written.months);
      const [before, after] = written.months.slice(2, 4);
      assert.deepEqual([before.tariff, after.tariff], ['first', 'next']);
      assertNear(found.target, before.charged, 0.001);
      assertNear(after.charged, before.charged, 0.001);
      if (moved === 'blocks') assertNear(found.blockPrices[1], 2 * found.blockPrices[0], 0.001);
      if (moved === 'block 2') assert.equal(found.blockPrices[0], 0.003);
    });

  it('the assumed response changes only the second result', () => {
    const next = 'next: { from: 3mo, fixed: 5EUR, equalRevenue: blocks }';
    const { equalRevenue, months, measurements } = run(next);
    const [{ price, revenue, target, revenueWithResponse, priceWithResponse, text }] = equalRevenue!;
    // Today's charges for use and the 1 EUR by which each fee falls are spread over today's tokens.
    const forUse = months[0].charged - 6 * months[0].subscribers;
    assertNear(price, (0.004 * (forUse + months[0].subscribers)) / forUse, 0.001);
    assertNear(revenue, target, 0.001);
    assertNear(revenueWithResponse, months[3].charged, 0.001);
    assert.ok(revenueWithResponse < 0.995 * target);
    const dearer = run(`next: { from: 3mo, fixed: 5EUR, blocks: [{ price: ${priceWithResponse}EUR }] }`);
    assertNear(dearer.months[3].charged, target, 0.001);
    assert.match(text, /at today's use.* With the assumed response to prices/);
    const prices = measurements.filter((one) => one.metric.name.startsWith('price of next'));
    assert.deepEqual(
      prices.map(({ value }) => Math.round(1_000 * value!)),
      [price, priceWithResponse!].map((one) => Math.round(1e6 * one)),
    );
  });

  it("the search applies the tariff of the month before the start to today's use", () => {
    const { months, equalRevenue } = run(
      'rise: { from: 2mo, fixed: 7EUR }, next: { from: 9mo, fixed: 6EUR, equalRevenue: blocks }',
      '',
      'aggregate.growth=30%',
    );
    assert.equal(equalRevenue![0].reference, 'rise');
    assertNear(equalRevenue![0].target, months[0].charged + months[0].subscribers, 0.001);
  });

  it("an assembly votes on each rival at the revenue of the tariff in force, whatever the earlier rival's", () => {
    const { equalRevenue, assembly, months, measurements } = run(
      'cheap: { from: 3mo, fixed: 1EUR }, metered: { from: 3mo, fixed: 5EUR, equalRevenue: blocks }',
      'governance: { assembly: { limitsRises: false } }',
    );
    const [{ reference, revenue, revenueWithResponse, price }] = equalRevenue!;
    assert.equal(reference, 'first');
    assertNear(revenue, months[0].charged, 0.001);
    const bills = assembly!.filter(({ proposal }) => proposal === 'metered').map((one) => one.billsAfter);
    assertNear(
      bills.reduce((sum, one) => sum + one),
      revenueWithResponse,
      0.01,
    );
    const metric = measurements.find((one) => one.metric.name.startsWith('price of metered'))!;
    assertNear(metric.value!, 1_000 * price, 1e-9);
  });

  it('a run warns if the other prices alone yield too much', () => {
    const { equalRevenue, warnings } = run('next: { from: 3mo, fixed: 12EUR, equalRevenue: blocks }');
    assert.deepEqual([equalRevenue![0].isReached, equalRevenue![0].price], [false, 0]);
    assert.match(warnings.join('\n'), /No price of the blocks gives next the revenue .* yields at least/);
  });

  it('the second result has no price if people would use too little at any price', () => {
    const { equalRevenue } = run(
      'next: { from: 3mo, fixed: 0EUR, equalRevenue: blocks }',
      '',
      'economy.people={worth: 0.002EUR}',
    );
    const [{ isReached, priceWithResponse, text }] = equalRevenue!;
    assert.deepEqual([isReached, priceWithResponse], [true, null]);
    assert.match(text, /no price keeps the revenue/);
  });

  it('a scenario is refused if it names no usable price', () => {
    assert.throws(() => run('next: { from: 3mo, equalRevenue: block 2 }'), /next has no block 2/);
    assert.throws(() => run('next: { from: 3mo, equalRevenue: true }'), /fixed/);
    assert.throws(
      () => run('next: { from: 3mo, equalRevenue: fixed }, last: { from: 6mo, lifeline: 5 }'),
      /last would inherit "fixed" from next/,
    );
    assert.throws(
      () => run('next: { from: 3mo, equalRevenue: fixed }', '', 'fidelity=message'),
      /message level does not support "equalRevenue"/,
    );
  });

  it('the search agrees with trying every price, for revenue with one peak', () => {
    const numbers = fc.record({
      base: fc.integer({ min: 0, max: 1_000 }),
      peak: fc.integer({ min: 1, max: 400 }),
      target: fc.integer({ min: 0, max: 2_000 }),
    });
    const property = fc.property(numbers, ({ base, peak, target }) => {
      const revenueAt = (price: number): number => base + 10 * price * Math.exp(-price / peak);
      const all = Array.from({ length: 2_049 }, (_, price) => revenueAt(price));
      const { price, isReached } = findPrice(revenueAt, target, 2_048);
      const first = all.findIndex((revenue) => revenue >= target);
      assert.equal(isReached, base <= target && first >= 0);
      if (isReached) assert.ok(price === first || price === first - 1);
      else assert.equal(price, base > target ? 0 : peak);
    });
    fc.assert(property, { seed: testSeed(1), numRuns: 300 });
  });
});
