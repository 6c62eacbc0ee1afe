import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { loadScenario } from '../sim/explore/load.ts';
import { startBrowser } from '../test/viz/support/browser.ts';
import { recordRun } from '../test/viz/support/recorded-run.ts';
import { servePlayground } from '../viz/playground-server.ts';
import { wholeNumber } from './arguments.ts';
import { rounded } from './cpu-time.ts';
import type { BenchmarkResults } from './main.ts';

const PILOT = fileURLToPath(new URL('../scenarios/pilot-three-clusters.yaml', import.meta.url));
const CLI = fileURLToPath(new URL('../cli/watershed.js', import.meta.url));

/** Runs in the page. It measures from the click on Run until both dashboards are mounted. */
const RERUN = `new Promise((resolve, reject) => {
  const status = document.querySelector('[data-test="status"]');
  const startMs = performance.now();
  document.querySelector('[data-test="run"]').click();
  new MutationObserver((_, observer) => {
    if (status.dataset.state === 'running') return;
    observer.disconnect();
    if (status.dataset.state === 'done') resolve(performance.now() - startMs);
    else reject(new Error(status.textContent));
  }).observe(status, { attributes: true });
})`;

/** Compares a rerun of the pilot scenario in the playground with the same run in Node. It needs a build. */
export async function measure(args: string[]): Promise<BenchmarkResults> {
  const { values } = parseArgs({ args, options: { rounds: { type: 'string', default: '7' } } });
  const rounds = wholeNumber('--rounds', values.rounds, 1, 1_000);
  const noBrowser = (): never => {
    throw new Error('this benchmark needs Chromium or Chrome');
  };
  const { browser } = await startBrowser({ skip: noBrowser } as unknown as Mocha.Context);
  const folder = mkdtempSync(join(tmpdir(), 'watershed-bench-'));
  const served = await servePlayground(0, null);
  try {
    const page = await browser.newPage();
    await page.goto(served.url);
    await page.waitForSelector('[data-test="status"][data-state="done"]');
    const times = { playground: [] as number[], command: [] as number[], warm: [] as number[] };
    // The three alternate, so that all meet the same load on the machine.
    for (let round = 0; round < rounds; round++) {
      times.playground.push(await page.evaluate<number>(RERUN));
      const digest = (await page.textContent('[data-run="b"] [data-test="digest"]'))!;
      let startMs = performance.now();
      const { stdout } = spawnSync(process.execPath, [
        CLI,
        'run',
        PILOT,
        '--quiet',
        '--out',
        join(folder, 'a'),
      ]);
      times.command.push(performance.now() - startMs);
      if (!String(stdout).includes(digest))
        throw new Error(`the playground's digest is ${digest}, but Node printed ${String(stdout)}`);
      startMs = performance.now();
      recordRun(join(folder, 'b'), loadScenario(PILOT));
      times.warm.push(performance.now() - startMs);
    }
    const [playground, command, warm] = Object.values(times).map(
      (all) => all.sort((a, b) => a - b)[rounds >> 1],
    );
    return {
      playgroundMs: Math.round(playground),
      commandMs: Math.round(command),
      warmNodeMs: Math.round(warm),
      ratioToCommand: rounded(playground / command),
      ratioToWarmNode: rounded(playground / warm),
    };
  } finally {
    await browser.close();
    await served.close();
    rmSync(folder, { recursive: true, force: true });
  }
}
