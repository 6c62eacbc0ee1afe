import { expect } from 'chai';
import { extent, mean, range, sum } from 'd3-array';
import { simulateAggregate } from '../../../sim/aggregate/simulation.ts';
import { billChart } from '../../../viz/figures/bill-chart.ts';
import type { BoardCluster } from '../../../viz/figures/board.ts';
import { boardFor, cellsOf } from '../support/board.ts';
import {
  COOPERATIVE,
  loadCooperative,
  meteredBill,
  ROWS,
  tableOf,
  withResponse,
  withTariffs,
  type Row,
} from '../support/member-table.ts';

const TODAY = "Today's tariff";

const clusterFor = (...input: Parameters<typeof boardFor>): BoardCluster => boardFor(...input).clusters[0];
const rowsBy = (split: string, { breakdowns }: BoardCluster) =>
  breakdowns[0].splits.find((one) => one.split === split)!.rows;

describe("the first table of the board's page", function () {
  this.timeout(120_000);

  it('equals a direct calculation, whatever the order of the tariffs, the growth and the response', () => {
    const rows = range(60).map((i) => ({ group: 'homes', use: 15 + ((i * i * 7) % 911), income: 2_000 }));
    /** The sum of the bills and the members who pay less, more and the same, compared with 10 EUR. */
    const figuresOf = (billOf: (use: number) => number): string[] => {
      const bills = rows.map(({ use }) => billOf(use));
      const counts = [-1, 1].map((sign) => bills.filter((bill) => Math.sign(bill - 10) === sign).length);
      return [Math.round(sum(bills)), ...counts, 'nobody'].map(String);
    };
    const priceAt = (fee: number): number => Number(((10 - fee) / mean(rows, ({ use }) => use)!).toFixed(6));
    const equalRevenue = (fee: number): string[] => [
      `${fee}.00 EUR a month, plus ${priceAt(fee)} EUR per 1,000 tokens`,
      ...figuresOf((use) => fee + use * priceAt(fee)),
    ];
    const expected = {
      [TODAY]: ['10.00 EUR a month, with no charge for use', '600', '–', '–', '–'],
      mixed: equalRevenue(8),
      metered: equalRevenue(3),
      tiered: [
        '10.00 EUR a month, plus 0.001 EUR per 1,000 tokens up to 300,000 tokens, then 0.02 EUR',
        figuresOf((use) => 10 + 0.001 * Math.min(use, 300) + 0.02 * Math.max(0, use - 300))[0],
        'nobody',
        '60',
        'nobody',
      ],
    };
    const tariffs = [
      'mixed: { from: 3mo, fixed: 8EUR, equalRevenue: blocks }',
      'metered: { from: 3mo, fixed: 3EUR, equalRevenue: blocks }',
      'tiered: { from: 3mo, blocks: [{ upTo: 300000, price: 0.001EUR }, { price: 0.02EUR }] }',
    ];
    const rotations = range(3).map((i) => [...tariffs.slice(i), ...tariffs.slice(0, i)]);
    for (const order of [...rotations, ...rotations.map((one) => one.toReversed())]) {
      const text = withResponse(withTariffs(...order)).replace('churn: none', 'growth: 40%');
      expect(cellsOf(clusterFor(text, rows).atTodaysUse), order.join()).to.deep.equal(expected);
    }
  });

  it('says which tariff misses equal revenue', () => {
    const { atTodaysUse } = clusterFor(
      withTariffs('dear: { from: 3mo, fixed: 12EUR, equalRevenue: blocks }'),
    );
    expect(cellsOf(atTodaysUse)['dear'][1]).to.equal('1,200');
    expect(atTodaysUse.notes.join()).to.match(
      /^The tariff “dear” misses equal revenue: .* more than today's/,
    );
  });
});

