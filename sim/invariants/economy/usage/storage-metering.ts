import type { UsageRecord } from '../../../../core/economy/ledger/documents.ts';
import type { Usage } from '../../../../core/economy/usage/state.ts';
import type { Envelope } from '../../../../core/kernel/envelope.ts';
import { NOTE_POD_GONE, SIGN } from '../../../../core/schema/kinds.ts';
import { WALL_EPOCH_US } from '../../../base/clocks.ts';
import type { Account } from '../../../people/economy/billing.ts';
import type { OwnedPod } from '../../../people/pods/owned-pod.ts';
import type { Treasurer } from '../../../people/economy/treasurer.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { hadNodeFault, hadAdversary } from '../../support/exemptions.ts';
import { healthyForUs, isHonest, lastFaultUs, ownPeerOf } from '../../support/node-conditions.ts';
import { REPAIR_US } from '../../support/disk-losses.ts';
import { WhiteBoxGuarantee } from '../../support/invariant.ts';
import { KnownAccounts, usesAt } from '../support/accounts.ts';
import { PerBoot } from '../../support/per-boot.ts';
import { HOUR_US } from '../../support/constants.ts';

/** Time for gateways to receive the pod hosts' end-of-day usage records. */
const REPLICATION_US = 10_000_000;
/** A change at least this long before midnight falls on the same day on every correct clock. */
const SURELY_US = 2_000_000;
/** Time for a host to meter its pods after the day ends. */
const COUNTED_US = 100_000;
const MIB = 1_048_576;

/** The size of a pod across its replicas. */
interface Size {
  bytes: number;
  /** All replicas have had this size since this time. */
  sinceUs: number;
  /** The largest size that any replica has had. */
  mostBytes: number;
}

const inOrder = (left: string, right: string): number => (left < right ? -1 : 1);

/** A host's expected and actual usage records for the end of one day. */
class DayEnd {
  day = -1;
  /** MiB-hours of each billable pod at the last tick. Null if the host was faulty or has since dropped a replica. */
  due: string | null = null;
  counted: UsageRecord[] = [];
}

/** Checks storage usage against replica sizes, in scenarios that set the length of the billing day (R2-1, R2-7). */
export class StorageMeteringCheck extends WhiteBoxGuarantee {
  readonly name = 'storage-counted';
  override readonly subject = 'pods';
  readonly promise =
    'billable pod storage is metered completely, once per day and once per pod rather than per replica';
  readonly watches = { sent: [SIGN], notes: [NOTE_POD_GONE], ticks: true } as const;
  private readonly dayEnds = new PerBoot(() => new DayEnd());
  private readonly accounts = new KnownAccounts();
  private readonly sizes = new Map<OwnedPod, Size>();
  /** The last day checked, by cluster. */
  private readonly judged = new Map<number, number>();

  override onSent(world: World, { from, n }: Envelope): void {
    const machine = world.machines[from];
    if (machine.node.pods === null) return;
    const use = (machine.node.features['usage'] as Usage | null)?.signing.get(n)?.use;
    if (use === undefined || use.mibHours === null) return;
    this.dayEnds.of(machine).counted.push(use);
    // A pod may be written and deleted between two ticks, with the end of a day in between.
    for (const pod of podsOf(world, machine.cluster)) this.measure(world, machine.cluster, pod);
  }

  /** A replica may be dropped and restored between two ticks. */
  override onNoted({ machines }: World, { from }: Envelope): void {
    this.dayEnds.of(machines[from]).due = null;
  }

