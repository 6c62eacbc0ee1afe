import type { Envelope } from '../../../../core/kernel/envelope.ts';
import { CROSS, REFUSED } from '../../../../core/schema/kinds.ts';
import { codeOf } from '../../../../core/wording/reason.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { linkedForUs } from '../../fault-model/bridges.ts';
import { NEWS_US, onceSettled, RECOVERY_US } from '../../fault-model/limits.ts';
import { Guarantee, type Sent } from '../../support/invariant.ts';
import { hadByzantineBridge } from './agreed-prices.ts';
import { tradesBetween, tradesOf } from './crossings.ts';

/** A bridge may refuse requests once it holds this many batches of one cluster. */
const MAX_BATCHES = 2_048;

/** Checks the price that a request to another cluster names, and the refusals that settlement causes (R2-9). */
export class NamedPricesCheck extends Guarantee {
  readonly name = 'prices-agreed';
  readonly holds = onceSettled();
  readonly promise =
    'a request to another cluster names a price that both have signed, and soon the latest; without faults, a price change refuses no request, and neither does an account that has room';
  readonly watches = { sent: [CROSS, REFUSED] } as const;

  override onSent(world: World, envelope: Sent<NamedPricesCheck>): void {
    const from = world.machines[envelope.from];
    const to = world.machines[envelope.to];
    if (tradesOf(world).length === 0 || from === undefined || to === undefined) return;
    const between = [from.spec.cluster, to.spec.cluster];
    const trades = tradesBetween(world, between[0], between[1]);
    if (trades.length === 0 || hadByzantineBridge(world, between)) return;
    // A Byzantine caller may name any price, and must then be refused.
    if ((envelope.kind === CROSS ? from : to).adversary !== null) return;
    if (envelope.kind === CROSS) return this.checkPrice(world, from, to, envelope);

    const code = codeOf(envelope.body.detail);
    if (code === 'rejected-price' && linkedForUs(world, from, to) > NEWS_US)
      this.violate(world, `${from.spec.name} refuses a request of ${to.spec.name} because of its price`);
    // A full disk keeps batches in memory, but each has at least one entry.
    if (code === 'rejected-unsettled' && trades.every(({ crossings }) => crossings.size < MAX_BATCHES))
      this.violateAlways(world, `${from.spec.name} refuses a request although the account has room`);
  }

  private checkPrice(world: World, from: Machine, to: Machine, { body }: Envelope<typeof CROSS>): void {
    const { peerings, nowUs } = world;
    const server = to.spec.cluster;
    const versions = peerings.signed.filter(
      ({ between, signedUs }) =>
        signedUs <= nowUs && between.includes(server) && between.includes(from.spec.cluster),
    );
    const last = versions.findLastIndex(({ between, price }) => {
      const micros = price?.micros[between.indexOf(server)] ?? 0;
      return (
        micros === (body.price?.micros ?? 0) && (micros === 0 || price?.currency === body.price?.currency)
      );
    });
    const replacedUs = versions[last + 1]?.signedUs ?? Infinity;
    this.checked++;
    if (last < 0) this.violateAlways(world, `${from.spec.name} names a price that ${server} has not agreed`);
    // With boards, an order takes effect only when enough operators have visited and signed it.
    else if (
      world.boards === null &&
      Math.min(nowUs - replacedUs, linkedForUs(world, from, to)) > RECOVERY_US
    )
      this.violate(world, `${from.spec.name} names a price that has long been replaced`);
  }
}
