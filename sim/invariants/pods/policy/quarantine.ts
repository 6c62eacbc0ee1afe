import {
  LEASED,
  POD_CHUNK,
  POD_COPY,
  POD_FOUND,
  POD_KEY_COPY,
  POD_KEY_GIVEN,
  POD_OVERRIDE,
  POD_UPLOADED,
  POD_WRITTEN,
  STORE,
} from '../../../../core/schema/kinds.ts';
import { WALL_EPOCH_US } from '../../../base/clocks.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { hasLostPart } from '../../fault-model/history.ts';
import { onceSettled } from '../../fault-model/limits.ts';
import { healthyForUs } from '../../fault-model/settled.ts';
import { isHonest, parameterRangesOf, READY, SECOND_US } from '../../support/node-conditions.ts';
import { InternalCheck, type Handled, type Sent } from '../../support/invariant.ts';
import { isEmptyChunk } from '../../support/pod-transfers.ts';
import { mayBeRemoved } from '../support/removed-hosts.ts';
import { copyOn, podHostsOf, policiesOn } from '../../support/stored-data.ts';
import { endOf } from '../../support/pod-policies.ts';
import { firstClockFaultUs, mayHoldWrongDates } from '../../fault-model/clock-jumps.ts';

/** A host that can reach all other hosts leaves quarantine within this time. */
const RECONCILED_US = 20 * SECOND_US;

interface Watch {
  /** When the host was first seen ready. */
  readonly firstUs: number;
  /** The host's boot, and its clock, when it was last seen ready. */
  startCount: number;
  wallUs: number;
  /** The other hosts that this host must hear from before it may serve again. */
  awaited: number[];
  /** When each other host last sent its complete metadata to this host. */
  readonly receivedUs: Map<number, number>;
  /** When the host was last seen outside quarantine, or with a reason to stay in quarantine. */
  excusedUs: number;
  isClockConfirmed: boolean;
}

/** Checks quarantine after long absences and clock jumps (R6.2-2). It measures absences itself, ignoring the host's record. */
export class PodQuarantineCheck extends InternalCheck {
  readonly name = 'pods-quarantined';
  readonly holds = onceSettled();
  override readonly subject = 'pods';
  readonly promise =
    'after a long absence a pod host neither serves nor erases its replicas until it has heard from the others, and then it resumes; a clock jump on one host erases nothing';
  readonly watches = {
    handled: [LEASED, POD_OVERRIDE],
    sent: [POD_FOUND, POD_WRITTEN, POD_UPLOADED, POD_COPY, POD_CHUNK, POD_KEY_COPY, POD_KEY_GIVEN, STORE],
    ticks: true,
  } as const;
  private readonly hosts = new Map<Machine, Watch>();

  override onHandled(world: World, { kind, from, to, body }: Handled<PodQuarantineCheck>): void {
    const watch = this.watch(world, world.machines[to]);
    if (watch === null) return;
    if (kind === POD_OVERRIDE) {
      if (body.release) watch.awaited = [];
      if (body.confirmClock) watch.isClockConfirmed = true;
      return;
    }
    watch.awaited = watch.awaited.filter((peer) => peer !== from);
    if (body.isComplete) watch.receivedUs.set(from, world.nowUs);
  }

  override onSent(world: World, envelope: Sent<PodQuarantineCheck>): void {
    const { kind, from, to, body } = envelope;
    const machine = world.machines[from];
    const watch = this.watch(world, machine);
    if (watch === null) return;
    if (kind === STORE) {
      for (const { key, record } of body.writes)
        if (record === null && key.startsWith('pod/')) this.checkErasure(world, machine, watch, key.slice(4));
      return;
    }
    // A host that is also a gateway or a compute node relays the answers of other hosts.
    if (to >= world.machines.length || to === from || isEmptyChunk(envelope)) return;
    this.checked++;
    if (watch.awaited.length > 0)
      this.violate(
        world,
        `${machine.spec.name} serves a pod after a long absence, ${describeAwaited(world, watch)}`,
      );
  }

