/** Loads the optional Redis packages. Their types are imported only here, so that everything else compiles without them. */
/* eslint-disable @typescript-eslint/ban-ts-comment */
// @ts-ignore
import type * as BullMQ from 'bullmq';
// @ts-ignore
import type * as IORedis from 'ioredis';
/* eslint-enable @typescript-eslint/ban-ts-comment */
import { QueueError } from './errors.ts';

export type Job = BullMQ.Job<JobData>;
export type Queue = BullMQ.Queue<JobData>;
export type Redis = IORedis.Redis;

export interface JobData {
  /** The submitter's id. `at` is the job's index among the submitter's jobs. */
  readonly asker: string;
  readonly at: number;
  /** `part` is a batch of runs of a study. `storm` is a fuzzing run with the fault schedule of its seed. */
  readonly kind: 'part' | 'storm';
  /** For a batch, the seed of its first run. */
  readonly seed: number;
  /** The resolved scenario, or the list of a batch's scenarios, encoded by `pack`. */
  readonly scenario: string;
}

interface Packages {
  readonly bullmq: typeof BullMQ;
  readonly ioredis: typeof IORedis;
}

export async function loadPackages(): Promise<Packages> {
  const load = async (name: string): Promise<unknown> => {
    try {
      return await import(name);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ERR_MODULE_NOT_FOUND') throw error;
      throw new QueueError(
        `distributed runs need ${name}, which is not installed; run \`npm install bullmq ioredis\``,
      );
    }
  };
  return {
    bullmq: (await load('bullmq')) as typeof BullMQ,
    ioredis: (await load('ioredis')) as typeof IORedis,
  };
}
