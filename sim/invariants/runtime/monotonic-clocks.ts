import { MAX_DRIFT_PPM } from '../../base/clocks.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { InternalCheck } from '../support/invariant.ts';

/** Tolerance for rounding. */
const SLACK_US = 2;

/** All timeouts depend on the monotonic clock, which may drift but never goes back. */
export class MonotonicClocksCheck extends InternalCheck {
  readonly name = 'monotonic-clocks';
  readonly holds = ALWAYS;
  readonly promise =
    'a monotonic clock starts at each boot, jumps only forward with the wall clock, and drifts by at most 200 ppm';
  readonly watches = { steps: true } as const;
  /** The values at each node's last step. */
  private startCounts = new Int32Array(0);
  private runningUs = new Float64Array(0);
  private worldUs = new Float64Array(0);

  override onStep(world: World, machine: Machine, monoUs: number): void {
    const { index, startCount } = machine;
    const runningUs = monoUs - machine.jumpedUs;
    if (this.startCounts.length === 0) this.prepare(world.machines.length);
    if (this.startCounts[index] === startCount) {
      this.checked++;
      const passedUs = world.nowUs - this.worldUs[index];
      const shownUs = runningUs - this.runningUs[index];
      const slackUs = SLACK_US + (passedUs * MAX_DRIFT_PPM) / 1_000_000;
      if (shownUs < 0 || Math.abs(shownUs - passedUs) > slackUs)
        this.violate(
          world,
          `the monotonic clock of ${machine.spec.name} advanced by ${shownUs} µs while ${passedUs} µs passed`,
        );
    }
    this.startCounts[index] = startCount;
    this.runningUs[index] = runningUs;
    this.worldUs[index] = world.nowUs;
  }

  private prepare(nodes: number): void {
    this.startCounts = new Int32Array(nodes).fill(-1);
    this.runningUs = new Float64Array(nodes);
    this.worldUs = new Float64Array(nodes);
  }
}
