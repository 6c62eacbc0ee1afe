import { expect } from 'chai';
import { range, sum } from 'd3-array';
import { simulateAggregate, type AggregateResult } from '../../../sim/aggregate/simulation.ts';
import { loadScenarioText } from '../../../sim/run/load.ts';
import { describeDecision } from '../../../viz/explorer/decision.ts';
import { describeRun } from '../../../viz/explorer/explorable.ts';
import { summarizeRun } from '../../../viz/figures/aggregate-summary.ts';
import { billChart } from '../../../viz/figures/bill-chart.ts';
import { describeSplit, formatChange, listBillRows } from '../../../viz/figures/bills.ts';
import { boardOf, type BoardCluster } from '../../../viz/figures/board.ts';
import { COOPERATIVE, meteredBill, ROWS, tableOf, type Row } from '../support/member-table.ts';

const METERED = /metered: .*/;
const ROUND = new Intl.NumberFormat('en', { maximumFractionDigits: 0 });

const load = (text: string, rows: readonly Row[] = ROWS) =>
  loadScenarioText(text, 'cooperative.yaml', { readData: () => tableOf(rows) });
const simulate = (text: string, rows?: readonly Row[]) => simulateAggregate(load(text, rows));
const withTariffs = (...tariffs: string[]): string =>
  COOPERATIVE.replace(/explore:[^]*/, '').replace(METERED, tariffs.join('\n    '));

function boardFor(run: AggregateResult): BoardCluster {
  return boardOf({ ...run, kind: 'aggregate', about: '', marks: [], isPersonal: true })!.clusters[0];
}

/** Returns "What happened" of the run's page and of the board's page. */
function openingsOf(run: AggregateResult): string[] {
  return [summarizeRun(run).what[0].text, boardFor(run).opening.what.join(' ')].map((text) =>
    text.replaceAll('\u00a0', ' '),
  );
}

