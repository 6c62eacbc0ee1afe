import { expect } from 'chai';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { readStudy } from '../../../sim/study/study-folder.ts';
import { metricCharts } from '../../../viz/figures/study-charts.ts';
import { listVoteTables } from '../../../viz/figures/vote-tables.ts';
import { readAggregateRun } from '../../../viz/study/aggregate-reader.ts';
import { openStudy, readStudyData, VIEW_LIMITS } from '../../../viz/study/study-reader.ts';
import { twoClustersText } from '../../sim/support/election-scenario.ts';
import { COOPERATIVE, ROWS, tableOf } from '../support/member-table.ts';
import { readCsv, watershed } from '../support/study-folders.ts';

const town = (proposals: string): string => `
scenario: town
fidelity: aggregate
duration: 3y
include: [regions.yaml]
clusters: { town: { region: eu/fr, operators: { count: 9 }, nodes: { door: { types: [gateway, index] } } } }
governance:
  people: [{ operators: 1, weight: 1 }]
  proposals: [${proposals}]
`;

describe('decisions in a study', () => {
  let folder: string;
  function output(line: string): string {
    const result = watershed(folder, ...line.split(' '));
    expect(result.status, result.output).to.equal(0);
    return result.output.trim();
  }

  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'watershed-decisions-'));
    writeFileSync(join(folder, 'seats.yaml'), twoClustersText({}));
  });
  after(() => rmSync(folder, { recursive: true }));

  it('open with other winners, and are not said to be equal', () => {
    const text = output(
      'sweep seats.yaml --set governance.regions.eu.proposals.0.elections.method=transferable,lot --seeds 1..8 --jobs 1 --out lot',
    );
    const winners = readCsv(join(folder, 'lot/votes.csv'))
      .filter(({ proposal }) => proposal === 'election')
      .map(({ elected }) => elected.split('+').sort().join());
    const changed = winners.slice(0, 8).filter((one, i) => one !== winners[8 + i]).length;
    expect(text)
      .to.match(/^The election winners differ between method=transferable and method=lot/)
      .and.include(`under ${changed} of 8 seeds`)
      .and.include(
        `${winners[8].split(',')[0]} (${winners.slice(8).filter((one) => one.split(',').includes(winners[8].split(',')[0])).length})`,
      )
      .and.include('With method=lot, the seats of 8 runs go to operator ')
      .and.include('small: seats won')
      .and.not.include('no outcome differs');
  });

  it('are not said to be equal if other proposals pass, although every metric is equal', () => {
    for (const [file, names] of Object.entries({ 'a.yaml': ['up', 'down'], 'b.yaml': ['down', 'up'] })) {
      // The first proposal removes the author of the second. Without stakes, welfare is 0 in either order.
      const proposals = names.map((name, i) => `{ at: ${i + 1}mo, name: ${name}, by: 2, remove: 2 }`);
      writeFileSync(
        join(folder, file),
        town(proposals.join()).replace('operators: 1, weight: 1', 'operators: 1..9, stake: 0'),
      );
    }
    expect(output('compare a.yaml b.yaml --seeds 1..5 --jobs 1'))
      .to.match(/^The outcomes of votes differ between .* under 5 of 5 seeds\. No tested mean differs/)
      .and.not.include('no outcome differs');
  });

  it('lead with capture, and print it before welfare', () => {
    const grab = '{ at: 1mo, every: 1mo, name: grab, parameters: { retries: 3 }, for: 1, appeal: -0.6 }';
    writeFileSync(join(folder, 'town.yaml'), town(grab));
    expect(output('sweep town.yaml --set governance.people.0.weight=1,2,6 --seeds 1..5 --jobs 1'))
      .to.match(/^The share of proposals that pass against the majority \(“captured”\) rises from 0 %/)
      .and.match(/captured, % .*total welfare/)
      .and.include('weight=2: no outcome differs')
      .and.not.include('may be unused');
  });

  it('lead with the tariff that wins', () => {
    const file = resolve('examples/assembly/metering.yaml');
    expect(output(`sweep ${file} --set aggregate.spread=0%,50% --seeds 1..3 --jobs 1`))
      .to.match(
        /^With spread=0%, the current tariff stays in 3 of 3 seeds; with spread=50%, the tariff “metered” is adopted in 3 of 3 seeds\. /,
      )
      .and.include('The chance that the members adopt the tariff “metered” rises from 0 %')
      .and.include('Every seed shows this difference.')
      .and.include('keep the current tariff goes from 100 % to 0 %');
  });

  it('do not doubt a difference that is the same in every seed', () => {
    const file = resolve('examples/tariff-vote/coop.yaml');
    expect(output(`sweep ${file} --set economy.fixed=15EUR,20EUR --seeds 1..3 --jobs 1 --metrics price`))
      .to.include('the same in all 3 seeds')
      .and.not.include('statistically significant');
  });

  it('name a tariff that always wins, and do not lead with the price of a loser', () => {
    const file = resolve('examples/tariff-vote/coop.yaml');
    const text = output(
      `sweep ${file} --set economy.people.worth=0.10EUR,0.30EUR --seeds 1..2 --jobs 1 --metrics adopted,price --out coop`,
    );
    const last = readCsv(join(folder, 'coop/months.csv')).filter(({ month }) => month === '12');
    const [winner, ...others] = new Set(last.map(({ tariff }) => tariff));
    expect(others).to.deep.equal([]);
    expect(text)
      .to.match(
        new RegExp(
          `^The tariff “${winner}” is adopted in every run\\. “price of ${winner} with response[,”]`,
        ),
      )
      .and.match(/privacy These results hold personal data\. .* show the names of groups/);
  });

  it('open with a missed equal revenue, and have no chart of differences from a missing price', async () => {
    writeFileSync(join(folder, 'members.csv'), tableOf(ROWS));
    writeFileSync(join(folder, 'miss.yaml'), COOPERATIVE.replace('0.01EUR }]', '$&, equalRevenue: blocks'));
    const text = output(
      'sweep miss.yaml --set economy.tariffs.metered.fixed=12EUR,4EUR --seeds 1..2 --jobs 1 --out miss',
    );
    const study = await readStudyData(join(folder, 'miss'), openStudy(join(folder, 'miss')), VIEW_LIMITS);
    for (const opening of [text, study.headline.text])
      expect(opening).to.match(
        /^The tariff “metered” misses equal revenue in 2 of 4 runs, with fixed\s?=\s?12EUR\. .* up to 20\s% more than/,
      );
    const price = study.metrics.findIndex(({ name }) => name.startsWith('price of metered'));
    expect(metricCharts(study, price).map(({ title }) => title.split(': ').at(-1))).to.deep.equal([
      'mean of each variant',
    ]);
  });

  it("have their tariff's prices and bills in `why`, and doubtful incomes in `validate`", () => {
    writeFileSync(join(folder, 'members.csv'), tableOf(ROWS.with(0, { ...ROWS[0], income: 5 })));
    writeFileSync(join(folder, 'metered.yaml'), COOPERATIVE);
    expect(output('validate metered.yaml')).to.include('warning: town, low incomes: for 1 of the members');
    output('run metered.yaml --out metered');
    expect(output('why metered proposal metered').replaceAll('\u00a0', ' '))
      .to.include('“metered” costs 4.00 EUR a month, plus 0.01 EUR per 1,000 tokens.')
      .and.match(/59 of 100 members (would )?pay less than today/)
      .and.include('The sum of all bills falls from 1,000 to 914 EUR');
  });

  it('say beside the metrics by income that the incomes are assumed', () => {
    const file = resolve('examples/assembly/metering.yaml');
    const assumed = 'Incomes are sampled from the default distribution, which is an assumption.';
    const text = output(
      `sweep ${file} --set aggregate.spread=0%,50% --seeds 1..2 --jobs 1 --metrics poorest --out incomes`,
    );
    expect(text).to.include(`“poorest” and “richest”: ${assumed}`).and.not.include('personal data');
    expect(readStudy(join(folder, 'incomes')).incomes).to.equal(assumed);
  });

  it('are said to rest on a tie, if they do', () => {
    // Four candidates vote for themselves, and nobody else votes.
    const text = twoClustersText({}).replace('count: 28', 'count: 3').replace('count: 12', 'count: 1');
    writeFileSync(join(folder, 'tie.yaml'), text.replace('29, 30', '4'));
    for (const line of ['run tie.yaml --out tie', 'why tie proposal election'])
      expect(output(line)).to.match(
        /A tie decided the seats? of operator .* Ties are broken by the latest stage/,
      );
  });

  it('are explained by `run` and `why` in aggregate mode, and on the page', async () => {
    const report = output('run seats.yaml --out one');
    const [first, second, third] = readCsv(join(folder, 'one/votes.csv'))[1]['elected'].split('+');
    const winners = `elected ${first}, ${second} and ${third}`;
    expect(report).to.include(winners);
    const firsts = readCsv(join(folder, 'one/ballots.csv')).filter(({ ranking }) =>
      ranking.startsWith(`${first}+`),
    );
    expect(output('why one proposal election'))
      .to.include(`${winners}, but not`)
      .and.include(`${first}: ${firsts.length} `);
    const [, elections, preferences] = listVoteTables(await readAggregateRun(join(folder, 'one')));
    expect(elections.header).not.to.include('Yes');
    expect(preferences.rows.map((row) => row.toSpliced(1, 1))).to.deep.include([
      first,
      String(firsts.length),
      'elected by single transferable vote',
    ]);
  });
});
