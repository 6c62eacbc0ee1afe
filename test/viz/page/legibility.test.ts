import { expect } from 'chai';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { loadScenario } from '../../../sim/run/load.ts';
import type { Summary } from '../../../sim/record/summary.ts';
import { buildPage } from '../../../viz/build.ts';
import { serveView, type ServedView } from '../../../viz/server.ts';
import { expectAccessible } from '../support/accessibility.ts';
import { startBrowser, type TestBrowser } from '../support/browser.ts';
import { recordRun } from '../support/recorded-run.ts';
import { describeLong } from '../../support/long.ts';

const at = (name: string): string => `[data-test="${name}"]`;

describeLong('legibility of the shipped scenarios in the dashboard @browser', function () {
  this.timeout(120_000);
  const folder = mkdtempSync(join(tmpdir(), 'watershed-legibility-'));
  const runs = new Map<string, { summary: Summary; url: string }>();
  let browser: TestBrowser;
  let served: ServedView;
  let page: Page;

  before(async function () {
    browser = await startBrowser(this);
    const pageFolder = join(folder, 'page');
    await buildPage(pageFolder);
    served = await serveView({ port: 0, pageFolder });
  });

  afterEach(() => page?.close());

  after(async () => {
    await browser?.close();
    await served?.close();
    rmSync(folder, { recursive: true, force: true });
  });

  async function open(
    name: string,
    { hash = '', width = 1440, height = 900, changes = {} } = {},
  ): Promise<Summary> {
    if (!runs.has(name)) {
      const path = join(folder, name);
      const summary = recordRun(path, { ...loadScenario(`scenarios/${name}.yaml`), ...changes });
      runs.set(name, { summary, url: served.url + (await served.addRun(name, path)) });
    }
    const { summary, url } = runs.get(name)!;
    page = await browser.browser.newPage({ viewport: { width, height } });
    await page.goto(url + hash);
    await page.waitForSelector('html[data-ready]');
    return summary;
  }

  const texts = (selector: string) => page.locator(selector).allTextContents();
  const boxes = async (selector: string) =>
    Promise.all((await page.locator(selector).all()).map(async (one) => (await one.boundingBox())!));

  it('says why a failed request has no breakdown, and gives the latency chart a time axis', async () => {
    await open('tariffs-and-incomes', { hash: '#view=requests' });
    await page.waitForSelector(at('request-row'));
    expect((await texts(`${at('request-table')} tbody tr`))[0])
      .to.include('deadline exceeded')
      .and.include('no breakdown without an answer');
    await page.waitForSelector('circle.slowest');
    expect(await texts(`${at('latency-chart')} .axis text`)).to.include.members(['0:00', '6:00']);
    await expectAccessible(page);
  });

  it('names a refusal for debt in the sequence chart, and wraps its reason on a phone', async () => {
    await open('tariffs-and-incomes', { width: 390 });
    const id = /e\.g\. (r\d+)/.exec((await page.textContent(at('overview')))!)![1];
    await page.evaluate(`location.hash = 'view=sequence&of=request:${id}'`);
    await page.waitForSelector(at('message'));
    expect(await page.textContent(at('sequence-title'))).to.match(/: refused for debt$/);
    expect((await texts('.message .label')).join('\n'))
      .to.include('unpaid bills')
      .and.not.include('…');
    const rows = await boxes('.message rect');
    (await boxes('.message .label')).forEach(({ x, y, width, height }, i) => {
      expect(x + width).to.be.at.most(390);
      expect(y + height).to.be.at.most(rows[i].y + rows[i].height);
    });
  });

  it('opens an uneventful run while it serves requests, and explains the starting nodes', async () => {
    await open('pilot-three-clusters');
    await page.waitForSelector(at('request'));
    const starting = page.locator(`${at('node')}[data-state="starting"]`);
    expect(await starting.count()).to.equal(0);
    await page.keyboard.press('Home');
    await starting.first().waitFor();
    expect(await texts('.legend .item')).to.include('starting');
  });

  it('reports failed requests in the overview, although other topics come first', async () => {
    const { total, ok } = (await open('small-world', { changes: { seed: 3 } })).requests;
    const sentences = await texts('.overview .sentence');
    expect(sentences.length).to.be.within(3, 5);
    expect(sentences[0]).not.to.include('requests');
    expect(sentences.join(' ')).to.include(`Of ${total} requests, ${total - ok} failed`);
  });

  it('shows a readable map and several requests in a window of 1366 × 650', async () => {
    await open('quickstart', { width: 1366, height: 650 });
    await page.waitForSelector(at('request'));
    const [map] = await boxes('.map > svg');
    expect(map.height).to.be.at.least(280);
    const visible = (await boxes(at('request'))).filter(({ y, height }) => y + height <= 650);
    expect(visible.length).to.be.at.least(3);
    const [france] = await boxes('.cluster .name:has-text("France")');
    expect(france.y - map.y).to.be.below(map.height / 2);
    await expectAccessible(page);
  });

  it('keeps the markers of the vote chart clear of its labels on a phone', async () => {
    await open('late-swing', { width: 390, changes: { durationUs: 120_000_000 } });
    await page.waitForSelector('.turns text');
    // Unlike Playwright's boxes, these do not include a margin for the stroke.
    const [labels, markers] = await page.evaluate<Record<'left' | 'right' | 'top' | 'bottom', number>[][]>(
      `['text', 'path'].map((tag) =>
        [...document.querySelectorAll('.turns ' + tag)].map((one) => one.getBoundingClientRect().toJSON()))`,
    );
    expect(labels).to.have.length(4);
    for (const label of labels)
      for (const marker of markers)
        expect(Math.max(marker.left - label.right, marker.top - label.bottom)).to.be.at.least(2);
  });
});
