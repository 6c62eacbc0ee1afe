import { expect } from 'chai';
import { mean, sum } from 'd3-array';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import Papa from 'papaparse';
import type { Page } from 'playwright-core';
import { parse, stringify } from 'yaml';
import type { AggregateResult } from '../../../sim/aggregate/simulation.ts';
import { SHIPPED } from '../../../sim/scenario/bundled.ts';
import { measuresOf } from '../../../sim/study/metric.ts';
import { serveExplorer } from '../../../viz/explorer-file.ts';
import { runCommandLine } from '../../live/support/terminal.ts';
import { expectAccessible } from '../support/accessibility.ts';
import { startBrowser, type TestBrowser } from '../support/browser.ts';
import { COOPERATIVE, ROWS, tableOf } from '../support/member-table.ts';
import { CO_OP } from '../support/study-folders.ts';
import { formatFigure } from '../../../formats/quantity-text.ts';

type Row = Record<string, number>;
type CliRun = Pick<AggregateResult, 'digest' | 'events' | 'measurements'> &
  Record<'months' | 'quintiles', Row[]>;

const at = (name: string): string => `[data-test="${name}"]`;
const LEVY = readFileSync(join(SHIPPED, '../examples/clusters/levy.yaml'), 'utf8');
const MARKUP = '</script><b id="injected">x</b>';
const readCsv = (path: string): Row[] =>
  Papa.parse<Row>(readFileSync(path, 'utf8'), { header: true, dynamicTyping: true, skipEmptyLines: true })
    .data;

