import { expect } from 'chai';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import type { Decisions } from '../../../sim/record/decisions.ts';
import type { Frame } from '../../../sim/record/frame.ts';
import { headerOf } from '../../../sim/record/recorder.ts';
import { loadScenario } from '../../../sim/run/load.ts';
import { buildPage } from '../../../viz/build.ts';
import { MemoryFrameSource } from '../../../viz/data/frame-source.ts';
import { serveView, type ServedView } from '../../../viz/server.ts';
import { load } from '../../sim/support/scenario-text.ts';
import { startBrowser, type TestBrowser } from '../support/browser.ts';
import { recordRun } from '../support/recorded-run.ts';

const at = (name: string): string => `[data-test="${name}"]`;

/** Two clusters vote on `retries`. France passes its proposal, and Germany rejects its first and passes its second. */
const TWO = `
scenario: two-that-decide
duration: 90s
regions: { eu/fr: { label: France, latitude: 49, longitude: 2 }, eu/de: { label: Germany, latitude: 52, longitude: 13 } }
roundTrips: { eu/fr: { eu/de: 12ms } }
clusters:
  france:
    region: eu/fr
    operators: { count: 3 }
    nodes: { node: { types: [gateway, index], count: 3 } }
    governance: { ballot: 20s, proposals: [{ at: 10s, name: patience, parameters: { retries: 5 } }] }
  germany:
    region: eu/de
    operators: { count: 3 }
    nodes: { node: { types: [gateway, index], count: 3 } }
    governance:
      ballot: 20s
      proposals:
        - { at: 10s, name: no-patience, parameters: { retries: 0 }, against: [1, 3] }
        - { at: 45s, name: some-patience, parameters: { retries: 3 } }
faults: [{ at: 25s, for: 30s, crash: france/node-3 }]
`;

