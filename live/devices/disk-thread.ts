/**
 * Runs blocking file operations in one worker thread, so that a slow disk never holds up the event loop. Operations run in
 * the order of the calls, and none overlaps another. disk-worker.ts lists them.
 *
 * Node's own asynchronous calls would need a round trip for each system call of a commit, and a stalled disk would
 * occupy the thread pool that also resolves host names.
 */
import { Worker } from 'node:worker_threads';
import { findProgram } from '../base/programs.ts';
import type { DiskOperations, DiskReply, DiskRequest } from './disk-worker.ts';

interface Call {
  readonly startedMs: number;
  readonly resolve: (result: never) => void;
  readonly reject: (error: Error) => void;
}

/** The calls that await their replies, oldest first. */
const calls: Call[] = [];
let worker: Worker | null = null;

/** The arguments are copied at once. An error keeps its `name` and `code`, but not its class. */
export function onDiskThread<Name extends keyof DiskOperations>(
  name: Name,
  ...args: Parameters<DiskOperations[Name]>
): Promise<ReturnType<DiskOperations[Name]>> {
  return new Promise((resolve, reject) => {
    worker ??= startWorker();
    worker.postMessage({ name, args } satisfies DiskRequest);
    if (calls.push({ startedMs: performance.now(), resolve, reject }) === 1) worker.ref();
  });
}

/** Returns when the oldest unfinished operation was called, or Infinity if there is none. */
export function diskThreadBusySinceMs(): number {
  return calls[0]?.startedMs ?? Infinity;
}

function startWorker(): Worker {
  // The thread runs the build, which needs none of the loaders that this process may have been started with.
  const started = new Worker(findProgram('devices/disk-worker'), { name: 'disk', execArgv: [] });
  started.on('message', ({ result, error }: DiskReply) => {
    const { resolve, reject } = calls.shift()!;
    if (calls.length === 0) started.unref();
    if (error === undefined) resolve(result as never);
    else reject(Object.assign(new Error(error.message), error));
  });
  return started.on('error', (error: Error) => {
    worker = null;
    for (const { reject } of calls.splice(0)) reject(error);
  });
}
