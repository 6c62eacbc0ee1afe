import { ANSWER } from '../../../../core/schema/kinds.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { mayHaveLost } from '../../fault-model/bridges.ts';
import { ALWAYS, NEWS_US } from '../../fault-model/limits.ts';
import { InternalCheck } from '../../support/invariant.ts';
import { hadByzantineBridge } from './agreed-prices.ts';
import { tradesOf } from './crossings.ts';

/** Checks that a crash cannot lose the entry of a delivered answer (R2-9). */
export class CrossingRecordsCheck extends InternalCheck {
  readonly name = 'crossings-entered';
  readonly holds = ALWAYS;
  readonly promise =
    'a bridge passes on another cluster’s priced answer only once its entry is on the disk of a bridge';
  readonly watches = { sent: [ANSWER] } as const;

  override onSent(world: World): void {
    for (const trade of tradesOf(world)) {
      const crossing = trade.delivered.at(-1);
      if (crossing?.delivery?.event !== world.events || hadByzantineBridge(world, trade.between)) continue;
      const { by } = crossing.delivery;
      const hasEntry = (bridge: Machine): boolean =>
        trade.disks.hasDebt(bridge, crossing) || mayHaveLost(bridge, world.nowUs - NEWS_US);
      this.checked++;
      if (![by, ...trade.bridges].some(hasEntry))
        this.violate(world, `${by.spec.name} passes on a priced answer whose entry is on no disk`);
    }
  }
}
