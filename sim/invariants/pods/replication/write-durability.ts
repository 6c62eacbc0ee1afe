import { POD_DELETE, STORE, type Store } from '../../../../core/schema/kinds.ts';
import type { Machine } from '../../../world/machine.ts';
import type { OwnedPod, PodRequest } from '../../../people/pods/owned-pod.ts';
import type { World } from '../../../world/world.ts';
import { hasUnnoticedLoss } from '../../fault-model/history.ts';
import { withinModel, REPAIR_US } from '../../fault-model/limits.ts';
import { isHandingOver } from '../../fault-model/pod-hosts.ts';
import { parameterRangesOf } from '../../support/node-conditions.ts';
import { Guarantee, OK, type Handled, type Sent } from '../../support/invariant.ts';
import { countCopies, isRefused, writesSinceSafe } from '../support/replica-counts.ts';
import { isErasedByOrder } from '../support/record-order.ts';
import { isHold, nameOf, homeOf, endOf } from '../../support/pod-policies.ts';
import { isErasedEarly } from '../support/retention-period.ts';
import { isMemberOnDisk } from '../../support/written-membership.ts';
import { copyOn, podHostsOf, policiesOn, canRead } from '../../support/stored-data.ts';
import { mayBeExpired } from '../../fault-model/replicas.ts';

const COPY = 'pod/';

/**
 * Checks durability (R6.1-6). A write on two disks survives the loss of one and is then replicated again.
 */
export class WriteDurabilityCheck extends Guarantee {
  readonly name = 'writes-survive';
  readonly holds = withinModel('pods');
  override readonly subject = 'pods';
  readonly promise =
    'a write acknowledged as safe stays on a disk, with its key, until the owner overwrites or deletes it, and replicas on a lost disk are soon replaced';
  readonly watches = { handled: [POD_DELETE], sent: [STORE], ticks: true } as const;
  /** The hosts on which each safe write, or one that may replace it, was last seen replicated, and when. */
  private readonly replicas = new Map<PodRequest, { readonly hosts: readonly Machine[]; atUs: number }>();
  /** The pod hosts that are cluster members, and have not been demoted below the level that a replica needs. */
  private hosts: readonly Machine[] = [];
  private hostsSinceUs = 0;
  /** Pods already reported as under-replicated. */
  private readonly short = new Set<OwnedPod>();
  /** Pods that a host was asked to delete while it knew of no legal hold. The deletion overrides holds known to other hosts. */
  private readonly unguarded = new Set<OwnedPod>();

  override onHandled(
    { machines, podOwners }: World,
    { from, to, body }: Handled<WriteDurabilityCheck>,
  ): void {
    const host = machines[to];
    const pod = podOwners.findPod(body.deletion);
    if (from >= machines.length || host.spec.podStorage === null || pod === undefined) return;
    const { policy = null, deletion = null } = host.disk.isRotten(`pod-law/${pod.id}`)
      ? {}
      : (policiesOn(host, pod.id) ?? {});
    // The host may know of policies that it has not stored yet.
    const known = pod.policies.slice((policy?.terms.version ?? 1) - 1);
    if (deletion === null && (policy === null || !known.every(isHold))) this.unguarded.add(pod);
  }

  override onSent(world: World, { from, body }: Sent<WriteDurabilityCheck>): void {
    const machine = world.machines[from];
    if (machine === undefined || machine.adversary !== null || machine.spec.podStorage === null) return;
    const { writes } = body;
    for (const { key, record } of writes)
      if (key.startsWith(COPY) && (record?.pod ?? null) === null && !machine.disk.isRotten(key)) {
        this.checkErasure(world, machine, key.slice(COPY.length), writes);
        this.forgetSurplus(world, machine, key.slice(COPY.length));
      }
  }

  /** Stops counting on a replica that is dropped while two others remain. A fault may take those before the next tick. */
  private forgetSurplus(world: World, dropping: Machine, id: string): void {
    for (const write of world.podOwners.podOf(id)?.requests ?? []) {
      if (!this.replicas.has(write)) continue;
      const recent = writesSinceSafe(write.pod);
      const writes = recent[0] === write ? recent : [write];
      const hosts = world.machines.filter((host) => host !== dropping && hasReplica(world, host, writes));
      if (hosts.length > 1) this.replicas.set(write, { hosts, atUs: world.nowUs });
    }
  }

  /** Checks that a host does not erase a replica as expired while a later policy extends its retention. */
  private checkErasure(world: World, machine: Machine, id: string, writes: Store['writes']): void {
    const pod = world.podOwners.podOf(id);
    if (pod === undefined || copyOn(machine, id) === null) return;
    const written = writes.find(({ key }) => key === `pod-law/${id}`)?.record?.podMetadata;
    const { policy = null, deletion = null } = written ?? policiesOn(machine, id) ?? {};
    if (deletion !== null || policy === null || world.stepper.clockOf(machine).wallUs < endOf(policy)) return;
    if (hasUnnoticedLoss(world, podHostsOf(world, machine.cluster))) return;
    this.checked++;
    if (isErasedEarly(world, machine, pod, policy))
      this.violateAlways(
        world,
        `${nameOf(pod)}: ${machine.spec.name} erases it although a later policy extends its retention`,
      );
  }

