import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect } from 'chai';
import type { Page } from 'playwright-core';
import { loadScenario } from '../../sim/run/load.ts';
import { Simulation } from '../../sim/run/simulate.ts';
import { RunFolder } from '../../sim/record/files.ts';
import { headerOf } from '../../sim/record/recorder.ts';
import { wrapResolved } from '../../sim/scenario/resolved-file.ts';
import { buildPage } from '../../viz/build.ts';
import { boundRows } from '../../viz/data/sequence/bounds.ts';
import type { Sequence, SequenceAnswer, SequenceRow } from '../../viz/data/sequence/sequence.ts';
import { exportRun } from '../../viz/export.ts';
import { serveView, type ServedView } from '../../viz/server.ts';
import type { Json } from '../live/support/pilot.ts';
import { expectAccessible } from '../viz/support/accessibility.ts';
import { startBrowser, type TestBrowser } from '../viz/support/browser.ts';
import { download } from '../viz/support/downloads.ts';
import { recordRun } from '../viz/support/recorded-run.ts';

const TITLE = '=<img src=x onerror=alert(1)>';
/** This deletion is requested while a pod host is down. */
const DELETION = 'deletion:france/pod-33';

describe('sequence charts', function () {
  this.timeout(120_000);
  const folder = mkdtempSync(join(tmpdir(), 'watershed-sequence-'));
  const pageFolder = join(folder, 'page');
  const urls: Record<string, string> = {};
  let served: ServedView;

  const serve = async (name: string) =>
    (urls[name] = served.url + (await served.addRun(name, join(folder, name))));
  const get = async (run: string, path: string) =>
    (await fetch(`${urls[run]}api/${path}`)).json() as Promise<Json[string]>;
  const poll = async (run: string, of: string) => {
    for (;;) {
      const answer: SequenceAnswer = await get(run, `sequence?of=${of}`);
      if (answer.state !== 'working') return answer;
    }
  };
  const chart = async (run: string, of: string) => {
    const answer = await poll(run, of);
    expect(answer.state, JSON.stringify(answer)).to.equal('ready');
    return (answer as { sequence: Sequence }).sequence;
  };
  const causal = ({ rows }: Sequence) => rows.filter(({ isCausal }) => isCausal);
  const edited = async (name: string, file: string, edit: (json: Json) => unknown) => {
    cpSync(join(folder, 'small'), join(folder, name), { recursive: true });
    const path = join(folder, name, file);
    writeFileSync(path, JSON.stringify(edit(JSON.parse(readFileSync(path, 'utf8')))));
    await serve(name);
    return ((await poll(name, 'request:r1')) as { reason: string }).reason;
  };

  before(async () => {
    await buildPage(pageFolder, ['main', 'export']);
    served = await serveView({ port: 0, pageFolder });
    const named = JSON.parse(
      JSON.stringify(loadScenario('scenarios/late-swing.yaml')).replaceAll('try-more-often', TITLE),
    );
    recordRun(join(folder, 'vote'), named, 120e6);
    recordRun(join(folder, 'deletion'), loadScenario('scenarios/right-to-delete.yaml'), 106e6);
    const small = loadScenario('scenarios/canary.yaml');
    recordRun(join(folder, 'small'), small, 20e6);
    const traced = new RunFolder(join(folder, 'traced'), small, headerOf(small), true);
    const simulation = new Simulation(small, { reel: traced, watchers: [traced.trace!], untilUs: 20e6 });
    while (!simulation.isDone) simulation.advance();
    simulation.close();
    traced.close(simulation.summary());
    for (const name of ['vote', 'deletion', 'small', 'traced']) await serve(name);
  });
  after(async () => {
    await served?.close();
    rmSync(folder, { recursive: true, force: true });
  });

  it('gives the same chart from a rerun as from trace.jsonl', async () => {
    const rerun = await chart('small', 'request:r1');
    expect(rerun).to.deep.equal(await chart('traced', 'request:r1'));
    // The second rerun stops early.
    expect(await chart('small', 'request:r2')).to.deep.equal(await chart('traced', 'request:r2'));
    const trace = await get('small', 'requests/r1');
    const first = causal(rerun)[0];
    const last = causal(rerun).at(-1)!;
    expect(first).to.include({ label: 'REQUEST/ask', timeUs: trace.askedUs, to: trace.gateway });
    expect(last).to.include({ label: 'RESPONSE/answer', to: first.from });
    expect(last.timeUs + last.spanUs!).to.equal(trace.endedUs);
    expect(causal(rerun).map(({ from }) => from)).to.include(trace.server);
    expect(rerun.rows.filter(({ label }) => label.startsWith('HEARTBEAT'))).to.deep.equal([]);
    expect(existsSync(join(folder, 'small', 'trace.jsonl'))).to.equal(false);
  });

  it('distinguishes a failed job from a finished one', async () => {
    recordRun(join(folder, 'failing'), loadScenario('scenarios/retries-under-load.yaml'), 30e6);
    await serve('failing');
    const endsOf = async (outcome: string) => {
      const [{ id }] = await get('failing', `requests?outcome=${outcome}&until=30000000&limit=1`);
      const { rows } = await chart('failing', `request:${id}`);
      return rows
        .filter(({ to }) => to === null)
        .map(({ label, isFault, detail }) => [label, isFault, detail !== '']);
    };
    expect(await endsOf('NO_CAPABLE_NODE')).to.deep.equal([['the job fails', true, true]]);
    expect(await endsOf('OK')).to.deep.equal([['the model finishes', false, false]]);
  });

  it('follows a deletion past lost messages to its certificate', async () => {
    const sequence = await chart('deletion', DELETION);
    expect(causal(sequence)[0].label).to.equal('REQUEST/pod-delete');
    expect(causal(sequence).at(-1)!.label).to.equal('certifies the deletion');
    expect(sequence.rows.map(({ label }) => label)).to.include('erases its replica');
    expect(sequence.rows.map(({ dropped }) => dropped)).to.include('down');
  });

  it('explains why it cannot rerun a run', async () => {
    const otherBuild = await edited('other', 'summary.json', (summary) => ({ ...summary, digest: 'f00' }));
    expect(otherBuild).to.match(/instead of f00\. .*Run the scenario again/);
    const marker = join(folder, 'executed');
    const name = join(folder, 'rules.mjs');
    writeFileSync(name, `(await import('node:fs')).writeFileSync(${JSON.stringify(marker)}, '');`);
    const withExtension = await edited('extended', 'scenario.json', ({ scenario }) =>
      wrapResolved({ ...scenario, extensions: [{ name, hash: 'a'.repeat(64) }] }),
    );
    expect(withExtension).to.match(/rules\.mjs.*not loaded.*--extension/);
    expect(existsSync(marker)).to.equal(false);
    expect((await get('small', 'sequence?of=request:r99999')).error).to.equal(
      'This run has no request r99999.',
    );
    expect((await get('small', 'sequence?of=constructor:x')).error).to.contain('expected KIND:NAME');
  });

  it('bounds a large chart, and keeps its causal chain and lost messages', () => {
    const row = {
      label: 'x',
      detail: '',
      spanUs: 1,
      dropped: null,
      count: 1,
      isCausal: false,
      isFault: false,
    };
    const rows: SequenceRow[] = Array.from({ length: 1_000 }, (_, i) => ({
      ...row,
      timeUs: i,
      from: 'a/hub',
      to: `a/n${i % 40}`,
    }));
    rows[998] = { ...rows[998], dropped: 'cut' };
    rows[999] = { ...rows[999], isCausal: true };
    const bounded = boundRows(rows, 5);
    expect([bounded.rows.length, bounded.lanes.length]).to.deep.equal([300, 20]);
    expect(bounded.rows.slice(-2)).to.deep.equal(rows.slice(-2));
    expect(bounded.notes[0]).to.contain('705 more messages');
  });

  describe('in the dashboard @browser', () => {
    let chromium: TestBrowser | undefined;
    let page: Page;
    const texts = (selector: string) => page.locator(selector).allTextContents();
    const openChart = async (of: string) => {
      await page.click(`[data-test="open-sequence"][data-of^="${of}"]`);
      await page.waitForSelector('[data-test="message"]');
      expect(page.url()).to.contain(`of=${of}`);
    };

    before(async function () {
      chromium = await startBrowser(this);
      page = await chromium.browser.newPage({ viewport: { width: 1440, height: 900 } });
    });
    after(() => chromium?.close());

    it('opens a vote from its proposal, with progress, and keeps its title as text', async () => {
      const [{ of }] = await get('vote', 'sequence/subjects');
      await page.goto(`${urls['vote']}#view=decisions&select=${of}`);
      const progress = page.waitForSelector('[data-test="sequence-state"] progress');
      await openChart(of);
      await progress;
      expect(await texts('[data-test="sequence-title"]')).to.deep.equal([`Vote on “${TITLE}”: passed`]);
      const all = (await texts('.message .label')).join('\n');
      for (const text of [TITLE, 'ballot of operator 4: yes', 'precommit', 'decision 2'])
        expect(all).to.contain(text);
      expect(await page.locator('img').count()).to.equal(0);
      const svg = (await download(page, 'sequence', 'svg')).text;
      expect(svg)
        .to.contain('&lt;img')
        .and.contain('causal chain')
        .and.contain('digest')
        .and.not.contain('<img');
      const csv = (await download(page, 'sequence', 'csv')).text.trim().split('\n');
      expect(csv.length - 1).to.equal(await page.locator('.message').count());
      const chain = await page.locator('.message.causal').count();
      expect(chain).to.be.within(3, csv.length - 2);
      await page.check('[data-test="only-causal"]');
      await page.waitForSelector('.message:not(.causal)', { state: 'detached', strict: false });
      expect(await page.locator('.message').count()).to.equal(chain);
      await expectAccessible(page);
    });

    it('opens a deletion from its pod, and names the reason for each loss', async () => {
      await page.goto(`${urls['deletion']}#view=map&select=${DELETION.replace('deletion', 'pod')}`);
      await openChart(DELETION);
      expect((await texts('.message.lost .label')).join()).to.contain('lost: the receiver was down');
    });

    it('opens a violation from its request, and again from the URL', async () => {
      const [{ request, invariant }] = (await get('traced', 'summary')).breaches;
      await page.goto(`${urls['traced']}#view=map&select=request:${request}`);
      await page.waitForSelector('[data-of="violation:1"]');
      await page.goto(`${urls['traced']}#view=map&select=violation:1`);
      await page.getByText('Violation 1', { exact: true }).waitFor();
      await openChart('violation:1');
      await page.reload();
      await page.waitForSelector('[data-test="message"]');
      const chain = await texts('.message.causal .label');
      expect(chain[0]).to.contain('REQUEST/ask');
      expect(chain.at(-1)).to.equal(`violation of ${invariant}`);
      await expectAccessible(page);
    });

    it('uses the trace in an export, and says what to do in an export without one', async () => {
      for (const name of ['traced', 'small']) {
        const file = join(folder, `${name}.html`);
        writeFileSync(file, (await exportRun(join(folder, name), pageFolder)).html);
        await page.goto(`${pathToFileURL(file).href}#view=sequence`);
        await page.fill('[data-test="sequence-request"]', ' R2');
        await page.keyboard.press('Enter');
        await page.getByText(name === 'small' ? 'watershed run --trace' : 'Request r2 for').waitFor();
      }
    });
  });
});
