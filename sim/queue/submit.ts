import { randomUUID } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { nameBuild } from '../study/build.ts';
import { QueueFault, RunsDiffer } from './errors.ts';
import { answersKey, ASKER_MS, askerKey, finish, keepForNow, nameQueue, PREFIX, readAnswer } from './keys.ts';
import { loadPackages, type JobData, type Queue, type Redis } from './packages.ts';
import { connect, explain, isOutage, type RedisPlace } from './redis.ts';
import { seeWorkers } from './workers.ts';

/** Where workers are found, and who is told what happens there. */
export interface Exchange {
  readonly place: RedisPlace;
  readonly tell: (news: string) => void;
}

/** Runs that are wanted, each by its place. */
export interface Wanted {
  readonly count: number;
  readonly runAt: (at: number) => Pick<JobData, 'kind' | 'seed' | 'scenario'>;
  readonly onResult: (at: number, result: unknown) => void;
}

/** So often it is looked whether there are workers, and whether a run was lost. */
const LOOK_MS = 2_000;

/** Runs that are asked for at once: two for each that workers can do at once, so that none waits for the next, and others have their turn. */
const LEAST_OPEN = 8;
/** The same where the server does not tell who is connected. */
const USUALLY_OPEN = 64;

/** Digests of so many runs are remembered, to be compared if a run comes back once more. */
const MOST_DIGESTS = 10_000;

/**
 * Has runs done by workers, and gives each result once, in any order. When `shouldStop` says so, what nobody has begun is taken back, and
 * what is begun is waited for. Throws a QueueFault.
 */
export async function askWorkers(
  { place, tell }: Exchange,
  wanted: Wanted,
  shouldStop: () => boolean,
): Promise<void> {
  if (wanted.count === 0) return;
  const { bullmq } = await loadPackages();
  // No command waits for a server that is out of reach: whoever asks can be stopped at any time.
  const options = { maxRetriesPerRequest: 0, enableOfflineQueue: false, socketTimeout: 10_000 };
  const redis = await connect(place, options, tell);
  // This one waits for answers, and so can say nothing else.
  const listener = await connect(place, options, () => undefined).catch((error: unknown) => {
    redis.disconnect();
    throw error;
  });
  const build = nameBuild();
  const queue: Queue = new bullmq.Queue(nameQueue(build), {
    connection: redis,
    prefix: PREFIX,
    skipVersionCheck: true,
  });
  queue.on('error', () => undefined);
  const asking = new Asking(redis, listener, queue, build, wanted, tell);
  try {
    await asking.finish(shouldStop);
  } catch (error) {
    // The server refuses a command: it is full, or this user may not say it.
    if ((error as Error).name !== 'ReplyError') throw error;
    throw new QueueFault(`Redis at ${place.name}: ${explain(error as Error)}`);
  } finally {
    await Promise.race([asking.leave().catch(() => undefined), delay(LOOK_MS, undefined, { ref: false })]);
    listener.disconnect();
    redis.disconnect();
  }
}

class Asking {
  private readonly id = randomUUID();
  private readonly redis: Redis;
  private readonly listener: Redis;
  private readonly queue: Queue;
  private readonly build: string;
  private readonly wanted: Wanted;
  private readonly tell: (news: string) => void;
  private next = 0;
  private mostOpen = LEAST_OPEN;
  /** Runs that were asked for and have not come back. True: the queue did not know it when it was last asked. */
  private readonly open = new Map<number, boolean>();
  private readonly answered = new Map<number, { readonly digest: string; readonly by: string }>();
  private lookedMs = -Infinity;
  /** What was last said of workers that are missing. */
  private said = '';

