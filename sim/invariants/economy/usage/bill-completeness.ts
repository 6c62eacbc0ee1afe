import type { BillReading } from '../../../people/economy/bill-readers.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { ALWAYS, NEWS_US } from '../../fault-model/limits.ts';
import { quietForUs } from '../../fault-model/settled.ts';
import { hasSignedDeparture } from '../../support/node-conditions.ts';
import { Guarantee } from '../../support/invariant.ts';
import { isMemberOnDisk } from '../../support/written-membership.ts';
import { isStoredIn } from '../support/stored-uses.ts';

/** The documented 20 seconds, and an allowance for clock drift. */
const WELL_BEFORE_US = 25_000_000;

/** Compares each list of receipts that a gateway does not mark with the receipts that the subscriber holds (R2-12). */
export class BillCompletenessCheck extends Guarantee {
  readonly name = 'bills-complete';
  readonly holds = ALWAYS;
  readonly promise =
    'unless a gateway marks a bill as possibly incomplete, it lists every answer that the user got more than 25 seconds earlier';
  readonly watches = { ticks: true } as const;

  override onTick(world: World): void {
    for (const reading of world.billReaders.finished.splice(0))
      if (!reading.isMarked && reading.gateway.adversary === null) this.check(world, reading);
  }

  private check(world: World, { user, gateway, askedUs, missing }: BillReading): void {
    // A gateway that has signed its departure counts again only once its return is known.
    const mayBeBack = (one: Machine): boolean =>
      one !== gateway &&
      one.cluster === gateway.cluster &&
      one.spec.types.includes('gateway') &&
      hasSignedDeparture(world, one) &&
      isMemberOnDisk(world, one) &&
      quietForUs(world, [gateway, one]) < NEWS_US;
    if (world.machines.some(mayBeBack)) return;
    this.checked++;
    const omitted = [...missing].filter(
      ([id, atUs]) => atUs < askedUs - WELL_BEFORE_US && isStoredIn(world, gateway.cluster, id),
    );
    if (omitted.length === 0) return;
    const who = world.identities.names[user];
    this.violate(
      world,
      `${gateway.spec.name} omits ${omitted.length} receipts from the bill of ${who}, and does not mark it`,
    );
  }
}
