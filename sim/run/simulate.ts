import { planRecoveryPhase } from '../generators/base/recovery-phase.ts';
import { findBeyondModel } from '../checks/beyond-model.ts';
import { Checker, type Verdict } from '../checks/checker.ts';
import { CheckerFirst } from '../checks/checker-first.ts';
import { withChecks, type Checks } from '../checks/suspensions.ts';
import { judgeRun, listRunWarnings } from '../record/run-warnings.ts';
import { summarize, type Summary } from '../record/summary.ts';
import { FRAME_PERIOD_US, Recorder, type Reel } from '../record/recorder.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';
import { MAX_OVERRUN_US } from '../base/run-limits.ts';
import { WatcherPair } from '../world/watcher.ts';
import { World, type Watcher } from '../world/world.ts';
import { upgradeScenario } from '../../migrations/results/scenarios.ts';
import type { UserRequest } from '../people/users/user-request.ts';
import { needsHistory, needsRequestList, releasableUntilUs, RELEASE_PERIOD_US } from './retention.ts';
import { withFastMode } from '../base/fast-mode.ts';

export interface SimulationOptions {
  /**
   * Simulated time at which to stop. Default: the scenario's duration. An earlier stop gives the verdict `unknown`,
   * unless a violation came first.
   */
  readonly untilUs?: number;
  /** Receives dashboard frames and request traces. By default nothing is recorded. */
  readonly reel?: Reel;
  /** Enables the simulator's own consistency checks (see `World`). The run is slower and has the same digest. */
  readonly isChecking?: boolean;
  /** `guarantees` skips the internal checks. The run is faster and has the same digest and metrics. Default: `all`. */
  readonly checks?: Checks;
  /** Runs in fast mode, as `--fast` does. It excludes `checks: 'all'`. Default: the scenario's `isFast`. */
  readonly fast?: boolean;
  /** Additional watchers, such as a trace. */
  readonly watchers?: readonly Watcher[];
  /** The run throws `BudgetExceeded` after this many events. Default: no limit. */
  readonly mostEvents?: number;
  /**
   * With `false`, finished requests are released after a few simulated minutes, so memory stays constant. The summary is
   * the same, but reading `world.users.requests` may throw. Default: `true`.
   */
  readonly keepsRequests?: boolean;
}

/** A run that can be observed and advanced one simulated second at a time. */
export class Simulation {
  readonly world: World;
  readonly checker: Checker;
  /** @internal Receives the requests that the run releases, in sending order. */
  onReleased: ((requests: readonly UserRequest[]) => void) | null = null;
  private readonly isReleasing: boolean;
  private readonly recorder: Recorder | null;
  private readonly untilUs: number;
  /** The latest time to which the run is extended while the checker waits for recovery. */
  private readonly latestUs: number;
  /** The end of the current simulated second, if `advance` stopped in the middle of it. */
  private secondUs: number | null = null;
  /** Real time spent simulating. It is only reported, and never influences the run. */
  private wallMs = 0;

  constructor(scenario: ResolvedScenario, options: SimulationOptions = {}) {
    scenario = upgradeScenario(scenario);
    if (options.fast !== undefined) scenario = withFastMode(scenario, options.fast);
    if (scenario.isFast === true && options.checks === 'all')
      throw new RangeError("fast mode skips most checks; omit checks: 'all', or set fast: false");
    this.untilUs = Math.min(options.untilUs ?? scenario.durationUs, scenario.durationUs);
    this.latestUs = this.untilUs + (options.untilUs === undefined ? MAX_OVERRUN_US : 0);
    this.recorder = options.reel === undefined ? null : new Recorder(scenario, options.reel);
    const settled = planRecoveryPhase(
      options.checks === undefined ? scenario : withChecks(scenario, options.checks),
    );
    this.checker = new Checker(settled, options.isChecking === true);
    const watchers: Watcher[] = [...(options.watchers ?? [])];
    if (this.recorder !== null) watchers.push(this.recorder);
    this.world = new World(
      settled,
      watchers.length === 0
        ? this.checker
        : new CheckerFirst(
            this.checker,
            watchers.reduce((first, second) => new WatcherPair(first, second)),
          ),
      options.isChecking,
    );
    // Use `bind`, because V8 allocates an arrow function that is assigned to a property in the old generation. From
    // there it would keep the whole world alive until the next full garbage collection.
    if (this.recorder !== null) {
      this.world.users.onEnded = this.recorder.onEnded.bind(this.recorder, this.world);
      this.world.podOwners.onEnded = this.recorder.onPodEnded.bind(this.recorder, this.world);
    }
    this.isReleasing =
      options.keepsRequests === false && options.isChecking !== true && !needsHistory(settled);
    if (this.isReleasing && !needsRequestList(settled)) this.world.users.log.all = null;
    if (options.keepsRequests === false && !needsRequestList(settled)) this.world.client.exchanges = null;
    this.world.mostEvents = options.mostEvents ?? Infinity;
    this.world.start();
    if (this.world.nowUs < 0) this.world.run(0);
  }

  get isDone(): boolean {
    const { nowUs } = this.world;
    return nowUs >= this.untilUs && (nowUs >= this.latestUs || !this.checker.isWaiting);
  }

  /** Simulates the next second, or at most `mostEvents` events of it. With many nodes, a second can take minutes. */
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
      if (this.isReleasing && secondUs % RELEASE_PERIOD_US === 0) this.release();
    }
    this.wallMs += performance.now() - startMs;
  }

  private release(): void {
    const requests = this.world.users.log.release(releasableUntilUs(this.world));
    if (requests.length > 0) this.checker.onReleased(this.world);
    this.onReleased?.(requests);
  }

  /** Records the requests that are still open. Call it once, after the last `advance`. */
  close(): void {
    this.recorder?.close(this.world);
  }

  /** Returns the verdict of the run so far. Invalid figures, or a loss beyond the fault model, turn `pass` into `unknown`. */
  verdict(): { verdict: Verdict; reasons: string[] } {
    const warnings = listRunWarnings(this.world, findBeyondModel(this.world, this.checker.invariants));
    return judgeRun(this.verdictOfChecks(), warnings);
  }

  /** @internal Returns the verdict of the checks alone, for the search for failures. Here `unknown` always means a stopped run. */
  verdictOfChecks(): { verdict: Verdict; reasons: string[] } {
    return this.checker.verdict(this.world, this.world.nowUs >= this.world.scenario.durationUs);
  }

  /** Returns the verdict and the figures of the run so far, as `watershed run --json` reports them. */
  summary(): Summary {
    const { verdict, reasons } = this.verdictOfChecks();
    return summarize(this.world, verdict, reasons, this.wallMs, this.checker);
  }
}

/** Runs a scenario to its end. */
export function simulate(scenario: ResolvedScenario, options: SimulationOptions = {}): Simulation {
  const simulation = new Simulation(scenario, options);
  while (!simulation.isDone) simulation.advance();
  return simulation;
}
