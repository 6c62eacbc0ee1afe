import { expect } from 'chai';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import type { Frame } from '../../../sim/record/frame.ts';
import { headerOf } from '../../../sim/record/recorder.ts';
import { buildPage } from '../../../viz/build.ts';
import { MemoryFrameSource } from '../../../viz/data/frame-source.ts';
import { serveView, type ServedView } from '../../../viz/server.ts';
import { tinyScenario } from '../../sim/support/tiny-scenario.ts';
import { startBrowser, type TestBrowser } from '../support/browser.ts';
import { recordRun } from '../support/recorded-run.ts';

const at = (name: string): string => `[data-test="${name}"]`;
/** Browser script that lists elements that overflow the viewport, and map labels that overlap. */
const FIND_MISFITS = `(() => {
  const boxes = [...document.querySelectorAll('.cluster .name')].map((name) => [name.textContent, name.getBoundingClientRect()]);
  const wide = [...document.querySelectorAll('section, button, select, td, dd, .name')]
    .filter((one) => one.getBoundingClientRect().right > innerWidth + 1).map((one) => one.textContent.slice(0, 40));
  const over = boxes.flatMap(([name, box], i) => boxes.slice(0, i)
    .filter(([, other]) => Math.min(box.right, other.right) - Math.max(box.left, other.left) > 1
      && Math.min(box.bottom, other.bottom) - Math.max(box.top, other.top) > 1)
    .map(([other]) => name + ' over ' + other));
  return [...wide, ...over, ...(document.documentElement.scrollWidth > innerWidth ? ['scrolls sideways'] : [])];
})()`;

/** Browser script that lists controls that a tap misses 18 pixels above or below their centre. */
const FIND_SMALL = `[...document.querySelectorAll('button, select')].filter((one) => one.checkVisibility()).filter((one) => {
  one.scrollIntoView({ block: 'center' });
  const { left, top, width, height } = one.getBoundingClientRect();
  return [-18, 18].some((by) => !one.contains(document.elementFromPoint(left + width / 2, top + height / 2 + by)));
}).map((one) => one.textContent.trim() || one.className)`;

