import { TRIAL_PROMPT, type Inferred } from '../../../core/schema/kinds.ts';
import type { Parameters } from '../../../core/schema/parameters.ts';
import { MAX_DRIFT_PPM } from '../../base/clocks.ts';
import type { Machine } from '../../world/machine.ts';

/** A version's job statistics at one node since it was adopted or the node started. */
class Trial {
  jobs = 0;
  failures = 0;
  trialRuns = 0;
  /** Totals over successful jobs. */
  us = 0;
  readTokens = 0;
  writtenTokens = 0;
  readonly fromUs: number;

  constructor(fromUs: number) {
    this.fromUs = fromUs;
  }
}

export interface Pair {
  readonly id: string;
  readonly previous: string;
}

/** Recomputes the statistics on which a node bases its verdicts, for one boot (R7.2-1). */
export class Trials {
  private readonly trials = new Map<string, Trial>();
  /** Versions that have failed to load since they were adopted. */
  readonly unloadable = new Set<string>();

  countJob(
    machine: Machine,
    number: number,
    { answer, computedUs, generatedTokens, failure = null }: Inferred,
  ): void {
    const job = machine.node.compute?.jobs.find((one) => one.isStarted && one.number === number);
    if (job === undefined || job.version === '') return;
    const isTrialRun = job.want.prompt.hash === TRIAL_PROMPT.hash;
    // R5.3-7: requests that were stopped, were invalid or ran out of time do not count.
    if (!isTrialRun && (job.stop ?? failure) !== null) return;
    const trial = this.of(job.version);
    trial.jobs++;
    if (isTrialRun) trial.trialRuns++;
    if (answer === null) trial.failures++;
    if (answer === null || isTrialRun) return;
    trial.us += computedUs;
    trial.readTokens += job.want.contextTokens;
    trial.writtenTokens += generatedTokens;
  }

  begin(nowUs: number, id: string): void {
    this.trials.set(id, new Trial(nowUs));
    this.unloadable.delete(id);
  }

  /** Explains why the verdict is unjustified, or returns null. */
  findFlaw(nowUs: number, machine: Machine, pair: Pair, isGood: boolean): string | null {
    if (!isGood && this.unloadable.has(pair.id)) return null;
    const { parameters } = machine.node.config;
    const tried = this.of(pair.id);
    const before = this.of(pair.previous);
    if (isWorse(parameters, tried, before) === isGood)
      return `although ${tried.failures} of ${tried.jobs} jobs failed in ${tried.us} µs, against ${before.failures} of ${before.jobs} in ${before.us} µs before`;
    const { trialUs } = parameters;
    const sinceUs = nowUs - tried.fromUs;
    const isEarly = sinceUs < trialUs - 2 - (trialUs * MAX_DRIFT_PPM) / 1_000_000;
    return isEarly && !this.isClear(machine, pair) ? `after only ${tried.jobs} jobs and ${sinceUs} µs` : null;
  }

  /** Returns true if there have been enough jobs or failures for a verdict. */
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

/**
 * Returns true if the new version fails more often or, given enough jobs, is slower. To allow for different job sizes,
 * times are scaled by the larger of the input and output token ratios, which favours the new version.
 */
function isWorse(
  { trialWorsePpm, trialSlowPpm, trialJobs }: Parameters,
  tried: Trial,
  before: Trial,
): boolean {
  if (shareOf(tried) > shareOf(before) + trialWorsePpm) return true;
  if (shareOf(tried) === 1_000_000) return true;
  if (Math.min(tried.jobs - tried.trialRuns, before.jobs - before.trialRuns) < trialJobs / 2) return false;
  const work = Math.max(
    tried.readTokens && tried.readTokens / before.readTokens,
    tried.writtenTokens && tried.writtenTokens / before.writtenTokens,
  );
  return work > 0 && tried.us * 1_000_000 > before.us * work * trialSlowPpm;
}

function shareOf({ jobs, failures }: Trial): number {
  return jobs === 0 ? 0 : Math.floor((failures * 1_000_000) / jobs);
}
