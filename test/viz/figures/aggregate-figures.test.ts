import { expect } from 'chai';
import { sum } from 'd3-array';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { MonthRecord } from '../../../sim/aggregate/records.ts';
import { monthCharts } from '../../../viz/figures/aggregate-charts.ts';
import { summarizePair, type AggregatePair } from '../../../viz/figures/aggregate-pair.ts';
import { summarizeRun } from '../../../viz/figures/aggregate-summary.ts';
import { figureFile } from '../../../viz/figures/chart.ts';
import { combineMarks, commonMarks } from '../../../viz/figures/mark-lanes.ts';
import { byMonth, MONTH_CHART_HEIGHT, monthAxes, QUANTITIES } from '../../../viz/figures/months.ts';
import { readAggregatePair } from '../../../viz/study/aggregate-reader.ts';
import { runCommandLine } from '../../live/support/terminal.ts';
import { readCsv, watershed } from '../support/study-folders.ts';
import { formatFigure } from '../../../formats/quantity-text.ts';

const TRANSFERS = QUANTITIES.findIndex(({ name }) => name === 'transfers');

describe('the figures of aggregate runs', function () {
  this.timeout(90_000);
  const folder = mkdtempSync(join(tmpdir(), 'watershed-aggregate-figures-'));
  const low = join(folder, 'low');
  const high = join(folder, 'high');
  let pair: AggregatePair;

  before(async () => {
    for (const [out, levy] of [
      [low, 10],
      [high, 20],
    ] as const) {
      const { status, output } = watershed(
        '.',
        'run',
        'examples/clusters/levy.yaml',
        '--set',
        `economy.levy=${levy}%`,
        '--out',
        out,
      );
      expect(status, output).to.equal(0);
    }
    pair = await readAggregatePair([low, high]);
  });
  after(() => rmSync(folder, { recursive: true }));

  it('open on the transfers if nothing was decided, and name the cluster that depends on the levy', () => {
    const [{ text, quantity }] = summarizeRun(pair.runs[0]).what;
    const { value } = pair.runs[0].measurements.find(
      ({ metric }) => metric.name === 'island: net levy, EUR',
    )!;
    expect(text)
      .to.contain(`was island: it received ${formatFigure(Math.abs(value!))}`)
      .and.contain('payer was capital');
    expect(quantity).to.equal('transfers');
  });

  it('show net transfers that add up to the unspent levy', () => {
    for (const { months } of pair.runs)
      expect(-sum(byMonth(months, QUANTITIES[TRANSFERS]))).to.be.closeTo(
        sum(months.slice(-4), (one) => one.levyFund),
        1,
      );
  });

  it("mark the clusters' events, and each tariff in the month that its vote announced", () => {
    const [, { marks, events, votes }] = pair.runs;
    const ofKind = (...wanted: string[]) => marks.filter(({ kind }) => wanted.includes(kind));
    expect(events.map(({ kind }) => kind)).to.include.members(['left', 'insolvent']);
    expect(ofKind('cluster', 'finance').map(({ month, label }) => [month, label])).to.have.deep.members(
      events.map(({ month, text }) => [month, text]),
    );
    const [{ month, place }] = ofKind('tariff');
    expect(votes.find(({ body, outcome }) => body === place && outcome === 'passed')!.note).to.equal(
      `tariff starts in month ${month}`,
    );
  });

  it('say that a quantity is missing in a run that did not record it', () => {
    const months = pair.runs[0].months.map(({ toOthers: _, ...rest }) => rest as MonthRecord);
    const [chart] = monthCharts({ ...pair.runs[0], months }, TRANSFERS);
    expect(figureFile(chart, '')).to.contain('No values were recorded').and.not.contain('NaN');
  });

  it('lead a pair with the clusters that left, and compare only the months that both runs have', () => {
    expect(summarizePair(pair)[0].text).to.match(
      /^In run B, capital left .* In run A, no cluster left or closed\.$/,
    );
    const [a] = pair.runs;
    const short = { ...a, months: a.months.filter(({ month }) => month <= 12) };
    expect(summarizePair({ ...pair, runs: [a, short] }).map(({ text }) => text)).to.deep.equal([
      'In run B, the metrics cover 12 months. In run A, the metrics cover 60 months.',
    ]);
  });

  it('state a changed demand before the share of it that was met', () => {
    const [a] = pair.runs;
    const doubled = { ...a, months: a.months.map((one) => ({ ...one, demand: 2 * one.demand })) };
    expect(summarizePair({ ...pair, runs: [a, doubled] })[0].text).to.match(
      /^Not like for like: “monthly requests demanded” rises .* Demand met/,
    );
  });

  it("write each cluster's difference between two runs", async () => {
    expect((await runCommandLine('view ~/low ~/high --figures ~/figures', folder)).code).to.equal(0);
    const [a, b, change] = ['low/months.csv', 'high/months.csv', 'figures/changes-cash.csv'].map((name) =>
      Number(readCsv(join(folder, name)).findLast(({ cluster }) => cluster === 'capital')!['cash']),
    );
    expect(change)
      .to.be.closeTo(b - a, 0.01)
      .and.not.equal(0);
  });

  it('refuse a pair in which only one folder is an aggregate run', async () => {
    for (const [other, message] of [
      ['.', 'the same fidelity'],
      ['nowhere', 'no such folder'],
    ]) {
      const { code, output } = await runCommandLine(`view ~/low ~/${other} --port 0`, folder);
      expect(code).to.equal(64);
      expect(output.replace(/\s+/g, ' ')).to.contain(message);
    }
  });

  it('omit rare marks, and name the line of a mark that others lack', () => {
    const [usual, rare] = [3, 4].map((month) => ({ month, kind: 'vote' as const, label: 'vote' }));
    expect(commonMarks([[usual], [usual, rare], []])).to.deep.equal([usual]);
    expect(
      combineMarks([
        { label: 'A', marks: [usual] },
        { label: 'B', marks: [usual, rare] },
      ]),
    ).to.deep.equal([usual, { ...rare, label: 'B: vote' }]);
  });

  it('give each kind of event its own symbol, and keep the key far lower than the chart', () => {
    const { height, nodes, events } = monthCharts(pair.runs[1], TRANSFERS)[0].draw(330);
    const shapes = nodes.flatMap(({ attributes }) =>
      attributes['data-mark'] ? String(attributes['d']).replace(/^M[^m]*/, '') : [],
    );
    const kinds = pair.runs[1].marks.map(({ kind, event }) => event ?? kind);
    expect(new Set(shapes).size).to.equal(new Set(kinds).size).and.be.above(4);
    expect(height - MONTH_CHART_HEIGHT).to.be.below(MONTH_CHART_HEIGHT / 2);
    expect(events!.join()).to.contain('capital leaves');
  });

  it('end the axis of a constant 100 % at 100', () => {
    expect(monthAxes(12, [100, 100], '', 500).y.ticks.at(-1)!.value).to.equal(100);
  });
});
