import { expect } from 'chai';
import { mean } from 'd3-array';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { simulateAggregate, type AggregateResult } from '../../../sim/aggregate/simulation.ts';
import { loadScenarioText } from '../../../sim/run/load.ts';
import { SHIPPED } from '../../../sim/scenario/bundled.ts';
import { FILES_ON_DISK } from '../../../sim/scenario/read-scenario.ts';
import { describeDecision, listWinners } from '../../../viz/explorer/decision.ts';
import { describeRun, Explorable } from '../../../viz/explorer/explorable.ts';
import { describeChoice } from '../../../viz/explorer/findings.ts';
import { summarizeRun } from '../../../viz/figures/aggregate-summary.ts';
import { listAssemblyTables } from '../../../viz/figures/assembly-tables.ts';
import { describePrices, findFeatured, listBillRows } from '../../../viz/figures/bills.ts';
import { listSplits } from '../../../viz/figures/tariff-decision.ts';
import { load } from '../../sim/aggregate/support.ts';
import { COOPERATIVE, meteredBill, ROWS, tableOf, withTariffs } from '../support/member-table.ts';

const read = (path: string): string => readFileSync(join(SHIPPED, '../examples', path), 'utf8');
const METERING = read('assembly/metering.yaml').replace('duration: 1y', 'duration: 4mo');

function simulate(text = COOPERATIVE, table = tableOf(ROWS)): AggregateResult {
  return simulateAggregate(loadScenarioText(text, 'cooperative.yaml', { readData: () => table }));
}

function whatHappened(run: AggregateResult): string {
  return summarizeRun(run).what[0].text;
}

describe('the opening of an aggregate run', function () {
  this.timeout(60_000);
  const cheaper = ROWS.filter((row) => meteredBill(row) < 10).length;

  it("names the winner, and compares its bills with today's", () => {
    const run = simulate();
    expect(whatHappened(run)).to.equal(
      `The members of town chose the tariff “metered” over today's tariff, by ${cheaper} votes to ${100 - cheaper}. It applies from month 4. ` +
        `Under “metered”, at today's use, ${cheaper} of 100 members pay less than today, and ${100 - cheaper} pay more. ` +
        'No member is assumed to change their use.',
    );
    const rows = listBillRows(findFeatured(run.tariffChoices![0]), listSplits(run));
    const shops = ROWS.filter(({ group }) => group === 'shops');
    expect(rows.find(([label]) => label === 'shops')!.slice(1, 4)).to.deep.equal([
      '25',
      '10.00',
      mean(shops, meteredBill)!.toFixed(2),
    ]);
  });

  it('opens on the deciding vote, not on the superseded one', () => {
    const run = simulateAggregate(load(METERING));
    expect(whatHappened(run)).to.contain(
      `“metered” over “mixed”, by ${run.votes[1].yes} votes to ${run.votes[1].no}`,
    );
    expect(listAssemblyTables(run).map(({ title }) => title)).to.deep.equal([
      'town, month 3: metered against mixed',
      'town, month 3: mixed against the current tariff',
    ]);
  });

  for (const [from, to, sentence] of [
    [
      'fixed: 4EUR',
      'fixed: 9EUR',
      /^The members of town kept today's tariff: “metered” lost .* 9 of 100 members would pay less/,
    ],
    [
      'turnout: 100%',
      'turnout: 5%',
      /^In town, today's tariff stays: the vote on “metered” missed the quorum/,
    ],
    [
      'limitsRises: false',
      'limitsRises: true',
      /^In town, today's tariff stays: “metered” beat .* breaks the protocol's limits/,
    ],
    ['from: 3mo', 'from: 5.9mo', /It applies from month 7, after the run/],
  ] as const)
    it(`tells the outcome with "${to}"`, () => {
      expect(whatHappened(simulate(COOPERATIVE.replace(from, to)))).to.match(sentence);
    });

  it('describes the tariff with the most support if none is adopted', () => {
    const text = withTariffs(
      'close: { from: 3mo, fixed: 6EUR, blocks: [{ price: 0.01EUR }] }',
      'dear: { from: 5mo, fixed: 30EUR }',
    );
    expect(whatHappened(simulate(text))).to.match(
      /^The members of town kept today's tariff: “close” lost .* Under “close”, at today's use, 39 of 100/,
    );
  });

  it('describes the rejected change of prices with the most support', () => {
    const proposals = ['mild, at: 1mo, prices: 105%, for: 1', 'steep, at: 3mo, prices: 110%'].map(
      (one) => `{ name: ${one}, appeal: -5 }`,
    );
    const text = withTariffs()
      .replace(/ {2}tariffs:[^]*?\ngovernance: .*/, `governance: { proposals: [${proposals.join()}] }`)
      .replace('region: eu/fr,', '$& operators: { count: 5 },');
    expect(whatHappened(simulate(text))).to.match(/“mild” was rejected.* Under “mild”/);
  });

  it("has each tariff's own prepaid tokens in its prices", () => {
    const text = COOPERATIVE.replace('prepaid: 0', 'prepaid: 100000').replace(
      'churn: none',
      '$&, today: { prepaid: 5000, blocks: [{ upTo: 9000, price: 0.02EUR }, { price: 0.03EUR }] }',
    );
    const [choice] = simulate(text).tariffChoices!;
    expect(
      [choice.today, ...choice.tariffs].map((one) => describePrices(one, 'EUR').replaceAll('\u00a0', ' ')),
    ).to.deep.equal([
      '10.00 EUR a month including 5,000 tokens, plus 0.02 EUR per 1,000 further tokens up to 9,000 further tokens, then 0.03 EUR',
      '10.00 EUR a month, with no charge for use',
      '4.00 EUR a month including 100,000 tokens, plus 0.01 EUR per 1,000 further tokens',
    ]);
  });

  it('compares with the prices of aggregate.today if the run starts with others', () => {
    const run = simulate(COOPERATIVE.replace('churn: none', '$&, today: { fixed: 3EUR }'));
    expect(whatHappened(run)).to.match(/“metered” over “opening”.* 0 of 100 members pay less than today/);
  });

  it('credits a price rise to the operators who voted for it', () => {
    const proposal = 'proposals: [{ name: raise, at: 1mo, prices: 110%, appeal: 5 }]';
    const text = COOPERATIVE.replace(/ {2}tariffs:[^]*?\ngovernance: .*/, `governance: { ${proposal} }`);
    expect(whatHappened(simulate(text.replace(/explore:[^]*/, '')))).to.match(
      /^The operators of town chose the tariff “raise” over today's tariff, by 1 vote to 0.* 100 pay more/,
    );
  });

  it("counts the operators' proposals that passed", () => {
    const run = simulateAggregate(load(read('studies/quorum-large.yaml')));
    const passed = run.votes.filter(({ outcome }) => outcome === 'passed');
    expect(whatHappened(run)).to.contain(`adopted ${passed.length || 'none'} of 8 proposals`);
  });

  it('has results by income only if a table or the scenario gives incomes', () => {
    const stated = METERING.replace('spends: 10%', '$&, income: 2000EUR, inequality: 30%');
    const runs = [
      simulate(),
      simulate(COOPERATIVE, tableOf(ROWS, false)),
      simulate(stated),
      simulate(METERING),
    ];
    const openings = runs.map((run) => JSON.stringify([summarizeRun(run), listAssemblyTables(run)]));
    expect(openings.map((text) => text.includes('poorest'))).to.deep.equal([true, false, true, false]);
    expect(openings[0]).to.match(/Incomes[^.]* table/);
    expect(openings[2]).to.match(/Incomes[^.]* distribution/);
  });
});

