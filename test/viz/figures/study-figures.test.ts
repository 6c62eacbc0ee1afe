import { DOMParser } from '@xmldom/xmldom';
import { expect } from 'chai';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { BYTE_ORDER_MARK, forExcel } from '../../../formats/csv-writer.ts';
import { linearScale } from '../../../viz/figures/chart.ts';
import { rankCorrelation } from '../../../viz/figures/factors-chart.ts';
import { metricCharts } from '../../../viz/figures/study-charts.ts';
import { headlineQuantity } from '../../../viz/figures/study-data.ts';
import { findFactors } from '../../../viz/study/labels.ts';
import { openStudy, readStudyData, VIEW_LIMITS } from '../../../viz/study/study-reader.ts';
import { runCommandLine } from '../../live/support/terminal.ts';
import { CO_OP, readCsv, watershed } from '../support/study-folders.ts';

describe('the figures of a study', function () {
  this.timeout(90_000);
  const folder = mkdtempSync(join(tmpdir(), 'watershed-figures-'));
  const grid = join(folder, 'grid');
  const figures = join(folder, 'figures');
  const OPTIONS = ['--metrics', 'monthly bill', '--label', 'fixed==</title></script><b id=injected>&amp;'];
  const read = (path: string, limits = VIEW_LIMITS) => readStudyData(path, openStudy(path), limits);

  const view = (words: readonly string[]) => runCommandLine(`view "${words.join('" "')}"`, folder);

  before(async () => {
    writeFileSync(join(folder, 'co-op.yaml'), CO_OP);
    const sets = ['--set', 'economy.fixed=1EUR,6EUR', '--set', 'aggregate.growth=0%,40%'];
    expect(
      watershed(folder, 'sweep', 'co-op.yaml', ...sets, '--seeds', '1..5', '--jobs', '1', '--out', grid)
        .status,
    ).to.equal(0);
    expect((await view([grid, '--figures', figures, ...OPTIONS])).code).to.equal(0);
  });
  after(() => rmSync(folder, { recursive: true }));

  it("show the study's own effects, and a paired difference for each seed", () => {
    const rows = readCsv(join(figures, 'monthly_bill_eur-effects.csv'));
    const stored = readCsv(join(grid, 'differences.csv')).filter(
      ({ metric }) => metric === 'monthly_bill_eur',
    );
    const means = rows.filter(({ kind }) => kind === 'mean');
    expect(means).to.have.length(2);
    for (const [i, row] of means.entries()) {
      for (const [shown, own] of [
        ['value', 'mean'],
        ['low', 'low'],
        ['high', 'high'],
        ['p_adjusted', 'p_adjusted'],
      ])
        expect(Number(row[shown]), shown).to.be.closeTo(Number(stored[i][own]), 1e-5);
      expect(row['is_significant']).to.equal(stored[i]['is_significant']);
      const dots = rows.filter(({ kind, variant }) => kind === 'run' && variant === row['variant']);
      expect(dots.map(({ seed }) => seed)).to.deep.equal(['1', '2', '3', '4', '5']);
      expect(dots.reduce((sum, { value }) => sum + Number(value), 0) / 5).to.be.closeTo(
        Number(stored[i]['mean']),
        1e-4,
      );
    }
  });

  it('open on a significant effect, and on a monthly quantity that differs between variants', async () => {
    const study = await read(grid);
    const { metric, text } = study.headline;
    expect(study.variants.some(({ effects }) => effects[metric]?.isSignificant)).to.equal(true);
    expect(text).to.match(/(rises|falls) from .*1EUR.* to .*6EUR/);
    const [first] = study.months;
    const other = { ...first, bands: first.bands.with(4, study.months[2].bands[4]) };
    expect(headlineQuantity({ ...study, months: [first, other] })).to.equal(4);
    const halved = { ...other, denominators: other.denominators.with(4, other.denominators[4]! / 2) };
    expect(headlineQuantity({ ...study, months: [first, halved] })).to.equal(0);
  });

  it('put each mean into the cell of its settings', () => {
    const stored = readCsv(join(grid, 'estimates.csv')).filter(({ metric }) => metric === 'monthly_bill_eur');
    const cells = readCsv(join(figures, 'monthly_bill_eur-heat-map.csv'));
    expect(
      cells.map((one) => [one['economy.fixed'], one['aggregate.growth'], Number(one['mean'])]),
    ).to.deep.equal(
      stored.map((one) => [
        one['set.economy.fixed'],
        one['set.aggregate.growth'],
        Number(Number(one['mean']).toPrecision(7)),
      ]),
    );
  });

  it('draw the mean of the runs in each month, with a band between their percentiles', () => {
    const runs = readCsv(join(grid, 'runs.csv')).slice(0, 5);
    const last = readCsv(join(grid, 'months.csv')).filter(({ month }) => month === '12');
    const totals = runs
      .map(({ run }) =>
        last.filter((one) => one['run'] === run).reduce((sum, { cash }) => sum + Number(cash), 0),
      )
      .sort((a, b) => a - b);
    const { month, mean, p5, p95 } = readCsv(join(figures, 'months-cash.csv'))[11];
    expect(month).to.equal('12');
    expect(Number(mean)).to.be.closeTo(totals.reduce((a, b) => a + b) / 5, 0.1);
    expect(Number(p5)).to.be.closeTo(totals[0], 0.1);
    expect(Number(p95)).to.be.closeTo(totals[4], 0.1);
  });

  it('mark the faults and the usual votes of the runs', () => {
    expect(readFileSync(join(figures, 'months-cash.svg'), 'utf8'))
      .to.contain('crash france/gpu-1 (month 5)')
      .and.contain('vote on “raise”');
  });

  it('are valid SVG with fixed colours, in which labels stay text', () => {
    const files = readdirSync(figures).filter((name) => name.endsWith('.svg'));
    expect(files).to.have.length(19);
    for (const name of files) {
      const text = readFileSync(join(figures, name), 'utf8');
      const fail = (problem: unknown) => expect.fail(`${name}: ${String(problem)}`);
      const svg = new DOMParser({ errorHandler: fail }).parseFromString(text, 'image/svg+xml');
      expect(text, name).not.to.match(/var\(|NaN|undefined|<b /);
      expect(svg.documentElement.textContent, name)
        .to.contain('</script>')
        .and.contain('co-op, seeds 1 to 5');
    }
    expect(readCsv(join(figures, 'monthly_bill_eur-means.csv'))[0]['variant']).to.match(/^'=<\/title>/);
  });

  it('are the same for tables in the dialect of Excel', async () => {
    const copy = join(folder, 'excel');
    const again = join(folder, 'again');
    cpSync(grid, copy, { recursive: true });
    for (const name of ['measures.csv', 'months.csv'])
      writeFileSync(join(copy, name), BYTE_ORDER_MARK + forExcel(readFileSync(join(grid, name), 'utf8')));
    await view([copy, '--figures', again, ...OPTIONS]);
    for (const name of readdirSync(figures))
      expect(readFileSync(join(again, name), 'utf8'), name).to.equal(
        readFileSync(join(figures, name), 'utf8'),
      );
  });

  it('keep the means of all seeds when only the first seeds have dots, and say so', async () => {
    const whole = await read(grid);
    // The limit is for a study of 40 metrics.
    const cut = await read(grid, { runs: (7 * whole.metrics.length) / 40, variants: 4 });
    expect(cut.variants.map(({ runs }) => runs.length)).to.deep.equal([2, 2, 2, 2]);
    expect(cut.variants.map(({ means }) => means)).to.deep.equal(whole.variants.map(({ means }) => means));
    expect(metricCharts(cut, 0).at(-1)!.subtitle).to.contain('only the first 2 seeds');
  });

  for (const [words, message] of [
    [['--figures', figures, '--metrics', 'nonsense'], 'no metric matches "nonsense"'],
    [['--figures', figures, '--label', 'fxed=a'], 'is called "fxed"'],
    [['--figures', figures, '--label', 'fixed'], 'expected OLD=NEW'],
    [['--metrics', 'bill'], 'needs --figures'],
    [['--export', join(grid, 'study.json')], 'must end in .html'],
  ] as const)
    it(`refuse options with: ${message}`, async () => {
      const { code, output } = await view([grid, ...words]);
      expect(code).to.equal(64);
      expect(output.replace(/\s+/g, ' ')).to.contain(message);
    });

  for (const [name, text, message] of [
    ['study.json', '{"format":1,"vari', 'cannot be read'],
    ['measures.csv', 'run,seed\n', 'lacks runs or columns'],
    ['measures.csv', null, 'this file is missing'],
    ['study.json', null, 'has no study.json'],
  ] as const)
    it(`name the remedy if ${name} is ${text === null ? 'missing' : 'damaged'}`, async () => {
      const copy = mkdtempSync(join(folder, 'damaged-'));
      cpSync(grid, copy, { recursive: true });
      if (text === null) rmSync(join(copy, name));
      else writeFileSync(join(copy, name), text);
      const { code, output } = await view([copy, '--figures', join(copy, 'figures')]);
      expect(code).to.equal(64);
      expect(output.replace(/\s+/g, ' ')).to.contain(message).and.contain('repeat the');
    });

  it("are also in the report that runStudy writes, which never replaces a user's file", async () => {
    const { runStudy } = await import(new URL('../../../dist/index.js', import.meta.url).href);
    const out = join(folder, 'library');
    const path = join(folder, 'library', 'report.html');
    const options = {
      variants: [{ file: join(folder, 'co-op.yaml') }],
      seeds: { from: 1, to: 2 },
      jobs: 1,
      out,
    };
    mkdirSync(out);
    writeFileSync(path, 'mine');
    expect(await runStudy(options).catch(String)).to.contain('would replace this file');
    expect(readFileSync(path, 'utf8')).to.equal('mine');
    rmSync(path);
    await runStudy(options);
    await runStudy(options);
    expect(readFileSync(path, 'utf8')).to.contain('<title>Study: co-op</title>');
  });
});

describe('the parts of a figure', () => {
  it("compute Spearman's correlation with the mean rank for ties", () => {
    expect(rankCorrelation([1, 2, 3, 4, 5], [5, 6, 7, 8, 7])).to.be.closeTo(8 / Math.sqrt(95), 1e-12);
    expect(rankCorrelation([1, 2, 3], [100, 10, 1])).to.equal(-1);
    expect(rankCorrelation([1, 2, 3], [4, 4, 4])).to.equal(null);
  });

  it('give a scale with distinct labels even to equal, tiny or missing values', () => {
    for (const values of [[], [null], [0, 0], [100, 100], [-3], [1e-9, 2e-9], [1e9, 1e9 + 5]]) {
      const scale = linearScale(values, 0, 400, 80);
      expect(new Set(scale.ticks.map(({ label }) => label)).size, String(values))
        .to.equal(scale.ticks.length)
        .and.above(1);
      for (const value of values) expect(scale(value ?? 0)).to.be.within(0, 400);
    }
  });

  it('shorten paths until they are just distinct, and number long values', () => {
    const variants = ['1', '2'].map((n) => ({
      name: n,
      settings: {
        'users.0.rate': n,
        'users.1.rate': n,
        'parameters.retries': n,
        economy: n.repeat(50),
        same: '1',
      },
    }));
    const factors = findFactors(variants, variants, new Map([['#2', 'Flat']]));
    expect(factors.map(({ label }) => label)).to.deep.equal([
      'users.0.rate',
      'users.1.rate',
      'retries',
      'economy',
    ]);
    expect(factors[3].levels.map(({ label }) => label)).to.deep.equal(['#1', 'Flat']);
  });
});
