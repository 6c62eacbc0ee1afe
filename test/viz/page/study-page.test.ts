import { expect } from 'chai';
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Page } from 'playwright-core';
import { readStudy } from '../../../sim/study/study-folder.ts';
import { TOWN } from '../../sim/support/scenario-text.ts';
import { expectAccessible } from '../support/accessibility.ts';
import { startBrowser, type TestBrowser } from '../support/browser.ts';
import { download } from '../support/downloads.ts';
import { CO_OP, FLEET, MAIN, MARKUP, parseCsv, readCsv, watershed } from '../support/study-folders.ts';

const at = (name: string): string => `[data-test="${name}"]`;
const dots = (chart: string): string => `${at(`chart-${chart}`)} svg [role="button"]`;

const REQUESTS = `
scenario: town
duration: 80s
${TOWN}users: [{ in: france, people: 10, rate: 60/min, demand: steady, asks: [{ model: lifeos/a-v1 }] }]
`;

/** Leaves a file behind whenever it is executed. */
const EXTENSION = `
import { writeFileSync } from 'node:fs';
writeFileSync('executed', '');
export default { metrics: { sent: { measure: ({ requests }) => requests.length } } };
`;

describe('the page of a study @browser', function () {
  this.timeout(120_000);
  const folder = mkdtempSync(join(tmpdir(), 'watershed-study-page-'));
  const servers: ChildProcess[] = [];
  let requested = [] as string[];
  let errors = [] as string[];
  let browser: TestBrowser;
  let page: Page;

  function study(out: string, ...words: string[]): void {
    const { status, output } = watershed(folder, 'sweep', ...words, '--jobs', '1', '--out', out);
    expect(status, output).to.equal(0);
  }

  async function open(url: string): Promise<void> {
    await page.goto(url);
    await page.waitForSelector('html[data-ready]');
  }

  async function view(...words: string[]): Promise<string> {
    const child = spawn(process.execPath, [MAIN, 'view', ...words, '--port', '0'], { cwd: folder });
    servers.push(child);
    const [url] = /http:\S+/.exec(String(await once(child.stdout, 'data')))!;
    await open(url);
    return url;
  }

  const panelSays = (text: string) => page.locator(at('run-panel'), { hasText: text }).waitFor();

  before(async function () {
    browser = await startBrowser(this);
    writeFileSync(join(folder, 'co-op.yaml'), CO_OP);
    writeFileSync(join(folder, 'town.yaml'), REQUESTS);
    writeFileSync(join(folder, 'sent.mjs'), EXTENSION);
    study(
      'grid',
      'co-op.yaml',
      '--set',
      'economy.fixed=1EUR,6EUR',
      '--set',
      'aggregate.growth=0%,40%',
      '--seeds',
      '1..4',
    );
    study(
      'town',
      'town.yaml',
      '--set',
      'users.0.rate=30/min,90/min',
      '--seeds',
      '1..2',
      '--extension',
      'sent.mjs',
    );
    page = await browser.browser.newPage();
    page.on('request', (request) => requested.push(request.url()));
    page.on('pageerror', (error) => errors.push(error.message));
  });

  afterEach(async () => {
    for (const child of servers.splice(0)) {
      child.kill('SIGINT');
      await once(child, 'close');
    }
    const seen = errors;
    requested = [];
    errors = [];
    expect(seen).to.deep.equal([]);
  });

  after(async () => {
    await browser?.close();
    rmSync(folder, { recursive: true });
  });

  it('opens with the smallest fleet for each value of the other setting', async () => {
    writeFileSync(join(folder, 'fleet.yaml'), FLEET);
    const sets = ['count=1,4', 'speed=40%,100%'].flatMap((one) => [
      '--set',
      `clusters.town.nodes.gpu.${one}`,
    ]);
    study('fleet', 'fleet.yaml', ...sets, '--seeds', '1..2', '--fast', '--goal', '90%');
    await open(pathToFileURL(join(folder, 'fleet', 'report.html')).href);
    const leads = await page.locator('header .lead strong').allTextContents();
    expect(leads.map((text) => text.replaceAll('\u00a0', ''))).to.deep.equal([
      'The smallest fleet that meets the objective for 90 % of requests is 4 × gpu, but in 1 of 2 cases no tried fleet does.',
      'speed=40%: none.',
      'speed=100%: 4 × gpu.',
    ]);
    await expectAccessible(page);
  });

  it('fits its tables on a desktop screen, and its first result on a phone', async () => {
    const fees = Array.from({ length: 12 }, (_, i) => `${i + 1}EUR`).join();
    study('wide', 'co-op.yaml', '--set', `economy.fixed=${fees}`, '--seeds', '1..2');
    const url = pathToFileURL(join(folder, 'wide', 'report.html')).href;
    const size = page.viewportSize()!;
    await open(url);
    const hidden = await page.$$eval('.scroller', (all) =>
      all.map((one) => one.scrollWidth - one.clientWidth),
    );
    expect(hidden).to.deep.equal([0, 0, 0]);
    expect(await page.textContent('header')).not.to.contain('Holm');
    await page.setViewportSize({ width: 390, height: 844 });
    await open(url);
    expect((await page.locator('#results').boundingBox())!.y).to.be.below(600);
    await page.click('header summary');
    expect(await page.innerText('header details')).to.contain('too few seeds');
    await page.setViewportSize(size);
  });

  it('is a report that works offline, with charts, tables, assumptions and its command', async () => {
    const url = pathToFileURL(join(folder, 'grid', 'report.html')).href;
    await page.context().setOffline(true);
    await open(url);
    await page.selectOption(at('metric'), 'monthly_bill_eur');
    const counts = await Promise.all(
      ['heat-map', 'effects', 'means'].map((one) => page.locator(dots(one)).count()),
    );
    expect(counts).to.deep.equal([4, 8, 16]);
    expect(await page.textContent('pre')).to.equal(
      'watershed sweep co-op.yaml --set economy.fixed=1EUR,6EUR --set aggregate.growth=0%,40% --seeds 1..4',
    );
    expect(await page.textContent('#assumptions'))
      .to.contain('economy.fixed: 1EUR; 6EUR')
      .and.contain('1 to 4')
      .and.contain("Holm's");
    expect(await page.textContent('header')).to.contain(MARKUP);
    expect(await page.locator('#injected').count()).to.equal(0);

    const stored = readCsv(join(folder, 'grid', 'estimates.csv')).find(
      ({ metric }) => metric === 'monthly_bill_eur',
    )!;
    const csv = await download(page, 'means', 'csv');
    expect(csv.name).to.equal('co-op-monthly_bill_eur-means.csv');
    expect(Number(parseCsv(csv.text)[0]['low'])).to.be.closeTo(Number(stored['low']), 1e-4);
    expect(await page.textContent('header .lead')).to.match(/(rises|falls) from/);
    await page.selectOption(at('quantity'), 'answered');
    await page.uncheck('#months input');
    expect(parseCsv((await download(page, 'months-answered', 'csv')).text)).to.have.length(3 * 12);
    const { text } = await download(page, 'effects', 'svg');
    expect(text).to.contain('95 % interval').and.contain('seeds 1 to 4').and.not.contain('var(');

    await page.locator(dots('means')).first().dispatchEvent('click');
    await panelSays('watershed view');
    await expectAccessible(page);
    expect(requested).to.deep.equal([url]);
    await page.context().setOffline(false);
  });

  it('opens an aggregate run by keyboard, and returns to the same metric', async () => {
    await view('grid');
    await page.selectOption(at('metric'), 'monthly_bill_eur');
    await page.focus(at('download-means-csv'));
    for (const key of ['Tab', 'ArrowDown', 'End', 'Enter']) await page.keyboard.press(key);
    await page.waitForSelector(at('opening'));
    const [highest] = readCsv(join(folder, 'grid', 'measures.csv'))
      .slice(4, 8)
      .sort((a, b) => Number(b['monthly_bill_eur']) - Number(a['monthly_bill_eur']));
    const { digest } = readStudy(join(folder, 'grid')).variants[1].runs.find(
      ({ run }) => run === highest['run'],
    )!;
    expect(await page.textContent('#metrics')).to.contain(digest);
    expect(await page.textContent('header')).to.match(/Study variant: .*1EUR.*40%/);
    await page.goBack();
    expect(await page.inputValue(at('metric'))).to.equal('monthly_bill_eur');
  });

  it('does not execute an extension that the command does not name, and says so', async () => {
    rmSync(join(folder, 'executed'));
    const url = await view('town');
    expect(await page.textContent('header'))
      .to.contain('sent.mjs')
      .and.contain('--extension FILE');
    await page.locator(dots('means')).first().dispatchEvent('click');
    await panelSays('--extension FILE');
    const rerun = `${url}api/reruns/${readStudy(join(folder, 'town')).variants[0].runs[0].run}`;
    let state = await (await page.request.put(rerun)).json();
    while (state.status === 'running') state = await (await page.request.get(rerun)).json();
    expect(state.reason).to.contain('needs the extension');
    expect(existsSync(join(folder, 'executed'))).to.equal(false);
  });

  it("opens the dashboard of a dot's run, with the study's digest", async () => {
    await view('town', '--extension', 'sent.mjs');
    const { run, digest } = readStudy(join(folder, 'town')).variants[1].runs[1];
    await page.locator(dots('means')).last().click();
    await page.waitForURL(`**/runs/${run}/**`);
    await page.waitForSelector('html[data-ready] .dashboard');
    const summary = await page.request.get(new URL('api/summary', page.url()).href);
    expect((await summary.json()).digest).to.equal(digest);
    await page.reload();
    await page.waitForSelector('html[data-ready] .dashboard');
    expect(await page.textContent('.bar .about')).to.match(/^Study variant: .*90\/min$/);
    // The statistics do not fit above the lists in this window.
    await page.setViewportSize({ width: 1280, height: 520 });
    await page.click(at('view-map'));
    await page.waitForSelector('.tabs');
    const [tabs, side] = await Promise.all(['.tabs', '.side'].map((one) => page.locator(one).boundingBox()));
    expect(await page.evaluate(`document.querySelector('.counters').scrollHeight`)).to.be.above(
      tabs!.y - side!.y + 20,
    );
    expect(tabs!.y + tabs!.height).to.be.below(side!.y + side!.height);
    await page.setViewportSize({ width: 1280, height: 720 });
  });

  it('warns instead of opening a run whose digest differs, and can stop a long run', async () => {
    const path = join(folder, 'town', 'study.json');
    const edited = JSON.parse(readFileSync(path, 'utf8'));
    edited.variants[0].runs[0].digest = '0123456789abcdef';
    edited.variants[1].changes.set.durationUs = 86_400e6;
    writeFileSync(path, JSON.stringify(edited));
    const url = await view('town', '--extension', 'sent.mjs');
    await page.locator(dots('means')).last().dispatchEvent('click');
    await page.waitForSelector('progress[value]:not([value="0"])');
    const [stopped] = await Promise.all([
      page.waitForResponse((response) => response.request().method() === 'DELETE'),
      page.click(at('close-run')),
    ]);
    expect(await stopped.json()).to.deep.equal({ status: 'stopped' });
    await page.locator(dots('means')).first().dispatchEvent('click');
    await panelSays("This is not the study's run");
    expect(page.url()).to.equal(url);
  });

  it('ranks the factors of a large design, and fits a phone', async () => {
    const rows = Array.from({ length: 42 }, (_, i) => `${(i * 11) % 7},${1 + i / 4}`);
    writeFileSync(join(folder, 'rows.csv'), ['aggregate.growth (%),economy.fixed (EUR)', ...rows].join('\n'));
    study(
      'design',
      'co-op.yaml',
      '--design',
      'rows.csv',
      '--seeds',
      '1..1',
      '--set',
      'duration=2mo',
      '--set',
      'faults=[]',
      '--set',
      'governance.proposals=[]',
    );
    await page.setViewportSize({ width: 390, height: 800 });
    await page.emulateMedia({ colorScheme: 'dark' });
    await open(`${pathToFileURL(join(folder, 'design', 'report.html')).href}?metric=monthly_bill_eur`);
    expect(await page.locator(dots('factors')).count()).to.equal(2 * 42);
    expect(await page.textContent(`${at('chart-factors')} svg`)).to.match(
      /ρ = (0\.9\d|1\.00).*fixed, EUR.*growth, %/,
    );
    expect(await page.locator(dots('means')).count()).to.equal(12);
    expect(await page.evaluate('document.documentElement.scrollWidth')).to.equal(390);
    await expectAccessible(page);
  });

  it('opens two aggregate runs on their largest difference, above their warnings', async () => {
    const changes = ['--set', 'economy.fixed=6EUR', '--set', 'parameters.silence=9s'];
    expect(watershed(folder, 'run', 'co-op.yaml', '--out', 'cheap').status).to.equal(0);
    expect(watershed(folder, 'run', 'co-op.yaml', ...changes, '--out', 'dear').status).to.equal(0);
    await view('cheap', 'dear');
    const title = await page.textContent(`${at('quantity')} option:checked`);
    expect(title).not.to.equal('Requests answered');
    expect(await page.textContent(`${at('opening')} li`)).to.match(
      new RegExp(`^${title} .* in run B, against`),
    );
    expect(await page.textContent('header .notes')).to.contain('Run B: parameters.silence');
    expect(await page.textContent('#metrics')).to.contain('parameters.silence3s9s');
    await expectAccessible(page);
  });

  it('shows the months, votes and quintiles of an aggregate run, after its decision', async () => {
    expect(
      watershed(folder, 'run', 'co-op.yaml', '--set', 'economy.people={ inequality: 35% }').status,
    ).to.equal(0);
    await view();
    expect(await page.textContent(at('opening'))).to.match(
      /^What happened.*oday's tariff.*Why.*Of 4 proposed tariffs/,
    );
    const sentences = await page.locator(`${at('opening')} li`).allTextContents();
    expect(sentences).to.have.length(3);
    expect(sentences[0]).to.match(/in france in month 5, when faults removed 32\.9\s% of its capacity/);
    await page.click(`${at('opening')} li:has-text("in cash") a`);
    const cash = readCsv(join(folder, 'runs', 'co-op-1', 'months.csv')).at(-1)!;
    const shown = parseCsv((await download(page, 'clusters-cash', 'csv')).text).at(-1);
    expect(shown).to.deep.equal({ cluster: 'germany', month: '12', cash: cash['cash'] });
    expect(parseCsv((await download(page, 'votes', 'csv')).text)).to.have.length(4);
    expect(parseCsv((await download(page, 'quintiles-served', 'csv')).text)).to.have.length(5);
    expect(await page.locator('#injected').count()).to.equal(0);
    await expectAccessible(page);
  });
});