describe("the board's table of the assumed response", function () {
  this.timeout(60_000);

  it('has the bills and requests of the first month under the tariff, and is absent without a response', () => {
    const { months } = simulateAggregate(loadCooperative(withResponse(COOPERATIVE)));
    const fall = Math.round(100 * (1 - months[3].sent / months[0].sent));
    const [, bills, requests] = cellsOf(clusterFor(withResponse(COOPERATIVE)).withResponse!)['metered'];
    expect([bills, requests]).to.deep.equal([String(Math.round(months[3].charged)), `fall by ${fall} %`]);
    expect(clusterFor().withResponse).to.equal(null);
  });

  it('withholds an unpaid amount that would reveal the budgets of fewer than five members', () => {
    // Only the member with an income of 16 EUR can pay one fee but not the other.
    const unpaidWith = (poor: number): (string | undefined)[] => {
      const incomeOf = (i: number): number => (i < poor ? 12 : i === poor ? 16 : 900);
      const rows = range(20).map((i) => ({ group: 'homes', use: 100, income: incomeOf(i) }));
      const text = withTariffs('a: { from: 3mo, fixed: 15EUR }', 'b: { from: 3mo, fixed: 20EUR }');
      return clusterFor(text, rows).withResponse!.rows.map(({ cells }) => cells.at(-1));
    };
    expect(unpaidWith(6)).to.deep.equal(['18', 'withheld']);
    expect(unpaidWith(3)).to.deep.equal(['withheld', 'withheld']);
  });

  it('mentions low incomes without referring to the table of members', () => {
    const rows = range(20).map((i) => ({ group: 'homes', use: 900, income: i < 2 ? 1 : 900 }));
    expect(JSON.stringify(boardFor(COOPERATIVE, rows)))
      .to.contain('For fewer than 5 of the members')
      .and.not.to.match(/\btable\b/);
  });
});

