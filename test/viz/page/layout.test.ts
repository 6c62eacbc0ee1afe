import { expect } from 'chai';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Page } from 'playwright-core';
import { eventually } from '../../live/hosts.ts';
import { load, SMALL } from '../../sim/support/scenario-text.ts';
import { startBrowser, type TestBrowser } from '../support/browser.ts';
import { recordRun } from '../support/recorded-run.ts';
import { CO_OP, FLEET, watershed } from '../support/study-folders.ts';

const at = (name: string): string => `[data-test="${name}"]`;
const LAPTOP = { width: 1280, height: 800 };
const PHONE = { width: 360, height: 740 };

describe('the layout of the pages @browser', function () {
  this.timeout(90_000);
  const folder = mkdtempSync(join(tmpdir(), 'watershed-layout-'));
  let browser: TestBrowser;

  before(async function () {
    browser = await startBrowser(this);
    recordRun(join(folder, 'quiet'), load(FLEET.replace('rate: 3/s', 'rate: 20/min')));
    recordRun(join(folder, 'busy'), load(FLEET));
  });
  after(async () => {
    await browser?.close();
    rmSync(folder, { recursive: true, force: true });
  });

  async function open(runs: string[], viewport: typeof LAPTOP): Promise<Page> {
    const { status, output } = watershed(folder, 'view', ...runs, '--export', 'page.html');
    expect(status, output).to.equal(0);
    const page = await browser.browser.newPage({ viewport });
    await page.goto(pathToFileURL(join(folder, 'page.html')).href);
    await page.waitForSelector('html[data-ready]');
    return page;
  }

  it('gives the charts of a pair the same vertical axes', async () => {
    const page = await open(['quiet', 'busy'], LAPTOP);
    const expectSame = (labels: string) =>
      eventually(
        labels,
        async () => {
          const [a, b] = await Promise.all(
            ['a', 'b'].map((side) => page.locator(`[data-run="${side}"] ${labels}`).allTextContents()),
          );
          expect(a).not.to.have.length(0);
          expect(a).to.deep.equal(b);
        },
        5_000,
      );
    await expectSame('.timeline .grid text');
    await page.click(`[data-run="a"] ${at('view-requests')}`);
    await expectSame('.latencies .grid text');
    await page.click(`[data-run="a"] ${at('view-metrics')}`);
    for (const side of ['a', 'b'])
      await page.selectOption(`[data-run="${side}"] ${at('metric')}`, { label: 'Answered requests' });
    await expectSame(`${at('metric-chart')} text`);
  });

  async function expectDifferencesInView(runs: string[]): Promise<void> {
    const page = await open(runs, PHONE);
    const cells = await page.locator('table:has(th:text("B − A")) tr > :last-child').all();
    expect(cells.length).to.be.above(1);
    for (const cell of cells) {
      const { x, width } = (await cell.boundingBox())!;
      expect(x + width, await cell.innerText()).to.be.at.most(PHONE.width);
    }
  }

  it("shows a pair's differences on a phone", () => expectDifferencesInView(['quiet', 'busy']));

  it("shows an aggregate pair's differences on a phone", async () => {
    writeFileSync(join(folder, 'co-op.yaml'), CO_OP);
    for (const fee of ['3EUR', '12EUR'])
      watershed(folder, 'run', 'co-op.yaml', '--set', `economy.fixed=${fee}`, '--out', fee);
    await expectDifferencesInView(['3EUR', '12EUR']);
  });

  it('shows the whole counter of failed requests on a laptop, below a long overview', async () => {
    const about = 'A description that takes several lines of the header. '.repeat(8);
    recordRun(join(folder, 'long'), { ...load(SMALL), about });
    const page = await open(['long'], LAPTOP);
    await page.click(at('view-map'));
    const counter = (await page.locator(at('so-far-refused')).boundingBox())!;
    const visible = (await page.locator('.counters').boundingBox())!;
    expect(counter.y + counter.height).to.be.at.most(visible.y + visible.height);
  });
});
