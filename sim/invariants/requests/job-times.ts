import type { Job } from '../support/open-work.ts';
import type { Inferred } from '../../../core/schema/device-bodies.ts';

/** A node's estimate may exceed the most pessimistic reading of its history by this factor. */
const MARGIN = 2;
/** The number of jobs kept per model. */
const HISTORY = 256;
/** The accelerator's code for a job that ran until its deadline. */
const TIMED_OUT = 2;

interface Sample {
  readonly tookUs: number;
  readonly promptTokens: number;
  readonly outputTokens: number;
  /** The number of running jobs once this one had started. */
  readonly batch: number;
}

/** The true durations of one node's jobs, which bound the delay that it may claim for a queue. */
export class JobTimes {
  private readonly running = new Map<number, { job: Job; atUs: number; batch: number }>();
  /** By model, newest first. */
  private readonly samples = new Map<string, Sample[]>();

  onStarted(n: number, job: Job, atUs: number): void {
    this.running.set(n, { job, atUs, batch: this.running.size + 1 });
  }

  onEnded(n: number, { answer, failure, generatedTokens: outputTokens }: Inferred, nowUs: number): void {
    const started = this.running.get(n);
    if (started === undefined) return;
    this.running.delete(n);
    // A job that failed or was cancelled says nothing about how long an answer takes.
    if (answer === null && failure !== TIMED_OUT) return;
    const { job, atUs, batch } = started;
    const samples = this.samples.get(job.body.model) ?? [];
    this.samples.set(job.body.model, samples);
    samples.unshift({ tookUs: nowUs - atUs, promptTokens: job.body.contextTokens, outputTokens, batch });
    if (samples.length > HISTORY) samples.pop();
  }

  /** Returns the longest plausible time until a job ends: the queue drains through all slots, and its own answer is long. */
  longestDelayUs(job: Job, queued: readonly Job[], slots: number): number {
    let workUs = 0;
    for (const model of new Set(queued.map(({ body }) => body.model)))
      workUs += this.workUs(queued.filter(({ body }) => body.model === model));
    return MARGIN * (workUs / slots + 2 * this.workUs([job]));
  }

  /**
   * Returns the total duration of some jobs of one model, or Infinity if it has never run. It uses the highest means over
   * any number of the latest jobs, which no moving average exceeds. Longer prompts and larger batches add in proportion.
   */
  private workUs(jobs: readonly Job[]): number {
    const samples = this.samples.get(jobs[0].body.model);
    if (samples === undefined) return Infinity;
    const sum = { us: 0, output: 0, prompt: 0 };
    const most = { tokenUs: 0, output: 0, batch: 0 };
    samples.forEach(({ tookUs, promptTokens, outputTokens, batch }, i) => {
      sum.us += tookUs;
      sum.output += outputTokens + 1;
      sum.prompt += promptTokens + 1;
      most.tokenUs = Math.max(most.tokenUs, sum.us / sum.output);
      most.output = Math.max(most.output, sum.output / (i + 1));
      most.batch = Math.max(most.batch, batch);
    });
    const promptTokens = jobs.reduce((total, { body }) => total + body.contextTokens, 0);
    const meanJobs = Math.max(jobs.length, (promptTokens * samples.length) / sum.prompt);
    return meanJobs * most.tokenUs * most.output * Math.max(1, this.running.size / most.batch);
  }
}
