import { expect } from 'chai';
import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import type { Page } from 'playwright-core';
import type { AggregateResult } from '../../sim/aggregate/simulation.ts';
import type { Summary } from '../../sim/record/summary.ts';
import { buildPage } from '../../viz/build.ts';
import { serveView, type ServedView } from '../../viz/server.ts';
import { startBrowser, type TestBrowser } from '../viz/support/browser.ts';
import { MAIN } from '../viz/support/study-folders.ts';
import { PINNED } from './pinned-scenarios.ts';

const ROOT = fileURLToPath(new URL('../../', import.meta.url));

const EXAMPLES = readdirSync(join(ROOT, 'examples'), { recursive: true, encoding: 'utf8' })
  .filter((name) => name.endsWith('.yaml') && !name.includes('node_modules'))
  .map((name) => `examples/${name}`);

const EXTENSIONS: Readonly<Record<string, string>> = {
  'examples/clusters/rival.yaml': 'examples/clusters/rival.ts',
  'examples/extensions/vote.yaml': 'examples/extensions/cautious.ts',
  'examples/serving/prefix.yaml': 'examples/serving/prefix.ts',
};

function watershed(...words: string[]): string {
  const { stdout, stderr } = spawnSync(process.execPath, [MAIN, ...words], { cwd: ROOT, encoding: 'utf8' });
  return stdout + stderr;
}

const numberIn = (text: string): number => Number(text.replaceAll(',', '').replace('−', '-'));

/** Checks that a printed figure is the nearest one to `value` among those with as many decimals. */
function expectRounded(text: string, value: number, what: string): void {
  const decimals = text.split('.')[1]?.length ?? 0;
  expect(numberIn(text), what).to.be.closeTo(value, 0.500_001 * 10 ** -decimals);
}

function find(text: string, pattern: RegExp): string[] {
  expect(text).to.match(pattern);
  return pattern.exec(text)!.slice(1);
}