describe("a comparison with today's bills", () => {
  it('uses the demand of the month in which the price was found', () => {
    const text = withTariffs('metered: { from: 12mo, fixed: 4EUR, equalRevenue: blocks }');
    const run = simulate(text.replace('6mo', '13mo').replace('churn: none', '$&, growth: 40%'));
    // At equal revenue, exactly those who use more than the mean pay more.
    const more = ROWS.filter(({ use }) => use > sum(ROWS, (row) => row.use) / 100).length;
    const [{ month, cohorts }] = run.tariffChoices![0].tariffs;
    expect([month, sum(cohorts, (one) => one.payMore)]).to.deep.equal([12, more]);
    expect(sum(cohorts, (one) => one.billsAfter)).to.be.closeTo(1_000, 0.5);
    for (const opening of openingsOf(run)) expect(opening).to.contain('members and demand of month 12');
  });

  it("uses the members of each tariff's own month, and does not reveal the two who differ", () => {
    const text = withTariffs(
      'early: { from: 3mo, fixed: 4EUR, blocks: [{ price: 0.01EUR }] }',
      'late: { from: 6mo, fixed: 3EUR, blocks: [{ price: 0.01EUR }] }',
    ).replace('duration: 6mo', 'duration: 8mo');
    const withGuests = (count: number): AggregateResult =>
      simulate(
        `${text}demands: { short: { gaps: [100%, 100%], contextTokens: [800, 800], generatedTokens: [200, 200] } }\nusers: [{ in: town, people: ${count}, rate: 5/d, until: 4mo, demand: short, asks: [{ model: chat }] }]`,
      );
    const run = withGuests(2);
    expect(
      run.tariffChoices![0].tariffs.map(({ month, cohorts }) => [month, sum(cohorts, (one) => one.members)]),
    ).to.deep.equal([
      [3, 102],
      [6, 100],
    ]);
    const shown = (one: AggregateResult) => boardFor(one).tariffs.map(({ everyone }) => everyone?.members);
    expect(shown(run)).to.deep.equal([100, undefined]);
    expect(shown(withGuests(5))).to.deep.equal([100, 105]);
  });

  it('states the assumed change in use, and the result without it', () => {
    const run = simulate(COOPERATIVE.replace(/use: \{.*?\}, /, '').replace('worth: 1EUR', 'worth: 0.05EUR'));
    const fall = Math.round(100 * (1 - run.months[3].sent / run.months[0].sent));
    const more = ROWS.filter((row) => meteredBill(row) > 10).length;
    expect(fall).to.be.above(5);
    for (const opening of openingsOf(run))
      expect(opening).to.contain(
        `assume that requests fall by ${fall} %. At unchanged use, ${more} would pay more, and the bills would add up to ${ROUND.format(sum(ROWS, meteredBill))} EUR`,
      );
  });

  it('opens every page with a missed equal revenue', () => {
    const scenario = load(withTariffs('dear: { from: 3mo, fixed: 12EUR, equalRevenue: blocks }'));
    const run = simulateAggregate(scenario);
    const runs = [describeRun(scenario, run)];
    for (const opening of [...openingsOf(run), describeDecision({ baseline: runs, chosen: runs })!.what[0]])
      expect(opening)
        .to.match(/^The tariff “dear” misses equal revenue: .* more than today's tariff/)
        .and.to.match(/1,200 instead of 1,000|from 1,000 to 1,200/);
  });

  it('says that a tariff without a vote breaks the limit on rises, and what to do', () => {
    const run = simulate(COOPERATIVE.replace(/governance: .*/, ''));
    expect(openingsOf(run)[1]).to.match(
      /^In the simulation of town, today's tariff stays: “metered” breaks the protocol's limit on price rises/,
    );
    expect(run.warnings.join()).to.contain('limitsRises: false');
  });

  it('does not report a tally of 0 to 0', () => {
    for (const opening of openingsOf(simulate(withTariffs('same: { from: 3mo, fixed: 10EUR }'))))
      expect(opening).to.contain('nobody voted for or against “same”');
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

  it('do not raise the price at equal revenue, and every opening gives the unpaid amount', () => {
    const run = runWith(8, FLAT);
    // (8 × 11 + 12 × 30) / 20, of which eight members cannot pay 10.40 EUR.
    expect(run.equalRevenue![0].price).to.equal(22.4);
    for (const opening of openingsOf(run))
      expect(opening).to.contain('83.20 EUR a month (19 %) is assumed to go unpaid');
    for (const opening of openingsOf(simulate(COOPERATIVE))) expect(opening).not.to.match(/unpaid|budget/);
  });

  it("of fewer than five members cannot be derived from the board's page", () => {
    const [own, board] = openingsOf(runWith(4, FLAT));
    expect(own).to.contain('56.80 EUR a month');
    expect(board).to.contain('go unpaid. The amount is withheld').and.not.to.contain('56.80');
    // Only the member with an income of 16 EUR can pay one fee but not the other.
    const rows = range(20).map((i) => ({
      group: 'homes',
      use: 100,
      income: i < 6 ? 12 : i === 6 ? 16 : 900,
    }));
    const text = withTariffs('low: { from: 3mo, fixed: 15EUR }', 'high: { from: 3mo, fixed: 20EUR }');
    const { tariffs } = boardFor(simulate(text, rows));
    expect(tariffs.map(({ payers }) => payers.includes('amount is withheld'))).to.deep.equal([false, true]);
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
    const [own, board] = openingsOf(run);
    expect(own).to.contain("For 2 of the members, today's bill already exceeds the budget");
    expect(board).to.contain('For fewer than 5 of the members').and.to.contain('empty cell means unknown');
  });

  it('cannot come from an income of 0', () => {
    expect(() => load(COOPERATIVE, ROWS.with(3, { ...ROWS[3], income: 0 }))).to.throw(
      /income is 0 in 1 of 100 rows; leave the cell empty/,
    );
  });
});

describe("the board's amounts", () => {
  const groupRows = ({ tariffs }: BoardCluster) =>
    tariffs[0].splits.find(({ split }) => split === 'group')!.rows;

  it('do not show a group of five in which only one member has a charge for use', () => {
    const practices = range(5).map((i) => ({ group: 'practices', use: i === 0 ? 333 : 0, income: 2_000 }));
    const board = boardFor(simulate(COOPERATIVE, [...ROWS.slice(0, 99), ...practices]));
    expect(groupRows(board).map(({ label, members }) => [label, members])).to.deep.equal([
      ['homes', 74],
      ['other groups', 30],
    ]);
  });

  it('are withheld with the found price if all bills change, but only one has a charge for use', () => {
    const blocks = 'blocks: [{ upTo: 1500000, price: 0EUR }, { price: 0.01EUR }]';
    const { tariffs, opening } = boardFor(
      simulate(withTariffs(`top: { from: 3mo, fixed: 9.9EUR, ${blocks}, equalRevenue: block 2 }`)),
    );
    expect(tariffs[0]).to.deep.include({ everyone: null, splits: [] });
    expect(tariffs[0].prices).to.contain('withheld');
    expect(JSON.stringify(opening)).not.to.contain('EUR');
  });

  it('are withheld if two tariffs have proportional charges for all members but one', () => {
    const text = withTariffs(
      'plain: { from: 3mo, fixed: 4EUR, blocks: [{ price: 0.01EUR }] }',
      'steep: { from: 3mo, fixed: 1EUR, blocks: [{ upTo: 1500000, price: 0.02EUR }, { price: 0.05EUR }] }',
    );
    expect(boardFor(simulate(text)).tariffs.filter(({ everyone }) => everyone !== null)).to.have.length(1);
  });

  it("give the same change as the run's table", () => {
    // The mean goes from 10.006 to 14.003 EUR, so the change is 3.99 between the rounded means, but 4.00 otherwise.
    const rows = range(10).map((i) => ({ group: 'homes', use: 1_000, income: 900 + i }));
    const run = simulate(COOPERATIVE, rows);
    const [tariff] = run.tariffChoices![0].tariffs;
    const cohorts = tariff.cohorts.map((one) => ({
      ...one,
      billsBefore: 10.006 * one.members,
      billsAfter: 14.003 * one.members,
    }));
    const tariffs = [{ ...tariff, cohorts }];
    const { before, after } = boardFor({ ...run, tariffChoices: [{ ...run.tariffChoices![0], tariffs }] })
      .tariffs[0].everyone!;
    expect(listBillRows(tariffs[0], [])[0].slice(2, 5)).to.deep.equal(['10.01', '14.00', '+3.99']);
    expect(formatChange(after - before)).to.equal('+3.99');
  });

  it('neither name nor feature the group that absorbs the only clinic', () => {
    const board = boardFor(simulate(COOPERATIVE));
    expect(groupRows(board).map(({ label }) => label)).to.deep.equal(['homes', 'other groups']);
    expect(board.opening.why.join()).not.to.match(/shops|other groups/);
  });

  it('have whole labels in a narrow chart', () => {
    const label = 'Volkshochschulen und andere Bildungseinrichtungen';
    const row = { label, members: 5, before: 1, after: 2, isMerged: false };
    const { nodes } = billChart('group', [row], 'EUR').draw(300);
    expect(JSON.stringify(nodes))
      .to.contain('Volkshochschulen')
      .and.to.contain('ngen"')
      .and.not.to.contain('…');
  });
});
