import { expect } from 'chai';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import type { RequestTrace } from '../../../sim/record/frame.ts';
import { headerOf } from '../../../sim/record/recorder.ts';
import { loadScenario } from '../../../sim/run/load.ts';
import type { StatusView } from '../../../viz/data/status-view.ts';
import { buildPage } from '../../../viz/build.ts';
import { MemoryFrameSource } from '../../../viz/data/frame-source.ts';
import { serveView, type ServedView } from '../../../viz/server.ts';
import { HOME, podScenario } from '../../sim/support/pod-scenario.ts';
import { load, TOWN } from '../../sim/support/scenario-text.ts';
import { tinyScenario } from '../../sim/support/tiny-scenario.ts';
import { startBrowser, type TestBrowser } from '../support/browser.ts';
import { recordRun } from '../support/recorded-run.ts';
import { itLong } from '../../support/long.ts';

const SECOND_US = 1_000_000;
const at = (name: string): string => `[data-test="${name}"]`;

const NEVER_BACK = `
scenario: never-back
duration: 2min
${TOWN}users: [{ in: france, people: 10, rate: 120/min, demand: steady, asks: [{ model: lifeos/a-v1 }] }]
faults: [{ at: 15s, crash: france }]
`;

describe('dashboard accuracy @browser', function () {
  this.timeout(60_000);
  const folder = mkdtempSync(join(tmpdir(), 'watershed-truths-'));
  const pageFolder = join(folder, 'page');
  let browser: TestBrowser;
  const served: ServedView[] = [];
  const pages: Page[] = [];

  before(async function () {
    browser = await startBrowser(this);
    await buildPage(pageFolder);
  });

  afterEach(async () => {
    for (const page of pages.splice(0)) await page.close();
    for (const view of served.splice(0)) await view.close();
  });

  after(async () => {
    await browser?.close();
    rmSync(folder, { recursive: true, force: true });
  });

  async function serve(name: string, port = 0): Promise<string> {
    const view = await serveView({ source: join(folder, name), port, pageFolder });
    served.push(view);
    return view.url;
  }

  async function openPage(url: string): Promise<Page> {
    const page = await browser.browser.newPage({ viewport: { width: 1280, height: 720 } });
    pages.push(page);
    await page.goto(url);
    await page.waitForSelector('html[data-ready]');
    return page;
  }

  it('a pod’s explanation is refreshed when the playhead moves', async () => {
    const own = { people: 8, deletesPpm: 30_000, meanGapUs: 300_000, policies: [HOME] };
    recordRun(join(folder, 'pods'), podScenario(own, { durationUs: 40 * SECOND_US }));
    const url = await serve('pods');
    const podsAt = async (seconds: number): Promise<StatusView['pods']> =>
      ((await (await fetch(`${url}api/affairs?until=${seconds * SECOND_US}`)).json()) as StatusView).pods;
    const gone = (await podsAt(40)).filter(({ state }) => state === 'deleted').map(({ name }) => name);
    let seconds = 40;
    let name: string | undefined;
    while (name === undefined)
      name = (await podsAt(--seconds)).find((pod) => pod.state === 'kept' && gone.includes(pod.name))?.name;
    const page = await openPage(`${url}#t=${seconds}`);
    await page.click(`[data-name="${name}"]`);
    await page.waitForSelector(`${at('reasons')}:has-text("It is stored on")`);
    await page.keyboard.press('End');
    await page.waitForSelector(`${at('reasons')}:has-text("Its owner deleted it")`);
    expect(await page.textContent(at('reasons'))).not.to.include('It is stored on');
    await page.keyboard.press('Escape');
    await page.waitForSelector(at('reasons'), { state: 'hidden' });
  });

  it('an invariant violation appears on the timeline and in the verdict’s details', async () => {
    const { breaches, verdict } = recordRun(join(folder, 'canary'), loadScenario('scenarios/canary.yaml'));
    expect(verdict).to.equal('violated');
    const page = await openPage(await serve('canary'));
    expect(await page.locator(`${at('event')}[data-what="violation"]`).count()).to.be.above(0);
    await page.click(at('tab-requests'));
    await page.click(`${at('verdict')} button`);
    const rows = page.locator(`${at('reasons')} [data-kind="violation"]`);
    await rows.nth(breaches.length - 1).waitFor();
    expect(await rows.count()).to.equal(breaches.length);
    expect(await rows.first().textContent()).to.match(
      new RegExp(`request ${breaches[0].request} .* had to be computed in eu, .* us-east/compute-1`),
    );
    await rows.first().click();
    await page.waitForSelector(`${at('clock')}[data-us="${breaches[0].atUs}"]`);
    await page.waitForSelector(`${at('request-trace')}:has-text("${breaches[0].request}")`);
  });

  it('a link to another run or an unknown request shows a notice', async () => {
    const { digest } = recordRun(join(folder, 'tiny'), tinyScenario());
    const url = await serve('tiny');
    const own = await openPage(`${url}#run=${digest}&t=30&select=request:r1`);
    expect(await own.getAttribute(at('request-trace-outcome'), 'data-outcome')).not.to.equal(null);
    const other = await openPage(`${url}#run=0123456789abcdef&t=30&select=request:r1`);
    expect(await other.textContent('.notice')).to.include('another run, 0123456789abcdef');
    expect(await other.isVisible(at('request-trace'))).to.equal(false);
    const none = await openPage(`${url}#t=30&select=request:r99999`);
    expect(await none.textContent('.notice')).to.include('no request r99999');
  });

  itLong('the map shows the same trust levels as the list', async () => {
    recordRun(join(folder, 'vouchers'), loadScenario('scenarios/captured-vouchers.yaml'));
    const url = await serve('vouchers');
    const { durationUs } = JSON.parse(
      readFileSync(join(folder, 'vouchers', 'frames.jsonl'), 'utf8').split('\n')[0],
    ) as { durationUs: number };
    const seen: string[] = [];
    for (const seconds of [1, durationUs / SECOND_US]) {
      const { trust } = (await (
        await fetch(`${url}api/affairs?until=${seconds * SECOND_US}`)
      ).json()) as StatusView;
      const page = await openPage(`${url}#t=${seconds}`);
      const shown = await page
        .locator(at('node'))
        .evaluateAll((all) =>
          all.map((mark) => [mark.getAttribute('data-node'), mark.getAttribute('class')]),
        );
      expect(shown).to.have.deep.members(trust.map(({ node, level }) => [node, `mark trust-${level}`]));
      seen.push(JSON.stringify(shown));
    }
    expect(seen[0]).not.to.equal(seen[1]);
  });

  it('a restarted live federation replaces the previous one', async () => {
    const header = { ...headerOf(tinyScenario()), source: 'live' as const, faults: [] };
    const sourceUntil = (seconds: number): MemoryFrameSource => {
      const source = new MemoryFrameSource(header);
      source.pushFrame({
        timeUs: seconds * SECOND_US,
        states: header.nodes.map(() => 'up' as const),
        loads: header.nodes.map(() => 0),
        cuts: [],
        traffic: [],
        outcomes: {},
        open: 0,
        servedBy: { local: 0, cluster: 0, federation: 0 },
      });
      return source;
    };
    const before = await serveView({ source: sourceUntil(180), port: 0, pageFolder });
    const page = await openPage(before.url);
    expect(await page.textContent(at('source'))).to.include('live nodes');
    await page.waitForSelector(`${at('clock')}[data-us="180000000"]`);
    await before.close();
    await page.waitForSelector(`${at('verdict')}[data-value="interrupted"]`);
    served.push(
      await serveView({ source: sourceUntil(35), port: Number(new URL(before.url).port), pageFolder }),
    );
    await page.waitForSelector(`${at('clock')}[data-us="35000000"]`);
    await page.waitForSelector(`${at('verdict')}[data-value="live"]`);
  });

  it('a live dashboard whose socket has never connected is shown as disconnected', async () => {
    const source = new MemoryFrameSource({ ...headerOf(tinyScenario()), source: 'live', faults: [] });
    const view = await serveView({ source, port: 0, pageFolder });
    served.push(view);
    const page = await browser.browser.newPage();
    pages.push(page);
    await page.route(/socket\.io/, (route) => route.abort());
    await page.goto(view.url);
    await page.waitForSelector(`${at('verdict')}[data-value="interrupted"]`);
    await page.unrouteAll();
    await page.waitForSelector(`${at('verdict')}[data-value="live"]`);
  });

  it('the running request count never exceeds the total, even if a node dies with open requests', async () => {
    const header = { ...headerOf(tinyScenario()), source: 'live' as const, faults: [] };
    const source = new MemoryFrameSource(header);
    const still = {
      states: header.nodes.map(() => 'up' as const),
      loads: header.nodes.map(() => 0),
      cuts: [],
      traffic: [],
      servedBy: { local: 1, cluster: 0, federation: 0 },
    };
    source.pushFrame({ ...still, timeUs: SECOND_US, outcomes: { OK: 1 }, open: 3 });
    source.pushFrame({ ...still, timeUs: 2 * SECOND_US, outcomes: { OK: 1 }, open: 0 });
    const view = await serveView({ source, port: 0, pageFolder });
    served.push(view);
    const page = await openPage(view.url);
    await page.keyboard.press('ArrowLeft');
    await page.waitForSelector(`${at('clock')}[data-us="1000000"]`);
    for (const column of ['so-far-total', 'total-total'])
      expect(await page.getAttribute(at(column), 'data-value'), column).to.equal('4');
  });

  itLong('a fault without an end time appears on the timeline', async () => {
    recordRun(join(folder, 'lasting'), load(NEVER_BACK));
    const page = await openPage(await serve('lasting'));
    expect(Number(await page.getAttribute(`${at('fault')} .band`, 'width'))).to.be.above(100);
  });

  itLong('a run that was stopped early shows nothing after its end', async () => {
    recordRun(join(folder, 'stopped'), load(NEVER_BACK), 60 * SECOND_US);
    const page = await openPage(`${await serve('stopped')}#view=map&t=100&select=fault:1`);
    expect(await page.textContent(at('clock'))).to.equal('1:00.0 / 2:00');
    await page.waitForSelector('text=Sent during, 0:15 – 1:00');
  });

  it('a request that was open at the end of the run is not shown as failed', async () => {
    recordRun(join(folder, 'short'), tinyScenario(), 21 * SECOND_US);
    const scenarios = readFileSync(join(folder, 'short', 'requests.jsonl'), 'utf8')
      .trimEnd()
      .split('\n');
    const open = scenarios
      .map((line) => JSON.parse(line) as RequestTrace)
      .filter(({ outcome }) => outcome === 'OPEN');
    expect(open).not.to.have.length(0);
    const page = await openPage(`${await serve('short')}#select=request:${open[0].id}`);
    const text = await page.textContent(at('request-trace'));
    expect(text).to.include('Still open when the run ended').and.not.to.include('Failed');
    await page.keyboard.press('Escape');
    await page.keyboard.press('End');
    await page.selectOption(at('choice-outcome'), 'waiting');
    await page.waitForSelector(`[data-id="${open[0].id}"]:has-text("still open at the end")`);
  });
});
