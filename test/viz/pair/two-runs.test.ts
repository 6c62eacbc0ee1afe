import { expect } from 'chai';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { VERSION } from '../../../core/node/version.ts';
import { Simulation } from '../../../sim/run/simulate.ts';
import { RunFolder } from '../../../sim/record/files.ts';
import { headerOf } from '../../../sim/record/recorder.ts';
import { listDifferences } from '../../../sim/scenario/differences.ts';
import type { ResolvedScenario } from '../../../sim/scenario/resolved.ts';
import { buildPage } from '../../../viz/build.ts';
import { exportPair } from '../../../viz/export.ts';
import { RunPair } from '../../../viz/pair/run-pair.ts';
import { openPairSite } from '../../../viz/pair/serve-pair.ts';
import { serveSite } from '../../../viz/server.ts';
import { runCommandLine } from '../../live/support/terminal.ts';
import { smallScenarioWith, load, SMALL } from '../../sim/support/scenario-text.ts';
import { expectAccessible } from '../support/accessibility.ts';
import { startBrowser, type TestBrowser } from '../support/browser.ts';
import { download } from '../support/downloads.ts';
import { recordRun } from '../support/recorded-run.ts';

const at = (name: string): string => `[data-test="${name}"]`;
const MARKUP = '<b id="injected">"&amp;';

function recordWithTrace(path: string, scenario: ResolvedScenario): void {
  const folder = new RunFolder(path, scenario, headerOf(scenario), true);
  const simulation = new Simulation(scenario, { reel: folder, watchers: [folder.trace!] });
  while (!simulation.isDone) simulation.advance();
  simulation.close();
  folder.close(simulation.summary());
}

