import { spawn } from 'node:child_process';
import { existsSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { PortTaken, serveView, type ServedView } from '../../viz/server.ts';
import { ViewError } from '../../viz/data/view.ts';
import { printError } from '../terminal/lines.ts';
import { USAGE } from '../terminal/usage.ts';
import { exportView } from './view-export.ts';
import {
  findMisusedOption,
  hasResults,
  serveResultsIn,
  writeResults,
  type ResultsOptions,
} from './view-results.ts';

const RUNS = 'runs';

export interface ViewRunOptions extends ResultsOptions {
  readonly open?: boolean;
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
  const isResults = hasResults(folder);
  if (isResults && (options.export ?? options.figures) !== undefined)
    return await writeResults(folder, options);
  if (options.export !== undefined) return await exportView(folder, options.export);
  let served: ServedView;
  try {
    served = await (isResults
      ? serveResultsIn(folder, options)
      : serveView({ source: folder, port: options.port }));
  } catch (error) {
    if (!(error instanceof ViewError)) throw error;
    printError(error.message + (error instanceof PortTaken ? '; use --port 0 to pick a free port' : ''));
    return USAGE;
  }
  console.log(`Dashboard for ${folder}: ${served.url}   (Ctrl-C to stop)`);
  if (options.open === true) openBrowser(served.url);
  await untilStopped();
  await served.close();
  return 0;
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

function openBrowser(url: string): void {
  const [command, ...rest] =
    process.platform === 'darwin'
      ? ['open']
      : process.platform === 'win32'
        ? ['cmd', '/c', 'start', '']
        : ['xdg-open'];
  const child = spawn(command, [...rest, url], { stdio: 'ignore', detached: true });
  // Ignore failure on machines without a desktop: the URL has already been printed.
  child.on('error', () => undefined);
  child.unref();
}

function untilStopped(): Promise<void> {
  return new Promise((resolve) => {
    for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => resolve());
  });
}
