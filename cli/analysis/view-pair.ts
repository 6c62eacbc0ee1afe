import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { VERSION } from '../../core/node/version.ts';
import type { Pair } from '../../sim/run/divergence.ts';
import { exportPair } from '../../viz/export.ts';
import type { Comparison } from '../../viz/data/comparison.ts';
import { RunPair } from '../../viz/pair/run-pair.ts';
import { openPairSite } from '../../viz/pair/serve-pair.ts';
import { ViewError } from '../../viz/data/view.ts';
import { serveSite, type Site } from '../../viz/server.ts';
import { printError } from '../terminal/lines.ts';
import { USAGE } from '../terminal/usage.ts';
import { serveUntilStopped } from './serve.ts';
import { exportView } from './view-export.ts';
import { findMisusedOption, hasResults, openResultsIn, writeResults } from './view-results.ts';
import type { ViewRunOptions } from './view.ts';
import { clearProgressLine, showProgressLine } from '../terminal/progress-line.ts';

/** `watershed view A B`: shows two runs side by side. Returns the exit code. */
export async function viewPair(folders: Pair<string>, options: ViewRunOptions): Promise<number> {
  const board = options.board === true ? '--board shows one run; put all tariffs into one scenario' : null;
  const misuse = board ?? findMismatch(folders) ?? findMisusedOption(folders[0], options);
  if (misuse !== null) {
    printError(misuse);
    return USAGE;
  }
  const both = folders.join(' and ');
  if (hasResults(folders[0]) && (options.export ?? options.figures) !== undefined)
    return await writeResults(folders, options);
  if (options.export !== undefined)
    return await exportView(both, options.export, () => exportPair(folders, () => compare(folders)));
  return await serveUntilStopped(`Dashboard for ${both}`, options, () =>
    serveSite(folders, () => open(folders, options), { port: options.port }),
  );
}

/** Checks the folders again, because a rerun may have another fidelity. */
async function open(folders: Pair<string>, options: ViewRunOptions): Promise<Site> {
  const mismatch = findMismatch(folders);
  if (mismatch !== null) throw new ViewError(mismatch);
  return await (hasResults(folders[0]) ? openResultsIn(folders, options) : openPairSite(folders, VERSION));
}

function findMismatch(folders: Pair<string>): string | null {
  const study = folders.find((folder) => hasResults(folder) && !existsSync(join(folder, 'scenario.json')));
  if (study !== undefined) return `${study} is a study, which already compares its variants; view it alone`;
  const [aggregate, other] = [true, false].map((is) => folders.find((folder) => hasResults(folder) === is));
  if (aggregate === undefined || other === undefined) return null;
  return existsSync(other)
    ? `${aggregate} is an aggregate run, but ${other} is not; name two runs of the same fidelity`
    : `${other}: no such folder`;
}

/** Completes the comparison, and shows its progress on a terminal. */
async function compare(folders: Pair<string>): Promise<Comparison> {
  const pair = await RunPair.open(folders);
  const timer = setInterval(() => {
    const { divergence } = pair.comparison;
    if (divergence.state === 'searching')
      showProgressLine(`Searching for the first difference: ${Math.floor(divergence.share * 100)} %`);
  }, 200);
  await pair.search(VERSION);
  clearInterval(timer);
  clearProgressLine();
  return pair.comparison;
}