describe('two runs side by side', function () {
  this.timeout(60_000);
  const root = mkdtempSync(join(tmpdir(), 'watershed-pair-'));
  const pathOf = (name: string): string => join(root, name);
  /** The first line in which the two traces differ, found without the code under test. */
  let expected: { timeUs: number; kind: string; from: string; to: string; dropped: string };

  async function compare(a: string, b: string, version = VERSION) {
    const pair = await RunPair.open([pathOf(a), pathOf(b)]);
    await pair.search(version);
    return pair.comparison;
  }

  before(() => {
    recordWithTrace(pathOf('late-traced'), load(SMALL));
    recordWithTrace(pathOf('early-traced'), {
      ...load(smallScenarioWith('at: 1min', 'at: 40s')),
      about: MARKUP,
    });
    const [late, early] = ['late', 'early'].map((name) => {
      cpSync(pathOf(`${name}-traced`), pathOf(name), { recursive: true });
      rmSync(pathOf(`${name}/trace.jsonl`));
      return readFileSync(pathOf(`${name}-traced/trace.jsonl`), 'utf8').split('\n');
    });
    // The start of a fault is an event too, so it shifts the numbers of all later events.
    const unnumbered = (line: string): string => line.replace(/"(event|cause|sentEvent)":\w+/g, '');
    expected = JSON.parse(early.find((line, i) => unnumbered(line) !== unnumbered(late[i]))!);
    recordRun(pathOf('short'), load(SMALL), 30_500_000);
  });

  after(() => rmSync(root, { recursive: true, force: true }));

  it('finds by replay the event at which the traces differ', async () => {
    const { divergence } = await compare('late', 'early');
    const { timeUs, kind, from, to } = expected;
    expect(expected.dropped).to.equal('cut');
    expect(divergence).to.include({ state: 'found', method: 'replay', atUs: timeUs });
    expect(divergence).to.nested.include({
      'events[1].to': to,
      'events[1].message.kind': kind,
      'events[1].message.from': from,
    });
  });

  it('compares the traces of runs from another version, and otherwise gives the reason', async () => {
    const traced = await compare('late-traced', 'early-traced', '9.9.9');
    expect(traced.divergence).to.include({ state: 'found', method: 'trace', atUs: expected.timeUs });
    expect((await compare('late', 'early-traced', '9.9.9')).divergence).to.deep.equal({
      state: 'unknown',
      reason: `replaying run A needs Watershed ${VERSION}, which recorded it, and this is 9.9.9`,
    });
  });

  it('does not trust a replay that differs from the recording', async () => {
    recordRun(pathOf('other'), { ...load(SMALL), seed: 7 }, 30_000_000);
    cpSync(pathOf('late/scenario.json'), pathOf('other/scenario.json'));
    expect((await compare('early', 'other')).divergence).to.deep.equal({
      state: 'unknown',
      reason: 'this build of Watershed does not reproduce run B',
    });
  });

  it('recognises identical runs, and a run that is the start of the other', async () => {
    expect(await compare('late', 'late-traced')).to.deep.include({
      settings: [],
      divergence: { state: 'equal', untilUs: 120e6 },
    });
    expect((await compare('early', 'short')).divergence).to.deep.equal({
      state: 'equal',
      untilUs: 30_500_000,
    });
  });

  it('lists differing settings with units, and merges the same change to many nodes', () => {
    const text = `${smallScenarioWith('helper: 2', 'helper: 4').replace('for: 20s', 'for: 25s')}parameters: { silence: 5s }\n`;
    const b = load(text);
    const found = listDifferences(load(SMALL), b);
    expect(found).to.deep.include.members([
      { setting: 'fault', a: null, b: 'at: 60s, for: 25s, cut: { between: [france, us-east] }' },
      { setting: 'parameters.silence', a: '3s', b: '5s' },
      { setting: 'nodes[france/helper-4]', a: null, b: 'present' },
    ]);
    expect(listDifferences(b, load(text.replace('gpuMemory: 24GB', 'gpuMemory: 26GB')))).to.deep.equal([
      { setting: 'nodes[5 entries].compute.gpuMemory', a: '24GB', b: '26GB' },
    ]);
  });

  it('names a folder that is missing', async () => {
    const { code, output } = await runCommandLine('view ~/late ~/nowhere --port 0', root);
    expect([code, output.replace(/\s+/g, ' ').trim()]).to.deep.equal([
      64,
      `${pathOf('nowhere')}: no such folder`,
    ]);
  });

  describe('in the dashboard @browser', () => {
    const pageFolder = pathOf('page');
    let browser: TestBrowser;

    before(async function () {
      browser = await startBrowser(this);
      await buildPage(pageFolder, ['compare']);
    });

    after(() => browser?.close());

    async function openExport(a: string, b: string, version = VERSION) {
      const { html } = await exportPair([pathOf(a), pathOf(b)], () => compare(a, b, version), pageFolder);
      writeFileSync(pathOf('pair.html'), html);
      const page = await browser.browser.newPage({ offline: true });
      await page.goto(pathToFileURL(pathOf('pair.html')).href);
      await page.waitForSelector('html[data-ready]');
      return page;
    }

    it('shows the differences, and moves both runs to the first one', async () => {
      const folders = [pathOf('late'), pathOf('early')] as const;
      const served = await serveSite(folders, () => openPairSite(folders, VERSION, pageFolder), { port: 0 });
      try {
        const page = await browser.browser.newPage({ viewport: { width: 1440, height: 900 } });
        const errors: Error[] = [];
        page.on('pageerror', (error) => errors.push(error));
        await page.goto(`${served.url}#t=5`);
        await page.waitForSelector('html[data-ready]');
        await page.waitForSelector(`[data-run="b"] ${at('clock')}[data-us="5000000"]`);
        const { kind, from, to, timeUs } = expected;
        expect(await page.textContent(at('event-b'))).to.contain(
          `${kind} from ${from} to ${to} is dropped, because the link is cut`,
        );
        expect(await page.textContent(`${at('divergence')} .note`)).to.match(
          /^The runs are identical before \D+$/,
        );
        await page.click(at('divergence-time'));
        for (const side of ['a', 'b'])
          await page.waitForSelector(`[data-run="${side}"] ${at('clock')}[data-us="${timeUs}"]`);
        expect(await page.textContent(at('settings')))
          .to.contain('at: 40s, for: 20s')
          .and.contain(MARKUP);
        expect(await page.locator('#injected').count()).to.equal(0);
        const [cutA, cutB] = ['late', 'early'].map(
          (name) => JSON.parse(readFileSync(pathOf(`${name}/summary.json`), 'utf8')).dropped.cut,
        );
        expect(await page.textContent(at('results'))).to.contain(
          `Messages lost: network partition${cutA}${cutB}`,
        );
        await page.selectOption('.series-heading select', { label: 'Lost messages/s' });
        const rows = (await download(page, 'difference', 'csv')).text
          .trim()
          .split('\n')
          .slice(1)
          .map((row) => row.split(',').map(Number));
        const firstLoss = (run: number): number => rows.find((row) => row[run] > 0)![0];
        expect([firstLoss(1), firstLoss(2)]).to.deep.equal([62, 42]);
        await page.click(`[data-run="a"] ${at('view-requests')}`);
        await page.waitForSelector(`[data-run="b"] ${at('view-requests')}[aria-selected="true"]`);
        await expectAccessible(page);
        expect(errors).to.deep.equal([]);
        await page.close();
      } finally {
        await served.close();
      }
    });

    it('opens on the difference in latency when the nodes of one run are slower', async () => {
      const scenario = load(SMALL);
      recordRun(
        pathOf('slow'),
        { ...scenario, nodes: scenario.nodes.map((node) => ({ ...node, speedPpm: 600_000 })) },
        30_500_000,
      );
      const page = await openExport('short', 'slow');
      expect(await page.locator('h2').first().textContent()).to.match(
        /^In run B, the p95 latency was .* in run A\.$/,
      );
      await page.waitForSelector(`[data-run="b"] ${at('view-requests')}[aria-selected="true"]`);
      const [header, ...rows] = (await download(page, 'difference', 'csv')).text.trim().split('\n');
      expect(header).to.contain('latency_p95_s_b');
      const [, a, b] = rows.at(-1)!.split(',').map(Number);
      expect(b).to.be.above(a);
      await page.close();
    });

    it('lists the winners of an election if they differ', async () => {
      for (const winner of ['ana', 'ben']) {
        cpSync(pathOf('short'), pathOf(winner), { recursive: true });
        const file = pathOf(`${winner}/summary.json`);
        const vote = { cluster: 'eu', proposal: 'seats' };
        const proposals = [{ ...vote, fate: 'passed' }];
        const decisions = [{ ...vote, elected: [winner] }];
        writeFileSync(
          file,
          JSON.stringify({ ...JSON.parse(readFileSync(file, 'utf8')), proposals, decisions }),
        );
      }
      const page = await openExport('ana', 'ben');
      expect(await page.innerText(at('results'))).to.match(/Winners of seats in eu\s+ana\s+ben/);
      await page.close();
    });

    it('exports runs of different lengths as one offline file', async () => {
      const page = await openExport('short', 'late');
      expect(await page.textContent(at('divergence'))).to.equal(
        'The runs are identical until run A ends at 0:30.500000Run B continues until 2:00.',
      );
      await page.close();
    });

    it('reports an approximate time if the exact diverging event is unknown', async () => {
      const page = await openExport('late', 'early', '9.9.9');
      expect(await page.textContent(at('divergence')))
        .to.contain('The runs first differ at or before 0:41')
        .and.contain('The exact event is unknown, because replaying run A needs Watershed');
      await page.close();
    });
  });
});
