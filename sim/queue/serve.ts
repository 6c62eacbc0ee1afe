import { once } from 'node:events';
import { hostname } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import type { Piscina } from 'piscina';
import { openThreads } from '../run/threads.ts';
import { IDLE_MS, openSeedPool, runOne } from '../fuzz/pool.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import type { BatchResult } from '../study/batches.ts';
import type { QueueConnection } from './submit.ts';
import { buildIdOf } from '../study/build.ts';
import { QueueError } from './errors.ts';
import { submitterKey, refreshExpiry, nameQueue, PREFIX, sendAnswer, unpack, type Answer } from './keys.ts';
import { loadPackages, type Job, type JobData } from './packages.ts';
import { connect, explain, isDenied, isOutage } from './redis.ts';
import { nameWorker } from './workers.ts';
import { findRefusal } from './extensions.ts';
import { findEntryPoint } from '../base/entry-point.ts';

/** A run is reassigned if its worker sends no heartbeat for this long. */
const LEASE_MS = 10_000;

/** A run fails after this many workers have died during it, because the run itself may be crashing them. */
const MAX_STALLS = 5;

/** Interval at which a worker checks that a run's submitter is still alive. */
const POLL_MS = 5_000;

/** Timeout for returning runs to the queue at shutdown. */
const SHUTDOWN_MS = 3_000;

export interface ServeOptions {
  /** Number of concurrent runs. */
  readonly jobs: number;
  readonly leaseMs?: number;
}

/**
 * Executes queued runs for this build, and returns the number completed. Runs use worker threads, so the main thread
 * can renew their leases. Aborting `interrupt` returns the current runs to the queue. Throws a `QueueError`.
 */
export async function serveRuns(
  { place, tell }: QueueConnection,
  { jobs, leaseMs = LEASE_MS }: ServeOptions,
  interrupt: AbortSignal,
): Promise<number> {
  const { bullmq } = await loadPackages();
  const redis = await connect(place, { maxRetriesPerRequest: null }, tell);
  const build = buildIdOf();
  const name = nameWorker(hostname(), process.pid, jobs);
  const threads = new Threads(jobs);
  let done = 0;
  // Aborted, with the error as its reason, if the server rejects this worker permanently.
  const rejected = new AbortController();
  const stop = AbortSignal.any([interrupt, rejected.signal]);

  const work = async (job: Job, token?: string): Promise<void> => {
    const { asker, at } = job.data;
    // Skip the job if its data has expired or its submitter is gone.
    if (asker === undefined || (await redis.exists(submitterKey(asker))) === 0) return;
    const gone = new AbortController();
    const watch = setInterval(() => {
      redis.exists(submitterKey(asker)).then(
        (count: number) => count === 0 && gone.abort(),
        () => undefined,
      );
    }, POLL_MS);
    try {
      const answer = await threads.run(job.data, AbortSignal.any([stop, gone.signal]));
      if (answer.fault !== undefined) tell(`seed ${job.data.seed} failed: ${answer.fault}`);
      await sendAnswer(redis, asker, { ...answer, at, by: name });
      done += (answer.result as Partial<BatchResult> | null)?.parts?.length ?? 1;
    } catch (error) {
      if (stop.aborted) {
        await job.moveToWait(token);
        throw new bullmq.WaitingError();
      }
      if (!gone.signal.aborted) throw error;
    } finally {
      clearInterval(watch);
    }
  };

  const worker = new bullmq.Worker<JobData>(nameQueue(build), work, {
    connection: redis,
    prefix: PREFIX,
    name,
    concurrency: jobs,
    lockDuration: leaseMs,
    stalledInterval: leaseMs / 2,
    maxStalledCount: MAX_STALLS,
    removeOnComplete: { count: 0 },
    // The version check sends INFO, which restricted users may not run.
    skipVersionCheck: true,
    // If initialisation fails, a running worker retries in a loop that starves signal handlers.
    autorun: false,
  });
  let lastMessage = '';
  worker.on('error', (error: Error) => {
    const { name, message } = error;
    if (isDenied(error)) return rejected.abort(error);
    // Other errors come from reassigned runs or from outages, which are reported elsewhere.
    if (name === 'ReplyError' && !isOutage(error) && message !== lastMessage)
      tell(`Redis at ${place.name}: ${message}`);
    lastMessage = message;
  });
  worker.on('completed', () => void refreshExpiry(redis, worker).catch(() => undefined));
  const stopped = stop.aborted ? Promise.resolve() : once(stop, 'abort');
  const serve = async (): Promise<void> => {
    await worker.waitUntilReady();
    if (stop.aborted) return;
    tell(
      `waiting for runs of Watershed ${build} at ${place.name}, up to ${jobs} at a time; press Ctrl-C to stop`,
    );
    await worker.run();
  };
  serve().catch((error: unknown) => rejected.abort(error));
  await stopped;
  await Promise.race([worker.close().catch(() => undefined), delay(SHUTDOWN_MS)]);
  redis.disconnect();
  await threads.end();
  if (!interrupt.aborted)
    throw new QueueError(`Redis at ${place.name}: ${explain(rejected.signal.reason as Error)}`);
  return done;
}

/** One lazily created thread pool per job kind. */
class Threads {
  private readonly jobs: number;
  private parts: Piscina | null = null;
  private storms: Piscina | null = null;

  constructor(jobs: number) {
    this.jobs = jobs;
  }

  async run(
    { kind, seed, scenario: packed }: JobData,
    signal: AbortSignal,
  ): Promise<Omit<Answer, 'at' | 'by'>> {
    const scenarios = [unpack(packed)].flat() as ResolvedScenario[];
    const refusal = scenarios.map(findRefusal).find((reason) => reason !== null) ?? null;
    if (refusal !== null) return { digest: '', result: null, fault: refusal };
    if (kind === 'storm') {
      this.storms ??= openSeedPool(this.jobs);
      const result = await runOne(
        this.storms,
        { seed, scenario: scenarios[0] },
        this.jobs,
        undefined,
        signal,
      );
      return { digest: result.digest, result };
    }
    this.parts ??= openThreads({
      filename: fileURLToPath(findEntryPoint('sim/study/worker')),
      minThreads: 0,
      maxThreads: this.jobs,
      idleTimeout: IDLE_MS,
    });
    try {
      const result = (await this.parts.run({ scenarios }, { signal })) as BatchResult;
      return { digest: result.parts.map(({ digest }) => digest).join(), result };
    } catch (error) {
      if (signal.aborted) throw error;
      return { digest: '', result: null, fault: (error as Error).message };
    }
  }

  async end(): Promise<void> {
    await Promise.all([this.parts?.destroy(), this.storms?.destroy()]);
  }
}
