import { spawn, type ChildProcess } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** The result of one Mocha process. */
export interface RunResult {
  readonly passed: readonly RanTest[];
  readonly failed: readonly RanTest[];
  /** Set if Mocha crashed or timed out. */
  readonly error: string | null;
}

interface RanTest {
  readonly title: string;
  readonly file: string;
}

export interface RunRequest {
  readonly root: string;
  readonly files: readonly string[];
  /** A regular expression over full titles. */
  readonly pattern: string;
  /** Path for Mocha’s JSON report. */
  readonly resultPath: string;
  readonly environment: Readonly<Record<string, string>>;
  readonly limitMs: number;
}

interface JsonTest {
  readonly fullTitle: string;
  readonly file: string;
}

const running = new Set<ChildProcess>();

/** Kills the Mocha processes that are still running. */
export function killRuns(): void {
  for (const child of running) killGroup(child);
}

/** Kills the process group, because Mocha’s own child process would otherwise survive. */
function killGroup({ pid }: ChildProcess): void {
  if (pid === undefined) return;
  try {
    process.kill(-pid, 'SIGKILL');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}

/** Runs tests in a separate process, until one fails. */
export async function runMocha(request: RunRequest): Promise<RunResult> {
  const { root, files, pattern, resultPath, environment, limitMs } = request;
  const options = [
    '--bail',
    '--long=also',
    '--grep',
    pattern,
    '--reporter',
    'json',
    '--reporter-option',
    `output=${resultPath}`,
  ];
  const child = spawn(process.execPath, ['node_modules/mocha/bin/mocha.js', ...options, ...files], {
    cwd: root,
    env: { ...process.env, ...environment },
    stdio: ['ignore', 'ignore', 'pipe'],
    // Start a new process group for `killGroup`.
    detached: true,
  });
  running.add(child);
  let stderr = '';
  child.stderr.on('data', (data: Buffer) => (stderr = (stderr + data.toString()).slice(-2_000)));
  let isOverdue = false;
  const limit = setTimeout(() => {
    isOverdue = true;
    killGroup(child);
  }, limitMs);
  await new Promise<void>((resolve) => child.once('close', () => resolve()));
  clearTimeout(limit);
  running.delete(child);
  if (isOverdue) return failedRun(`did not end in ${limitMs / 1_000} s`);
  if (!existsSync(resultPath)) return failedRun(firstLineOf(stderr) ?? 'mocha left no result');
  const { passes, failures } = JSON.parse(readFileSync(resultPath, 'utf8')) as {
    passes: JsonTest[];
    failures: JsonTest[];
  };
  const shorten = ({ fullTitle, file }: JsonTest): RanTest => ({
    title: fullTitle,
    file: file.startsWith(join(root, '/')) ? file.slice(join(root, '/').length) : file,
  });
  return { passed: passes.map(shorten), failed: failures.map(shorten), error: null };
}

function failedRun(error: string): RunResult {
  return { passed: [], failed: [], error };
}

function firstLineOf(stderr: string): string | null {
  return stderr.split('\n').find((line) => /error|cannot|not found/i.test(line)) ?? null;
}
