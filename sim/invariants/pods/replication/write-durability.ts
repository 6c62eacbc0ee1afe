import { POD_DELETE, STORE, type Store } from '../../../../core/schema/kinds.ts';
import type { Machine } from '../../../world/machine.ts';
import type { OwnedPod, PodRequest } from '../../../people/pods/owned-pod.ts';
import type { World } from '../../../world/world.ts';
import { parameterRangesOf, SECOND_US } from '../../support/node-conditions.ts';
import { ceilingKnownTo } from '../../trust/attested-trust.ts';
import { COMMUNITY } from '../../support/constants.ts';
import { DiskLosses, REPAIR_US } from '../support/disk-losses.ts';
import { losesSyncedWrites, Guarantee, OK, type Handled, type Sent } from '../../support/invariant.ts';
import { countCopies, isRefused, lastSafeWrite } from '../support/replica-counts.ts';
import { copyOn, hadRecentDiskFault, podHostsOf, policiesOn } from '../support/record-order.ts';
import { canRead, damagedUsOn } from '../support/stored-data.ts';
import { allows, isHold, nameOf, applicablePolicies } from '../support/policies.ts';
import { endOf, isErasedEarly, mayBeExpired } from '../support/retention-period.ts';
import { isLeaving } from '../support/host-views.ts';
import { isMemberOnDisk } from '../../support/written-membership.ts';

const COPY = 'pod/';

/** The hosts on which a write was last seen replicated, or the single host that it was handed to. */
interface Kept {
  readonly hosts: readonly Machine[];
  atUs: number;
}

/**
 * Checks durability (R6.1-6). A write on two disks survives the loss of one and is then replicated again. It may be
 * lost only if it was acknowledged as fragile, or if all the disks that its policy allowed are lost before repair.
 */