  override onTick(world: World): void {
    if (world.podOwners.pods.length === 0) return;

    this.noteHosts(world);
    for (const pod of world.podOwners.pods) {
      // `checkErasure` covers erasure under an outdated policy.
      if (mayBeExpired(world, pod)) continue;
      // `erasure-noticed` checks that an erasure by operators may override the hold.
      const isDeleted =
        (this.unguarded.has(pod) || world.orders.hasSanctions) &&
        world.machines.some((host) => {
          const metadata = policiesOn(host, pod.id);
          return metadata?.deletion && (this.unguarded.has(pod) || isErasedByOrder(metadata));
        });
      const held = isDeleted ? [] : heldWrites(pod);
      for (const write of held) this.checkStored(world, [write], 'is under legal hold');
      const writes = writesSinceSafe(pod);
      if (writes.length === 0 || pod.deletedUs < Infinity) continue;
      if (held.includes(writes[0]) || this.checkStored(world, writes, 'was acknowledged'))
        this.checkCopies(world, pod, writes);
    }
  }

  /** Tracks changes in the set of hosts, after which replica counts need time to recover. */
  private noteHosts(world: World): void {
    const { machines, nowUs } = world;
    const hosts = machines.filter(
      (machine) =>
        machine.spec.podStorage !== null && isMemberOnDisk(world, machine) && !isHandingOver(world, machine),
    );
    const isSame = hosts.length === this.hosts.length && hosts.every((host, i) => host === this.hosts[i]);
    if (!isSame) this.hostsSinceUs = nowUs;
    this.hosts = hosts;
  }

  /** Returns true if a disk has one of the writes, and otherwise reports the loss of the first. */
  private checkStored(world: World, writes: readonly PodRequest[], promise: string): boolean {
    this.checked++;
    const [write] = writes;
    const { pod, askedUs, content } = write;
    const seen = this.replicas.get(write);
    const hasIt = (host: Machine): boolean => hasReplica(world, host, writes);
    if (seen?.hosts.every(hasIt)) seen.atUs = world.nowUs;
    else {
      const hosts = world.machines.filter(hasIt);
      if (hosts.length > 1) this.replicas.set(write, { hosts, atUs: world.nowUs });
    }
    if (writes.some((one) => canRead(world, world.machines, one))) return true;
    this.replicas.delete(write);
    const what = `${nameOf(pod)}: ${content!.hash} ${promise}, but no disk has it any more`;
    if (seen?.hosts.some((host) => world.faultModel.hasSpared(host, pod, seen.atUs)))
      this.violateAlways(world, what);
    else this.violateFor({ by: homeOf(world, pod), atUs: askedUs }, world, what);
    return false;
  }

  /** Checks the replica count once there has been time for repair. */
  private checkCopies(world: World, pod: OwnedPod, writes: readonly PodRequest[]): void {
    const changedUs = Math.max(
      ...writes.map(({ code, endedUs }) => (code < 0 ? world.nowUs : endedUs)),
      this.hostsSinceUs,
      ...pod.policies.map(({ askedUs }) => askedUs),
    );
    if (!world.faultModel.isRepairDue('pods', homeOf(world, pod)) || world.nowUs - changedUs < REPAIR_US)
      return;
    const copies = countCopies(world, this.hosts, pod, writes);
    if (copies === null) return;
    const { holders, least, unfit } = copies;
    // Each host that accepts nothing costs one timeout before the next is tried.
    if (world.nowUs - changedUs < REPAIR_US + unfit * parameterRangesOf(world)[1].podRepairAfterUs) return;
    if (holders >= least) this.short.delete(pod);
    else if (!this.short.has(pod)) {
      this.short.add(pod);
      const what = `is on ${holders} disks instead of ${least}, long after a disk was lost`;
      this.violateAlways(world, `${nameOf(pod)}: ${writes[0].content!.hash} ${what}`);
    }
  }
}

function hasReplica(world: World, host: Machine, writes: readonly PodRequest[]): boolean {
  return writes.some((write) => canRead(world, [host], write) && !host.disk.isRotten(COPY + write.pod.id));
}

/** Returns the safe writes that were overwritten under a legal hold that is still in force (R6.1-5). */
function heldWrites({ policies, requests }: OwnedPod): PodRequest[] {
  const free = policies.findLastIndex((policy) => !isHold(policy));
  const sinceUs = policies[free + 1]?.inForceUs ?? Infinity;
  const writes = requests.filter((request) => request.act === 'write' && !isRefused(request));
  return writes.filter(
    ({ code, isFragile }, i) => code === OK && !isFragile && (writes[i + 1]?.askedUs ?? -1) > sinceUs,
  );
}