describe('the policy explorer @browser', function () {
  this.timeout(120_000);
  const folder = mkdtempSync(join(tmpdir(), 'watershed-explorer-'));
  const url = pathToFileURL(join(folder, 'levy.html')).href;
  const errors: string[] = [];
  let browser: TestBrowser;
  let page: Page;

  const choiceIs = (state: string, on = page) => on.waitForSelector(`[data-choice="${state}"]`);
  const textOf = async (name: string) => (await page.textContent(at(name)))!.replaceAll('\u00a0', ' ');

  async function exportText(name: string, text: string): Promise<void> {
    writeFileSync(join(folder, `${name}.yaml`), text);
    const { code, output } = await runCommandLine(`explore ~/${name}.yaml --export ~/${name}.html`, folder);
    expect(code, output).to.equal(0);
  }

  async function runCli(levy: number): Promise<CliRun[]> {
    const runs: CliRun[] = [];
    for (const seed of [1, 2]) {
      const out = `run-${levy}-${seed}`;
      await runCommandLine(
        `run ~/levy.yaml --quiet --seed ${seed} --set economy.levy=${levy}% --out ~/${out}`,
        folder,
      );
      const [months, quintiles] = ['months', 'quintiles'].map((name) =>
        readCsv(join(folder, out, `${name}.csv`)),
      );
      runs.push({
        ...(JSON.parse(readFileSync(join(folder, out, 'summary.json'), 'utf8')) as CliRun),
        months,
        quintiles,
      });
    }
    return runs;
  }

  async function download(chart: string): Promise<Row[]> {
    const [file] = await Promise.all([
      page.waitForEvent('download'),
      page.click(at(`download-${chart}-csv`)),
    ]);
    return readCsv(await file.path());
  }

  before(async function () {
    browser = await startBrowser(this);
    await exportText('levy', LEVY.replace('\nexplore:\n', '$&  seeds: 2\n'));
    page = await browser.browser.newPage({ offline: true, viewport: { width: 1366, height: 650 } });
    page.setDefaultTimeout(90_000);
    page.on('pageerror', (error) => errors.push(error.message));
    page.on('request', (request) => void (/^https?:/.test(request.url()) && errors.push(request.url())));
    await page.goto(url);
    await page.waitForSelector('[data-range="done"]');
  });

  afterEach(() => expect(errors).to.deep.equal([]));

  after(async () => {
    await browser?.close();
    rmSync(folder, { recursive: true, force: true });
  });

  it('breaks no number or unit on a headline card', async () => {
    writeFileSync(join(folder, 'members.csv'), tableOf(ROWS));
    await exportText('cards', COOPERATIVE);
    const own = await browser.browser.newPage({ viewport: { width: 1300, height: 1000 } });
    await own.goto(pathToFileURL(join(folder, 'cards.html')).href);
    await choiceIs('done', own);
    const broken = await own.$$eval('.headlines b', (figures) =>
      figures.flatMap(({ firstChild: text }) =>
        [...text!.textContent!.matchAll(/\S+/g)].flatMap(({ 0: word, index }) => {
          const range = document.createRange();
          range.setStart(text!, index);
          range.setEnd(text!, index + word.length);
          return range.getClientRects().length > 1 ? [word] : [];
        }),
      ),
    );
    await own.close();
    expect(broken).to.deep.equal([]);
  });

  it("tells offline at what levy the richest cluster leaves and who pays, with the command line's figures", async () => {
    const finding = page.locator(`${at('thresholds')} li`, {
      hasText: 'Capital, the richest cluster, leaves',
    });
    const levy = Number(/in every run at (\d+)/.exec((await finding.textContent())!)![1]);
    const baseline = await runCli(10);
    const below = await runCli(levy - 1);
    const chosen = await runCli(levy);
    const hasLeft = ({ events }: CliRun) =>
      events.some((one) => one.cluster === 'capital' && one.kind === 'left');
    expect([below.every(hasLeft), chosen.every(hasLeft)]).to.deep.equal([false, true]);

    await finding.getByRole('button').click();
    await choiceIs('done');
    expect(await textOf('findings')).to.contain('leaves the federation in 2 of 2 runs (baseline: 0)');
    expect(await textOf('findings')).to.match(/Largest losses per person and month: (Island|Valley|Harbour)/);
    expect(await textOf('assumptions'))
      .to.contain(chosen[0].digest)
      .and.contain(`--set economy.levy=${levy}%`);

    await page.getByRole('button', { name: /^Show all/ }).click();
    const meansOf = (name: string) =>
      [baseline, chosen].map((runs) => mean(runs, (run) => measuresOf(run.measurements)[name]));
    const format = (name: string) =>
      meansOf(name).map((one) => (one === undefined ? '–' : formatFigure(one)));
    for (const { metric } of chosen[0].measurements.filter((one) => !one.metric.isDetail)) {
      const cells = await page
        .locator(`${at('figures')} tr:has(b:text-is("${metric.name}")) td`)
        .allTextContents();
      const { name, coverage } = metric;
      const shares =
        coverage === undefined
          ? ['', '']
          : format(coverage).map((one) => `${coverage.split(', ')[0]} ${one}\u00a0%`);
      expect(cells.slice(0, 2), name).to.deep.equal(format(name).map((one, i) => one + shares[i]));
    }
    const [usual, met] = format('demand met, %');
    expect(await textOf('headlines')).to.match(
      new RegExp(`Demand met${met} % −[\\d.]+ pointsbaseline ${usual} %`),
    );
    expect(await finding.getByRole('button').count()).to.equal(0);
    expect(await textOf('clusters')).to.contain(format('harbour: net levy, EUR').join(' → '));

    const [before, after] = meansOf('island: consumer surplus, EUR');
    const island = (await download('gains-by-cluster')).find(
      (row) => String(row['group']) === 'Island’s subscribers',
    )!;
    expect(island['mean']).to.be.closeTo(after! - before!, 1e-6);
    const poorest = (runs: CliRun[]) =>
      mean(runs, (run) => sum(run.quintiles, (row) => (row['quintile'] === 1 ? row['surplus'] : 0)))!;
    expect((await download('gains-by-income'))[0]['mean']).to.be.closeTo(
      (poorest(chosen) - poorest(baseline)) / (400 * 60),
      1e-6,
    );
    const last = chosen.map((run) =>
      sum(run.months, (row) => (row['month'] === 60 ? row['subscribers'] : 0)),
    );
    expect((await download('months-subscribers')).at(-1)).to.include({
      mean: mean(last),
      lowest: Math.min(...last),
      highest: Math.max(...last),
    });
  });

  it('shows the sliders, the headlines and the first charts on a laptop without scrolling', async () => {
    await page.evaluate('scrollTo(0, 0)');
    const parts = await page
      .locator(`.sliders input, .headlines .card, ${at('months')} text:text-is("month")`)
      .all();
    expect(parts).to.have.length(3 + 5 + 2);
    for (const part of parts) {
      const { y, height } = (await part.boundingBox())!;
      expect(y + height).to.be.below(650);
    }
  });

  it('puts a changed denominator first on a headline card', async () => {
    const control = '{ label: Rate, about: Use., set: users.0.rate, values: [10000/d, 20000/d] }';
    await exportText('demand', `${CO_OP}explore: { seeds: 2, controls: { rate: ${control} } }\n`);
    const other = await browser.browser.newPage();
    await other.goto(pathToFileURL(join(folder, 'demand.html')).href);
    await choiceIs('done', other);
    await other.press('#control-rate', 'ArrowRight');
    const card = other.locator('.headlines .card', { hasText: /^Demand met.*baseline \d/ });
    expect(await card.textContent()).to.match(/^Demand metrequests demanded \+100\s%/);
    await other.close();
  });

  it('shows the range of the slider that was moved last', async () => {
    await page.press('#control-tolerance', 'ArrowLeft');
    expect(await page.inputValue(at('range-of'))).to.equal('tolerance');
    await choiceIs('done');
  });

  it('fits a phone, and keeps a slider in view', async () => {
    await expectAccessible(page);
    await page.setViewportSize({ width: 360, height: 640 });
    // The charts shrink in a later frame. If the page stays too wide, the test times out.
    while ((await page.evaluate<number>('document.documentElement.scrollWidth')) > 360)
      await page.evaluate('new Promise(requestAnimationFrame)');
    await page.locator('#gains').scrollIntoViewIfNeeded();
    expect((await page.locator('#control-levy').boundingBox())!.y).to.be.within(320, 610);
  });

  it('shows the last of several quick moves, and restores it from the link', async () => {
    await page.click(at('reset'));
    for (let i = 0; i < 3; i++) await page.press('#control-levy', 'ArrowLeft');
    await choiceIs('done');
    const [{ digest }] = await runCli(7);
    expect(await textOf('assumptions')).to.contain(digest);
    expect(await page.evaluate('location.hash')).to.equal('#levy=7%25');
    await page.reload();
    await choiceIs('done');
    expect(await textOf('assumptions')).to.contain(digest);
    await page.goto(`${url}#levy=99%25&tax=1`);
    await page.waitForSelector('.link-note:has-text("levy=99%, tax=1 was not applied")');
  });

  it("shows warnings, invalid combinations and the author's text when it is served", async () => {
    const written = parse(LEVY) as { users: object[]; clusters: { capital: object } };
    const control = (key: string) => ({
      label: MARKUP,
      about: MARKUP,
      set: `clusters.capital.operators.${key}`,
      values: [1, 5, 9],
    });
    Object.assign(written.clusters.capital, { operators: { count: 9, threshold: 1 } });
    const controls = { count: control('count'), threshold: control('threshold') };
    await exportText(
      'own',
      stringify({
        ...written,
        duration: '6mo',
        explore: { question: MARKUP, seeds: 2, controls, assumptions: [MARKUP] },
      }),
    );
    const served = await serveExplorer(0, readFileSync(join(folder, 'own.html'), 'utf8'));
    try {
      const online = await browser.browser.newPage();
      online.setDefaultTimeout(90_000);
      await online.goto(`${served.url}#count=1&threshold=5`);
      await choiceIs('failed', online);
      expect(await online.textContent(at('findings'))).to.contain('the threshold is 5');
      await online.waitForSelector(`${at('thresholds')}:has-text("At 1: nothing was run")`);
      await online.click(at('reset'));
      await choiceIs('done', online);
      expect(await online.textContent(at('findings'))).to.match(/Warning: capital, baseline.*2 of 2 runs/);
      expect(await online.textContent('h1')).to.equal(MARKUP);
      expect(await online.locator('#injected').count()).to.equal(0);
    } finally {
      await served.close();
    }
  });

  it('shows how the members of an assembly voted on each tariff', async () => {
    const text = readFileSync(join(SHIPPED, '../examples/assembly/metering.yaml'), 'utf8');
    await exportText('metering', text.replace('\nexplore:\n', '$&  seeds: 2\n'));
    await page.goto(pathToFileURL(join(folder, 'metering.html')).href);
    await page.waitForSelector('[data-range="done"]');
    const card = page.locator('.card', { hasText: 'How the members voted' }).last();
    const lightest = card.locator('tr', { hasText: 'lightest' });
    expect(await lightest.textContent()).to.contain('+3.13');
    await card.locator('select').selectOption({ label: 'town, month 3: mixed against the current tariff' });
    expect(await lightest.textContent()).to.contain('10.00');
  });

  it('refuses a scenario without controls, and one at the message level', async () => {
    for (const [file, message] of [
      ['../examples/two-tariffs/flat.yaml', 'has no controls'],
      ['canary.yaml', 'use watershed playground'],
    ]) {
      const { code, output } = await runCommandLine(
        `explore ${join(SHIPPED, file)} --export ~/none.html`,
        folder,
      );
      expect(output).to.contain(message);
      expect(code).to.not.equal(0);
    }
  });
});