describe("the board's ranges", function () {
  this.timeout(60_000);
  const SPENDING = 'spending: [{ at: 0s, every: 1mo, for: operations, amount: 985EUR }]';
  const withCosts = (text: string): string =>
    text
      .replace('  prepaid: 0', `$&\n  jobs: 0%\n  levy: 0%\n  ${SPENDING}`)
      .replace('churn: none', 'churn: dissatisfaction');

  it('equal those of ten runs in which the tariff is the only one, also if it loses the vote', () => {
    const metered = 'metered: { from: 1mo, fixed: 3.8EUR, blocks: [{ price: 0.012EUR }] }';
    const scenario = loadCooperative(withCosts(withTariffs(metered)));
    const cash = range(1, 11).map((seed) => simulateAggregate({ ...scenario, seed }).months.at(-1)!.cash);
    const [low, high] = extent(cash).map((one) => one!.toPrecision(2));
    const deficits = cash.filter((one) => one < 0).length;
    expect(deficits).to.be.within(1, 9);
    const table = cellsOf(
      clusterFor(withCosts(withTariffs(metered, 'free: { from: 1mo, fixed: 0EUR }'))).outlook,
    );
    const [start, chosen, , ends, inDeficit] = table['metered'];
    expect([start, chosen, inDeficit]).to.deep.equal(['from month 2', '0 of 10', `${deficits} of 10`]);
    expect(ends.replaceAll('−', '-').split(' to ').map(Number)).to.deep.equal([Number(low), Number(high)]);
    expect(table[TODAY]).to.deep.equal(['', '0 of 10', 'nobody', '90', '0 of 10']);
    expect(table['free'][1]).to.equal('10 of 10');
  });

  it("use today's prices for today's tariff if the run starts with others", () => {
    const text = withCosts(COOPERATIVE).replace(
      'churn: dissatisfaction',
      'churn: none, today: { fixed: 11EUR }',
    );
    const table = cellsOf(clusterFor(text).outlook);
    expect([table[TODAY][3], table['opening'][3]]).to.deep.equal(['690', '90']);
  });

  it('count the votes that chance decides', () => {
    const { outlook } = clusterFor(COOPERATIVE.replace('turnout: 100%', 'turnout: 34%'));
    const [kept, chosen] = outlook.rows.map(({ cells }) => parseInt(cells[0]));
    expect(chosen)
      .to.be.within(1, 9)
      .and.to.equal(10 - kept);
    expect(outlook.notes.join()).to.match(
      /in \d of 10 simulated votes, with \d+ to \d+ for it.* quorum is missed/,
    );
  });

  it('have a row for successive tariffs', () => {
    const text = withTariffs('a: { from: 2mo, fixed: 9EUR }', 'b: { from: 4mo, fixed: 8EUR }');
    // Two months each of 1,000, 900 and 800 EUR, less six times the costs.
    expect(cellsOf(clusterFor(withCosts(text)).outlook)['All changes in turn'][3]).to.equal('−510');
  });

  it('cover recurring price rises, of which the first table has one example', () => {
    const proposal = 'proposals: [{ name: raise, at: 1d, every: 2mo, prices: 102%, appeal: 5 }]';
    const text = withCosts(withTariffs())
      .replace('  tariffs:', '')
      .replace(/governance: .*/, `governance: { ${proposal} }`);
    const { atTodaysUse, outlook } = clusterFor(text);
    expect(atTodaysUse.notes.join()).to.contain('an example from one simulation');
    expect(cellsOf(outlook)['All changes in turn'][3]).to.match(/^\d+ to \d+$|^\d+$/);
  });

  it('say that a tariff without a vote breaks the limit on rises', () => {
    const { outlook } = clusterFor(COOPERATIVE.replace(/governance: .*/, ''));
    expect(outlook.rows.map(({ cells }) => cells[0])).to.deep.equal(['10 of 10', '0 of 10']);
    expect(outlook.notes.join()).to.contain("“metered” breaks the protocol's limit on price rises");
  });

  it('are kept if the simulations only miss an expectation', () => {
    const outage =
      'faults: [{ at: 2mo, for: 10d, crash: [town/gpu-1, town/gpu-2] }]\nexpect: { okAtLeast: 100% }\n';
    expect(simulateAggregate(loadCooperative(outage + COOPERATIVE)).verdict).to.equal('violated');
    expect(Object.values(cellsOf(clusterFor(outage + COOPERATIVE).outlook)).flat()).not.to.include(
      'no result',
    );
  });

  it('are left out for a tariff under which a simulation does not pass', () => {
    const { outlook } = clusterFor(withTariffs('vast: { from: 3mo, fixed: 90000000EUR }'));
    expect(cellsOf(outlook)['vast'].slice(2)).to.deep.equal(['no result', 'no result', 'no result']);
  });
});

