import { expect } from 'chai';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import type { Frame } from '../../../sim/record/frame.ts';
import { headerOf } from '../../../sim/record/recorder.ts';
import type { Summary } from '../../../sim/record/summary.ts';
import { loadScenario } from '../../../sim/run/load.ts';
import { buildPage } from '../../../viz/build.ts';
import { MemoryFrameSource } from '../../../viz/data/frame-source.ts';
import { roundPercent } from '../../../viz/words/shares.ts';
import { flowsOf } from '../../../viz/page/views/money/flows.ts';
import { formatClock } from '../../../viz/words/clock.ts';
import { formatMoney } from '../../../viz/words/money.ts';
import { serveView, type ServedView } from '../../../viz/server.ts';
import { itLong } from '../../support/long.ts';
import { load, TOWN } from '../../sim/support/scenario-text.ts';
import { startBrowser, type TestBrowser } from '../support/browser.ts';
import { recordRun } from '../support/recorded-run.ts';

const at = (name: string): string => `[data-test="${name}"]`;

/** A scenario with a large rebate and a hardware import in its last month. */
const PAYING = `
scenario: paying
duration: 60s
${TOWN}users: [{ in: france, people: 10, rate: 120/min, demand: steady, asks: [{ model: lifeos/a-v1 }] }]
economy:
  fixed: 8EUR
  lifeline: 2
  prepaid: 0
  blocks: [{ price: 20EUR }]
  people: { income: 1000EUR, worth: 5EUR }
  spending:
    - { at: 50s, for: infrastructure, amount: 5EUR, import: true }
    - { at: 50s, for: rebate, amount: 900EUR }
parameters: { billingMonth: 30s, billingDay: 15s, lifelineRequests: 2 }
`;

