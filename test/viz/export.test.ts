import { expect } from 'chai';
import { cpSync, existsSync, mkdtempSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import Papa from 'papaparse';
import type { Page } from 'playwright-core';
import { RunFolder } from '../../sim/record/files.ts';
import { headerOf } from '../../sim/record/recorder.ts';
import type { Summary } from '../../sim/record/summary.ts';
import { buildPage } from '../../viz/build.ts';
import { exportRun } from '../../viz/export.ts';
import { explain } from '../../viz/why/why.ts';
import { runCommandLine } from '../live/support/terminal.ts';
import { load, TOWN } from '../sim/support/scenario-text.ts';
import { expectAccessible } from './support/accessibility.ts';
import { startBrowser, type TestBrowser } from './support/browser.ts';
import { download } from './support/downloads.ts';
import { recordRun } from './support/recorded-run.ts';

const at = (name: string): string => `[data-test="${name}"]`;
const NAME = '</title></script><!--<script><b id="injected">&amp; "ü"';
const PROPOSAL = '=1+1, <b id="injected">"yes"';

const TEXT = `
scenario: everything
duration: 70s
${TOWN}    governance: { ballot: 20s, proposals: [{ at: 5s, name: patience, parameters: { retries: 5 } }] }
users: [{ in: france, people: 10, rate: 60/min, demand: steady, asks: [{ model: lifeos/a-v1 }] }]
economy: { fixed: 8EUR, lifeline: 2, prepaid: 0, blocks: [{ price: 20EUR }], people: { income: 1000EUR, worth: 5EUR } }
parameters: { billingMonth: 30s, billingDay: 15s, lifelineRequests: 2 }
faults: [{ at: 30s, for: 5s, crash: france/node-3 }]
`;

describe('an exported run @browser', function () {
  this.timeout(90_000);
  const folder = mkdtempSync(join(tmpdir(), 'watershed-export-'));
  const [run, pageFolder, path] = ['run', 'page', 'run.html'].map((name) => join(folder, name));
  const requested: string[] = [];
  const errors: string[] = [];
  let browser: TestBrowser;
  let page: Page;
  let summary: Summary;

  before(async function () {
    browser = await startBrowser(this);
    const scenario = JSON.parse(JSON.stringify(load(TEXT)).replace('"patience"', JSON.stringify(PROPOSAL)));
    summary = recordRun(run, { ...scenario, name: NAME, about: NAME });
    await buildPage(pageFolder, ['export']);
    writeFileSync(path, (await exportRun(run, pageFolder)).html);
    page = await browser.browser.newPage({ offline: true });
    page.on('request', (request) => requested.push(request.url()));
    page.on('pageerror', ({ message }) => errors.push(message));
    page.on('console', (message) => void (message.type() === 'error' && errors.push(message.text())));
    await page.goto(`${pathToFileURL(path).href}#view=map&t=28`);
    await page.waitForSelector('html[data-ready]');
  });

  after(async () => {
    await browser?.close();
    rmSync(folder, { recursive: true, force: true });
  });

  it('explains a node as `why` does, and traces a request', async () => {
    await page.click(`${at('requests')} ${at('request')}`);
    await page.waitForSelector(at('step'));
    await page.evaluate(`location.hash = '#view=map&t=33&select=node:france/node-3'`);
    await page.waitForSelector(`${at('reasons')}:has-text("has been down since")`);
    const reasons = await explain({ run, subject: 'node', name: 'france/node-3', atUs: 33e6 });
    const shown = await page.textContent(at('reasons'));
    for (const line of (reasons as { lines: string[] }).lines) expect(shown).to.include(line.trim());
    await page.click(at('back'));
    await expectAccessible(page);
  });

  const CHARTS = [
    ['map', 'map', 'gateway', at('cluster')],
    ['map', 'timeline', 'answered by the gateway itself', '.series'],
    ['requests', 'latency', 'p95', 'circle.slowest'],
    ['decisions', 'ballots', 'quorum (minimum turnout)', 'path.yes'],
    ['money', 'flows', 'rebates', 'path.flow'],
    ['money', 'lifelines', 'target: 99 %', '.meter'],
  ];
  const tables: Record<string, Record<string, string>[]> = {};
  for (const [view, chart, legend, drawn] of CHARTS)
    it(`downloads the ${chart} chart with its legend, seed and digest`, async () => {
      await page.click(at(`view-${view}`));
      await page.waitForSelector(drawn, { state: 'attached' });
      const { name, text } = await download(page, chart, 'svg');
      expect(name).to.match(new RegExp(`^[\\p{L}\\d._-]+-${chart}\\.svg$`, 'u'));
      const lines = await page.evaluate<string[]>(`{
        const svg = new DOMParser().parseFromString(${JSON.stringify(text)}, 'image/svg+xml');
        if (svg.querySelector('parsererror') !== null) throw new Error('the SVG is not well-formed');
        [...svg.querySelectorAll('text')].map(({ textContent }) => textContent);
      }`);
      expect(lines).to.include(legend);
      expect(lines.join(' ')).to.include(`${NAME}, seed 1, digest ${summary.digest}`);
      expect(text)
        .to.match(/<path [^>]*fill="rgb/)
        .and.not.to.match(/var\(|class=|<script|<b /);
      const csv = (await download(page, chart, 'csv')).text;
      const parsed = Papa.parse<Record<string, string>>(csv, { header: true, skipEmptyLines: true });
      expect(parsed.errors).to.deep.equal([]);
      expect(parsed.data).not.to.have.length(0);
      tables[chart] = parsed.data;
    });

  it('writes the figures of the summary to CSV, and neutralises formulas', () => {
    const sum = (chart: string, column: string) => tables[chart].reduce((all, row) => all + +row[column], 0);
    expect(sum('latency', 'answered')).to.equal(summary.requests.ok);
    expect(sum('timeline', 'local') + sum('timeline', 'cluster')).to.equal(summary.requests.ok);
    expect(tables['ballots'][0]['proposal']).to.equal(`'${PROPOSAL}`);
  });

  it('shows names as text', async () => {
    expect(await page.textContent(at('name'))).to.equal(NAME);
    expect(await page.title()).to.equal(`${NAME} – Watershed`);
    expect(await page.locator('#injected').count()).to.equal(0);
  });

  it('has made no request, and its policy forbids one', async () => {
    expect(errors).to.deep.equal([]);
    expect(requested.filter((url) => !url.startsWith('blob:'))).to.have.length(1);
    const blocked = await page.evaluate(`new Promise((resolve) => {
      addEventListener('securitypolicyviolation', (event) => resolve(event.effectiveDirective));
      fetch('run.html').catch(() => undefined);
    })`);
    expect(blocked).to.equal('connect-src');
  });

  it('leaves out a huge trace, and refuses a huge run', async () => {
    const huge = join(folder, 'huge');
    cpSync(run, huge, { recursive: true });
    writeFileSync(join(huge, 'trace.jsonl'), '');
    truncateSync(join(huge, 'trace.jsonl'), 300e6);
    const { html, warnings } = await exportRun(huge, pageFolder);
    expect(warnings.join()).to.include('trace.jsonl (300 MB) was left out');
    expect(html).not.to.include('data-file="trace.jsonl"');
    truncateSync(join(huge, 'requests.jsonl'), 300e6);
    const { code, output } = await runCommandLine('view ~/huge --export ~/huge.html', folder);
    expect([code, existsSync(join(folder, 'huge.html'))]).to.deep.equal([64, false]);
    expect(output).to.include('an export holds at most 200 MB');
  });

  it('opens a run that has only just started', async () => {
    const scenario = load(TEXT);
    const young = new RunFolder(join(folder, 'young'), scenario, headerOf(scenario), false);
    expect((await exportRun(young.path, pageFolder)).html).to.include('<title>everything');
    young.close(summary);
  });

  it('refuses a file name that is not HTML, and a missing folder', async () => {
    expect((await runCommandLine('view ~/run --export ~/run/frames.jsonl', folder)).output).to.include(
      'ends in .html',
    );
    expect((await runCommandLine('view ~/run --export ~/no/run.html', folder)).output).to.include(
      'does not exist',
    );
  });
});
