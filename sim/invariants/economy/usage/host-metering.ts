import type { UsageRecord } from '../../../../core/economy/ledger/documents.ts';
import type { Envelope } from '../../../../core/kernel/envelope.ts';
import { NOTE_POD_GONE, SIGN, type NOTED } from '../../../../core/schema/kinds.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { onceSettled } from '../../fault-model/limits.ts';
import { healthyForUs } from '../../fault-model/settled.ts';
import { isHonest, ownPeerOf } from '../../support/node-conditions.ts';
import { InternalCheck } from '../../support/invariant.ts';
import { KnownAccounts } from '../support/accounts.ts';
import { PerBoot } from '../../support/per-boot.ts';
import { bytesIn, hasStoragePrice, mibHoursOf, podsOf } from './storage-metering.ts';
import { mayHoldWrongDates } from '../../fault-model/clock-jumps.ts';

/** Time for a host to meter its pods after the day ends. */
const COUNTED_US = 100_000;

const inOrder = (left: string, right: string): number => (left < right ? -1 : 1);

/** A host's expected and actual usage records for the end of one day. */
class DayEnd {
  day = -1;
  /** MiB-hours of each billable pod at the last tick. Null if the host was faulty or has since dropped a replica. */
  due: string | null = null;
  counted: UsageRecord[] = [];
}

/** Every host meters its own replicas, because any other host may be down (R2-7). */
export class HostMeteringCheck extends InternalCheck {
  readonly name = 'replicas-metered';
  readonly holds = onceSettled();
  override readonly subject = 'pods';
  readonly promise =
    'every healthy pod host signs a usage record for each billable replica at the end of each day';
  readonly watches = { sent: [SIGN], notes: [NOTE_POD_GONE], ticks: true } as const;
  private readonly dayEnds = new PerBoot(() => new DayEnd());
  private readonly accounts = new KnownAccounts();

  override onSent(world: World, { from, n }: Envelope): void {
    const machine = world.machines[from];
    if (machine.node.pods === null) return;
    const use = machine.node.features.usage?.signing.get(n)?.use;
    if (use === undefined || use.mibHours === null) return;
    this.dayEnds.of(machine).counted.push(use);
  }

  /** A replica may be dropped and restored between two ticks. */
  override onNoted({ machines }: World, { from }: Envelope<typeof NOTED>): void {
    this.dayEnds.of(machines[from]).due = null;
  }

  override onTick(world: World): void {
    if (world.scenario.parameters.billingDayUs === 0) return;
    for (const machine of world.own)
      if (machine.spec.podStorage !== null && hasStoragePrice(world, machine.cluster))
        this.checkHost(world, machine);
  }

  private checkHost(world: World, machine: Machine): void {
    const { billingDayUs } = world.scenario.parameters;
    const { spec, node } = machine;
    const dayEnd = this.dayEnds.of(machine);
    const day = Math.floor(world.stepper.clockOf(machine).wallUs / billingDayUs);
    const isOff = mayHoldWrongDates(world, machine);
    const isAble = isHonest(machine) && healthyForUs(world, machine) > 0 && !isOff;
    const all = podsOf(world, machine.cluster).flatMap(({ id, owner }) => {
      const { copy = null, law: metadata } = node.pods?.entries.get(id) ?? {};
      const bytes = copy === null ? 0 : bytesIn(copy);
      const price = this.accounts.termsOf(world, machine, owner)?.tariff.storageMicros ?? null;
      return bytes === 0 || price === null || metadata!.deletion !== null || metadata!.policy === null
        ? []
        : `${ownPeerOf(world, machine, owner)}: ${mibHoursOf(world, bytes)}`;
    });
    const due = isAble ? all.sort(inOrder).join(', ') : null;
    // The day has only just ended, so the host may not have metered yet.
    if (day > dayEnd.day && world.stepper.clockOf(machine).wallUs % billingDayUs < COUNTED_US) return;
    if (day === dayEnd.day + 1 && due !== null && due === dayEnd.due) {
      const uses = dayEnd.counted.filter(({ wallUs }) => Math.floor(wallUs / billingDayUs) === dayEnd.day);
      const counted = uses.map(({ subscriber, mibHours }) => `${subscriber}: ${mibHours}`).sort(inOrder);
      this.checked++;
      if (counted.join(', ') !== due)
        this.violate(
          world,
          `${spec.name} meters ${uses.length} pods at the end of a day, which does not match the ${all.length} that it stores`,
        );
    }
    if (day !== dayEnd.day) dayEnd.counted = [];
    dayEnd.day = day;
    dayEnd.due = due;
  }
}
