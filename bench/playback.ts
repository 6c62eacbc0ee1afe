import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import type { Browser } from 'playwright-core';
import { loadScenarioText } from '../sim/run/load.ts';
import { startBrowser } from '../test/viz/support/browser.ts';
import { recordRun } from '../test/viz/support/recorded-run.ts';
import { buildPage } from '../viz/build.ts';
import { serveView } from '../viz/server.ts';
import { wholeNumber } from './arguments.ts';
import type { BenchmarkResults } from './main.ts';
import { rounded } from './cpu-time.ts';

const REGIONS = [
  'eu/fr',
  'eu/de',
  'americas/us-east',
  'americas/us-west',
  'americas/brazil',
  'asia-pac/japan',
  'asia-pac/korea',
  'asia-pac/australia',
];
/** The gateways, index nodes and bridges of a cluster. All other nodes are compute nodes. */
const INFRASTRUCTURE = 6;
const BASELINE_NODES = 80;
const SECONDS = 20;

const OPTIONS = {
  nodes: { type: 'string', default: '2000' },
  frames: { type: 'string', default: '120' },
  /** A folder in which to keep the large run. */
  out: { type: 'string' },
} as const;

/** Eight clusters with requests, a partition and a crash, so that every recorded frame differs. */
function writeScenario(nodes: number): string {
  const helpers = Math.floor(nodes / REGIONS.length) - INFRASTRUCTURE;
  return [
    `scenario: playback-${nodes}`,
    `duration: ${SECONDS}s`,
    'start: settled',
    'include: [regions.yaml, models.yaml, machines.yaml, llm-demand.yaml]',
    'clusters:',
    ...REGIONS.map(
      (region, i) =>
        `  c${i}: { region: ${region}, exports: all, nodes: { gateway: 2, index: 2, bridge: 2, helper: ${helpers} } }`,
    ),
    'peerings: full-mesh',
    'users:',
    ...['eu', 'americas', 'asia-pac'].map(
      (region) =>
        `  - { in: ${region}, people: 60, rate: 10/s, until: 15s, demand: azure-conversation-2023, asks: [{ model: lifeos/memory-retriever-v1 }] }`,
    ),
    'faults:',
    '  - { at: 5s, for: 8s, cut: { between: [eu, americas] } }',
    '  - { at: 8s, for: 5s, crash: c5/helper-1 }',
  ].join('\n');
}

/** Shows a new recorded frame in every animation frame, which is the most work that playback can cause. */
const play = (frames: number): string => `(async () => {
  for (let i = 0; i < ${frames}; i++) {
    const key = i % ${SECONDS} === 0 ? 'Home' : 'ArrowRight';
    document.body.dispatchEvent(new KeyboardEvent('keydown', { key, bubbles: true }));
    await new Promise(requestAnimationFrame);
  }
})()`;

/** Returns the CPU time per frame of the page's main thread and of its whole process, in ms. */
async function measureFrames(browser: Browser, url: string, frames: number): Promise<[number, number]> {
  const page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
  await page.goto(`${url}#view=map&t=0`);
  await page.waitForSelector('html[data-ready]');
  const session = await page.context().newCDPSession(page);
  await session.send('Performance.enable');
  const secondsUsed = async (): Promise<number[]> => {
    const { metrics } = await session.send('Performance.getMetrics');
    return ['ThreadTime', 'ProcessTime'].map((name) => metrics.find((one) => one.name === name)!.value);
  };
  await page.evaluate(play(SECONDS));
  const before = await secondsUsed();
  await page.evaluate(play(frames));
  const [thread, whole] = (await secondsUsed()).map((after, i) => ((after - before[i]) * 1_000) / frames);
  await page.close();
  return [thread, whole];
}

/** Measures the CPU time that Chromium needs for one frame of the Map view, for a large and a small federation. */
export async function measure(args: string[]): Promise<BenchmarkResults> {
  const { values } = parseArgs({ args, options: OPTIONS });
  const nodes = wholeNumber('--nodes', values.nodes, BASELINE_NODES, 10_000);
  const frames = wholeNumber('--frames', values.frames, 10, 10_000);
  const path = fileURLToPath(new URL('../scenarios/playback.yaml', import.meta.url));
  // Without a browser, `startBrowser` asks the test to skip itself and then throws an error that names the remedy.
  const { browser } = await startBrowser({ skip: () => undefined } as unknown as Mocha.Context);
  const folder = mkdtempSync(join(tmpdir(), 'watershed-playback-'));
  try {
    const pageFolder = join(folder, 'page');
    await buildPage(pageFolder);
    const costOf = async (count: number, source: string): Promise<[number, number]> => {
      recordRun(source, loadScenarioText(writeScenario(count), path));
      const served = await serveView({ source, port: 0, pageFolder });
      return await measureFrames(browser, served.url, frames).finally(() => served.close());
    };
    const [small] = await costOf(BASELINE_NODES, join(folder, 'small'));
    const [thread, whole] = await costOf(nodes, values.out ?? join(folder, 'large'));
    return {
      nodes,
      mainThreadPerFrameMs: rounded(thread),
      withSoftwareDrawingPerFrameMs: rounded(whole),
      baselineNodes: BASELINE_NODES,
      baselineMainThreadPerFrameMs: rounded(small),
      ratioToBaseline: rounded(thread / small),
    };
  } finally {
    await browser.close();
    rmSync(folder, { recursive: true, force: true });
  }
}
