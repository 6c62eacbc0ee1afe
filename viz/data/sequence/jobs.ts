/** Builds sequence charts in the background, from trace.jsonl or from a rerun, and answers polls about them. */
import type { EnvelopeLine } from '../../../sim/record/tracer.ts';
import { parseLine, readLines } from '../line-file.ts';
import { pathOf } from '../run-files.ts';
import type { RunView } from '../run-view.ts';
import { SequenceCollector } from './collector.ts';
import type { Sequence, SequenceAnswer, SequencePlan } from './sequence.ts';
import { planSequence } from './subjects.ts';

/** Builds a chart. It reports the share that is done, and rejects with a message for the user. */
type Builder = (
  plan: SequencePlan,
  onProgress: (share: number) => void,
  signal: AbortSignal,
) => Promise<Sequence>;

interface Job {
  answer: SequenceAnswer;
  /** Resolves when the job has ended. */
  done: Promise<void>;
  readonly stop: AbortController;
  idle?: ReturnType<typeof setTimeout>;
}

const TRACE = 'trace.jsonl';
const MAX_KEPT = 32;
const MAX_WORKING = 2;
/** A job is stopped when no page has asked for it during this time. */
const IDLE_MS = 4_000;
/** How long a poll waits for the job to end. */
const WAIT_MS = 300;
const NO_TRACE =
  'This copy of the run has no trace of its messages, and it cannot be rerun here. Open the run’s folder with “watershed view”, or record the run with “watershed run --trace” and open or export it again.';

const jobsOfRuns = new WeakMap<RunView, SequenceJobs>();

export function sequencesOf(run: RunView): SequenceJobs {
  if (!jobsOfRuns.has(run)) jobsOfRuns.set(run, new SequenceJobs(run));
  return jobsOfRuns.get(run)!;
}

class SequenceJobs {
  /** Only a server can rerun a scenario, so it sets this. */
  rerun: Builder | null = null;
  private readonly run: RunView;
  private readonly jobs = new Map<string, Job>();

  constructor(run: RunView) {
    this.run = run;
  }

  /** @throws ViewError if the run has no such subject */
  async poll(of: string): Promise<SequenceAnswer> {
    if (this.run.header.source === 'live')
      return { state: 'unavailable', reason: 'Live nodes do not record their messages for the dashboard.' };
    const from = this.run.files.has(TRACE) ? 'trace' : 'rerun';
    if (!this.jobs.has(of)) {
      const plan = await planSequence(this.run, of);
      const build: Builder | null = from === 'trace' ? (...args) => readTrace(this.run, ...args) : this.rerun;
      if (build === null) return { state: 'unavailable', reason: NO_TRACE };
      const working = [...this.jobs.values()].filter(({ answer }) => answer.state === 'working');
      if (working.length >= MAX_WORKING) await pause(working[0]);
      // Another poll may have started the same job in the meantime.
      else if (!this.jobs.has(of)) this.start(of, plan, build, from);
    }
    const job = this.jobs.get(of);
    if (job?.answer.state !== 'working') return job?.answer ?? { state: 'working', from, share: 0 };
    clearTimeout(job.idle);
    job.idle = setTimeout(() => this.forget(of), IDLE_MS);
    await pause(job);
    return job.answer;
  }

  close(): void {
    for (const of of this.jobs.keys()) this.forget(of);
  }

  private start(of: string, plan: SequencePlan, build: Builder, from: 'trace' | 'rerun'): void {
    const job: Job = {
      answer: { state: 'working', from, share: 0 },
      done: Promise.resolve(),
      stop: new AbortController(),
    };
    const onProgress = (share: number): void => void (job.answer = { state: 'working', from, share });
    job.done = build(plan, onProgress, job.stop.signal)
      .then(
        (sequence) => void (job.answer = { state: 'ready', sequence }),
        (error: Error) => void (job.answer = { state: 'unavailable', reason: error.message }),
      )
      .then(() => clearTimeout(job.idle));
    this.jobs.set(of, job);
    if (this.jobs.size > MAX_KEPT) this.forget(this.jobs.keys().next().value!);
  }

  private forget(of: string): void {
    const job = this.jobs.get(of);
    clearTimeout(job?.idle);
    job?.stop.abort();
    this.jobs.delete(of);
  }
}

function pause({ done }: Job): Promise<unknown> {
  return Promise.race([done, new Promise((resolve) => setTimeout(resolve, WAIT_MS))]);
}

const TIME = /"timeUs":(-?\d+)/;
/** Reading pauses after this many lines, because a file in memory would otherwise block the page. */
const LINES_PER_TURN = 20_000;

async function readTrace(
  { files }: RunView,
  ...[plan, onProgress, signal]: Parameters<Builder>
): Promise<Sequence> {
  const collector = new SequenceCollector(plan);
  let hasTopics = true;
  for await (const line of readLines(files, TRACE)) {
    const timeUs = Number(TIME.exec(line.text)?.[1] ?? plan.fromUs);
    if (timeUs > plan.untilUs) break;
    if (line.number % LINES_PER_TURN === 0) {
      onProgress(Math.max(0, timeUs) / plan.untilUs);
      await new Promise((resolve) => setTimeout(resolve));
      signal.throwIfAborted();
    }
    const parsed =
      timeUs < plan.fromUs ? null : (parseLine(pathOf(files, TRACE), line) as EnvelopeLine | null);
    if (parsed === null) continue;
    hasTopics &&= parsed.topics !== undefined;
    collector.take(parsed);
  }
  const sequence = collector.finish();
  const note =
    'An older version wrote this trace, so messages may be missing. Run the scenario again for the whole chart.';
  return hasTopics ? sequence : { ...sequence, notes: [...sequence.notes, note] };
}
