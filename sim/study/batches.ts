import type { ResolvedScenario } from '../scenario/resolved.ts';
import type { StoredRun } from './stored-run.ts';

/** A list of scenarios, such as an array. Other implementations may resolve each scenario on demand. */
export interface ScenarioList {
  readonly length: number;
  at(i: number): ResolvedScenario | undefined;
}

/** Runs each scenario once, in any order. When `shouldStop` returns true, it finishes the runs in progress and returns. */
export type RunExecutor = (
  scenarios: ScenarioList,
  onPart: (i: number, part: StoredRun) => void,
  shouldStop: () => boolean,
  /** A local folder for the rows of long runs. Without it, they stay in memory. */
  spoolFolder?: string,
) => Promise<void>;

export interface Batch {
  /** The index of the first scenario. */
  readonly first: number;
  readonly size: number;
}

export interface BatchTask {
  readonly scenarios: readonly ResolvedScenario[];
  readonly spoolPath?: string | null;
  /** Shared memory, in which the thread stores the simulated share of its current run. */
  readonly share?: Float32Array;
}

export interface BatchResult {
  readonly parts: readonly StoredRun[];
  readonly tookMs: number;
}

/** The intended duration of a batch. It is long compared with a message, and short enough for Ctrl-C to feel immediate. */
const BATCH_MS = 100;
const MAX_BATCH = 200;

/** Groups consecutive runs into one task for a thread or worker, if the runs so far were short. */
export class Batches {
  private readonly scenarios: ScenarioList;
  private next = 0;
  private size = 1;

  constructor(scenarios: ScenarioList) {
    this.scenarios = scenarios;
  }

  /** Returns null if every run has been handed out. */
  take(): Batch | null {
    const first = this.next;
    const size = Math.min(this.size, this.scenarios.length - this.next);
    this.next += size;
    return size === 0 ? null : { first, size };
  }

  scenariosOf({ first, size }: Batch): ResolvedScenario[] {
    return Array.from({ length: size }, (_, i) => this.scenarios.at(first + i)!);
  }

  /** Reports the runs of a finished batch, and adapts the size of later batches. */
  finish(
    { first }: Batch,
    { parts, tookMs }: BatchResult,
    onPart: (i: number, part: StoredRun) => void,
  ): void {
    const fitting = Math.floor((BATCH_MS * parts.length) / tookMs);
    this.size = Math.max(1, Math.min(fitting, 2 * this.size, MAX_BATCH));
    for (const [i, part] of parts.entries()) onPart(first + i, part);
  }
}
