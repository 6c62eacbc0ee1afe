import { expect } from 'chai';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import type { Frame } from '../../../sim/record/frame.ts';
import type { Summary } from '../../../sim/record/summary.ts';
import { headerOf } from '../../../sim/record/recorder.ts';
import { buildPage } from '../../../viz/build.ts';
import { MemoryFrameSource } from '../../../viz/data/frame-source.ts';
import { serveView, type ServedView } from '../../../viz/server.ts';
import type { RequestRow } from '../../../viz/data/view.ts';
import { podScenario } from '../../sim/support/pod-scenario.ts';
import { tinyScenario } from '../../sim/support/tiny-scenario.ts';
import { startBrowser, type TestBrowser } from '../support/browser.ts';
import { recordRun } from '../support/recorded-run.ts';

const SECOND_US = 1_000_000;
const at = (name: string): string => `[data-test="${name}"]`;
/** Browser script that delays animation frames for longer than the pause between URL updates. */
const DELAY_FRAMES = 'void (window.requestAnimationFrame = (draw) => setTimeout(draw, 600))';

describe('dashboard views @browser', function () {
  this.timeout(60_000);
  const folder = mkdtempSync(join(tmpdir(), 'watershed-views-'));
  const pageFolder = join(folder, 'page');
  let browser: TestBrowser;
  let served: ServedView;
  const pages: Page[] = [];

  before(async function () {
    browser = await startBrowser(this);
    recordRun(join(folder, 'run'), tinyScenario());
    await buildPage(pageFolder);
    served = await serveView({ source: join(folder, 'run'), port: 0, pageFolder });
  });

  afterEach(async () => {
    for (const page of pages.splice(0)) await page.close();
  });

  after(async () => {
    await browser?.close();
    await served?.close();
    rmSync(folder, { recursive: true, force: true });
  });

  async function openPage(url: string, script?: string): Promise<Page> {
    const page = await browser.browser.newPage({ viewport: { width: 1280, height: 720 } });
    pages.push(page);
    if (script !== undefined) await page.addInitScript(script);
    await page.goto(url);
    await page.waitForSelector('html[data-ready]');
    return page;
  }

  async function slowest(): Promise<RequestRow> {
    const response = await fetch(`${served.url}api/requests?order=slowest&limit=1`);
    return ((await response.json()) as RequestRow[])[0];
  }

  it('the URL restores and records the view, time, filter and selection', async () => {
    const { id, outcome } = await slowest();
    const page = await openPage(`${served.url}#view=requests&t=30&outcome=${outcome}&select=request:${id}`);
    await page.waitForSelector(`tr[data-id="${id}"][data-selected]`);
    expect(await page.getAttribute(at('clock'), 'data-us')).to.equal('30000000');
    expect(await page.inputValue(at('choice-outcome'))).to.equal(outcome);
    expect(await page.textContent(at('request-trace'))).to.include(id);
    const copied = page.url();
    await page.click(at('view-map'));
    await page.waitForSelector(at('map-text'), { state: 'attached' });
    // The selection applies to every view, so the map shows the request's route.
    await page.waitForSelector(`${at('hop')}, .ring`, { state: 'attached' });
    expect(await page.locator(at('request-table')).count()).to.equal(0);
    await page.goBack();
    await page.waitForSelector(`tr[data-id="${id}"][data-selected]`);
    const other = await openPage(copied);
    await other.waitForSelector(`tr[data-id="${id}"][data-selected]`);
    expect(await other.getAttribute(at('clock'), 'data-us')).to.equal('30000000');
  });

  it('the page is marked as ready only once it shows what the URL names', async () => {
    const page = await openPage(`${served.url}#view=map&t=30`, DELAY_FRAMES);
    expect(await page.getAttribute(at('clock'), 'data-us')).to.equal('30000000');
  });

  it('a view gets its own history entry, even if the URL is updated before the view is drawn', async () => {
    const page = await openPage(`${served.url}#view=requests`);
    await page.evaluate(`(async () => {
      document.body.dispatchEvent(new KeyboardEvent('keydown', { key: 'Home', bubbles: true }));
      await new Promise(requestAnimationFrame);
      ${DELAY_FRAMES};
      document.querySelector('${at('view-map')}').click();
    })()`);
    await page.waitForSelector(`${at('view-map')}[aria-selected="true"]`);
    await page.goBack();
    expect(page.url()).to.include('view=requests');
  });

  it('a fault opened from the timeline shows the outcomes of requests during it', async () => {
    const page = await openPage(served.url);
    const { outcomesByPhase } = (await (await fetch(`${served.url}api/summary`)).json()) as Summary;
    const [{ atUs, label }] = headerOf(tinyScenario()).faults;
    const ended = Object.values(outcomesByPhase.during).reduce((sum, count) => sum + count, 0);
    expect(ended).to.be.above(0);
    await page
      .locator('.fault .band')
      .first()
      .click({ position: { x: 10, y: 7 } });
    await page.waitForSelector(`${at('reasons')} p:has-text("${label}")`);
    await page.waitForSelector(`${at('reasons')}:has-text("of ${ended} requests")`);
    expect(await page.textContent(at('reasons'))).to.include('cluster unreachable');
    await page.keyboard.press('Escape');
    await page.click(at('tab-events'));
    await page.click(`${at('event-row')}[data-kind="fault"]`);
    await page.waitForSelector(`${at('clock')}[data-us="${atUs}"]`);
    expect(await page.textContent(`${at('reasons')} h2`)).to.match(/^partition separates /);
  });

  it('arrow keys switch views, and a row regains focus when its trace is closed', async () => {
    const page = await openPage(served.url);
    await page.locator(at('view-map')).focus();
    await page.keyboard.press('ArrowRight');
    await page.waitForSelector(`${at('view-requests')}[aria-selected="true"]:focus`);
    const { id } = await slowest();
    await page.waitForSelector(`${at('request-row')}[data-id="${id}"]`);
    await page.locator(at('request-row')).first().focus();
    await page.keyboard.press('ArrowDown');
    const second = await page.locator(':focus').getAttribute('data-id');
    expect(second).not.to.equal(id);
    await page.keyboard.press('Enter');
    await page.waitForSelector(`${at('request-trace')}:has-text("${second}")`);
    await page.keyboard.press('Escape');
    await page.waitForSelector(`${at('request-row')}[data-id="${second}"]:focus`);
  });

  it('a row keeps the focus when the table is redrawn', async () => {
    const { id, outcome } = await slowest();
    const page = await openPage(`${served.url}#view=requests`);
    const row = await page.waitForSelector(`${at('request-row')}[data-id="${id}"]`);
    await row.focus();
    await page.evaluate(`location.hash = '#view=requests&outcome=${outcome}'`);
    await row.waitForElementState('hidden');
    expect(await page.evaluate('document.activeElement.dataset.id')).to.equal(id);
  });

  it('the selected tab is the tab stop, even if the URL selected it', async () => {
    const page = await openPage(`${served.url}#view=requests&tab=trust`);
    await page.waitForSelector(at('request-row'));
    await page.locator(at('overview-link')).first().focus();
    await page.keyboard.press('Tab');
    expect(await page.locator(':focus').getAttribute('data-test')).to.equal('view-requests');
    await page.keyboard.press('ArrowLeft');
    await page.waitForSelector(`${at('tab-trust')}[aria-selected="true"][tabindex="0"]`);
  });

  it('an inactive view sends no more requests to the server', async () => {
    const page = await openPage(`${served.url}#view=requests`);
    await page.waitForSelector(at('request-row'));
    await page.click(at('view-map'));
    await page.waitForSelector(at('request'));
    const asked: string[] = [];
    page.on('request', (request) => asked.push(request.url()));
    await page.selectOption(at('choice-outcome'), 'OK');
    await page.waitForTimeout(700);
    expect(asked.filter((url) => url.includes('order=last'))).not.to.have.length(0);
    expect(asked.filter((url) => /order=slowest|latencies.parts/.test(url))).to.deep.equal([]);
  });

  it('a view without data is hidden, and a URL that names it shows a notice', async () => {
    recordRun(join(folder, 'pods'), podScenario({}, { durationUs: 10 * SECOND_US }));
    const pods = await serveView({ source: join(folder, 'pods'), port: 0, pageFolder });
    const page = await openPage(`${pods.url}#view=requests`);
    expect(await page.textContent('.notice')).to.include('“requests”');
    expect(await page.locator(at('map-text')).count()).to.equal(1);
    expect(await page.isVisible(at('view-requests'))).to.equal(false);
    await pods.close();
  });

  it('a view appears as soon as a live source has data for it', async () => {
    const header = { ...headerOf(tinyScenario()), source: 'live' as const, faults: [] };
    const source = new MemoryFrameSource(header);
    const push = (second: number, answered: number): void => {
      const frame: Frame = {
        timeUs: second * SECOND_US,
        loads: header.nodes.map(() => 0),
        cuts: [],
        traffic: [],
        open: 0,
        states: header.nodes.map(() => 'up' as const),
        outcomes: answered === 0 ? {} : { OK: answered },
        servedBy: { local: answered, cluster: 0, federation: 0 },
      };
      source.pushFrame(frame);
    };
    push(1, 0);
    const live = await serveView({ source, port: 0, pageFolder });
    const page = await openPage(live.url);
    expect(await page.isVisible(at('view-requests'))).to.equal(false);
    push(2, 1);
    await page.click(at('view-requests'));
    await page.waitForSelector(`${at('request-table')}:has-text("No matching requests in this range.")`);
    const trace = {
      id: 'live-1',
      askedUs: SECOND_US,
      endedUs: 2 * SECOND_US,
      gateway: 'france/front',
      model: 'a',
      cluster: 'france',
      outcome: 'OK',
      servedBy: 'local' as const,
      server: 'france/compute',
      detail: '',
      steps: [],
    };
    source.pushTrace(trace);
    await page.waitForSelector(`${at('request-row')}[data-id="live-1"]`);
    await live.close();
  });
});
