import { nameQueue, PREFIX } from './keys.ts';
import type { Redis } from './packages.ts';

export interface Workers {
  readonly count: number;
  /** Total number of concurrent runs. */
  readonly slots: number;
  /** The other builds of Watershed that connected workers run. */
  readonly others: readonly string[];
  /** Other databases of the same server in which workers wait. They cannot see this database's runs. */
  readonly otherDatabases: readonly number[];
}

/** Returns the BullMQ worker name, which also encodes the worker's concurrency. */
export function nameWorker(host: string, pid: number, slots: number): string {
  return `${host.replace(/[^\w.-]/g, '-')}-${pid}-x${slots}`;
}

/** Finds workers by their connection names. Returns null if the server refuses to list its clients. */
export async function listWorkers(redis: Redis, build: string, database: number): Promise<Workers | null> {
  let list: string;
  try {
    list = (await redis.client('LIST')) as string;
  } catch (error) {
    // Managed Redis services often forbid CLIENT LIST.
    if ((error as Error).name === 'ReplyError') return null;
    throw error;
  }
  const workers = new Map<string, string>();
  const otherDatabases = new Set<number>();
  // CLIENT LIST covers the whole server, with one line for each connection.
  const pattern = new RegExp(` name=${PREFIX}:([\\w+/=]+):w:(\\S+)(?:.* db=(\\d+))?`, 'g');
  for (const [, queue, worker, db = database] of list.matchAll(pattern)) {
    if (Number(db) === database) workers.set(worker, Buffer.from(queue, 'base64').toString());
    else otherDatabases.add(Number(db));
  }
  const own = [...workers].filter(([, queue]) => queue === nameQueue(build)).map(([worker]) => worker);
  const others = new Set([...workers.values()].filter((queue) => queue !== nameQueue(build)));
  return {
    count: own.length,
    slots: own.reduce((sum, worker) => sum + Number(/-x(\d+)$/.exec(worker)?.[1] ?? 1), 0),
    others: [...others].map((queue) => queue.slice(nameQueue('').length)).sort(),
    otherDatabases: [...otherDatabases].sort((left, right) => left - right),
  };
}
