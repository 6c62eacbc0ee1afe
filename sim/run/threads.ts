import { Worker } from 'node:worker_threads';
import { Piscina } from 'piscina';

/**
 * Opens a Piscina thread pool. Piscina tries `require` before `import`. On Node 20, stopping a thread that has required
 * an ES module crashes the process (`v8::Module::IsGraphAsync`), so `require` of ES modules is disabled.
 */
export function openThreads(options: ConstructorParameters<typeof Piscina>[0]): Piscina {
  return new Piscina({ execArgv: ['--no-experimental-require-module', ...flagsForThreads()], ...options });
}

/**
 * Returns this process's flags, except those that a worker rejects, such as `--max-old-space-size` (which applies to
 * all threads anyway). Node names these flags only in an error message, so a trial worker provokes it with
 * `--expose-gc`.
 */
function flagsForThreads(): string[] {
  let refused: string[] = [];
  try {
    void new Worker('', { eval: true, execArgv: ['--expose-gc', ...process.execArgv] }).terminate();
  } catch (error) {
    refused = (error as Error).message.split(/[:,] /);
  }
  return process.execArgv.filter((flag) => !refused.includes(flag));
}