  override onTick(world: World): void {
    for (const machine of world.machines) {
      // A suspended host notices its absence only in its next step.
      const watch = machine.pauses > 0 ? null : this.watch(world, machine);
      if (watch === null) continue;
      const { isQuarantined, readyUs, unheard: seeds, peerHosts } = machine.node.pods!;
      const isReceived = ({ peer }: Machine): boolean =>
        peer === machine.peer || world.nowUs - (watch.receivedUs.get(peer) ?? -Infinity) < RECONCILED_US / 4;
      const isDue =
        isQuarantined &&
        !world.settlements.isRemoved(machine, world.nowUs) &&
        seeds.length === 0 &&
        world.stepper.clockOf(machine).monoUs >= readyUs &&
        // A reply grants no lease if it is late, or if the host has no room to merge its metadata.
        [...peerHosts.values()].every(({ grantedUs }) => grantedUs >= 0) &&
        podHostsOf(world, machine.cluster).every(isReceived);
      if (!isDue) watch.excusedUs = world.nowUs;
      if (Math.min(world.nowUs - watch.excusedUs, healthyForUs(world, machine)) < RECONCILED_US) continue;
      watch.excusedUs = world.nowUs;
      this.violate(world, `${machine.spec.name} stays in quarantine although it hears from every pod host`);
    }
  }

  private checkErasure(world: World, machine: Machine, watch: Watch, pod: string): void {
    const policy = machine.node.pods!.entries.get(pod)?.metadata.policy ?? null;
    if (policy === null || copyOn(machine, pod) === null || policiesOn(machine, pod) === null) return;
    if (machine.disk.isRotten(`pod/${pod}`)) return;
    this.checked++;
    const { name } = machine.spec;
    if (watch.awaited.length > 0)
      this.violate(world, `${name} erases a pod after a long absence, ${describeAwaited(world, watch)}`);
    const [, { podAwayUs, podRenewUs }] = parameterRangesOf(world);
    const isEarly = WALL_EPOCH_US + world.nowUs + podAwayUs + podRenewUs < endOf(policy);
    const isExpired = world.stepper.clockOf(machine).wallUs >= endOf(policy);
    if (isEarly && isExpired && !watch.isClockConfirmed && hasJumpedAlone(world, machine, watch))
      this.violate(world, `${name} erases a pod that has expired only by its own clock, which has jumped`);
  }

  /** Returns the updated record of a ready, honest pod host, and null for any other machine. */
  private watch(world: World, machine: Machine | undefined): Watch | null {
    if (machine === undefined || machine.node.pods === null) return null;
    if (!machine.isUp || machine.node.phase !== READY || !isHonest(machine)) return null;
    const { startCount, disk, peer } = machine;
    const { wallUs } = world.stepper.clockOf(machine);
    let watch = this.hosts.get(machine);
    if (watch === undefined) {
      watch = {
        firstUs: world.nowUs,
        startCount,
        wallUs,
        awaited: [],
        receivedUs: new Map(),
        excusedUs: 0,
        isClockConfirmed: false,
      };
      this.hosts.set(machine, watch);
    }
    // A host may have run unobserved for up to one tick. Without a restart, it was suspended or its clock has jumped.
    const isLong = wallUs - watch.wallUs > parameterRangesOf(world)[1].podAwayUs + 2 * SECOND_US;
    if (isLong || watch.startCount !== startCount) {
      const knownHosts = disk.records.get('pods')?.knownHosts ?? null;
      // A host whose disk has lost the recorded time cannot know how long it was away.
      if (knownHosts === null || hasLostPart(machine)) watch.awaited = [];
      else if (isLong && knownHosts.seenWallUs > 0)
        watch.awaited = knownHosts.hosts.filter((host) => host !== peer);
    }
    if (watch.awaited.length > 0)
      watch.awaited = watch.awaited.filter((host) => !mayBeRemoved(world, world.machines[host]));
    watch.startCount = startCount;
    watch.wallUs = wallUs;
    return watch;
  }
}

function describeAwaited({ machines }: World, { awaited }: Watch): string {
  return `before it has heard from ${awaited.map((peer) => machines[peer].spec.name).join(', ')}`;
}

/** Returns true if the host's clock jumped while it ran, and no other pod host has a clock fault that could mask the jump. */
function hasJumpedAlone(world: World, machine: Machine, { firstUs }: Watch): boolean {
  const others = podHostsOf(world, machine.cluster).filter((host) => host !== machine);
  return (
    machine.startCount === 1 &&
    firstClockFaultUs(world, machine) > firstUs + 10 * SECOND_US &&
    !others.some((one) => mayHoldWrongDates(world, one))
  );
}
