import { existsSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { openSite, serveSite, type Site } from '../../viz/server.ts';
import { printError } from '../terminal/lines.ts';
import { USAGE } from '../terminal/usage.ts';
import { serveUntilStopped } from './serve.ts';
import { viewBoard } from './view-board.ts';
import { exportView } from './view-export.ts';
import {
  findMisusedOption,
  hasResults,
  openResultsIn,
  writeResults,
  type ResultsOptions,
} from './view-results.ts';

const RUNS = 'runs';

export interface ViewRunOptions extends ResultsOptions {
  readonly open?: boolean;
  readonly board?: boolean;
}

/** `watershed view`: serves a run or a study until Ctrl-C. Returns the exit code. */
export async function viewRun(run: string | undefined, options: ViewRunOptions): Promise<number> {
  const folder = run ?? findNewestRun(RUNS);
  if (folder === null) {
    printError(`there is no run in ${RUNS}/; create one with watershed run <file>`);
    return USAGE;
  }
  const misuse = findMisusedOption(folder, options);
  if (misuse !== null) {
    printError(misuse);
    return USAGE;
  }
  if (options.board === true) return await viewBoard(folder, options);
  if (hasResults(folder) && (options.export ?? options.figures) !== undefined)
    return await writeResults(folder, options);
  if (options.export !== undefined) return await exportView(folder, options.export);
  // A rerun may have another fidelity.
  const open = (): Promise<Site> =>
    hasResults(folder) ? openResultsIn(folder, options) : openSite({ source: folder });
  return await serveUntilStopped(`Dashboard for ${folder}`, options, () =>
    serveSite([folder], open, { port: options.port }),
  );
}

function findNewestRun(parent: string): string | null {
  if (!existsSync(parent)) return null;
  const runs = readdirSync(parent)
    .flatMap((name) => ['frames.jsonl', 'months.csv', 'study.json'].map((file) => join(parent, name, file)))
    .filter((path) => existsSync(path) && (path.endsWith('frames.jsonl') || hasResults(join(path, '..'))))
    .map((path) => ({ path, writtenMs: statSync(path).mtimeMs }))
    .sort((left, right) => right.writtenMs - left.writtenMs);
  return runs.length === 0 ? null : join(runs[0].path, '..');
}
