/** Orders the explorer's runs and keeps their results: first the chosen settings, then the range of one slider. */
import { least } from 'd3-array';
import {
  settingsOf,
  type ExploredRun,
  type PairedRuns,
  type Plan,
  type Positions,
  type RunOutline,
  type Scan,
} from '../../explorer/plan.ts';
import type { Job, Reply } from './messages.ts';

/** The runs of one setting, in the order of the seeds. */
interface Series<Run> {
  readonly positions: Job['positions'];
  readonly runs: Run[];
  error?: string;
}

export class Runner {
  /** Called after each run. */
  onProgress: (part: 'choice' | 'range') => void = () => undefined;
  private readonly worker: Worker;
  private readonly plan: Plan;
  private readonly isEdited: boolean;
  private readonly baseline: Series<ExploredRun> = { positions: null, runs: [] };
  private chosen = this.baseline;
  private scanned = 0;
  private range: Series<RunOutline>[] = [];
  private running: Series<RunOutline> | undefined;
  private jobId = 0;

  /** `isEdited` means that the scenario differs from the baseline even before a slider moves. */
  constructor(worker: Worker, plan: Plan, isEdited: boolean) {
    this.worker = worker;
    this.plan = plan;
    this.isEdited = isEdited;
    worker.onmessage = ({ data }: MessageEvent<Reply<ExploredRun>>) => this.receive(data);
  }

  /** `scanned` is the index of the control whose range is simulated. Runs that still apply are kept. */
  choose(positions: Positions, scanned: number): void {
    const { controls } = this.plan;
    const seriesAt = <Run>(wanted: Positions, kept?: Series<Run>): Series<Run> =>
      kept?.positions?.join() === wanted.join() ? kept : { positions: wanted, runs: [] };
    const isChanged = this.isEdited || settingsOf(controls, positions).length > 0;
    this.chosen = isChanged ? seriesAt(positions, this.chosen) : this.baseline;
    this.scanned = scanned;
    this.range =
      controls[scanned]?.values.map((_, at) => seriesAt(positions.with(scanned, at), this.range[at])) ?? [];
    this.startNext();
  }

  /** The reason why the chosen settings cannot be run. */
  get error(): string | undefined {
    return this.chosen.error ?? this.baseline.error;
  }

  get paired(): PairedRuns {
    const baseline = this.baseline.runs.slice(0, this.chosen.runs.length);
    return {
      baseline,
      chosen: this.chosen === this.baseline ? baseline : this.chosen.runs.slice(0, baseline.length),
    };
  }

  /** The number of seeds that every valid position of the scanned slider has completed. */
  get scannedSeeds(): number {
    return this.findOpen(this.range)?.runs.length ?? this.plan.seeds.length;
  }

  get scan(): Scan {
    const { range, scannedSeeds } = this;
    return {
      control: this.plan.controls[this.scanned],
      runs: range.map(({ runs }) => runs.slice(0, scannedSeeds)),
      errors: new Map(range.flatMap(({ error }, at) => (error === undefined ? [] : [[at, error] as const]))),
    };
  }

  /** Returns the unfinished series with the fewest runs. */
  private findOpen(all: readonly Series<RunOutline>[]): Series<RunOutline> | undefined {
    const open = all.filter(({ runs, error }) => error === undefined && runs.length < this.plan.seeds.length);
    return least(open, ({ runs }) => runs.length);
  }

  private startNext(): void {
    const next = this.findOpen([this.baseline, this.chosen]) ?? this.findOpen(this.range);
    if (next === this.running) return;
    this.running = next;
    const id = ++this.jobId;
    if (next !== undefined)
      this.worker.postMessage({
        id,
        positions: next.positions,
        seed: this.plan.seeds[next.runs.length],
      } satisfies Job);
  }

  private receive(reply: Reply<ExploredRun>): void {
    if (reply.id !== this.jobId) return;
    const series = this.running!;
    const isOfRange = this.range.includes(series);
    if ('error' in reply) series.error = reply.error;
    else {
      const { measurements, events, warnings, typedWarnings = [], reasons } = reply.result;
      series.runs.push(isOfRange ? { measurements, events, warnings, typedWarnings, reasons } : reply.result);
    }
    this.running = undefined;
    this.onProgress(isOfRange ? 'range' : 'choice');
    this.startNext();
  }
}