describe('the Decisions view @browser', function () {
  this.timeout(60_000);
  const folder = mkdtempSync(join(tmpdir(), 'watershed-decisions-'));
  const pageFolder = join(folder, 'page');
  let browser: TestBrowser;
  let served: ServedView;
  const pages: Page[] = [];
  let live: ServedView | null = null;

  before(async function () {
    browser = await startBrowser(this);
    recordRun(join(folder, 'run'), load(TWO));
    await buildPage(pageFolder);
    served = await serveView({ source: join(folder, 'run'), port: 0, pageFolder });
  });

  afterEach(async () => {
    for (const page of pages.splice(0)) await page.close();
    await live?.close();
    live = null;
  });

  after(async () => {
    await browser?.close();
    await served?.close();
    rmSync(folder, { recursive: true, force: true });
  });

  async function openPage(hash: string, { url } = served): Promise<Page> {
    const page = await browser.browser.newPage({ viewport: { width: 1280, height: 720 } });
    pages.push(page);
    await page.goto(`${url}${hash}`);
    await page.waitForSelector('html[data-ready]');
    return page;
  }

  it('shows the prices of a proposed tariff while it is voted on', async () => {
    // The proposal is made at 100 s, the tariff reaches the ledger at 110 s, and voting closes at 120 s.
    recordRun(join(folder, 'tariff'), loadScenario('scenarios/dear-tariff.yaml'), 116_000_000);
    live = await serveView({ source: join(folder, 'tariff'), port: 0, pageFolder });
    const page = await openPage('#view=decisions&t=115', live);
    await page.waitForSelector(at('open-proposal'));
    expect(await page.textContent(at('proposals'))).to.include('An account costs 3.00 EUR a month');
  });

  it('shows a proposal during voting, and the changed parameter once it has passed', async () => {
    const page = await openPage('#view=decisions&t=22');
    await page.waitForSelector(`${at('standing')}[data-standing="voting"]`);
    expect(await page.locator(at('settings')).count()).to.equal(0);
    expect(await page.getAttribute(`${at('ballots')} svg`, 'aria-label')).to.include('patience');
    await page.locator(at('playhead')).focus();
    await page.keyboard.press('End');
    await page.waitForSelector(`${at('standing')}[data-standing="passed"]`);
    const settings = await page.textContent(`${at('settings')} tbody`);
    expect(settings).to.match(/^retries52\d:\d\dpatience$/);
    await page.keyboard.press('Home');
    await page.waitForSelector(`${at('standing')}[data-standing="later"]`);
    expect(await page.locator(at('settings')).count()).to.equal(0);
  });

  it('shows how each operator has voted so far', async () => {
    const votesAt = async (seconds: number): Promise<string[]> => {
      const page = await openPage(`#view=decisions&t=${seconds}&cluster=germany`);
      await page.waitForSelector(`${at('ballots')}:has-text("no-patience")`);
      return page.locator(`${at('operators')} tbody tr > :last-child`).allTextContents();
    };
    expect(await votesAt(10)).to.deep.equal(['not voted', 'not voted', 'not voted']);
    expect(await votesAt(40)).to.deep.equal(['no', 'yes', 'no']);
  });

  it('lists the nodes that have not received a decision', async () => {
    const frames = (await (await fetch(`${served.url}api/frames`)).json()) as {
      timeUs: number;
      behind?: unknown[];
    }[];
    const late = frames.find(({ behind = [] }) => behind.length > 0)!;
    const page = await openPage(`#view=decisions&t=${late.timeUs / 1_000_000}`);
    await page.waitForSelector(`${at('unheard')}:has-text("node-3")`);
    await page.locator(at('playhead')).focus();
    await page.keyboard.press('End');
    await page.waitForSelector(at('unheard'), { state: 'detached' });
  });

  it('switches to the cluster of a node selected in another view', async () => {
    const page = await openPage('#view=map&t=80&select=node:germany/node-2');
    await page.click(at('view-decisions'));
    await page.waitForSelector(`${at('proposals')}:has-text("some-patience")`);
    expect(await page.inputValue(at('choice-cluster'))).to.equal('germany');
    expect(await page.locator(at('standing')).allTextContents()).to.deep.equal(['rejected', 'passed']);
    await page.evaluate(`location.hash = location.hash.replace('germany', 'france')`);
    await page.waitForSelector(`${at('choice-cluster')}:has(option[value=france]:checked)`);
  });

  it('explains a rejected proposal that is opened by keyboard', async () => {
    const page = await openPage('#view=decisions&t=80&cluster=germany');
    await page.locator(at('open-proposal')).first().focus();
    await page.keyboard.press('ArrowDown');
    await page.keyboard.press('ArrowUp');
    await page.keyboard.press('Enter');
    await page.waitForSelector(`${at('reasons')} h3:has-text("Why did it fail?")`);
    const reported = await page.textContent(at('reasons'));
    expect(reported).to.include('3 of 3 operators voted: 1 yes, 2 no.');
    expect(reported).to.include('At this turnout it needed 2 yes votes, so it was rejected.');
    expect(reported).to.match(/no: operator [13], operator [13]/);
    expect(page.url()).to.match(/select=proposal:[0-9a-f]{12}$/);
    await page.keyboard.press('Escape');
    await page.waitForSelector(`${at('open-proposal')}:focus`);
  });

  it('appears once a live cluster has a charter, and shows proposal titles as text', async () => {
    const reported = (await (await fetch(`${served.url}api/decisions`)).json()) as Decisions;
    const frames = (await (await fetch(`${served.url}api/frames`)).json()) as Frame[];
    const source = new MemoryFrameSource({ ...headerOf(load(TWO)), source: 'live', faults: [] });
    source.pushFrame({ ...frames[0]!, timeUs: 1_000_000 });
    live = await serveView({ source, port: 0, pageFolder });
    const page = await openPage('', live);
    expect(await page.isVisible(at('view-decisions'))).to.equal(false);
    const title = `<img src=x onerror="document.title=1">${'x'.repeat(200)}`;
    source.decisions = { ...reported, proposals: reported.proposals.map((one) => ({ ...one, title })) };
    source.pushFrame({ ...frames.at(-1)!, timeUs: 80_000_000 });
    await page.click(at('view-decisions'));
    await page.click(at('open-proposal'));
    await page.waitForSelector(`${at('reasons')} h3:has-text("Why did it pass?")`);
    expect(await page.textContent(`${at('reasons')} h2`)).to.equal(title);
    expect(await page.locator('img').count()).to.equal(0);
    for (const width of [1440, 1024, 390]) {
      await page.setViewportSize({ width, height: 800 });
      const view = await page.$eval('.view', ({ scrollWidth, clientWidth }) => scrollWidth - clientWidth);
      const all = await page.$eval('html', ({ scrollWidth, clientWidth }) => scrollWidth - clientWidth);
      expect([view, all], `${width} px`).to.deep.equal([0, 0]);
    }
    source.decisions = reported;
    source.pushFrame({ ...frames.at(-1)!, timeUs: 81_000_000 });
    await page.waitForSelector(`${at('open-proposal')}:has-text("patience")`);
  });
});
