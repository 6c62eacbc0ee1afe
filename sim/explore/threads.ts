import { Worker } from 'node:worker_threads';
import { Piscina } from 'piscina';

/**
 * Threads that run what a file exports. Piscina loads it by `require` and only then by `import`; a thread that is stopped while Node 20 has an
 * ES module required takes the whole process with it (`v8::Module::IsGraphAsync`), so such modules are only imported.
 */
export function openThreads(options: ConstructorParameters<typeof Piscina>[0]): Piscina {
  return new Piscina({ execArgv: ['--no-experimental-require-module', ...flagsForThreads()], ...options });
}

/**
 * The flags of this process without those that a thread refuses, such as `--max-old-space-size`: they hold for all threads anyway. Node
 * names them only in its error. `--expose-gc` is one of them, so the trial thread does not start.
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
