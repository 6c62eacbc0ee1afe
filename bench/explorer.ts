/** The policy explorer: the time from a slider's move to the first curve, compared with a warm run in Node. */
import { median } from 'd3-array';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { readPlaygroundScenario } from '../cli/analysis/playground.ts';
import { startBrowser } from '../test/viz/support/browser.ts';
import { explorerHtml, serveExplorer } from '../viz/explorer-file.ts';
import { wholeNumber } from './arguments.ts';
import { rounded } from './cpu-time.ts';
import type { BenchmarkResults } from './main.ts';

const SCENARIO = fileURLToPath(new URL('../examples/clusters/levy.yaml', import.meta.url));
/** The built library is faster than the sources under tsx. */
const LIBRARY = new URL('../dist/index.js', import.meta.url).href;
/** Each levy in percent is also its slider's position. */
const LEVIES = [9, 11, 12, 13];
const WARM_UP_RUNS = 30;

/** Moves the slider, and resolves with the times until the curve is laid out and until the next frame is painted. */
const MOVE = `(position) => new Promise((resolve) => {
  const [slider, charts] = ['#control-levy', '[data-test="months"]'].map((one) => document.querySelector(one));
  const startMs = performance.now();
  new MutationObserver((_, observer) => {
    observer.disconnect();
    charts.getBoundingClientRect();
    const drawnMs = performance.now() - startMs;
    requestAnimationFrame(() => setTimeout(() => resolve([drawnMs, performance.now() - startMs])));
  }).observe(charts, { childList: true });
  slider.value = position;
  slider.dispatchEvent(new Event('input'));
})`;

export async function measure(args: string[]): Promise<BenchmarkResults> {
  const { values } = parseArgs({ args, options: { rounds: { type: 'string', default: '20' } } });
  const rounds = wholeNumber('--rounds', values.rounds, 1, 1_000);
  const { loadScenario, simulateAggregate } = (await import(LIBRARY)) as typeof import('../index.ts');
  const timeNode = (levy: number): number => {
    const scenario = loadScenario(SCENARIO, { settings: [{ path: 'economy.levy', value: `${levy}%` }] });
    const startMs = performance.now();
    simulateAggregate(scenario);
    return performance.now() - startMs;
  };
  for (let i = 0; i < WARM_UP_RUNS; i++) timeNode(LEVIES[0]);
  const html = explorerHtml('Benchmark', readPlaygroundScenario(SCENARIO));
  const { browser } = await startBrowser({ skip: () => undefined } as unknown as Mocha.Context);
  const served = await serveExplorer(0, html);
  try {
    const page = await browser.newPage({ viewport: { width: 1366, height: 768 } });
    const untilIdle = (): Promise<unknown> =>
      page.waitForSelector('[data-choice="done"][data-range="done"]', { timeout: 120_000 });
    await page.goto(served.url);
    await untilIdle();
    const rangeMs = await page.evaluate<number>('performance.now()');
    await page.evaluate(
      `window.long = []; new PerformanceObserver((list) => long.push(...list.getEntries())).observe({ type: 'longtask' })`,
    );
    const times: number[][] = [];
    for (let i = 0; i < rounds; i++) {
      const levy = LEVIES[i % LEVIES.length];
      times.push([timeNode(levy), ...(await page.evaluate<number[]>(`(${MOVE})(${levy})`))]);
      await untilIdle();
    }
    const [node, drawn, painted] = [0, 1, 2].map((i) => median(times, (one) => one[i])!);
    return {
      'warm run in Node, ms': rounded(node),
      'first curve laid out, ms': rounded(drawn),
      'first curve painted, ms': rounded(painted),
      'laid out, ratio to Node': rounded(drawn / node),
      'painted, ratio to Node': rounded(painted / node),
      'tasks that blocked the page for over 50 ms': await page.evaluate('long.length'),
      "loading and the slider's whole range, s": rounded(rangeMs / 1_000),
    };
  } finally {
    await browser.close();
    await served.close();
  }
}
