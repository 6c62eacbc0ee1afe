import { kindOf, STORE } from '../../../../core/schema/kinds.ts';
import type { Sanction } from '../../../people/operators/sanctions.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { withinModel } from '../../fault-model/limits.ts';
import { isCounted } from '../../support/host-sets.ts';
import { Guarantee, type Sent } from '../../support/invariant.ts';
import { isHold } from '../../support/pod-policies.ts';
import { isErasedByOrder } from '../support/record-order.ts';

const POD_ERASE = kindOf('REQUEST', 36);
/** The simulated notice period, as measured by a monotonic clock that runs 0.1 % fast. */
const SHORTEST_US = 0.999 * 8_000_000;

/** Compares each erasure with what the operators really signed, and with the true time (R6.2-5). */
export class ErasureNoticeCheck extends Guarantee {
  readonly name = 'erasure-noticed';
  readonly holds = withinModel('policies');
  override readonly subject = 'pods';
  readonly promise =
    'operators erase a pod only by an order of the signing threshold that names any legal hold, under a notice that is not void and that a majority of pod hosts stored a whole period ago';
  readonly watches = { handled: [POD_ERASE], sent: [STORE] } as const;
  /** When each pod host first wrote each ledger document, by its peer number and the disk key. */
  private readonly storedUs = new Map<string, number>();
  private readonly erased = new Set<string>();

  override onHandled(): void {
    this.checked++;
  }

  override onSent(world: World, { from, body }: Sent<ErasureNoticeCheck>): void {
    const host = world.machines[from];
    if (!world.orders.hasSanctions || host.spec.podStorage === null) return;
    for (const { key, record } of body.writes) {
      if (key.startsWith('ledger/') && !this.storedUs.has(`${from} ${key}`))
        this.storedUs.set(`${from} ${key}`, world.nowUs);
      const metadata = record?.podMetadata;
      if (!metadata || !isErasedByOrder(metadata) || this.erased.has(metadata.pod)) continue;
      this.erased.add(metadata.pod);
      const errors = [...world.orders.sanctions.values()]
        .filter(({ pod, notice }) => pod.id === metadata.pod && notice !== '')
        .map((sanction) => this.findError(world, host, sanction));
      const what = `${host.spec.name} erases pod ${world.podOwners.podOf(metadata.pod)?.name}`;
      if (!errors.includes(null))
        this.violate(world, `${what} ${errors[0] ?? 'under a void notice or a forged order'}`);
    }
  }

  private findError(
    { machines, nowUs }: World,
    host: Machine,
    { pod, notice, overridesHold }: Sanction,
  ): string | null {
    const informed = machines.filter(
      ({ peer }) => nowUs - (this.storedUs.get(`${peer} ledger/${notice}`) ?? nowUs) >= SHORTEST_US,
    );
    const counted =
      host.disk.records.get('pods')?.knownHosts?.majority?.set?.disks.filter(isCounted).length ?? 0;
    if (informed.length < Math.max(1, counted / 2))
      return `although only ${informed.length} hosts have had the notice for its period`;
    return !overridesHold && pod.policies.every(isHold)
      ? 'under a legal hold that the order does not override'
      : null;
  }
}