describe("the explorer's opening", function () {
  this.timeout(60_000);

  function explore(control: number, position: number, text = METERING) {
    const explorable = new Explorable('metering.yaml', text, FILES_ON_DISK);
    const baselines = explorable.section.controls.map(({ baseline }) => baseline);
    const [baseline, chosen] = [baselines, baselines.with(control, position)]
      .map((positions) => explorable.resolve(positions))
      .map((one) => [describeRun(one, simulateAggregate(one))]);
    const runs = { baseline, chosen };
    return { runs, findings: describeChoice(explorable.plan(), runs).join(' ') };
  }

  it('names the winning tariff, and does not call lower demand a loss', () => {
    const { runs, findings } = explore(0, 2);
    expect([runs.baseline, runs.chosen].map((own) => listWinners(own)[0].label)).to.deep.equal([
      '“metered”',
      "today's tariff",
    ]);
    expect(describeDecision(runs)!.what[0]).to.equal("Today's tariff stays in 1 of 1 run.");
    expect(findings)
      .to.match(/^These settings change what people want/)
      .and.not.contain('Largest');
  });

  it('does not call a lower value of answers a loss', () => {
    const text = METERING.replace('spends: 10%', '$&, worth: 0.1EUR').replace(
      /set: aggregate.spread[^]*?5%/,
      'set: economy.people.worth\n      values: [0.05EUR, 0.1EUR]',
    );
    expect(explore(0, 0, text).findings).not.to.contain('Largest');
  });

  it('names the losers when only the decision changes', () => {
    expect(explore(1, 0).findings).to.match(/^Largest losses per person and month: the lightest users/);
  });
});
