import { settleCalm } from './generators/recovery-phase.ts';
import { Checker, type Verdict } from '../checks/checker.ts';
import { CheckerFirst } from '../checks/checker-first.ts';
import { summarize, type Summary } from '../record/summary.ts';
import { FRAME_PERIOD_US, Recorder, type Reel } from '../record/recorder.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import { MOST_LONGER_US } from '../base/run-limits.ts';
import { BothWatchers } from '../world/watcher.ts';
import { World, type Watcher } from '../world/world.ts';

export interface SimulationOptions {
  /** Stop there, µs; the verdict is then `unknown` unless something was wrong before. Default: the scenario's duration. */
  readonly untilUs?: number;
  /** Where frames and stories go; nowhere by default. */
  readonly reel?: Reel;
  /** Checks what a run takes for granted: see World. Slower, and the digest is the same. */
  readonly isChecking?: boolean;
  /** Further watchers, such as a trace. */
  readonly watchers?: readonly Watcher[];
  /** With more events than this the run throws BudgetExceeded. Default: as many as it takes. */
  readonly mostEvents?: number;
}

/** A run that can be watched, and stopped between two simulated seconds. */
export class Simulation {
  readonly world: World;
  readonly checker: Checker;
  private readonly recorder: Recorder | null;
  private readonly untilUs: number;
  /** Until then at most it goes on for what the core still owes after a storm. */
  private readonly latestUs: number;
  /** The end of the second that is being simulated, if it was left in the middle. */
  private secondUs: number | null = null;
  /** Real time spent simulating. It is only reported, and never influences the run. */
  private wallMs = 0;

  constructor(scenario: ResolvedScenario, options: SimulationOptions = {}) {
    this.untilUs = Math.min(options.untilUs ?? scenario.durationUs, scenario.durationUs);
    this.latestUs = this.untilUs + (options.untilUs === undefined ? MOST_LONGER_US : 0);
    this.recorder = options.reel === undefined ? null : new Recorder(scenario, options.reel);
    const settled = settleCalm(scenario);
    this.checker = new Checker(settled, options.isChecking === true);
    const watchers: Watcher[] = [...(options.watchers ?? [])];
    if (this.recorder !== null) watchers.push(this.recorder);
    this.world = new World(
      settled,
      watchers.length === 0
        ? this.checker
        : new CheckerFirst(
            this.checker,
            watchers.reduce((first, second) => new BothWatchers(first, second)),
          ),
      options.isChecking,
    );
    // Bound, since V8 allocates an arrow function that is assigned to a property in the old generation.
    // From there it would keep the whole world alive until the next full collection.
    if (this.recorder !== null) {
      this.world.users.onEnded = this.recorder.onEnded.bind(this.recorder, this.world);
      this.world.podOwners.onEnded = this.recorder.onPodEnded.bind(this.recorder, this.world);
    }
    this.world.mostEvents = options.mostEvents ?? Infinity;
    this.world.start();
    if (this.world.nowUs < 0) this.world.run(0);
  }

  get isDone(): boolean {
    const { nowUs } = this.world;
    return nowUs >= this.untilUs && (nowUs >= this.latestUs || !this.checker.isWaiting);
  }

  /** The next simulated second, or so many events of it: with many nodes a second may take minutes. */
  advance(mostEvents = Infinity): void {
    const startMs = performance.now();
    const { nowUs } = this.world;
    const untilUs = nowUs < this.untilUs ? this.untilUs : this.latestUs;
    const secondUs = this.secondUs ?? Math.min(nowUs + FRAME_PERIOD_US, untilUs);
    this.world.run(secondUs, mostEvents);
    this.secondUs = this.world.nextUs <= secondUs ? secondUs : null;
    if (this.secondUs === null) {
      this.checker.onTick(this.world);
      this.recorder?.takeFrame(this.world);
    }
    this.wallMs += performance.now() - startMs;
  }

  /** To be called once, when nothing more is simulated: the reel is told what is still open. */
  close(): void {
    this.recorder?.close(this.world);
  }

  verdict(): { verdict: Verdict; reasons: string[] } {
    return this.checker.verdict(this.world, this.world.nowUs >= this.world.scenario.durationUs);
  }

  /** Returns the verdict and the figures of the run so far, as `watershed run --json` reports them. */
  summary(): Summary {
    const { verdict, reasons } = this.verdict();
    return summarize(this.world, verdict, reasons, this.wallMs, this.checker);
  }
}

/** Runs a scenario to its end in one go. */
export function simulate(scenario: ResolvedScenario, options: SimulationOptions = {}): Simulation {
  const simulation = new Simulation(scenario, options);
  while (!simulation.isDone) simulation.advance();
  return simulation;
}
