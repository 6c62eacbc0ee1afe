import type { UsageRecord } from '../../../../core/economy/ledger/documents.ts';
import { STORE } from '../../../../core/schema/kinds.ts';
import { WALL_EPOCH_US } from '../../../base/clocks.ts';
import type { Account } from '../../../people/economy/billing.ts';
import type { OwnedPod } from '../../../people/pods/owned-pod.ts';
import type { Treasurer } from '../../../people/economy/treasurer.ts';
import type { World } from '../../../world/world.ts';
import { hadAdversary, hasLostData } from '../../fault-model/history.ts';
import { onceSettled, REPAIR_US } from '../../fault-model/limits.ts';
import { quietForUs } from '../../fault-model/settled.ts';
import { Guarantee, type Sent } from '../../support/invariant.ts';
import { KnownAccounts, usesOnDisk } from '../support/accounts.ts';
import { HOUR_US } from '../../support/constants.ts';
import type { PodCopy } from '../../../../core/schema/pod-records.ts';
import { copyOn, sizeOf } from '../../support/stored-data.ts';

/** Time for gateways to receive the pod hosts' end-of-day usage records. */
const REPLICATION_US = 10_000_000;
/** A change at least this long before midnight falls on the same day on every correct clock. */
const SURELY_US = 2_000_000;
const MIB = 1_048_576;

/** The size of a pod across its replicas. */
interface Size {
  bytes: number;
  /** All replicas have had this size since this time. */
  sinceUs: number;
  /** The largest size that any replica has had. */
  mostBytes: number;
}

/** Checks storage usage against replica sizes, in scenarios that set the length of the billing day (R2-1, R2-7). */
export class StorageMeteringCheck extends Guarantee {
  readonly name = 'storage-counted';
  readonly holds = onceSettled();
  override readonly subject = 'pods';
  readonly promise =
    'billable pod storage is metered completely, once per day and once per pod rather than per replica';
  readonly watches = { sent: [STORE], ticks: true } as const;
  private readonly accounts = new KnownAccounts();
  private readonly sizes = new Map<OwnedPod, Size>();
  /** The last day checked, by cluster. */
  private readonly judged = new Map<number, number>();

  /** A pod may be written and deleted between two ticks, with the end of a day in between. */
  override onSent(world: World, { body }: Sent<StorageMeteringCheck>): void {
    for (const { record } of body.writes) {
      const pod = record?.pod && world.podOwners.podOf(record.pod.pod);
      if (!pod) continue;
      const size = this.sizeOf(pod, world.nowUs);
      size.mostBytes = Math.max(size.mostBytes, bytesIn(record.pod!.copy));
    }
  }

  private sizeOf(pod: OwnedPod, sinceUs: number): Size {
    if (!this.sizes.has(pod)) this.sizes.set(pod, { bytes: 0, sinceUs, mostBytes: 0 });
    return this.sizes.get(pod)!;
  }

  override onTick(world: World): void {
    const { billingDayUs } = world.scenario.parameters;
    if (billingDayUs === 0) return;
    for (const treasurer of world.treasurers.list) {
      const { cluster } = treasurer;
      if (!hasStoragePrice(world, cluster)) continue;
      for (const pod of podsOf(world, cluster)) this.measure(world, cluster, pod);
      const day = Math.floor((WALL_EPOCH_US + world.nowUs - REPLICATION_US) / billingDayUs) - 1;
      if (day === (this.judged.get(cluster) ?? day)) {
        this.judged.set(cluster, day);
        continue;
      }
      this.judged.set(cluster, day);
      for (const account of treasurer.billing.accounts) this.check(world, treasurer, account, day);
    }
  }

  private measure({ machines, nowUs }: World, cluster: number, pod: OwnedPod): void {
    const copies = machines
      .flatMap((one) => (one.cluster === cluster && copyOn(one, pod.id)) || [])
      .map(bytesIn);
    const [least, most] = copies.length === 0 ? [0, 0] : [Math.min(...copies), Math.max(...copies)];
    const size = this.sizeOf(pod, nowUs);
    if (least !== most || most !== size.bytes) size.sinceUs = nowUs;
    size.bytes = most;
    size.mostBytes = Math.max(size.mostBytes, most);
  }

  private check(world: World, { cluster }: Treasurer, { payer, subscriptions }: Account, day: number): void {
    const { billingDayUs } = world.scenario.parameters;
    const pods = podsOf(world, cluster).filter(({ owner }) => owner === payer.user);
    const members = world.machines.filter((one) => one.cluster === cluster);
    if (
      pods.length === 0 ||
      hadAdversary(world, (one) => members.includes(one) && one.spec.podStorage !== null)
    )
      return;
    const counted = new Map<string, number>();
    for (const { id, mibHours } of usesOf(world, cluster, payer.user, day))
      counted.set(id, Math.min(mibHours!, counted.get(id) ?? Infinity));
    const sum = [...counted.values()].reduce((all, one) => all + one, 0);
    const sizes = pods.map((pod) => this.sizes.get(pod)!);
    const most = sizes.reduce((all, { mostBytes }) => all + mibHoursOf(world, mostBytes), 0);
    const who = world.identities.names[payer.user];
    this.checked++;
    if (sum > most || counted.size > pods.length)
      this.violate(
        world,
        `${who} is charged ${sum} MiB-hours for a day, but their pods used at most ${most}`,
      );
    const endUs = (day + 1) * billingDayUs - WALL_EPOCH_US;
    const isQuiet =
      quietForUs(world, members) >= world.nowUs - endUs + REPAIR_US &&
      sizes.every(({ sinceUs }) => sinceUs < endUs - SURELY_US) &&
      members.every(
        (one) => Math.abs(world.stepper.clockOf(one).wallUs - WALL_EPOCH_US - world.nowUs) < SURELY_US,
      ) &&
      !members.some((one) => hasLostData(one)) &&
      members.every(
        (one) => (this.accounts.termsOf(world, one, payer.user)?.tariff.storageMicros ?? null) !== null,
      );
    if (!isQuiet || subscriptions.some(({ untilWallUs }) => untilWallUs <= WALL_EPOCH_US + world.nowUs))
      return;
    const due = sizes.reduce((all, { bytes }) => all + mibHoursOf(world, bytes), 0);
    if (sum !== due)
      this.violate(world, `${who} is metered ${sum} MiB-hours for a day, but their pods used ${due}`);
  }
}

function hasStoragePrice({ scenario }: World, cluster: number): boolean {
  return (
    scenario.clusters[cluster].economy?.tariffs.some(({ storageMicros }) => storageMicros !== undefined) ===
    true
  );
}

function bytesIn({ versions }: PodCopy): number {
  return versions.reduce((sum, version) => sum + sizeOf(version), 0);
}

function mibHoursOf({ scenario }: World, bytes: number): number {
  return Math.ceil((bytes / MIB) * (scenario.parameters.billingDayUs / HOUR_US));
}

function podsOf({ podOwners }: World, cluster: number): OwnedPod[] {
  return podOwners.pods.filter(({ owner }) => podOwners.clusterOf(owner) === cluster);
}

function usesOf(world: World, cluster: number, user: number, day: number): UsageRecord[] {
  const { billingDayUs } = world.scenario.parameters;
  return world.machines.flatMap((machine) => {
    if (machine.cluster !== cluster) return [];
    return usesOnDisk(world, machine, user).filter(
      ({ wallUs, mibHours }) => mibHours !== null && Math.floor(wallUs / billingDayUs) === day,
    );
  });
}