describe("the board's amounts", function () {
  this.timeout(60_000);

  it('have the mean bill of each fifth of use', () => {
    const rows = rowsBy('use', clusterFor(withResponse(COOPERATIVE)));
    range(5).forEach((i) =>
      expect(rows[i].after).to.be.closeTo(mean(ROWS.slice(20 * i, 20 * i + 20), meteredBill)!, 0.0051),
    );
  });

  it('have halves for 23 members', () => {
    const rows = range(23).map((i) => ({
      group: 'homes',
      use: 50 * (i + 1),
      income: 1_000 + ((i * 7) % 23),
    }));
    const board = clusterFor(COOPERATIVE, rows);
    const byIncome = rows.toSorted((a, b) => a.income - b.income);
    const halves = [rows.slice(0, 12), rows.slice(12), byIncome.slice(0, 12), byIncome.slice(12)];
    const shown = [...rowsBy('use', board), ...rowsBy('income', board)];
    expect(shown.map(({ label, members }) => [label, members])).to.deep.equal([
      ['lighter users', 12],
      ['heavier users', 11],
      ['poorer half', 12],
      ['richer half', 11],
    ]);
    shown.forEach(({ after }, i) => expect(after).to.be.closeTo(mean(halves[i], meteredBill)!, 0.0051));
  });

  it('withhold halves by income that differ from those by use in two members', () => {
    const rows = range(24).map((i) => ({
      group: 'homes',
      use: 50 * (i + 1),
      income: i === 0 ? 5_000 : 1_000 + i,
    }));
    expect(JSON.stringify(clusterFor(COOPERATIVE, rows).breakdowns))
      .to.contain('lighter users')
      .and.not.to.contain('poorer half');
  });

  it('withhold groups that differ from a fifth and from a half by two members', () => {
    const groupOf = (i: number): string => (i < 48 ? 'homes' : i < 82 ? 'shops' : 'schools');
    const { breakdowns, notes } = clusterFor(
      COOPERATIVE,
      ROWS.map((row, i): Row => ({ ...row, group: groupOf(i) })),
    );
    expect(breakdowns[0].splits.map(({ split }) => split)).to.deep.equal(['use', 'income']);
    expect(notes.join()).to.contain('Bills by group are withheld');
  });

  it('do not show a group of five in which only one member has a charge for use', () => {
    const practices = range(5).map((i) => ({ group: 'practices', use: i === 0 ? 333 : 0, income: 2_000 }));
    const board = clusterFor(COOPERATIVE, [...ROWS.slice(0, 99), ...practices]);
    expect(rowsBy('group', board).map(({ label, members }) => [label, members])).to.deep.equal([
      ['homes', 74],
      ['other groups', 30],
    ]);
  });

  it('do not name the group that absorbs the only clinic', () => {
    expect(rowsBy('group', clusterFor()).map(({ label }) => label)).to.deep.equal(['homes', 'other groups']);
  });

  const TOP = 'blocks: [{ upTo: 1500000, price: 0EUR }, { price: 0.01EUR }]';

  it('are withheld for a tariff that changes one bill', () => {
    const { atTodaysUse, outlook, breakdowns } = clusterFor(withTariffs(`top: { from: 3mo, ${TOP} }`));
    expect(cellsOf(atTodaysUse)['top'].slice(1)).to.deep.equal([
      'withheld',
      'nobody',
      'fewer than 5',
      'the others',
    ]);
    expect(cellsOf(outlook)['top'][3]).to.equal('withheld');
    expect(outlook.notes.join()).not.to.contain('for it');
    expect(breakdowns).to.deep.equal([]);
  });

  it('are withheld with the found price if all bills change, but only one has a charge for use', () => {
    const board = clusterFor(withTariffs(`top: { from: 3mo, fixed: 9.9EUR, ${TOP}, equalRevenue: block 2 }`));
    expect(cellsOf(board.atTodaysUse)['top'].slice(0, 2)).to.deep.equal(['prices withheld', 'withheld']);
    expect(board.breakdowns).to.deep.equal([]);
  });

  it('are withheld with the prices of a proposal that multiplies a withheld price', () => {
    const text = withTariffs(`top: { from: 1mo, fixed: 9.9EUR, ${TOP}, equalRevenue: block 2 }`).replace(
      'governance: {',
      '$& proposals: [{ name: cut, at: 3mo, prices: 90% }],',
    );
    expect(cellsOf(clusterFor(text).atTodaysUse)['cut'][0]).to.equal('prices withheld');
  });

  it('are withheld for a tariff that raises the same revenue as a withheld one', () => {
    // Both fees are the sum under “top” divided by 100, which would reveal the clinic's charge for use.
    const tariffsAfter = (blocks: string): Record<string, string[]> => {
      const text = withTariffs(
        `top: { from: 1mo, fixed: 9EUR, ${blocks} }`,
        'flat: { from: 3mo, blocks: [{ price: 0EUR }], equalRevenue: fixed }',
        'again: { from: 5mo, equalRevenue: fixed }',
      );
      return cellsOf(clusterFor(text).atTodaysUse);
    };
    for (const name of ['flat', 'again']) {
      expect(tariffsAfter(TOP)[name].slice(0, 2)).to.deep.equal(['prices withheld', 'withheld']);
      expect(tariffsAfter(TOP.replace('1500000', '900000'))[name].join()).not.to.contain('withheld');
    }
  });

  it('are withheld for the same one of two tariffs whose charges are proportional for all members but one', () => {
    const tariffs = [
      'plain: { from: 3mo, fixed: 4EUR, blocks: [{ price: 0.01EUR }] }',
      'steep: { from: 3mo, fixed: 1EUR, blocks: [{ upTo: 1500000, price: 0.02EUR }, { price: 0.05EUR }] }',
    ];
    for (const order of [tariffs, tariffs.toReversed()])
      expect(clusterFor(withTariffs(...order)).breakdowns.map(({ name }) => name)).to.deep.equal(['plain']);
  });

  it('are withheld if three sums together isolate the heaviest or the lightest member', () => {
    const rows = range(60).map((i) => ({ group: 'homes', use: 300 + ((i * i * 7) % 911), income: 2_000 }));
    const shown = (use: number, last: string): string[] => {
      const text = withTariffs(
        'a: { from: 3mo, fixed: 4EUR, blocks: [{ price: 0.013EUR }] }',
        'b: { from: 3mo, fixed: 4EUR, blocks: [{ upTo: 700000, price: 0.01EUR }, { price: 0.02EUR }] }',
        `c: { from: 3mo, fixed: 4EUR, blocks: ${last} }`,
      );
      return clusterFor(text, rows.with(0, { ...rows[0], use })).breakdowns.map(({ name }) => name);
    };
    const top = '[{ upTo: 700000, price: 0.01EUR }, { upTo: 5000000, price: 0.03EUR }, { price: 0.05EUR }]';
    const bottom =
      '[{ upTo: 200000, price: 0.002EUR }, { upTo: 700000, price: 0.01EUR }, { price: 0.03EUR }]';
    for (const last of [top, bottom]) expect(shown(500, last)).to.deep.equal(['a', 'b', 'c']);
    expect(shown(9_000, top)).to.deep.equal(['a', 'b']);
    expect(shown(40, bottom)).to.deep.equal(['a', 'b']);
  });

  it('are withheld if three sums together isolate a member between their block limits', () => {
    const freeUpTo = (name: string, tokens: number): string =>
      `${name}: { from: 3mo, fixed: 8EUR, blocks: [{ upTo: ${tokens}, price: 0EUR }, { price: 0.05EUR }] }`;
    const text = withTariffs(freeUpTo('p', 280_000), freeUpTo('q', 350_000), freeUpTo('r', 420_000));
    const shown = (...between: number[]): string[] => {
      const uses = [...range(20, 270, 15), ...between, ...range(450, 1_200, 50)];
      const rows = uses.map((use) => ({ group: 'homes', use, income: 2_000 }));
      return clusterFor(text, rows).breakdowns.map(({ name }) => name);
    };
    expect(shown(398)).to.deep.equal(['p', 'q']);
    expect(shown(300, 345, 398)).to.deep.equal(['p', 'q']);
    expect(shown(...range(290, 420, 10))).to.deep.equal(['p', 'q', 'r']);
  });

  it('are withheld after the response if only two members respond', () => {
    const rows = range(20).map((i) => ({ group: 'homes', use: 900, income: i < 2 ? 11 : 900 }));
    const board = clusterFor(COOPERATIVE, rows);
    expect(cellsOf(board.atTodaysUse)['metered'][1]).to.equal('260');
    expect(cellsOf(board.withResponse!)['metered'].slice(1, 3)).to.deep.equal(['withheld', 'withheld']);
    expect(cellsOf(board.outlook)['metered'][3]).to.equal('withheld');
  });

  it('have a range of cash that does not give the bill of one heavy user who left', () => {
    const text = withTariffs('metered: { from: 1mo, fixed: 4EUR, blocks: [{ price: 0.01EUR }] }').replace(
      'churn: none',
      'churn: dissatisfaction',
    );
    const lowestCashWith = (use: number): number => {
      const rows = range(25).map((i) => ({ group: 'homes', use: i === 0 ? use : 300 + i, income: 2_000 }));
      const [, , left, cash] = cellsOf(clusterFor(text, rows).outlook)['metered'];
      expect(left).to.equal('fewer than 5');
      return parseInt(cash.replace(',', ''));
    };
    const lowest = [26_000, 30_000, 34_000].map(lowestCashWith);
    expect(lowest[0]).to.be.within(0, 1_500);
    expect(lowest.map((cash) => cash % 500)).to.deep.equal([0, 0, 0]);
    expect(lowestCashWith(1_800) % 500, 'with an ordinary member').to.be.above(0);
  });

  it("are withheld if the others' charges for use are too small to hide that of a heavy user", () => {
    const boardWith = (othersUse: number): BoardCluster => {
      const rows = range(60).map((i) => ({
        group: i < 6 ? 'shops' : i < 12 ? 'farms' : 'homes',
        use: i === 0 ? 30_000 : othersUse + i,
        income: 2_000,
      }));
      return clusterFor(COOPERATIVE, rows);
    };
    expect(cellsOf(boardWith(10).atTodaysUse)['metered'][1]).to.equal('withheld');
    expect(cellsOf(boardWith(200).atTodaysUse)['metered'][1]).to.equal('676');
    // Any row would show what the others typically pay, and the rest of the sum is the heavy user's bill.
    expect(boardWith(200).breakdowns[0].splits).to.deep.equal([]);
    expect(rowsBy('use', boardWith(1_500))).to.have.length.above(1);
  });

  it('are withheld if two sums isolate the last block, because everyone fills the first', () => {
    const blocks = '{ upTo: 100000, price: 0.01EUR }, { upTo: 1000000, price: 0.02EUR }, { price: 0.04EUR }';
    const text = withTariffs(
      'metered: { from: 3mo, fixed: 4EUR, blocks: [{ price: 0.017EUR }] }',
      `stepped: { from: 3mo, fixed: 6EUR, blocks: [${blocks}] }`,
    );
    const shownWith = (heavy: number): string[] => {
      const uses = range(30).map((i) => (i < heavy ? 1_500 + 50 * i : 200 + 20 * i));
      const rows = uses.map((use) => ({ group: 'homes', use, income: 2_000 }));
      return clusterFor(text, rows).breakdowns.map(({ name }) => name);
    };
    expect(shownWith(1)).to.deep.equal(['metered']);
    expect(shownWith(6)).to.deep.equal(['metered', 'stepped']);
  });

  it("are withheld if the difference of two sums is nearly all one member's", () => {
    const text = withTariffs(
      'plain: { from: 3mo, fixed: 4EUR, blocks: [{ price: 0.01EUR }] }',
      'steep: { from: 3mo, fixed: 4EUR, blocks: [{ upTo: 1000000, price: 0.01EUR }, { price: 0.02EUR }] }',
    );
    // Six members reach the second block. The first pays 40 EUR more there.
    const shownWith = (othersUse: number): string[] => {
      const uses = range(60).map((i) => (i === 0 ? 5_000 : i < 6 ? othersUse : 500 + i));
      const rows = uses.map((use) => ({ group: 'homes', use, income: 2_000 }));
      return clusterFor(text, rows).breakdowns.map(({ name }) => name);
    };
    expect(shownWith(1_010)).to.deep.equal(['plain']);
    expect(shownWith(1_500)).to.deep.equal(['plain', 'steep']);
  });

  it('do not count a single member whose income is unknown', () => {
    const { notes } = boardFor(COOPERATIVE, tableOf(ROWS).replace(/,\d+\n$/, ',\n'));
    expect(notes.join()).to.contain("Of the incomes, some come from the members' records; some are unknown");
  });

  it('do not exist for four members', () => {
    expect(boardFor(COOPERATIVE, ROWS.slice(0, 4)).clusters).to.deep.equal([]);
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
