import { countMissing } from '../../base/tally.ts';
import type { World } from '../../world/world.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { InternalCheck } from '../support/invariant.ts';

/** Interval between checks. Each check scans all messages in flight. */
const PERIOD_US = 10_000_000;

/** Checks the simulated network itself: it counts every message that it drops. */
export class MessageConservationCheck extends InternalCheck {
  readonly name = 'messages-conserved';
  readonly holds = ALWAYS;
  readonly promise =
    'every message that was sent or duplicated has been handled, has been dropped or is still in flight';
  readonly watches = { ticks: true } as const;
  private nextUs = 0;

  override onTick(world: World): void {
    if (world.nowUs < this.nextUs) return;
    this.nextUs = world.nowUs + PERIOD_US;
    this.checked++;
    const missing = countMissing(world.tally, world.census());
    if (missing !== 0) this.violate(world, `${missing} envelopes are missing from the counts`);
  }
}
