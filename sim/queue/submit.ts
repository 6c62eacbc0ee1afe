/** Distributed runs. A submitter queues jobs in Redis (BullMQ), and workers (`serve.ts`) push the results to its list. */
import { randomUUID } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { buildIdOf } from '../study/build.ts';
import { QueueError, RunsDiffer } from './errors.ts';
import {
  answersKey,
  SUBMITTER_TTL_MS,
  submitterKey,
  finish,
  refreshExpiry,
  nameQueue,
  PREFIX,
  readAnswer,
} from './keys.ts';
import { loadPackages, type JobData, type Queue, type Redis } from './packages.ts';
import { connect, explain, isOutage, type RedisAddress } from './redis.ts';
import { listWorkers } from './workers.ts';

export interface QueueConnection {
  readonly place: RedisAddress;
  readonly tell: (news: string) => void;
}

export interface JobList {
  /** Returns true if there is a job with this index. Indexes are asked for in ascending order. */
  readonly has: (at: number) => boolean;
  /** Names a job in messages, e.g. `seed 7`. */
  readonly nameOf: (at: number) => string;
  readonly runAt: (at: number) => Pick<JobData, 'kind' | 'seed' | 'scenario'>;
  readonly onResult: (at: number, result: unknown) => void;
}

/** Interval for checking on workers and lost runs. */
const POLL_MS = 2_000;

/** Minimum limit on runs in flight. The usual limit, two runs per worker slot, leaves room for other clients' jobs. */
const MIN_IN_FLIGHT = 8;
/** Limit on runs in flight if the server does not list its clients. */
const DEFAULT_IN_FLIGHT = 64;

/** Number of digests kept for comparison, in case a run is executed twice. */
const MAX_DIGESTS = 10_000;

/**
 * Executes runs on workers and reports each result once, in any order. When `shouldStop` returns true, it cancels the
 * waiting runs and waits for the started ones. Throws a `QueueError`.
 */
export async function submitRuns(
  { place, tell }: QueueConnection,
  wanted: JobList,
  shouldStop: () => boolean,
): Promise<void> {
  if (!wanted.has(0)) return;
  const { bullmq } = await loadPackages();
  // Fail commands immediately during an outage, so that the user can always interrupt.
  const options = { maxRetriesPerRequest: 0, enableOfflineQueue: false, socketTimeout: 10_000 };
  const redis = await connect(place, options, tell);
  // A second connection, because waiting for results blocks it.
  const listener = await connect(place, options, () => undefined).catch((error: unknown) => {
    redis.disconnect();
    throw error;
  });
  const build = buildIdOf();
  const queue: Queue = new bullmq.Queue(nameQueue(build), {
    connection: redis,
    prefix: PREFIX,
    skipVersionCheck: true,
  });
  queue.on('error', () => undefined);
  const asking = new Submission(redis, listener, queue, build, wanted, tell);
  try {
    await asking.finish(shouldStop);
  } catch (error) {
    // A `ReplyError` means that the server rejected a command, e.g. because it is full or the user lacks permission.
    if ((error as Error).name !== 'ReplyError') throw error;
    throw new QueueError(`Redis at ${place.name}: ${explain(error as Error)}`);
  } finally {
    await Promise.race([asking.leave().catch(() => undefined), delay(POLL_MS, undefined, { ref: false })]);
    listener.disconnect();
    redis.disconnect();
  }
}

class Submission {
  private readonly id = randomUUID();
  private readonly redis: Redis;
  private readonly listener: Redis;
  private readonly queue: Queue;
  private readonly build: string;
  private readonly wanted: JobList;
  private readonly tell: (news: string) => void;
  private next = 0;
  private mostOpen = MIN_IN_FLIGHT;
  /** Runs in flight. The value is true if the job was missing from the queue at the last poll. */
  private readonly open = new Map<number, boolean>();
  private readonly answered = new Map<number, { readonly digest: string; readonly by: string }>();
  private lookedMs = -Infinity;
  private lastMessage = '';

  constructor(
    redis: Redis,
    listener: Redis,
    queue: Queue,
    build: string,
    wanted: JobList,
    tell: (news: string) => void,
  ) {
    this.redis = redis;
    this.listener = listener;
    this.queue = queue;
    this.build = build;
    this.wanted = wanted;
    this.tell = tell;
  }

  async finish(shouldStop: () => boolean): Promise<void> {
    let isStopping = false;
    while (this.open.size > 0 || (!isStopping && this.wanted.has(this.next))) {
      if (!isStopping && shouldStop()) {
        isStopping = true;
        this.lookedMs = -Infinity;
      }
      let popped: [unknown, Buffer] | null = null;
      try {
        if (performance.now() - this.lookedMs > POLL_MS) await this.look(isStopping);
        if (!isStopping) await this.fill();
        if (this.open.size > 0) popped = await this.listener.blpopBuffer(answersKey(this.id), 1);
      } catch (error) {
        if (!isOutage(error as Error)) throw error;
        if (isStopping) return;
        await delay(500);
      }
      // Outside the `try`: a failure to store the result must not be mistaken for an outage.
      if (popped !== null) this.take(popped[1]);
    }
    if (isStopping) await this.takeLast();
  }

