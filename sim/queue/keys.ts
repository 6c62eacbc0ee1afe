import { promisify } from 'node:util';
import { gunzipSync, gzip, gzipSync } from 'node:zlib';
import type { Redis } from './packages.ts';

export const PREFIX = 'watershed';

/** Expiry of keys that are no longer refreshed. */
const KEY_TTL_MS = 3_600_000;

/** Expiry of a submitter's heartbeat key. Workers then abandon its runs. */
export const SUBMITTER_TTL_MS = 60_000;

/** Each build has its own queue, named with this prefix. */
const QUEUE = 'runs-';

export function nameQueue(build: string): string {
  return `${QUEUE}${build}`;
}

/** The heartbeat key, which exists while the submitter (asker) is alive. */
export function submitterKey(asker: string): string {
  return `${PREFIX}:asker:${asker}`;
}

/** The list to which workers push a submitter's results. */
export function answersKey(asker: string): string {
  return `${PREFIX}:answers:${asker}`;
}

/** BullMQ uses the expiry of these keys as a timer. Extending `stalled-check` would disable the detection of dead workers. */
const TIMERS = ['stalled-check', 'limiter'];

/** Refreshes the expiry of a queue's keys and of the given jobs. BullMQ itself never expires them. */
export async function refreshExpiry(
  redis: Redis,
  queue: KeysOfQueue,
  jobs: readonly string[] = [],
): Promise<void> {
  const pipeline = redis.pipeline();
  for (const [name, key] of Object.entries(queue.keys))
    if (!TIMERS.includes(name)) pipeline.pexpire(key, KEY_TTL_MS);
  for (const job of jobs) pipeline.pexpire(queue.toKey(job), KEY_TTL_MS);
  await finish(pipeline);
}

interface KeysOfQueue {
  readonly keys: Readonly<Record<string, string>>;
  readonly toKey: (name: string) => string;
}

/** Executes a pipeline and throws the first error. */
export async function finish(pipeline: ReturnType<Redis['pipeline']>): Promise<void> {
  for (const [error] of (await pipeline.exec()) ?? []) if (error !== null) throw error;
}

export async function sendAnswer(redis: Redis, asker: string, answer: Answer): Promise<void> {
  const key = answersKey(asker);
  // Compress asynchronously, because tables can be large and the worker must keep renewing its leases.
  const bytes = await promisify(gzip)(JSON.stringify(answer));
  await finish(redis.pipeline().rpush(key, bytes).pexpire(key, KEY_TTL_MS));
}

export interface Answer {
  readonly at: number;
  readonly by: string;
  readonly digest: string;
  readonly result: unknown;
  readonly fault?: string;
}

export function readAnswer(bytes: Buffer): Answer {
  return JSON.parse(gunzipSync(bytes).toString()) as Answer;
}

export function pack(value: unknown): string {
  return gzipSync(JSON.stringify(value)).toString('base64');
}

export function unpack(text: string): unknown {
  return JSON.parse(gunzipSync(Buffer.from(text, 'base64')).toString());
}