export class WriteDurabilityCheck extends Guarantee {
  readonly name = 'writes-survive';
  override readonly subject = 'pods';
  readonly promise =
    'a write acknowledged as safe stays on a disk, with its key, until the owner overwrites or deletes it, and replicas on a lost disk are soon replaced';
  readonly watches = { handled: [POD_DELETE], sent: [STORE], ticks: true } as const;
  private readonly losses = new DiskLosses();
  private readonly kept = new Map<PodRequest, Kept>();
  /** Writes that were lost with all their disks. A later policy does not change which disks those were. */
  private readonly destroyed = new Set<PodRequest>();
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
    const { policy = null, deletion = null } = host.platter.isRotten(`pod-law/${pod.id}`)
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
      if (key.startsWith(COPY) && (record?.pod ?? null) === null && !machine.platter.isRotten(key))
        this.checkErasure(world, machine, key.slice(COPY.length), writes);
  }

  /** Checks that a host does not erase a replica as expired while a later policy extends its retention. */
  private checkErasure(world: World, machine: Machine, id: string, writes: Store['writes']): void {
    const pod = world.podOwners.podOf(id);
    if (pod === undefined || copyOn(machine, id) === null) return;
    const written = writes.find(({ key }) => key === `pod-law/${id}`)?.record?.podLaw;
    const { policy = null, deletion = null } = written ?? policiesOn(machine, id) ?? {};
    if (deletion !== null || policy === null || world.stepper.clockOf(machine).wallUs < endOf(policy)) return;
    if (hadRecentDiskFault(world, podHostsOf(world, machine.cluster))) return;
    this.checked++;
    if (isErasedEarly(world, machine, pod, policy))
      this.violate(
        world,
        `${nameOf(pod)}: ${machine.spec.name} erases it although a later policy extends its retention`,
      );
  }

  override onTick(world: World): void {
    if (world.podOwners.pods.length === 0) return;
    this.losses.onTick(world);
    this.noteHosts(world);
    for (const pod of world.podOwners.pods) {
      // `checkErasure` covers erasure under an outdated policy.
      if (mayBeExpired(world, pod)) continue;
      const isDeleted =
        this.unguarded.has(pod) &&
        world.machines.some((host) => (policiesOn(host, pod.id)?.deletion ?? null) !== null);
      for (const write of isDeleted ? [] : heldWrites(pod)) {
        this.checked++;
        if (this.observe(world, write) === 'missing')
          this.violate(
            world,
            `${nameOf(pod)}: ${write.content!.hash} is under legal hold, but no disk has it any more`,
          );
      }
      const last = lastSafeWrite(pod);
      if (last === null || pod.deletedUs < Infinity) continue;
      this.checked++;
      this.check(world, pod, last);
    }
  }

  /** Tracks changes in the set of hosts, after which replica counts need time to recover. */
  private noteHosts(world: World): void {
    const { machines, nowUs, scenario } = world;
    const hosts = machines.filter(
      (machine) =>
        machine.spec.podStorage !== null &&
        isMemberOnDisk(world, machine) &&
        ceilingKnownTo(world, machine, machine.peer) >= COMMUNITY &&
        !isLeaving(machine),
    );
    const isSame = hosts.length === this.hosts.length && hosts.every((host, i) => host === this.hosts[i]);
    // A host may leave and rejoin between two ticks.
    const left = (scenario.orders ?? []).flatMap((order) =>
      order.kind === 'leave' && order.atUs <= nowUs && order.atUs > nowUs - SECOND_US ? order.nodes : [],
    );
    for (const machine of hosts) if (left.includes(machine.spec.name)) this.losses.leftUs.set(machine, nowUs);
    if (!isSame || left.length > 0) this.hostsSinceUs = nowUs;
    this.hosts = hosts;
  }

  private check(world: World, pod: OwnedPod, last: PodRequest): void {
    const state = this.observe(world, last);
    if (state === 'stored') this.checkCopies(world, pod, last);
    else if (state === 'missing' && (this.kept.has(last) || !mayBeMisnumbered(world, pod, last)))
      this.violate(
        world,
        `${nameOf(pod)}: ${last.content!.hash} was acknowledged, but no disk has it any more`,
      );
  }

  /** Records which hosts have a write. It is `missing` if no disk has it and disk faults do not explain that. */
  private observe(world: World, write: PodRequest): 'stored' | 'destroyed' | 'missing' {
    const { pod } = write;
    // A host that is no longer allowed to hold the pod drops it, even if only one eligible host remains.
    const mayHave = ({ spec }: Machine): boolean =>
      applicablePolicies(world, pod).every((policy) => allows(policy, spec.region));
    let kept = this.kept.get(write);
    const isMoving = kept !== undefined && !kept.hosts.some(mayHave);
    if (!isMoving && kept?.hosts.every((host) => hasSound(world, host, write))) {
      kept.atUs = world.nowUs;
    } else {
      const hosts = world.machines.filter((host) => hasSound(world, host, write));
      if (hosts.length > 1 || (isMoving && hosts.some(mayHave)))
        this.kept.set(write, (kept = { hosts, atUs: world.nowUs }));
    }
    if (canRead(world, world.machines, write)) {
      this.destroyed.delete(write);
      return 'stored';
    }
    const had = { hosts: kept?.hosts.filter(mayHave) ?? [], atUs: kept?.atUs ?? write.askedUs };
    if (this.areLost(world, pod, had)) this.destroyed.add(write);
    return this.destroyed.has(write) ? 'destroyed' : 'missing';
  }

  /** Returns true if all known holders have since lost data, or any two disks if no holder was observed. */
  private areLost({ machines }: World, pod: OwnedPod, { hosts, atUs }: Kept): boolean {
    const isGone = (machine: Machine): boolean =>
      Math.max(machine.diskLostUs, damagedUsOn(machine, pod), this.losses.leftUs.get(machine) ?? -1) >= atUs;
    // An adversary may drop its replica, and a leaving host may hand over to a single other host.
    if (hosts.length > 0) return hosts.every((host) => host.adversary !== null || isGone(host));
    return machines.filter(isGone).length > 1;
  }

  /** Checks the replica count once there has been time for repair. */
  private checkCopies(world: World, pod: OwnedPod, last: PodRequest): void {
    const changedUs = Math.max(
      last.endedUs,
      this.hostsSinceUs,
      ...pod.policies.map(({ askedUs }) => askedUs),
    );
    if (!this.losses.isMadeGood || world.nowUs - changedUs < REPAIR_US) return;
    const copies = countCopies(world, this.hosts, pod, last);
    if (copies === null) return;
    const { holders, least, unfit } = copies;
    // Each host that accepts nothing costs one timeout before the next is tried.
    if (world.nowUs - changedUs < REPAIR_US + unfit * parameterRangesOf(world)[1].podRepairAfterUs) return;
    if (holders >= least) this.short.delete(pod);
    else if (!this.short.has(pod)) {
      this.short.add(pod);
      const what = `is on ${holders} disks instead of ${least}, long after a disk was lost`;
      this.violate(world, `${nameOf(pod)}: ${last.content!.hash} ${what}`);
    }
  }
}

/** Returns true if a host that lost synced writes may have reused a version number that other hosts regard as overwritten. */
function mayBeMisnumbered(world: World, { id }: OwnedPod, { endedUs }: PodRequest): boolean {
  const seen = world.machines
    .flatMap((host) => copyOn(host, id)?.versions ?? [])
    .flatMap(({ context }) => context);
  return world.machines.some(
    ({ spec, peer, diskLostUs }) =>
      diskLostUs >= 0 &&
      diskLostUs < endedUs &&
      losesSyncedWrites(world, spec.name) &&
      seen.some(({ host }) => host === peer),
  );
}

/** Returns true if the disk has the write and its key in an uncorrupted record. */
function hasSound(world: World, host: Machine, write: PodRequest): boolean {
  return canRead(world, [host], write) && !host.platter.isRotten(`pod/${write.pod.id}`);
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
