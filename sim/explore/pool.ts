import { fileURLToPath } from 'node:url';
import type { Piscina } from 'piscina';
import { openThreads } from './threads.ts';
import { brokenOff, ENDLESS, type SeedResult } from './fuzz.ts';
import { STEP_CPU_MS } from '../base/run-limits.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';

/** What one seed may take before its worker is stopped. */
export interface SeedLimits {
  /** Processor time between two steps of its nodes. */
  readonly stepMs: number;
  /** Size of the heap. */
  readonly memoryMiB: number;
}

const LIMITS: SeedLimits = { stepMs: STEP_CPU_MS, memoryMiB: 2_048 };

/** A world lives as long as its run, and each collection of the young generation copies it. With this much room most runs see none. */
const YOUNG_MIB = 192;

/** Between two looks at whether a seed goes on. */
const LOOK_MS = 100;

/** What a worker is given. */
export interface SeedTask {
  readonly seed: number;
  /** Where the worker was not begun with one. */
  readonly scenario?: ResolvedScenario;
  /** One number, shared between threads: 0, then more with each step of a node. */
  readonly steps: Int32Array;
}

/**
 * Runs the seeds of a range on worker threads, in order of beginning. Stops early, with what is begun brought to its
 * end, when `shouldStop` says so; then a prefix of the range has been run, and that is what is returned. A seed beyond the
 * limits is stopped and has failed; the others go on.
 * @returns how many seeds of the range were run
 */
export async function runSeeds(
  scenario: ResolvedScenario,
  seeds: { readonly from: number; readonly to: number },
  jobs: number,
  onResult: (result: SeedResult) => void,
  shouldStop: () => boolean,
  limits: SeedLimits = LIMITS,
): Promise<number> {
  const pool = openSeedPool(jobs, scenario, limits);
  let next = seeds.from;
  const work = async (): Promise<void> => {
    while (next <= seeds.to && !shouldStop()) onResult(await runOne(pool, { seed: next++ }, jobs, limits));
  };
  try {
    await Promise.all(Array.from({ length: jobs }, work));
  } finally {
    await pool.destroy();
  }
  return next - seeds.from;
}

/** Threads without work are kept for so long: what they have compiled runs several times as fast. */
export const IDLE_MS = 60_000;

/** Threads that run seeds: of this scenario, or of the one that comes with each; those are begun and ended as they are needed. */
export function openSeedPool(
  jobs: number,
  scenario: ResolvedScenario | null = null,
  { memoryMiB }: SeedLimits = LIMITS,
): Piscina {
  // The bundle is made by cli/bundle-seeds.ts.
  const extension = import.meta.url.endsWith('.ts') ? 'ts' : 'bundle.js';
  return openThreads({
    filename: fileURLToPath(new URL(`./pool-worker.${extension}`, import.meta.url)),
    minThreads: scenario === null ? 0 : jobs,
    maxThreads: jobs,
    idleTimeout: IDLE_MS,
    workerData: scenario,
    resourceLimits: { maxOldGenerationSizeMb: memoryMiB, maxYoungGenerationSizeMb: YOUNG_MIB },
  });
}

/** Runs one seed on one of so many threads. Throws when `signal` says that nobody waits for it any more. */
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
  // Node tells what all threads have spent together, of which each that has work gets about its share.
  const watch = watchSteps(steps, stepMs * jobs, () => patience.abort());
  try {
    const ends = signal === undefined ? patience.signal : AbortSignal.any([patience.signal, signal]);
    return (await pool.run({ ...task, steps } satisfies SeedTask, { signal: ends })) as SeedResult;
  } catch (error) {
    if (patience.signal.aborted)
      return stopped(
        seed,
        ENDLESS,
        `one step took ${stepMs / 1000} s of the processor's time, and did not end`,
      );
    if ((error as { code?: string }).code === 'ERR_WORKER_OUT_OF_MEMORY')
      return stopped(seed, 'the run takes too much memory', `it was stopped at ${memoryMiB} MiB`);
    throw error;
  } finally {
    clearInterval(watch);
  }
}

/** Calls `onStuck` when this process has spent so much time since the count of steps last changed. 0: it has not begun. */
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
  }, LOOK_MS);
}

function stopped(seed: number, failure: string, reason: string): SeedResult {
  return { ...brokenOff(seed, failure, reason), isStopped: true };
}
