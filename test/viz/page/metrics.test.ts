import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import type { Page } from 'playwright-core';
import { loadScenario } from '../../../sim/run/load.ts';
import type { Summary } from '../../../sim/record/summary.ts';
import { buildPage } from '../../../viz/build.ts';
import type { Series } from '../../../viz/data/series/metric.ts';
import { serveView, type ServedView } from '../../../viz/server.ts';
import type { Json } from '../../live/support/pilot.ts';
import { expectAccessible } from '../support/accessibility.ts';
import { startBrowser, type TestBrowser } from '../support/browser.ts';
import { download } from '../support/downloads.ts';
import { recordRun } from '../support/recorded-run.ts';

const LABEL = '<b>=one</b>';

describe('metrics over time', function () {
  this.timeout(120_000);
  const folder = mkdtempSync(join(tmpdir(), 'watershed-metrics-'));
  const urls: Record<string, string> = {};
  let served: ServedView;
  let money: Summary, streams: Summary;

  const serve = async (name: string) =>
    (urls[name] = served.url + (await served.addRun(name, join(folder, name))));
  const get = async (run: string, path: string) =>
    (await fetch(`${urls[run]}api/${path}`)).json() as Promise<Json[string]>;
  const series = (run: string, id: string, parts = 5_000): Promise<Series> =>
    get(run, `series?metric=${id}&parts=${parts}`);
  const total = ({ lines }: Series) =>
    lines.flatMap(({ points }) => points).reduce((sum, [, value]) => sum + (value ?? 0), 0);

  before(async () => {
    await buildPage(join(folder, 'page'));
    served = await serveView({ port: 0, pageFolder: join(folder, 'page') });
    money = recordRun(join(folder, 'money'), loadScenario('scenarios/tariffs-and-incomes.yaml'));
    const streaming = loadScenario('scenarios/streaming.yaml');
    const clusters = streaming.clusters.map((cluster, i) =>
      i === 0 ? { ...cluster, label: LABEL } : cluster,
    );
    const nodes = streaming.nodes.map((node) => ({ ...node, slots: 1 }));
    streams = recordRun(join(folder, 'streams'), { ...streaming, clusters, nodes });
    recordRun(join(folder, 'pods'), loadScenario('scenarios/right-to-delete.yaml'), 50e6);
    for (const name of ['money', 'streams', 'pods']) await serve(name);
  });
  after(async () => {
    await served?.close();
    rmSync(folder, { recursive: true, force: true });
  });

  it('agrees with the summary about requests', async () => {
    expect(total(await series('streams', 'answered'))).to.equal(streams.requests.ok);
    const { lines } = await series('streams', 'first-token', 1);
    const medians = lines.map(({ points }) => points[0][1]! * 1_000);
    expect(streams.firstTokenMs!.p50).to.be.within(Math.min(...medians) - 1, Math.max(...medians) + 1);
  });

  it('records queued jobs as a subset of all jobs', async () => {
    const queue = total(await series('streams', 'queue'));
    const jobs = total(await series('streams', 'jobs'));
    expect(queue).to.be.within(1, jobs - 1);
  });

  it('agrees with the monthly reports about cash, and with the bills about debt', async () => {
    const { lines } = await series('money', 'cash');
    expect(lines).to.have.length(new Set(money.money!.map(({ cluster }) => cluster)).size);
    for (const { cluster, points } of lines)
      expect(points.at(-1)![1]).to.equal(
        money.money!.findLast((one) => one.cluster === cluster)!.cashMicros / 1e6,
      );
    const owed = money.debts!.reduce((sum, { micros, paidMicros }) => sum + micros - paidMicros, 0);
    const [{ points }] = (await series('money', 'debt')).lines;
    expect(owed).to.be.above(0);
    expect([points[0][1], points.at(-1)![1]]).to.deep.equal([0, owed / 1e6]);
  });

  it('counts the replicas that the list of pods shows', async () => {
    const { pods } = await get('pods', 'affairs');
    const held = pods.flatMap(({ hosts }: Json) => hosts).filter(({ has }: Json) => has).length;
    const { lines } = await series('pods', 'replicas', 100);
    expect(lines.reduce((sum, { points }) => sum + points.at(-1)![1]!, 0)).to.equal(held);
    expect(total(await series('pods', 'deleting', 100))).to.be.above(0);
  });

  it('offers fewer metrics for an older run, with cash by month', async () => {
    cpSync(join(folder, 'money'), join(folder, 'old'), { recursive: true });
    const path = join(folder, 'old', 'frames.jsonl');
    const frames = readFileSync(path, 'utf8').trim().split('\n');
    writeFileSync(
      path,
      frames
        .map((line) => `${JSON.stringify({ ...JSON.parse(line), queues: undefined, cash: undefined })}\n`)
        .join(''),
    );
    await serve('old');
    expect(await series('old', 'queue'))
      .to.have.property('error')
      .that.contains('it has jobs');
    const points = (await series('old', 'cash')).lines.flatMap((line) => line.points);
    expect(points.map(([, value]) => value)).to.deep.equal(
      money.money!.map(({ cashMicros }) => cashMicros / 1e6),
    );
  });

  describe('in the dashboard @browser', () => {
    let chromium: TestBrowser | undefined;
    let page: Page;
    const zoomed = (zoom: string) =>
      page.waitForURL((url) => (new URLSearchParams(url.hash).get('zoom') ?? '') === zoom);
    const times = async () =>
      (await download(page, 'metric', 'csv')).text.trim().split('\n').slice(1).map(parseFloat);

    before(async function () {
      chromium = await startBrowser(this);
      page = await chromium.browser.newPage({ viewport: { width: 1440, height: 900 } });
    });
    after(() => chromium?.close());

    it('draws the chosen metric with faults and the playhead, and keeps labels as text', async () => {
      await page.goto(`${urls['streams']}#view=metrics&t=40`);
      await page.selectOption('[data-test="metric"]', 'first-token');
      await page.waitForSelector('[data-test="metric-chart"][aria-label^="Time to first token"]');
      expect(await page.locator('[data-test="fault-band"]').count()).to.be.above(0);
      expect(await page.getAttribute('.metric-panel .now', 'd')).to.match(/^M\d/);
      expect(await page.textContent('[data-test="metric-legend"]')).to.contain(LABEL);
      const { text } = await download(page, 'metric', 'svg');
      expect(text).to.contain('&lt;b&gt;=one').and.contain('(seconds)').and.contain(streams.digest);
      await expectAccessible(page);
    });

    it('zooms by brushing, and restores the zoom from the URL', async () => {
      const { x, y, width } = (await page.locator('.metric-panel .overlay').boundingBox())!;
      await page.mouse.move(x + width / 4, y + 50);
      await page.mouse.down();
      await page.mouse.move(x + width / 2, y + 50, { steps: 3 });
      await page.mouse.up();
      await page.waitForURL(/zoom=/);
      const [from, until] = /zoom=(\d+)-(\d+)/.exec(page.url())!.slice(1).map(Number);
      const seconds = (await get('streams', 'header')).durationUs / 1e6;
      expect(from).to.be.closeTo(seconds / 4, 2);
      expect(until).to.be.closeTo(seconds / 2, 2);
      await page.reload();
      await page.waitForSelector('[data-test="metric-line"]');
      for (const time of await times()) expect(time).to.be.within(from, until);
    });

    it('zooms with the keyboard', async () => {
      await page.click('[data-test="zoom-reset"]');
      await zoomed('');
      for (const [field, text] of [
        ['from', '0:20'],
        ['until', '60'],
      ]) {
        await page.fill(`[data-test="zoom-${field}"]`, text);
        await page.keyboard.press('Enter');
        await page.waitForURL(/zoom=20-/);
      }
      await zoomed('20-60');
      await page.press('[data-test="metric-chart"]', '+');
      await zoomed('30-50');
      await page.press('[data-test="metric-chart"]', '0');
      await zoomed('');
    });

    it('shows cash and debt in the Money view', async () => {
      await page.goto(`${urls['money']}#view=money`);
      await page.waitForSelector('.money [data-test="metric-chart"][aria-label^="Cash"]');
      await page.selectOption('[data-test="metric"]', 'debt');
      await page.waitForSelector('.money [data-test="metric-chart"][aria-label^="Debt to other clusters"]');
      await expectAccessible(page);
    });
  });
});