describe('the Money view @browser', function () {
  this.timeout(60_000);
  const folder = mkdtempSync(join(tmpdir(), 'watershed-money-'));
  let summary: Summary;
  let browser: TestBrowser;
  let served: ServedView;

  before(async function () {
    browser = await startBrowser(this);
    const source = join(folder, 'run');
    const pageFolder = join(folder, 'page');
    summary = recordRun(source, load(PAYING));
    await buildPage(pageFolder);
    served = await serveView({ source, port: 0, pageFolder });
  });

  after(async () => {
    await browser?.close();
    await served?.close();
    rmSync(folder, { recursive: true, force: true });
  });

  it('balances the inflows and outflows of each account', () => {
    const others = { fromOthersMicros: 5_000_000, toOthersMicros: 7_000_000 };
    const months = summary.money!.map((month, i) => flowsOf(i === 1 ? { ...month, ...others } : month));
    expect(months).to.have.length(3);
    for (const flows of months)
      for (const account of ['bills', 'cash']) {
        const sum = (side: 'from' | 'to'): number =>
          flows.reduce((all, flow) => (flow[side] === account ? all + flow.micros : all), 0);
        expect(sum('to'), account).to.equal(sum('from')).and.above(0);
      }
  });

  it('shows a withdrawal from savings only if there were savings', () => {
    const [first] = summary.money!;
    const nothing = Object.fromEntries(Object.keys(first!.spentMicros).map((purpose) => [purpose, 0]));
    const cashFlows = (incomeMicros: number, operations: number, cashMicros: number): string[] =>
      flowsOf({
        ...first!,
        incomeMicros,
        cashMicros,
        spentMicros: { ...nothing, operations },
        leakedMicros: nothing,
      } as never)
        .filter(({ from, to }) => [from, to].includes('cash') && from !== 'bills' && to !== 'operations')
        .map(({ from, to, micros }) => `${from === 'cash' ? to : from} ${micros}`);
    expect(cashFlows(0, 100, -100)).to.deep.equal(['shortfall 100']);
    expect(cashFlows(0, 100, -70)).to.deep.equal(['before 30', 'shortfall 70']);
    expect(cashFlows(0, 100, 5)).to.deep.equal(['before 100']);
    expect(cashFlows(100, 0, 30)).to.deep.equal(['kept 30', 'repaid 70']);
  });

  it('never rounds a percentage to 0, to 100 or up to a missed target', () => {
    expect([200 / 27, 0, 0.1, 99.9, 100].map((one) => roundPercent(one))).to.deep.equal([7, 0, 1, 99, 100]);
    expect([66.7, 98.9, 99.6].map((one) => roundPercent(one, 99))).to.deep.equal([67, 98, 99]);
  });

  it('shows the billing month and day at the playhead, and fits on a phone', async () => {
    const page = await browser.browser.newPage({ viewport: { width: 390, height: 844 } });
    await page.goto(`${served.url}#view=money&t=10`);
    await page.waitForSelector('html[data-ready]');
    const [{ incomeMicros }, { fromUs }] = summary.money!;
    const paid = `Paid by subscribers${formatMoney(incomeMicros)}`;
    expect(await page.textContent(at('month'))).to.include(paid);
    expect(await page.textContent(at('flows'))).to.include(`from 0:00 to ${formatClock(fromUs)}`);
    const { lifelines, begunSoon } = summary.lifelines!.findLast((day) => day.fromUs <= 10_000_000)!;
    expect(lifelines).to.be.above(0);
    expect(await page.textContent(at('meter-begun'))).to.include(`${begunSoon} of ${lifelines}`);
    expect(await page.locator('.flows .at-abroad').count()).to.equal(0);
    expect(await page.textContent(at('prices'))).to.equal(
      'An account costs 8.00 EUR a month and includes 2 answers a day. Further use costs, per thousand tokens beyond any prepaid ones, 20.00 EUR.',
    );
    expect(await page.locator(`${at('fifths')} tbody tr`).count()).to.equal(5);
    await page.locator(at('playhead')).focus();
    await page.keyboard.press('End');
    await page.waitForSelector(`${at('month')}:has-text("Spent abroad (all purposes)5.00")`);
    await page.waitForSelector('.flows .at-abroad');
    const wide = await page.$eval('html', ({ scrollWidth, clientWidth }) => scrollWidth - clientWidth);
    expect(wide).to.equal(0);
  });

  /** Records a shipped scenario up to `seconds`, and opens the Money view at that time. */
  async function openAt(name: string, seconds: number): Promise<Page> {
    const source = join(folder, name);
    recordRun(source, loadScenario(`scenarios/${name}.yaml`), seconds * 1_000_000);
    const view = await serveView({ source, port: 0, pageFolder: join(folder, 'page') });
    try {
      const page = await browser.browser.newPage();
      await page.goto(`${view.url}#view=money&t=${seconds}`);
      await page.waitForSelector(`${at('month')} table`);
      return page;
    } finally {
      await view.close();
    }
  }

  itLong('shows the fixed charge actually billed when the tariff changes within a month', async () => {
    const page = await openAt('dear-tariff', 200);
    expect(await page.textContent(at('month'))).to.include('Fixed charges1,800.00');
    expect(await page.textContent(at('prices'))).to.match(/costs 3\.00 .* pay 60\.00 EUR for this month/);
  });

  itLong('names the cluster when only one of two has a ledger', async () => {
    const page = await openAt('neighbour-owes', 10);
    expect(await page.textContent('.flows figcaption')).to.include('Valley');
  });

  itLong('reports no completed requests, rather than no requests, while some are still open', async () => {
    const page = await openAt('lifelines-hold', 48.9);
    expect(await page.textContent(at('lifelines'))).to.include('No other request completed on this day.');
  });

  it('appears once a live cluster has a tariff, follows the ledger, and hides unavailable figures', async () => {
    const [frame] = (await (await fetch(`${served.url}api/frames?every=1000`)).json()) as Frame[];
    const source = new MemoryFrameSource({
      ...headerOf(load(PAYING)),
      source: 'live',
      startedWallMs: Date.now(),
      faults: [],
    });
    source.pushFrame({ ...frame!, timeUs: 1_000_000 });
    const live = await serveView({ source, port: 0, pageFolder: join(folder, 'page') });
    const page = await browser.browser.newPage();
    await page.goto(live.url);
    await page.waitForSelector('html[data-ready]');
    expect(await page.isVisible(at('view-money'))).to.equal(false);
    const [before, now] = [-40, -10].map((days, i) => {
      const { chargedMicros, fixedMicros, incomeMicros, spentMicros, leakedMicros } = summary.money![i]!;
      const known = { chargedMicros, fixedMicros, incomeMicros, spentMicros, leakedMicros };
      const name = `2026-1${i + 1}`;
      const fromUs = days * 86_400_000_000;
      return { cluster: 'france', currency: 'EUR', name, fromUs, reserveMicros: 0, ...known };
    });
    const day = { ...summary.lifelines![0]!, fromUs: -5, name: '2026-12-24', lifelines: 3, begunSoon: 2 };
    const tariffs = [-50, 20].map((days, i) => ({
      ...summary.tariffs![0]!,
      fromUs: days * 86_400_000_000,
      fixedMicros: (i + 3) * 1_000_000,
    }));
    source.readMoney = async () => ({ money: [before!, now!], lifelines: [day], tariffs });
    source.pushFrame({ ...frame!, timeUs: 2_000_000, isPriced: true });
    await page.click(at('view-money'));
    await page.waitForSelector(`${at('flows')}:has-text("for the month 2026-12, in EUR")`);
    expect(await page.textContent(at('meter-begun'))).to.include('2 of 3');
    expect(await page.isVisible(at('fifths'))).to.equal(false);
    expect(await page.textContent(at('prices'))).to.match(
      /costs 3\.00 .* From \d{4}-\d\d-\d\d on: .* costs 4\.00 /,
    );
    source.readMoney = async () => ({
      money: [before!, { ...now!, incomeMicros: 12_345_670_000 }],
      lifelines: [day],
    });
    source.pushFrame({ ...frame!, timeUs: 3_000_000, isPriced: true });
    await page.waitForSelector(`${at('month')}:has-text("12,345.67")`);
    await page.selectOption(at('choice-month'), '2026-11');
    await page.waitForSelector(`${at('flows')}:has-text("for the month 2026-11, in EUR")`);
    await live.close();
  });
});
