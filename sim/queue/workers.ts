import { nameQueue, PREFIX } from './keys.ts';
import type { Redis } from './packages.ts';

/** Who is connected to take runs. */
export interface Workers {
  readonly count: number;
  /** Runs that they do at once. */
  readonly slots: number;
  /** Versions for which there are workers, besides the one that was asked for. */
  readonly others: readonly string[];
  /** Other databases of the same server in which workers wait. They cannot see this database's runs. */
  readonly otherDatabases: readonly number[];
}

/** The name under which BullMQ registers a worker tells how many runs it does at once, too. */
export function nameWorker(host: string, pid: number, slots: number): string {
  return `${host.replace(/[^\w.-]/g, '-')}-${pid}-x${slots}`;
}

/** Workers by the names of their connections; null: the server does not tell. */
export async function seeWorkers(redis: Redis, build: string, database: number): Promise<Workers | null> {
  let list: string;
  try {
    list = (await redis.client('LIST')) as string;
  } catch (error) {
    // Hosts of Redis for many customers do not allow it.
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