  /** Collects the results of runs that finished just before they were cancelled. */
  private async takeLast(): Promise<void> {
    const pop = (): Promise<Buffer | null> =>
      this.redis.lpopBuffer(answersKey(this.id)).catch((error: Error) => {
        if (isOutage(error)) return null;
        throw error;
      });
    for (let bytes; (bytes = await pop()) !== null;) this.take(bytes);
  }

  /** Cancels the waiting runs and deletes this submitter's keys. */
  async leave(): Promise<void> {
    await this.redis.del(submitterKey(this.id), answersKey(this.id));
    await this.cancelWaiting();
    await this.queue.close();
  }

  private async look(isStopping: boolean): Promise<void> {
    await finish(this.redis.pipeline().set(submitterKey(this.id), 1, 'PX', SUBMITTER_TTL_MS));
    await refreshExpiry(
      this.redis,
      this.queue,
      [...this.open.keys()].map((at) => this.jobId(at)),
    );
    if (isStopping) await this.cancelWaiting();
    else {
      await this.watchWorkers();
      await this.findLost();
    }
    this.lookedMs = performance.now();
  }

  private async cancelWaiting(): Promise<void> {
    // A job that a worker is running is locked, so `remove` leaves it.
    for (const at of this.open.keys())
      if ((await this.queue.remove(this.jobId(at))) === 1) this.open.delete(at);
  }

  private get database(): number {
    return this.redis.options.db ?? 0;
  }

  private async watchWorkers(): Promise<void> {
    const workers = await listWorkers(this.redis, this.build, this.database);
    this.mostOpen = workers === null ? DEFAULT_IN_FLIGHT : Math.max(MIN_IN_FLIGHT, 2 * workers.slots);
    const missing = await this.describeMissing(workers);
    if (missing === this.lastMessage) return;
    this.lastMessage = missing;
    this.tell(missing === '' ? 'workers have connected' : missing);
  }

  private async describeMissing(workers: Awaited<ReturnType<typeof listWorkers>>): Promise<string> {
    const start = 'start workers with `npx watershed worker --redis URL`. Waiting for them.';
    if (workers === null) {
      const isTaken =
        this.answered.size > 0 || this.open.size === 0 || (await this.queue.getActiveCount()) > 0;
      return isTaken ? '' : `no run has started yet; if there are no workers, ${start}`;
    }
    if (workers.count > 0) return '';
    if (workers.otherDatabases.length > 0 && workers.others.length === 0)
      return `the workers use Redis database ${workers.otherDatabases.join(', ')}, but this command uses database ${this.database}; end both URLs with the same /NUMBER. Waiting for workers in database ${this.database}.`;
    if (workers.others.length === 0) return `no workers are connected; ${start}`;
    return `the workers run Watershed ${workers.others.join(', ')}, but this command runs ${this.build}; ${start}`;
  }

  /** Resubmits the runs that are missing from the queue, because the server may have lost data. */
  private async findLost(): Promise<void> {
    const lost: number[] = [];
    for (const [at, wasMissing] of this.open) {
      const state = await this.queue.getJobState(this.jobId(at));
      if (state === 'failed') {
        const job = await this.queue.getJob(this.jobId(at));
        const lost = job?.stalledCounter ?? 0;
        const why = lost > 0 ? `${lost} workers were lost while running it` : job?.failedReason;
        throw new QueueError(`${this.wanted.nameOf(at)} was abandoned: ${why}`);
      }
      // Wait for a second miss, because the result may be in transit.
      const isMissing = state === 'unknown';
      if (isMissing && wasMissing) lost.push(at);
      this.open.set(at, isMissing && !wasMissing);
    }
    await this.add(lost);
  }

  private async fill(): Promise<void> {
    const more: number[] = [];
    while (this.open.size < this.mostOpen && this.wanted.has(this.next)) {
      this.open.set(this.next, false);
      more.push(this.next++);
    }
    await this.add(more);
  }

  private async add(places: readonly number[]): Promise<void> {
    if (places.length === 0) return;
    await this.queue.addBulk(
      places.map((at) => ({
        name: 'run',
        data: { asker: this.id, at, ...this.wanted.runAt(at) },
        opts: { jobId: this.jobId(at), removeOnComplete: true },
      })),
    );
    await refreshExpiry(
      this.redis,
      this.queue,
      places.map((at) => this.jobId(at)),
    );
  }

  private jobId(at: number): string {
    return `${this.id}-${at}`;
  }

  private take(bytes: Buffer): void {
    const { at, by, digest, result, fault: error } = readAnswer(bytes);
    const before = this.answered.get(at);
    if (before !== undefined) {
      // The run was repeated after its worker was presumed dead. An aborted run has no digest.
      if (before.digest !== '' && digest !== '' && before.digest !== digest)
        throw new RunsDiffer(
          `${this.wanted.nameOf(at)} gave different digests: ${before.digest} on ${before.by}, ${digest} on ${by}`,
        );
      return;
    }
    this.answered.set(at, { digest, by });
    if (this.answered.size > MAX_DIGESTS) this.answered.delete(this.answered.keys().next().value!);
    this.open.delete(at);
    if (error !== undefined) throw new QueueError(`${this.wanted.nameOf(at)} failed on ${by}: ${error}`);
    this.wanted.onResult(at, result);
  }
}