describe('dashboard layout and navigation @browser', function () {
  this.timeout(60_000);
  const folder = mkdtempSync(join(tmpdir(), 'watershed-reach-'));
  const pageFolder = join(folder, 'page');
  let browser: TestBrowser;
  let served: ServedView;
  let page: Page;

  before(async function () {
    browser = await startBrowser(this);
    const scenario = tinyScenario();
    recordRun(join(folder, 'run'), {
      ...scenario,
      regions: scenario.regions.map((region, i) => ({ ...region, latitude: 48, longitude: 2 + i })),
      clusters: scenario.clusters.map((cluster, i) => ({
        ...cluster,
        label: ['Laboratoire national de recherche, Brest', 'Institut universitaire, Paris'][i],
      })),
    });
    await buildPage(pageFolder);
    served = await serveView({ source: join(folder, 'run'), port: 0, pageFolder });
    page = await openPage(served.url);
  });

  after(async () => {
    await browser?.close();
    await served?.close();
    rmSync(folder, { recursive: true, force: true });
  });

  async function openPage(url: string): Promise<Page> {
    const opened = await browser.browser.newPage({ viewport: { width: 1280, height: 720 } });
    await opened.goto(url);
    await opened.waitForSelector('html[data-ready]');
    return opened;
  }

  const focused = async (): Promise<string | null> => await page.locator(':focus').getAttribute('data-test');

  it('fits screens from phone to desktop, even with long names', async () => {
    for (const view of ['requests', 'map']) {
      await page.click(at(`view-${view}`));
      await page.waitForSelector(at(view === 'map' ? 'request' : 'request-row'));
      for (const [width, height] of [
        [360, 740],
        [720, 450],
        [768, 1024],
        [1024, 768],
        [1440, 900],
      ]) {
        await page.setViewportSize({ width, height });
        // The charts are redrawn at the end of the next frame.
        await page.evaluate(
          'new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))',
        );
        expect(await page.evaluate(FIND_MISFITS), `${view}, ${width} × ${height}`).to.deep.equal([]);
      }
    }
    await page.setViewportSize({ width: 1280, height: 720 });
  });

  it('has large enough touch targets on a phone', async () => {
    await page.setViewportSize({ width: 390, height: 844 });
    for (const view of ['requests', 'map']) {
      await page.click(at(`view-${view}`));
      await page.waitForSelector(at(view === 'map' ? 'request' : 'request-row'));
      expect(await page.evaluate(FIND_SMALL), view).to.deep.equal([]);
    }
    await page.click(at('request'));
    await page.waitForSelector(at('request-trace'));
    expect(await page.evaluate(FIND_SMALL)).to.deep.equal([]);
    await page.click(at('back'));
    await page.setViewportSize({ width: 1280, height: 720 });
  });

  it('opens at the partition’s greatest impact, and labels the run as simulated', async () => {
    const us = Number(await page.getAttribute(at('clock'), 'data-us'));
    expect(us).to.be.within(21_000_000, 28_000_000);
    expect(await page.textContent(at('source'))).to.equal('simulated');
  });

  it('navigates from a cluster or link to a node’s explanation and back', async () => {
    await page.click('[data-cluster="france"] .plate', { position: { x: 8, y: 20 } });
    await page.waitForSelector(`${at('reasons')}:has-text("2 of 2 nodes up")`);
    await page.click(`${at('reasons')} [data-name="france/compute"]`);
    await page.waitForSelector(`${at('reasons')}:has-text("It is running, and has been ready since")`);
    await page.click(at('back'));
    await page.waitForSelector(`${at('reasons')}:has-text("2 of 2 nodes up")`);
    await page.keyboard.press('Escape');
    await page.waitForSelector(at('reasons'), { state: 'hidden' });
    await page.locator(`${at('link')} .reach`).dispatchEvent('click');
    await page.click(`${at('reasons')} [data-name="us-east/front"]`);
    await page.waitForSelector(`${at('reasons')} h2:has-text("us-east/front")`);
    await page.click(at('back'));
    await page.keyboard.press('Escape');
    await page.click('[data-node="us-east/compute"]');
    await page.waitForSelector(`${at('reasons')}:has-text("us-east/compute")`);
    await page.goBack();
    await page.waitForSelector(at('reasons'), { state: 'hidden' });
  });

  it('supports Tab between groups and arrow keys within them, and restores focus', async () => {
    await page.locator(`${at('verdict')} button`).focus();
    for (const expected of ['overview-link', 'view-map', 'link']) {
      await page.keyboard.press('Tab');
      expect(await focused()).to.equal(expected);
    }
    expect(await page.locator(':focus').getAttribute('aria-label')).to.match(
      /^Laboratoire.* – Institut.*; [\d.]+ messages per second/,
    );
    await page.keyboard.press('Enter');
    await page.waitForSelector(`${at('reasons')}:has-text("messages per second")`);
    expect(await page.textContent(`${at('reasons')} h2`)).to.match(/^Laboratoire.* – Institut/);
    await page.keyboard.press('Escape');
    await page.waitForSelector(`${at('link')}:focus`);
    await page.keyboard.press('Tab');
    expect(await focused()).to.equal('cluster');
    await page.keyboard.press('ArrowDown');
    expect(await page.locator(':focus').getAttribute('data-cluster')).to.equal('us-east');
    await page.keyboard.press('Enter');
    await page.waitForSelector(`${at('back')}:focus`);
    await page.keyboard.press('Escape');
    await page.waitForSelector('[data-cluster="us-east"]:focus');
    for (const expected of ['node', 'download-map-svg', 'download-map-csv', 'play']) {
      await page.keyboard.press('Tab');
      expect(await focused()).to.equal(expected);
    }
    await page.locator(at('playhead')).focus();
    const before = Number(await page.getAttribute(at('clock'), 'data-us'));
    await page.keyboard.press('PageUp');
    await page.waitForSelector(`${at('clock')}[data-us="${before + 10_000_000}"]`);
    // The statistics can scroll, so they need a tab stop.
    await page.keyboard.press('Tab');
    await page.waitForSelector('.counters:focus');
    await page.keyboard.press('Tab');
    expect(await focused()).to.equal('tab-requests');
    await page.keyboard.press('ArrowRight');
    await page.waitForSelector(`${at('tab-events')}[aria-selected="true"]:focus`);
    await page.keyboard.press('ArrowLeft');
    await page.waitForSelector(at('choice-outcome'));
    for (const expected of ['choice-outcome', 'choice-from', 'request']) {
      await page.keyboard.press('Tab');
      expect(await focused()).to.equal(expected);
    }
    await page.keyboard.press('ArrowDown');
    const second = await page.locator(':focus').getAttribute('data-id');
    await page.keyboard.press('Enter');
    await page.waitForSelector(at('request-trace'));
    await page.keyboard.press('Escape');
    await page.waitForSelector(`[data-id="${second}"]:focus`);
  });

  it('shows a live node’s state and history, and keeps the request list when the server stops', async () => {
    const header = { ...headerOf(tinyScenario()), source: 'live' as const, faults: [] };
    const source = new MemoryFrameSource(header);
    const frame: Omit<Frame, 'timeUs'> = {
      states: header.nodes.map(() => 'up' as const),
      loads: header.nodes.map(() => 0),
      cuts: [],
      traffic: [],
      outcomes: {},
      open: 0,
      servedBy: { local: 0, cluster: 0, federation: 0 },
    };
    source.pushFrame({ ...frame, timeUs: 1_000_000 });
    source.pushFrame({
      ...frame,
      timeUs: 2_000_000,
      regards: [[1, 'dead']],
      changes: [
        { timeUs: 1_200_000, node: 1, what: 'down' },
        { timeUs: 1_500_000, node: 1, what: 'dead' },
      ],
    });
    const live = await serveView({ source, port: 0, pageFolder });
    const watched = await openPage(live.url);
    await watched.click('[data-node="france/compute"]');
    await watched.waitForSelector(`${at('reasons')}:has-text("declared dead by its cluster")`);
    expect(await watched.textContent(at('reasons')))
      .to.include('0:01.5  declared dead')
      .and.include('0:01.2  went down');
    await live.close();
    await watched.waitForSelector(`${at('verdict')}[data-value="interrupted"]`);
    await watched.keyboard.press('Escape');
    await watched.keyboard.press('Home');
    await watched.waitForTimeout(400);
    expect(await watched.textContent(at('requests'))).not.to.include('fetch');
    await watched.close();
  });

  it('scrolls a zoomed timeline with the playhead', async () => {
    recordRun(join(folder, 'long'), tinyScenario({ durationUs: 180_000_000 }));
    const long = await serveView({ source: join(folder, 'long'), port: 0, pageFolder });
    const opened = await openPage(`${long.url}#t=20`);
    const ticks = async (): Promise<string[]> => await opened.locator('.axis text').allTextContents();
    expect((await ticks()).at(-1)).to.equal('3:00');
    await opened.selectOption(at('span'), '1');
    await opened.waitForSelector('.axis text:has-text("0:50")');
    expect(await ticks()).not.to.include('3:00');
    await opened.keyboard.press('End');
    await opened.waitForSelector('.axis text:has-text("3:00")');
    expect(await ticks()).not.to.include('0:50');
    await opened.close();
    await long.close();
  });
});
