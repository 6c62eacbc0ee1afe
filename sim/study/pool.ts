import { fileURLToPath } from 'node:url';
import { openThreads } from '../explore/threads.ts';
import { Batches, type BatchResult, type RunExecutor } from './batches.ts';

/** Executes runs on local worker threads, which load the compiled build. */
export function runOnThreads(jobs: number): RunExecutor {
  return async (scenarios, onPart, shouldStop) => {
    if (scenarios.length === 0) return;
    const threads = Math.min(jobs, scenarios.length);
    const pool = openThreads({
      filename: fileURLToPath(new URL('./worker.js', import.meta.url)),
      minThreads: threads,
      maxThreads: threads,
    });
    const batches = new Batches(scenarios);
    const work = async (): Promise<void> => {
      for (let batch; !shouldStop() && (batch = batches.take()) !== null;)
        batches.finish(batch, (await pool.run(batches.scenariosOf(batch))) as BatchResult, onPart);
    };
    try {
      await Promise.all(Array.from({ length: threads }, work));
    } finally {
      await pool.destroy();
    }
  };
}
