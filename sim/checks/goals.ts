import { FIND_UNMET } from './unmet.ts';
import type { ResolvedGoal } from '../scenario/expect/resolved-expectations.ts';
import type { World } from '../world/world.ts';
import { faultPhaseOf } from '../invariants/fault-model/history.ts';

/** Checks that each goal is reached within its time limit after the last fault starts or ends. */
export class GoalWatch {
  private readonly goals: readonly ResolvedGoal[];
  /** The time since which each goal has held continuously, or null if it does not hold. */
  private readonly reachedUs: (number | null)[];
  private quietUs = 0;
  private faultPhase = '';

  constructor(goals: readonly ResolvedGoal[]) {
    this.goals = goals;
    this.reachedUs = goals.map(() => null);
  }

  onTick(world: World): void {
    if (this.goals.length === 0) return;
    const faultPhase = faultPhaseOf(world);
    if (faultPhase !== this.faultPhase) {
      this.faultPhase = faultPhase;
      this.quietUs = world.nowUs;
      this.reachedUs.fill(null);
    }
    this.goals.forEach(({ goal }, i) => {
      if (FIND_UNMET[goal](world, world.machines).length > 0) this.reachedUs[i] = null;
      else this.reachedUs[i] ??= world.nowUs;
    });
  }

  late(world: World): string[] {
    return this.goals.flatMap(({ goal, withinUs }, i) => {
      const reachedUs = this.reachedUs[i];
      if (reachedUs !== null && reachedUs - this.quietUs <= withinUs) return [];
      if (reachedUs !== null)
        return [
          `${goal}: reached ${reachedUs - this.quietUs} µs after the last fault change, but the limit is ${withinUs} µs`,
        ];
      return FIND_UNMET[goal](world, world.machines).map((what) => `${goal}: ${what}`);
    });
  }
}
