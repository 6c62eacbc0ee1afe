import type { Inferred } from '../../../core/schema/kinds.ts';
import type { Parameters } from '../../../core/schema/parameters.ts';
import { MAX_DRIFT_PPM } from '../../base/clocks.ts';
import type { Machine } from '../../world/machine.ts';

/** How a version has fared at a node since it was taken up there, or the node was started. */
class Trial {
  jobs = 0;
  failures = 0;
  /** Of the jobs that were done. */
  us = 0;
  readTokens = 0;
  writtenTokens = 0;
  readonly fromUs: number;

  constructor(fromUs: number) {
    this.fromUs = fromUs;
  }
}

/** A version on trial, and the one that ran before. */
export interface Pair {
  readonly id: string;
  readonly previous: string;
}

/** Counts by itself what a node judges versions of models by (R7.2-1), in one of its lives. */
export class Trials {
  private readonly trials = new Map<string, Trial>();
  /** Versions that its accelerator has not loaded since they were taken up. */
  readonly unloadable = new Set<string>();

  /** An accelerator has done a job, or has not. */
  countJob(
    machine: Machine,
    number: number,
    { answer, computedUs, generatedTokens, failure = null }: Inferred,
  ): void {
    const job = machine.node.compute?.jobs.find((one) => one.isStarted && one.number === number);
    // R5.3-7: jobs that were stopped, were invalid or ran out of time do not count.
    if (job === undefined || job.version === '' || (job.stop ?? failure) !== null) return;
    const trial = this.of(job.version);
    trial.jobs++;
    if (answer === null) {
      trial.failures++;
      return;
    }
    trial.us += computedUs;
    trial.readTokens += job.want.contextTokens;
    trial.writtenTokens += generatedTokens;
  }

  /** A node takes up a version in the place of another. */
  begin(nowUs: number, id: string): void {
    this.trials.set(id, new Trial(nowUs));
    this.unloadable.delete(id);
  }

  /** Why a node may not come to that verdict on a version that it has tried, or null. */
  findFlaw(nowUs: number, machine: Machine, pair: Pair, isGood: boolean): string | null {
    if (!isGood && this.unloadable.has(pair.id)) return null;
    const { parameters } = machine.node.config;
    const [tried, before] = [this.of(pair.id), this.of(pair.previous)];
    if (isWorse(parameters, tried, before) === isGood)
      return `of which ${tried.failures} of ${tried.jobs} jobs have failed in ${tried.us} µs, and before it ${before.failures} of ${before.jobs} in ${before.us} µs`;
    const { trialUs } = parameters;
    const sinceUs = nowUs - tried.fromUs;
    const isEarly = sinceUs < trialUs - 2 - (trialUs * MAX_DRIFT_PPM) / 1_000_000;
    return isEarly && !this.isClear(machine, pair) ? `after ${tried.jobs} jobs and ${sinceUs} µs` : null;
  }

  /** Whether there have been enough jobs, or enough failures, to judge by. */
  isClear(machine: Machine, { id, previous }: Pair): boolean {
    const { parameters } = machine.node.config;
    const tried = this.of(id);
    if (tried.jobs >= parameters.trialJobs) return true;
    return tried.failures >= parameters.trialFailures && isWorse(parameters, tried, this.of(previous));
  }

  private of(id: string): Trial {
    let trial = this.trials.get(id);
    if (trial === undefined) this.trials.set(id, (trial = new Trial(-Infinity)));
    return trial;
  }
}

/** It fails more often; or, where both had enough jobs to tell, it takes longer even for the sort of tokens of which it had most more. */
function isWorse(
  { trialWorsePpm, trialSlowPpm, trialJobs }: Parameters,
  tried: Trial,
  before: Trial,
): boolean {
  if (shareOf(tried) > shareOf(before) + trialWorsePpm) return true;
  if (Math.min(tried.jobs, before.jobs) < trialJobs / 2) return false;
  const work = Math.max(
    tried.readTokens && tried.readTokens / before.readTokens,
    tried.writtenTokens && tried.writtenTokens / before.writtenTokens,
  );
  return work > 0 && tried.us * 1_000_000 > before.us * work * trialSlowPpm;
}

function shareOf({ jobs, failures }: Trial): number {
  return jobs === 0 ? 0 : Math.floor((failures * 1_000_000) / jobs);
}
