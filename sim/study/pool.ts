import { fileURLToPath } from 'node:url';
import { openThreads } from '../explore/threads.ts';
import type { Part } from './part.ts';
import type { MakeParts } from './study.ts';

/** Executes runs on local worker threads, which load the compiled build. */
export function partsOnCores(jobs: number): MakeParts {
  return async (scenarios, onPart, shouldStop) => {
    if (scenarios.length === 0) return;
    const threads = Math.min(jobs, scenarios.length);
    const pool = openThreads({
      filename: fileURLToPath(new URL('./worker.js', import.meta.url)),
      minThreads: threads,
      maxThreads: threads,
    });
    let next = 0;
    const work = async (): Promise<void> => {
      while (next < scenarios.length && !shouldStop()) {
        const i = next++;
        onPart(i, (await pool.run(scenarios.at(i))) as Part);
      }
    };
    try {
      await Promise.all(Array.from({ length: threads }, work));
    } finally {
      await pool.destroy();
    }
  };
}
