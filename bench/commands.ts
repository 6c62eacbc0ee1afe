/** The CPU time of whole commands, from start-up to the last file, compared with another built checkout. */
import { spawnSync } from 'node:child_process';
import { copyFileSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { median } from '../core/kernel/quantile.ts';
import { rounded } from './cpu-time.ts';
import type { BenchmarkResults } from './main.ts';
import { INCLUDES, LARGE_MODEL } from './routing/federations.ts';

const ROOT = fileURLToPath(new URL('..', import.meta.url));

const AZURE_HOUR = `
scenario: azure-hour
duration: 1h
${INCLUDES}
clusters:
  france: { region: eu/fr, nodes: { gateway: 1, index: 1, h100: 4 } }
traces:
  - { file: trace.csv, model: ${LARGE_MODEL}, streamed: 100% }
`;

/** Preloaded into each command. It reports the CPU time of all threads on file descriptor 3. */
const REPORTER = `process.on('exit', () => require('node:fs').writeSync(3, JSON.stringify(process.cpuUsage())));`;

export function measure(args: string[]): BenchmarkResults {
  const { baseline, trace, rounds } = parseArgs({
    args,
    options: {
      baseline: { type: 'string' },
      trace: { type: 'string' },
      rounds: { type: 'string', default: '1' },
    },
  }).values;
  if (baseline === undefined)
    throw new Error('--baseline is missing; name a built checkout of another release');
  if (!/^[1-9]\d*$/.test(rounds)) throw new Error('--rounds: expected a whole number above 0');
  const folder = mkdtempSync(join(tmpdir(), 'watershed-bench-'));
  const time = (root: string, ...words: string[]): number =>
    median(Array.from({ length: Number(rounds) }, () => timeCommand(folder, root, words)));
  const onQuickstart = (command: string): object => {
    const [before, after] = [baseline, ROOT].map((root) =>
      time(root, command, resolve(root, 'scenarios/quickstart.yaml')),
    );
    return compare(before, after);
  };
  try {
    writeFileSync(join(folder, 'reporter.cjs'), REPORTER);
    const results = { validate: onQuickstart('validate'), quickstart: onQuickstart('run') };
    if (trace === undefined) return { ...results, azureHour: 'not measured; name the trace with --trace' };
    copyFileSync(trace, join(folder, 'trace.csv'));
    writeFileSync(join(folder, 'hour.yaml'), AZURE_HOUR);
    const onHour = (...options: string[]): object =>
      compare(time(baseline, 'run', 'hour.yaml', ...options), time(ROOT, 'run', 'hour.yaml', ...options));
    return {
      ...results,
      azureHour: onHour(),
      azureHourFast: onHour('--fast'),
    };
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function compare(before: number, after: number): object {
  return {
    baselineCpuSeconds: rounded(before),
    cpuSeconds: rounded(after),
    speedUp: rounded(before / after),
  };
}

function timeCommand(folder: string, root: string, words: readonly string[]): number {
  rmSync(join(folder, 'runs'), { recursive: true, force: true });
  const { status, output } = spawnSync(
    process.execPath,
    ['--require', './reporter.cjs', resolve(root, 'cli/watershed.js'), ...words],
    { cwd: folder, encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe', 'pipe'] },
  );
  if (status !== 0)
    throw new Error(`watershed ${words.join(' ')} failed in ${root}:\n${output[1]}${output[2]}`);
  const { user, system } = JSON.parse(output[3]!) as NodeJS.CpuUsage;
  return (user + system) / 1_000_000;
}
