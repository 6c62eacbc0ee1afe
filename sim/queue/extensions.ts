import { describeExtension, findLoaded, type UsesExtensions } from '../extensions/registry.ts';

/** Returns the reason why this worker cannot run a scenario, or null. A worker never loads code that a job names. */
export function findRefusal({ extensions = [] }: UsesExtensions): string | null {
  for (const needed of extensions) {
    const own = findLoaded(needed);
    if (own?.hash === needed.hash) continue;
    const has = own === undefined ? 'was started without it' : `has ${describeExtension(own)}`;
    return `the run needs the extension ${describeExtension(needed)}, but the worker ${has}; restart every worker with --extension and the same files`;
  }
  return null;
}