  constructor(
    redis: Redis,
    listener: Redis,
    queue: Queue,
    build: string,
    wanted: Wanted,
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
    while (this.open.size > 0 || (!isStopping && this.next < this.wanted.count)) {
      if (!isStopping && shouldStop()) {
        isStopping = true;
        this.lookedMs = -Infinity;
      }
      let popped: [unknown, Buffer] | null = null;
      try {
        if (performance.now() - this.lookedMs > LOOK_MS) await this.look(isStopping);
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

  /** A run that was taken back may have been done just before. */
  private async takeLast(): Promise<void> {
    const pop = (): Promise<Buffer | null> =>
      this.redis.lpopBuffer(answersKey(this.id)).catch((error: Error) => {
        if (isOutage(error)) return null;
        throw error;
      });
    for (let bytes; (bytes = await pop()) !== null;) this.take(bytes);
  }

  /** Takes back what nobody does yet, and leaves nothing behind. */
  async leave(): Promise<void> {
    await this.redis.del(askerKey(this.id), answersKey(this.id));
    await this.takeBack();
    await this.queue.close();
  }

  private async look(isStopping: boolean): Promise<void> {
    await finish(this.redis.pipeline().set(askerKey(this.id), 1, 'PX', ASKER_MS));
    await keepForNow(
      this.redis,
      this.queue,
      [...this.open.keys()].map((at) => this.jobId(at)),
    );
    if (isStopping) await this.takeBack();
    else {
      await this.watchWorkers();
      await this.findLost();
    }
    this.lookedMs = performance.now();
  }

  private async takeBack(): Promise<void> {
    // What a worker does now is locked, and stays.
    for (const at of this.open.keys())
      if ((await this.queue.remove(this.jobId(at))) === 1) this.open.delete(at);
  }

  private get database(): number {
    return this.redis.options.db ?? 0;
  }

  private async watchWorkers(): Promise<void> {
    const workers = await seeWorkers(this.redis, this.build, this.database);
    this.mostOpen = workers === null ? USUALLY_OPEN : Math.max(LEAST_OPEN, 2 * workers.slots);
    const missing = await this.describeMissing(workers);
    if (missing === this.said) return;
    this.said = missing;
    this.tell(missing === '' ? 'workers are there now' : missing);
  }

  private async describeMissing(workers: Awaited<ReturnType<typeof seeWorkers>>): Promise<string> {
    const start = 'start some with `npx watershed worker --redis URL`; this waits for them';
    if (workers === null) {
      const isTaken =
        this.answered.size > 0 || this.open.size === 0 || (await this.queue.getActiveCount()) > 0;
      return isTaken ? '' : `nobody has taken a run yet; if there are no workers, ${start}`;
    }
    if (workers.count > 0) return '';
    if (workers.otherDatabases.length > 0 && workers.others.length === 0)
      return `the workers use Redis database ${workers.otherDatabases.join(', ')}, but this command uses database ${this.database}; end both URLs with the same /NUMBER. Waiting for workers in database ${this.database}.`;
    if (workers.others.length === 0) return `there are no workers yet: ${start}`;
    return `there are only workers of Watershed ${workers.others.join(', ')}, and this is ${this.build}: ${start}`;
  }

  /** Asks once more for runs that the queue does not know: the server may have lost what it had. */
  private async findLost(): Promise<void> {
    const lost: number[] = [];
    for (const [at, wasMissing] of this.open) {
      const state = await this.queue.getJobState(this.jobId(at));
      if (state === 'failed') {
        const job = await this.queue.getJob(this.jobId(at));
        const lost = job?.stalledCounter ?? 0;
        const why = lost > 0 ? `${lost} workers have gone while they did it` : job?.failedReason;
        throw new QueueFault(`seed ${this.wanted.runAt(at).seed} was given up: ${why}`);
      }
      // The first time its answer may be on the way.
      const isMissing = state === 'unknown';
      if (isMissing && wasMissing) lost.push(at);
      this.open.set(at, isMissing && !wasMissing);
    }
    await this.add(lost);
  }

  private async fill(): Promise<void> {
    const more: number[] = [];
    while (this.open.size < this.mostOpen && this.next < this.wanted.count) {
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
    await keepForNow(
      this.redis,
      this.queue,
      places.map((at) => this.jobId(at)),
    );
  }

  private jobId(at: number): string {
    return `${this.id}-${at}`;
  }

  private take(bytes: Buffer): void {
    const { at, by, digest, result, fault } = readAnswer(bytes);
    const before = this.answered.get(at);
    if (before !== undefined) {
      // A worker was thought dead, and its run was done again. A run that had to be stopped has no digest.
      if (before.digest !== '' && digest !== '' && before.digest !== digest)
        throw new RunsDiffer(
          `seed ${this.wanted.runAt(at).seed} came out in two ways: ${before.digest} at ${before.by}, ${digest} at ${by}`,
        );
      return;
    }
    this.answered.set(at, { digest, by });
    if (this.answered.size > MOST_DIGESTS) this.answered.delete(this.answered.keys().next().value!);
    this.open.delete(at);
    if (fault !== undefined) throw new QueueFault(`seed ${this.wanted.runAt(at).seed} at ${by}: ${fault}`);
    this.wanted.onResult(at, result);
  }
}
