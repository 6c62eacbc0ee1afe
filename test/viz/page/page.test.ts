import { expect } from 'chai';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import type { Frame, FrameHeader } from '../../../sim/record/frame.ts';
import { headerOf } from '../../../sim/record/recorder.ts';
import type { Summary } from '../../../sim/record/summary.ts';
import { buildPage } from '../../../viz/build.ts';
import { MemoryFrameSource } from '../../../viz/data/frame-source.ts';
import { serveView, type ServedView } from '../../../viz/server.ts';
import { briefQuickstart } from '../../determinism/brief-quickstart.ts';
import { tinyScenario } from '../../sim/support/tiny-scenario.ts';
import { startBrowser, type TestBrowser } from '../support/browser.ts';
import { recordRun } from '../support/recorded-run.ts';

describe('the dashboard @browser', function () {
  this.timeout(60_000);
  const folder = mkdtempSync(join(tmpdir(), 'watershed-page-'));
  const pageFolder = join(folder, 'page');
  const run = join(folder, 'run');
  let browser: TestBrowser;
  let summary: Summary;
  let header: FrameHeader;
  let served: ServedView;
  let page: Page;
  const complaints: string[] = [];

  before(async function () {
    browser = await startBrowser(this);
    await buildPage(pageFolder);
    const scenario = briefQuickstart();
    summary = recordRun(run, scenario);
    header = headerOf(scenario);
    served = await serveView({ source: run, port: 0, pageFolder });
    page = await openPage(served.url);
  });

  after(async () => {
    await browser?.close();
    await served?.close();
    rmSync(folder, { recursive: true, force: true });
  });

  afterEach(() => expect(complaints, 'browser errors and external requests').to.be.empty);

  async function openPage(url: string): Promise<Page> {
    const opened = await browser.browser.newPage({ viewport: { width: 1280, height: 720 } });
    opened.on('pageerror', (error) => complaints.push(error.message));
    opened.on('console', (message) => {
      if (message.type() === 'error') complaints.push(message.text());
    });
    opened.on('request', (request) => {
      if (new URL(request.url()).host !== new URL(url).host) complaints.push(`asked ${request.url()}`);
    });
    await opened.goto(url);
    await opened.waitForSelector('html[data-ready]');
    return opened;
  }

  const at = (name: string): string => `[data-test="${name}"]`;

  async function figureOf(name: string, of = page): Promise<number> {
    return Number(await of.getAttribute(at(name), 'data-value'));
  }

  /** Drags the playhead to a moment, as a user would. */
  async function scrubTo(timeUs: number): Promise<void> {
    const head = (await page.locator(`${at('playhead')} .knob`).boundingBox())!;
    const axis = (await page.locator('.timeline .axis > path').boundingBox())!;
    const y = axis.y - 20;
    await page.mouse.move(head.x + head.width / 2, y);
    await page.mouse.down();
    await page.mouse.move(axis.x + (axis.width * timeUs) / header.durationUs, y, { steps: 4 });
    await page.mouse.up();
    await settle();
  }

  async function settle(of = page): Promise<void> {
    await of.evaluate('new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))');
  }

  async function cutPairs(): Promise<string[]> {
    const links = page.locator(`${at('link')}[data-cut="both"]`);
    return (await links.evaluateAll((all) => all.map((link) => link.getAttribute('data-pair')!))).sort();
  }

  it('shows the run’s name, seed, digest and verdict, and every cluster, node, peering and fault', async () => {
    expect(await page.textContent(at('name'))).to.equal(summary.scenario);
    expect(await page.textContent(at('seed'))).to.equal(String(summary.seed));
    expect(await page.textContent(at('digest'))).to.equal(summary.digest);
    expect(await page.getAttribute(at('verdict'), 'data-value')).to.equal(summary.verdict);
    for (const [name, count] of [
      ['cluster', header.clusters.length],
      ['node', header.nodes.length],
      ['link', header.peerings.length],
      ['fault', header.faults.length],
    ] as const)
      expect(await page.locator(at(name)).count(), name).to.equal(count);
  });

  it('draws geographically close clusters without overlap', async () => {
    const plates = await page.locator('.plate').evaluateAll((all) =>
      all.map((plate) => {
        const { x, y, width } = plate.getBoundingClientRect();
        return { x: x + width / 2, y: y + width / 2, radius: width / 2 };
      }),
    );
    plates.forEach((one, i) => {
      for (const other of plates.slice(0, i))
        expect(Math.hypot(one.x - other.x, one.y - other.y)).to.be.above(one.radius + other.radius);
    });
  });

  it('draws links as cut during a partition and intact before it', async () => {
    const cut = header.faults.find(({ kind }) => kind === 'cut')!;
    await scrubTo(cut.atUs - 20_000_000);
    expect(await cutPairs()).to.be.empty;
    await scrubTo((cut.atUs + cut.untilUs!) / 2);
    const clock = Number(await page.getAttribute(at('clock'), 'data-us'));
    expect(clock).to.be.within(cut.atUs + 1_000_000, cut.untilUs! - 1_000_000);
    const frame = frameAt(clock);
    const isCut = (from: string, to: string): boolean =>
      frame.cuts.some(([a, b]) => header.clusters[a].name === from && header.clusters[b].name === to);
    const expected = header.peerings.filter(([a, b]) => isCut(a, b) && isCut(b, a));
    expect(expected).not.to.be.empty;
    expect(await cutPairs()).to.deep.equal(expected.map((pair) => pair.join('|')).sort());
    expect(await page.textContent(at('map-text'))).to.contain(`${expected.length} of`);
  });

  function framesOf(): Frame[] {
    const [, ...lines] = readFileSync(join(run, 'frames.jsonl'), 'utf8').trimEnd().split('\n');
    return lines.map((line) => JSON.parse(line) as Frame);
  }

  function frameAt(timeUs: number): Frame {
    return framesOf().findLast((frame) => frame.timeUs <= timeUs)!;
  }

  it('counts requests exactly up to the playhead', async () => {
    await scrubTo(header.durationUs * 0.37);
    const clock = Number(await page.getAttribute(at('clock'), 'data-us'));
    const frames = framesOf().filter(({ timeUs }) => timeUs <= clock);
    const ok = frames.reduce((sum, { outcomes }) => sum + (outcomes['OK'] ?? 0), 0);
    const federation = frames.reduce((sum, { servedBy }) => sum + servedBy.federation, 0);
    expect(ok).to.be.above(0);
    expect(await figureOf('so-far-ok')).to.equal(ok);
    expect(await figureOf('so-far-federation')).to.equal(federation);
    expect(await figureOf('so-far-open')).to.equal(frames.at(-1)!.open);
  });

  it('matches the totals of summary.json at the end of the run', async () => {
    await page.keyboard.press('End');
    await settle();
    const { requests } = JSON.parse(readFileSync(join(run, 'summary.json'), 'utf8')) as Summary;
    for (const column of ['so-far', 'total']) {
      expect(await figureOf(`${column}-total`), column).to.equal(requests.total);
      expect(await figureOf(`${column}-ok`), column).to.equal(requests.ok);
      for (const place of ['local', 'cluster', 'federation'] as const)
        expect(await figureOf(`${column}-${place}`), `${column} ${place}`).to.equal(requests.servedBy[place]);
      for (const [code, count] of Object.entries(requests.errors))
        expect(await figureOf(`${column}-error-${code}`), `${column} ${code}`).to.equal(count);
    }
    expect(Object.keys(requests.errors)).not.to.be.empty;
  });

  it('shows the trace of a refused request and draws its route', async () => {
    await page.selectOption(at('choice-outcome'), 'CLUSTER_UNREACHABLE');
    await page.waitForSelector(`${at('requests')} li:first-child [data-outcome="CLUSTER_UNREACHABLE"]`);
    const outcomes = await page
      .locator(at('request'))
      .evaluateAll((all) => all.map((row) => row.getAttribute('data-outcome')));
    expect(new Set(outcomes)).to.deep.equal(new Set(['CLUSTER_UNREACHABLE']));
    await page.locator(at('request')).first().click();
    await page.waitForSelector(at('request-trace-outcome'));
    expect(await page.getAttribute(at('request-trace-outcome'), 'data-outcome')).to.equal(
      'CLUSTER_UNREACHABLE',
    );
    const text = await page.textContent(at('request-trace'));
    expect(text).to.contain('tries the federation').and.to.contain('cluster unreachable');
    expect(await page.locator(at('hop')).count()).to.be.above(0);
    await page.keyboard.press('Escape');
    await settle();
    expect(await page.isVisible(at('request-trace'))).to.equal(false);
    expect(await page.locator(at('hop')).count()).to.equal(0);
    await page.selectOption(at('choice-outcome'), '');
  });

  it('steps one frame with the arrow keys, and plays or pauses with the space bar', async () => {
    await page.locator(at('playhead')).focus();
    await page.keyboard.press('Home');
    await page.keyboard.press('ArrowRight');
    await page.keyboard.press('ArrowRight');
    await page.keyboard.press('ArrowLeft');
    await settle();
    const clock = async (): Promise<number> => Number(await page.getAttribute(at('clock'), 'data-us'));
    expect(await clock()).to.equal(header.periodUs);
    await page.keyboard.press(' ');
    while ((await clock()) <= 4 * header.periodUs) await settle();
    await page.keyboard.press(' ');
    await settle();
    const paused = await clock();
    await page.waitForTimeout(150);
    expect(await clock()).to.equal(paused);
  });

  it('opens at the time and request given in the URL', async () => {
    const other = await openPage(`${served.url}#t=60&select=request:r1`);
    await other.waitForSelector(at('request-trace-outcome'));
    expect(await other.getAttribute(at('clock'), 'data-us')).to.equal('60000000');
    await other.close();
  });

  it('shows suspected and dead nodes, links without a session, and membership changes', async () => {
    const live = headerOf(tinyScenario());
    const source = new MemoryFrameSource({ ...live, source: 'live', faults: [] });
    const still = {
      states: live.nodes.map(() => 'up' as const),
      loads: live.nodes.map(() => 0),
      cuts: [],
      traffic: [],
      outcomes: {},
      servedBy: { local: 0, cluster: 0, federation: 0 },
      open: 0,
    };
    source.pushFrame({ ...still, timeUs: 1_000_000 });
    source.pushFrame({
      ...still,
      timeUs: 2_000_000,
      regards: [
        [0, 'suspect'],
        [1, 'dead'],
      ],
      silent: [[0, 1]],
      changes: [{ timeUs: 2_000_000, node: 1, what: 'dead' }],
    });
    const servedLive = await serveView({ source, port: 0, pageFolder });
    const watched = await openPage(servedLive.url);
    try {
      const views = await watched
        .locator('[data-test="node"][data-regard]')
        .evaluateAll((all) =>
          all.map((mark) => [mark.getAttribute('data-node'), mark.getAttribute('data-regard')]),
        );
      expect(views).to.have.deep.members([
        [live.nodes[0].name, 'suspect'],
        [live.nodes[1].name, 'dead'],
      ]);
      // The first cluster receives nothing from the second, so the return direction is marked.
      expect(await watched.getAttribute(at('link'), 'data-silent')).to.equal('back');
      expect(await watched.getAttribute(at('change'), 'data-what')).to.equal('dead');
      await watched.keyboard.press('ArrowLeft');
      await watched.waitForSelector(`${at('link')}[data-silent="none"]`);
      expect(await watched.locator('[data-test="node"][data-regard]').count()).to.equal(0);
    } finally {
      await watched.close();
      await servedLive.close();
    }
  });

  it('shows pod counts and pending work for each live host, without pod names', async () => {
    const live = headerOf(tinyScenario());
    const nodes = live.nodes.map((node, i) => (i < 2 ? { ...node, types: ['pod-host'] } : node));
    const source = new MemoryFrameSource({ ...live, nodes, source: 'live', faults: [] });
    const servedLive = await serveView({ source, port: 0, pageFolder });
    const watched = await openPage(servedLive.url);
    try {
      await watched.click(at('tab-pods'));
      const rows = watched.locator(at('entry-node'));
      // A node can be selected before the first frame arrives.
      await rows.first().click();
      await watched.waitForSelector(`${at('reasons')}:has-text("as of")`);
      source.pushFrame({
        timeUs: 1_000_000,
        loads: nodes.map(() => 0),
        cuts: [],
        traffic: [],
        outcomes: {},
        open: 0,
        servedBy: { local: 0, cluster: 0, federation: 0 },
        states: nodes.map((_, i) => (i === 1 ? 'down' : 'up')),
        pods: [[0, 3, 2, 1]],
        awaited: [[0, 1]],
      });
      const [first, second] = nodes.map(({ name }) => name.split('/')[1]!);
      await watched.waitForSelector(`${at('reasons')}:has-text("Replicas are missing on ${second} (down).")`);
      await watched.click(at('back'));
      await watched.waitForSelector(`${at('entry-node')}:has-text("3 pods")`);
      expect(await rows.locator('span').allTextContents()).to.deep.equal([
        first,
        '3 pods',
        `2 under-replicated · 1 deletion not confirmed by ${second}`,
        second,
        'down',
        '',
      ]);
    } finally {
      await watched.close();
      await servedLive.close();
    }
  });

  it('follows a live source until the user rewinds, and resumes on demand', async () => {
    const live = headerOf(tinyScenario());
    const source = new MemoryFrameSource({ ...live, source: 'live', faults: [] });
    const push = (second: number): void =>
      source.pushFrame({
        timeUs: second * 1_000_000,
        states: live.nodes.map(() => 'up' as const),
        loads: live.nodes.map(() => 1),
        cuts: second === 5 ? [[0, 1]] : [],
        traffic: [[0, 1, second, 0]],
        outcomes: { OK: second },
        servedBy: { local: 0, cluster: second, federation: 0 },
        open: 2,
      });
    [1, 2, 3].forEach(push);
    const servedLive = await serveView({ source, port: 0, pageFolder });
    const watched = await openPage(servedLive.url);
    try {
      const figure = async (name: string, value: number): Promise<void> => {
        await watched.waitForSelector(`${at(name)}[data-value="${value}"]`, { timeout: 5_000 });
      };
      await figure('so-far-ok', 6);
      push(4);
      await figure('so-far-ok', 10);
      push(5);
      await figure('so-far-ok', 15);
      expect(await watched.locator(`${at('link')}[data-cut="onward"]`).count()).to.equal(1);
      await watched.keyboard.press('ArrowLeft');
      await figure('so-far-ok', 10);
      push(6);
      await figure('total-ok', 21);
      await figure('so-far-ok', 10);
      await watched.click(at('newest'));
      await figure('so-far-ok', 21);
      source.pushTrace({ ...traceOf('live-1'), cluster: live.clusters[0].name });
      await watched.waitForSelector('[data-id="live-1"]', { timeout: 5_000 });
    } finally {
      await watched.close();
      await servedLive.close();
    }
  });
});

function traceOf(id: string) {
  return {
    id,
    askedUs: 1_000_000,
    endedUs: 2_000_000,
    gateway: 'france/front',
    model: 'a',
    outcome: 'OK',
    servedBy: 'cluster' as const,
    server: 'france/compute',
    detail: '',
    steps: [],
  };
}
