import { fileURLToPath } from 'node:url';
import type { Piscina } from 'piscina';
import { openThreads } from '../run/threads.ts';
import { abortedResult, NONTERMINATION, type SeedResult } from './fuzz.ts';
import { STEP_CPU_MS } from '../base/run-limits.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';

/** Resource limits of one seed. The pool stops a worker that exceeds them. */
export interface SeedLimits {
  /** Maximum CPU time between two node steps. */
  readonly stepMs: number;
  readonly memoryMiB: number;
}

const LIMITS: SeedLimits = { stepMs: STEP_CPU_MS, memoryMiB: 2_048 };

/** Size of V8's young generation. Each minor GC copies the whole world, and at this size most runs need none. */
const YOUNG_MIB = 192;

/** `cli/bundle.ts` builds the bundle. */
const WORKER = import.meta.url.endsWith('.ts') ? './pool-worker.ts' : './pool-worker.bundle.js';

const POLL_MS = 100;

export interface SeedTask {
  readonly seed: number;
  /** Required if the pool was opened without a scenario. */
  readonly scenario?: ResolvedScenario;
  /** A step counter in shared memory, for the watchdog. It is 0 until the run starts. */
  readonly steps: Int32Array;
}

/** One scenario for all seeds, or a function that returns each seed's scenario. */
export type FuzzSubject = ResolvedScenario | ((seed: number) => ResolvedScenario);

/**
 * Runs a range of seeds on worker threads, starting them in order. When `shouldStop` returns true, the started seeds
 * finish and no others start. A seed that exceeds the limits counts as failed, and the others continue.
 * @returns the number of seeds run, which are always a prefix of the range
 */
export async function runSeeds(
  subject: FuzzSubject,
  seeds: { readonly from: number; readonly to: number },
  jobs: number,
  onResult: (result: SeedResult) => void,
  shouldStop: () => boolean,
  limits: SeedLimits = LIMITS,
): Promise<number> {
  const isShared = typeof subject !== 'function';
  const pool = openSeedPool(jobs, isShared ? subject : null, limits);
  const taskOf = (seed: number): Omit<SeedTask, 'steps'> =>
    isShared ? { seed } : { seed, scenario: subject(seed) };
  let next = seeds.from;
  const work = async (): Promise<void> => {
    while (next <= seeds.to && !shouldStop()) onResult(await runOne(pool, taskOf(next++), jobs, limits));
  };
  try {
    await Promise.all(Array.from({ length: jobs }, work));
  } finally {
    await pool.destroy();
  }
  return next - seeds.from;
}

/** How long an idle thread is kept. A thread with JIT-compiled code runs several times as fast as a new one. */
export const IDLE_MS = 60_000;

/** Opens a thread pool for seeds. Without a scenario, each task brings its own and threads start on demand. */
export function openSeedPool(
  jobs: number,
  scenario: ResolvedScenario | null = null,
  { memoryMiB }: SeedLimits = LIMITS,
  filename: string = fileURLToPath(new URL(WORKER, import.meta.url)),
): Piscina {
  return openThreads({
    filename,
    minThreads: scenario === null ? 0 : jobs,
    maxThreads: jobs,
    idleTimeout: IDLE_MS,
    workerData: scenario,
    resourceLimits: { maxOldGenerationSizeMb: memoryMiB, maxYoungGenerationSizeMb: YOUNG_MIB },
  });
}

/** Runs one seed in a pool of `jobs` threads. Throws if `signal` aborts. */
export async function runOne(
  pool: Piscina,
  task: Omit<SeedTask, 'steps'>,
  jobs: number,
  { stepMs, memoryMiB }: SeedLimits = LIMITS,
  signal?: AbortSignal,
): Promise<SeedResult> {
  const { seed } = task;
  const patience = new AbortController();
  const steps = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
  // Node reports CPU time only for the whole process, so the limit is scaled by the number of threads.
  const watch = watchSteps(steps, stepMs * jobs, () => patience.abort());
  try {
    const ends = signal === undefined ? patience.signal : AbortSignal.any([patience.signal, signal]);
    return (await pool.run({ ...task, steps } satisfies SeedTask, { signal: ends })) as SeedResult;
  } catch (error) {
    if (patience.signal.aborted)
      return stopped(
        seed,
        NONTERMINATION,
        `one step of a node did not finish within ${stepMs / 1000} s of CPU time`,
      );
    if ((error as { code?: string }).code === 'ERR_WORKER_OUT_OF_MEMORY')
      return stopped(
        seed,
        'the run takes too much memory',
        `the run exceeded its heap limit of ${memoryMiB} MiB`,
      );
    throw error;
  } finally {
    clearInterval(watch);
  }
}

/** Calls `onStuck` if the process uses `mostMs` of CPU time while the step counter is nonzero and unchanged. */
function watchSteps(steps: Int32Array, mostMs: number, onStuck: () => void): NodeJS.Timeout {
  let last = 0;
  let since = process.cpuUsage();
  return setInterval(() => {
    const count = Atomics.load(steps, 0);
    const { user, system } = process.cpuUsage(since);
    if (count === 0 || count !== last) {
      last = count;
      since = process.cpuUsage();
    } else if (user + system > mostMs * 1_000) onStuck();
  }, POLL_MS);
}

function stopped(seed: number, failure: string, reason: string): SeedResult {
  return { ...abortedResult(seed, failure, reason), isStopped: true };
}
