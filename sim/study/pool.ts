import { randomUUID } from 'node:crypto';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { openThreads } from '../run/threads.ts';
import { Batches, type BatchResult, type BatchTask, type RunExecutor } from './batches.ts';
import { findEntryPoint } from '../base/entry-point.ts';

const WATCH_MS = 1_000;

/** Receives the simulated share of the most advanced run in progress. If it returns true, those runs are abandoned. */
export type RunWatch = (share: number) => boolean;

/** Executes runs on local worker threads, which load the compiled build. `watch` is called once a second. */
export function runOnThreads(jobs: number, watch?: RunWatch): RunExecutor {
  return async (scenarios, onPart, shouldStop, spoolFolder) => {
    if (scenarios.length === 0) return;
    const threads = Math.min(jobs, scenarios.length);
    const pool = openThreads({
      filename: fileURLToPath(findEntryPoint('sim/study/worker')),
      minThreads: threads,
      maxThreads: threads,
    });
    const batches = new Batches(scenarios);
    const running = new Set<Required<BatchTask>>();
    const work = async (): Promise<void> => {
      const share = new Float32Array(new SharedArrayBuffer(Float32Array.BYTES_PER_ELEMENT));
      for (let batch; !shouldStop() && (batch = batches.take()) !== null;) {
        const spoolPath = spoolFolder === undefined ? null : join(spoolFolder, `${randomUUID()}.rows`);
        const task = { scenarios: batches.scenariosOf(batch), spoolPath, share: share.fill(0) };
        running.add(task);
        const result = (await pool.run(task)) as BatchResult;
        running.delete(task);
        batches.finish(batch, result, onPart);
      }
    };
    let timer: NodeJS.Timeout | undefined;
    const abandoned = new Promise<void>((resolve) => {
      timer = setInterval(() => {
        if (watch?.(Math.max(0, ...[...running].map(({ share }) => share[0]))) === true) resolve();
      }, WATCH_MS);
    });
    try {
      await Promise.race([abandoned, Promise.all(Array.from({ length: threads }, work))]);
    } finally {
      clearInterval(timer);
      await pool.destroy();
      for (const { spoolPath } of running) if (spoolPath !== null) rmSync(spoolPath, { force: true });
    }
  };
}
