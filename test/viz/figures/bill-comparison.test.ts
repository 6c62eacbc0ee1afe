import { expect } from 'chai';
import { range, sum } from 'd3-array';
import { simulateAggregate, type AggregateResult } from '../../../sim/aggregate/simulation.ts';
import { upgradeTariffChoice } from '../../../migrations/results/runs.ts';
import { describeDecision } from '../../../viz/explorer/decision.ts';
import { describeRun } from '../../../viz/explorer/explorable.ts';
import { summarizeRun } from '../../../viz/figures/aggregate-summary.ts';
import { describeSplit, listBillRows } from '../../../viz/figures/bills.ts';
import {
  COOPERATIVE,
  loadCooperative,
  meteredBill,
  ROWS,
  withResponse,
  withTariffs,
  type Row,
} from '../support/member-table.ts';

const ROUND = new Intl.NumberFormat('en', { maximumFractionDigits: 0 });

const simulate = (text: string, rows?: readonly Row[]) => simulateAggregate(loadCooperative(text, rows));

/** Returns "What happened" of the run's page. */
function openingOf(run: AggregateResult): string {
  return summarizeRun(run).what[0].text.replaceAll('\u00a0', ' ');
}

describe("a comparison with today's bills", () => {
  const dearer = ROWS.filter((row) => meteredBill(row) > 10).length;

  it("uses today's use, however much demand grows before the vote", () => {
    const text = withTariffs('metered: { from: 12mo, fixed: 4EUR, equalRevenue: blocks }');
    const run = simulate(text.replace('6mo', '13mo').replace('churn: none', '$&, growth: 40%'));
    const use = sum(ROWS, (row) => row.use);
    const [{ cohorts, equalRevenue }] = run.tariffChoices![0].tariffs;
    expect(equalRevenue!.price).to.be.closeTo(600 / use, 1e-6);
    // At equal revenue, exactly those who use more than the mean pay more.
    expect(sum(cohorts, (one) => one.payMoreAtSameUse)).to.equal(
      ROWS.filter((row) => row.use > use / 100).length,
    );
  });

  it("gives the result at today's use first, and then that with the assumed response", () => {
    const run = simulate(withResponse(COOPERATIVE));
    const [{ sent }, , , after] = run.months;
    const fall = Math.round(100 * (1 - after.sent / sent));
    expect(fall).to.be.above(5);
    expect(openingOf(run))
      .to.contain(
        `at today's use, ${100 - dearer} of 100 members pay less than today, and ${dearer} pay more. With the assumed response to prices, requests fall by ${fall} %`,
      )
      .and.to.contain(`the bills would add up to ${ROUND.format(after.charged)} EUR`);
  });

  it("of a run saved by 0.6.0 does not invent the number who pay less at today's use", () => {
    const run = simulate(withResponse(COOPERATIVE));
    const saved = JSON.stringify(run.tariffChoices, (key, value) =>
      key === 'payLessAtSameUse' ? undefined : value,
    );
    const upgraded = upgradeTariffChoice(JSON.parse(saved)[0], loadCooperative(withResponse(COOPERATIVE)));
    expect(openingOf({ ...run, tariffChoices: [upgraded] })).to.contain(
      `at today's use, ${dearer} of 100 members pay more than today.`,
    );
  });

  it('of a run saved by 0.6.0 takes the prepaid tokens from its scenario', () => {
    const scenario = loadCooperative(
      COOPERATIVE.replace('prepaid: 0', 'prepaid: 7000').replace(
        'churn: none',
        '$&, today: { prepaid: 300 }',
      ),
    );
    const saved = JSON.stringify(simulateAggregate(scenario).tariffChoices![0], (key, value) =>
      key === 'prepaidTokens' ? undefined : value,
    );
    const { today, tariffs } = upgradeTariffChoice(JSON.parse(saved), scenario);
    expect([today, ...tariffs].map((one) => one.prepaidTokens)).to.deep.equal([300, 7000, 7000]);
  });

  it('opens the run and the explorer with a missed equal revenue', () => {
    const scenario = loadCooperative(withTariffs('dear: { from: 3mo, fixed: 12EUR, equalRevenue: blocks }'));
    const run = simulateAggregate(scenario);
    const runs = [describeRun(scenario, run)];
    for (const opening of [openingOf(run), describeDecision({ baseline: runs, chosen: runs })!.what[0]])
      expect(opening)
        .to.match(/^The tariff “dear” misses equal revenue: .* more than today's tariff/)
        .and.to.contain('1,200 instead of 1,000');
  });

  it('says that a tariff without a vote breaks the limit on rises, and what to do', () => {
    const run = simulate(COOPERATIVE.replace(/governance: .*/, ''));
    expect(openingOf(run)).to.match(
      /^In town, today's tariff stays: “metered” breaks the protocol's limit on price rises/,
    );
    expect(run.warnings.join()).to.contain('limitsRises: false');
  });

  it('does not report a tally of 0 to 0', () => {
    expect(openingOf(simulate(withTariffs('same: { from: 3mo, fixed: 10EUR }')))).to.contain(
      'nobody voted for or against “same”',
    );
  });

  it('gives the change between the rounded means', () => {
    // The mean goes from 10.006 to 14.003 EUR, so the change is 3.99 between the rounded means, but 4.00 otherwise.
    const [tariff] = simulate(COOPERATIVE).tariffChoices![0].tariffs;
    const cohorts = tariff.cohorts.map((one) => ({
      ...one,
      billsBefore: 10.006 * one.members,
      billsAtSameUse: 14.003 * one.members,
    }));
    expect(listBillRows({ ...tariff, cohorts }, [])[0].slice(2, 5)).to.deep.equal([
      '10.01',
      '14.00',
      '+3.99',
    ]);
  });

  it('says that an unchanged mean stays', () => {
    const rows = [12, 15].map((after, i) => ({
      label: `${i}`,
      members: 5,
      before: 12,
      after,
      isMerged: false,
    }));
    expect(describeSplit('group', rows, 'EUR')[0].replaceAll('\u00a0', ' ')).to.equal(
      'The mean monthly bill goes from 12.00 to 15.00 EUR for “1”, and stays at 12.00 EUR for “0”.',
    );
  });
});

describe('budgets', () => {
  const FLAT = 'flat: { from: 3mo, fixed: 1EUR, blocks: [{ price: 0EUR }], equalRevenue: fixed }';
  /** Today, `poor` members pay 11 EUR of a budget of 12 EUR, and the rest of 20 members pay 30 EUR. */
  function runWith(poor: number, ...tariffs: string[]): AggregateResult {
    const rows = range(20).map((i) =>
      i < poor ? { group: 'homes', use: 100, income: 12 } : { group: 'homes', use: 2_000, income: 3_000 },
    );
    return simulate(withTariffs(...tariffs).replace('price: 0EUR', 'price: 0.01EUR'), rows);
  }

  it('do not raise the price at equal revenue, and the opening gives the unpaid amount', () => {
    const run = runWith(8, FLAT);
    // (8 × 11 + 12 × 30) / 20, of which eight members cannot pay 10.40 EUR.
    expect(run.equalRevenue![0].price).to.equal(22.4);
    expect(openingOf(run)).to.contain('83.20 EUR a month (19 %) is assumed to go unpaid');
    expect(openingOf(simulate(COOPERATIVE))).not.to.match(/unpaid|budget/);
  });

  it("below today's bill are reported, and a new tariff does not cut the bill to them", () => {
    const rows = range(20).map((i) => ({
      group: i < 2 ? 'schools' : 'homes',
      use: 900,
      income: i < 2 ? 1 : 900,
    }));
    const run = simulate(COOPERATIVE, rows);
    const schools = run.tariffChoices![0].tariffs[0].cohorts.filter(({ group }) => group === 'schools');
    expect(sum(schools, (one) => one.billsAfter)).to.be.closeTo(2 * 10, 0.02);
    expect(run.warnings.join()).to.contain("low incomes: for 2 of the members, today's bill exceeds");
    expect(openingOf(run))
      .to.contain("For 2 of the members, today's bill already exceeds the budget")
      .and.to.contain('empty cell means unknown');
  });

  it('cannot come from an income of 0', () => {
    expect(() => loadCooperative(COOPERATIVE, ROWS.with(3, { ...ROWS[3], income: 0 }))).to.throw(
      /income is 0 in 1 of 100 rows; leave the cell empty/,
    );
  });
});
