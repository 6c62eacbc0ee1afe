/**
 * What speaks with Redis. Both packages are optional: the rest is checked, built and run without them. So their types are
 * imported here only, and are unknown where they are not installed.
 */
/* eslint-disable @typescript-eslint/ban-ts-comment */
// @ts-ignore
import type * as BullMQ from 'bullmq';
// @ts-ignore
import type * as IORedis from 'ioredis';
/* eslint-enable @typescript-eslint/ban-ts-comment */
import { QueueFault } from './errors.ts';

export type Job = BullMQ.Job<JobData>;
export type Queue = BullMQ.Queue<JobData>;
export type Redis = IORedis.Redis;

/** What travels to a worker. */
export interface JobData {
  /** Whoever asks, and the place of the run in what was asked for. */
  readonly asker: string;
  readonly at: number;
  /** `part`: a run of a study; `storm`: one of a campaign, under the storm of its seed. */
  readonly kind: 'part' | 'storm';
  readonly seed: number;
  /** The resolved scenario, packed. */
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
      throw new QueueFault(
        `${name} is not installed, by which runs are shared between machines: \`npm install bullmq ioredis\` brings it`,
      );
    }
  };
  return {
    bullmq: (await load('bullmq')) as typeof BullMQ,
    ioredis: (await load('ioredis')) as typeof IORedis,
  };
}