describe('the terminal, summary.json and the page of each bundled scenario @browser', function () {
  this.timeout(300_000);
  const folder = mkdtempSync(join(tmpdir(), 'watershed-figures-'));
  let browser: TestBrowser;
  let served: ServedView;
  let page: Page;

  before(async function () {
    browser = await startBrowser(this);
    await buildPage(join(folder, 'page'));
    served = await serveView({ port: 0, pageFolder: join(folder, 'page') });
  });

  beforeEach(async () => {
    page = await browser.browser.newPage({ viewport: { width: 1440, height: 900 } });
    // This stage runs at the lowest priority, so it has no deadlines.
    page.setDefaultTimeout(0);
  });

  afterEach(() => page.close());

  after(async () => {
    await browser?.close();
    await served?.close();
    rmSync(folder, { recursive: true, force: true });
  });

  async function open(url: string): Promise<void> {
    await page.goto('about:blank');
    await page.goto(url);
    await page.waitForSelector('html[data-ready]');
  }

  const counter = async (key: string): Promise<string> =>
    (await page.locator(`[data-test="total-${key}"]`).allTextContents()).join();

  async function compareRequests({ requests, latencyMs }: Summary, terminal: string): Promise<void> {
    const ended = requests.total - requests.open;
    const [total] = find(terminal, /^Requests +([\d,]+)$/m);
    expect([numberIn(total), await counter('total')]).to.deep.equal([requests.total, total]);
    expect(numberIn(await counter('open'))).to.equal(requests.open);
    expect(numberIn(await counter('refused'))).to.equal(ended - requests.ok);
    const rows = [
      ['answered', 'ok', requests.ok] as const,
      ...Object.entries(requests.errors).map(([code, count]) => [code, `error-${code}`, count] as const),
    ];
    for (const [label, key, count] of rows) {
      const [printed, share] = find(terminal, new RegExp(`^  ${label} +([\\d,]+) +([\\d.]+) %`, 'm'));
      expect([numberIn(printed), await counter(key)], label).to.deep.equal([count, printed]);
      expectRounded(share, (100 * count) / ended, label);
      expect([0, 100].includes(numberIn(share)), label).to.equal(count === 0 || count === ended);
    }

    // The overview has room for only some topics, but what it says must agree.
    const overview = (await page.locator('.overview .sentence').allTextContents()).join(' ');
    const [answered, share] = find(terminal, /^ {2}answered +([\d,]+) +([\d.]+ %)/m);
    for (const [, all, ...figures] of overview.matchAll(
      /Of ([\d,]+) [a-z -]+, ([\d,]+) were answered \((.+?)\)/g,
    ))
      expect([numberIn(all), ...figures]).to.deep.equal([ended, answered, share]);
    for (const [, failed, percent] of overview.matchAll(
      /requests[a-z -]*, ([\d,]+) failed \(([\d.]+) %\)/g,
    )) {
      expect(numberIn(failed)).to.equal(ended - requests.ok);
      expectRounded(percent, 100 - (100 * requests.ok) / ended, 'failed');
    }
    if (requests.ok === 0) return;

    const [p50, p95] = find(terminal, /^ {2}all requests[a-z ,:]* ([\d.]+) \/ ([\d.]+) \//m);
    expectRounded(p50, latencyMs.p50! / 1_000, 'p50');
    expectRounded(p95, latencyMs.p95! / 1_000, 'p95');
    const onPage = await page.locator('[data-test^="latency-p"] + td').allTextContents();
    expect(onPage).to.deep.equal([`${p50} s`, `${p95} s`]);
    if (overview.includes('median latency'))
      expect(overview).to.include(`median latency of ${p50} s (p95 ${p95} s)`);
  }

  /** With a single fault, its panel covers the same requests as the summary's phase `during`. */
  async function compareFault({ faults, outcomesByPhase }: Summary, url: string): Promise<void> {
    const { OK: answered = 0, ...errors } = outcomesByPhase.during;
    const all = Object.values(errors).reduce((sum, count) => sum + count, answered);
    if (faults.length !== 1 || all === 0) return;
    await open(`${url}#view=map&select=fault:1`);
    const panel = page.locator('.side p', { hasText: /^Sent during/ });
    const [share, count] = find((await panel.textContent())!, /: ([\d.]+) % of ([\d,]+) requests/);
    expect(numberIn(count)).to.equal(all);
    expectRounded(share, (100 * answered) / all, 'answered during the fault');
  }

  async function compareMetrics({ measurements }: AggregateResult, terminal: string): Promise<void> {
    const rows = await page
      .locator('#metrics tbody tr')
      .evaluateAll((all) => all.map((row) => [...row.children].map((cell) => cell.textContent)));
    const printed = terminal.slice(terminal.indexOf('\nMetrics\n')).split('\n');
    const withValue = measurements.filter(({ metric, value }) => value !== null && !metric.isDetail);
    const shown = withValue.flatMap(({ metric, value }) => {
      const row = rows.find(
        ([label, , meaning]) => meaning === metric.meaning && label.startsWith(metric.name.split(',')[0]),
      );
      return row === undefined ? [] : [{ name: metric.name.split(',')[0], value: value!, text: row[1] }];
    });
    expect(shown.length).to.be.above(withValue.length / 2);
    for (const { name, value, text } of shown) {
      expectRounded(text, value, name);
      const lines = printed.filter((line) => line.startsWith(`  ${name}`));
      expect(
        lines.flatMap((line) => line.split(/ {2,}/)),
        name,
      ).to.include(text);
    }
  }

  for (const file of [...Object.keys(PINNED).map((name) => `scenarios/${name}`), ...EXAMPLES])
    it(`agree for ${file}`, async () => {
      const name = file.replace(/\W/g, '-');
      const out = join(folder, name);
      const options = file in EXTENSIONS ? ['--extension', EXTENSIONS[file]] : [];
      const output = watershed('run', file, '--out', out, ...options);
      expect(existsSync(out), output).to.equal(true);
      const summary = JSON.parse(readFileSync(join(out, 'summary.json'), 'utf8'));
      expect(output).to.include(`verdict  ${summary.verdict}`).and.include(summary.digest);
      if (summary.fidelity === 'aggregate') {
        watershed('view', out, '--export', `${out}.html`);
        await open(pathToFileURL(`${out}.html`).href);
        for (const button of await page.locator('#metrics button').all()) await button.click();
        return compareMetrics(summary, output);
      }
      const url = served.url + (await served.addRun(name, out));
      await open(`${url}#view=map`);
      if (summary.requests.total > 0) await compareRequests(summary, output);
      for (const [outcome, count] of Object.entries(summary.pods?.ended ?? {})) {
        const [printed] = find(
          output,
          new RegExp(`^Pods +[\\d,]+\\n(?:  .*\\n)*?  ${outcome} +([\\d,]+) `, 'm'),
        );
        expect([numberIn(printed), await counter(`pod:${outcome}`)], outcome).to.deep.equal([count, printed]);
      }
      await compareFault(summary, url);
    });
});