  /** Every host meters its own replicas, because any other host may be down. */
  private checkHost(world: World, machine: Machine): void {
    const { billingDayUs } = world.scenario.parameters;
    const { spec, node } = machine;
    const dayEnd = this.dayEnds.of(machine);
    const day = Math.floor(world.stepper.clockOf(machine).wallUs / billingDayUs);
    const isOff = hadNodeFault(world, spec.name, ['clock']);
    const isAble = isHonest(machine) && healthyForUs(world, machine) > 0 && !isOff;
    const all = podsOf(world, machine.cluster).flatMap(({ id, owner }) => {
      const { copy = null, law } = node.pods?.entries.get(id) ?? {};
      const bytes = copy?.versions.reduce((sum, { content }) => sum + content.sizeBytes, 0) ?? 0;
      const price = this.accounts.termsOf(world, machine, owner)?.tariff.storageMicros ?? null;
      return bytes === 0 || price === null || law!.deletion !== null || law!.policy === null
        ? []
        : `${ownPeerOf(world, machine, owner)}: ${Math.ceil((bytes / MIB) * (billingDayUs / HOUR_US))}`;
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
    [dayEnd.day, dayEnd.due] = [day, due];
  }

  override onTick(world: World): void {
    const { billingDayUs } = world.scenario.parameters;
    if (billingDayUs === 0) return;
    for (const treasurer of world.treasurers.list) {
      const { cluster } = treasurer;
      const { economy } = world.scenario.clusters[cluster];
      if (economy!.tariffs.every(({ storageMicros }) => storageMicros === undefined)) continue;
      for (const pod of podsOf(world, cluster)) this.measure(world, cluster, pod);
      for (const machine of world.own)
        if (machine.cluster === cluster && machine.spec.podStorage !== null) this.checkHost(world, machine);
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
    const copies = machines.flatMap((machine) => {
      const copy = machine.cluster === cluster ? machine.node.pods?.entries.get(pod.id)?.copy : null;
      return copy === null || copy === undefined
        ? []
        : [copy.versions.reduce((sum, { content }) => sum + content.sizeBytes, 0)];
    });
    const [least, most] = copies.length === 0 ? [0, 0] : [Math.min(...copies), Math.max(...copies)];
    const size = this.sizes.get(pod) ?? { bytes: 0, sinceUs: nowUs, mostBytes: 0 };
    this.sizes.set(pod, size);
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
    const hoursOf = (bytes: number): number => Math.ceil((bytes / MIB) * (billingDayUs / HOUR_US));
    const sizes = pods.map((pod) => this.sizes.get(pod)!);
    const most = sizes.reduce((all, { mostBytes }) => all + hoursOf(mostBytes), 0);
    const who = world.identities.names[payer.user];
    this.checked++;
    if (sum > most || counted.size > pods.length)
      this.violate(
        world,
        `${who} is charged ${sum} MiB-hours for a day, but their pods used at most ${most}`,
      );
    const endUs = (day + 1) * billingDayUs - WALL_EPOCH_US;
    const isQuiet =
      endUs - lastFaultUs(world) >= REPAIR_US &&
      sizes.every(({ sinceUs }) => sinceUs < endUs - SURELY_US) &&
      members.every(
        (one) => Math.abs(world.stepper.clockOf(one).wallUs - WALL_EPOCH_US - world.nowUs) < SURELY_US,
      ) &&
      members.every((one) => one.diskLostUs < 0 && healthyForUs(world, one) >= REPAIR_US) &&
      members.every(
        (one) => (this.accounts.termsOf(world, one, payer.user)?.tariff.storageMicros ?? null) !== null,
      );
    if (!isQuiet || subscriptions.at(-1)!.untilWallUs <= WALL_EPOCH_US + endUs) return;
    const due = sizes.reduce((all, { bytes }) => all + hoursOf(bytes), 0);
    if (sum !== due)
      this.violate(world, `${who} is metered ${sum} MiB-hours for a day, but their pods used ${due}`);
  }
}

function podsOf({ podOwners }: World, cluster: number): OwnedPod[] {
  return podOwners.pods.filter(({ owner }) => podOwners.clusterOf(owner) === cluster);
}

function usesOf(world: World, cluster: number, user: number, day: number): UsageRecord[] {
  const { billingDayUs } = world.scenario.parameters;
  return world.machines.flatMap((machine) => {
    if (machine.cluster !== cluster) return [];
    return [...usesAt(machine.node, ownPeerOf(world, machine, user)).values()].filter(
      ({ wallUs, mibHours }) => mibHours !== null && Math.floor(wallUs / billingDayUs) === day,
    );
  });
}
