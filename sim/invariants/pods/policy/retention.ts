import { POD_FOUND } from '../../../../core/schema/kinds.ts';
import type { PodPolicy } from '../../../../core/schema/pod-terms.ts';
import type { Version } from '../../../../core/schema/pod-version.ts';
import type { OwnedPod } from '../../../people/pods/owned-pod.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { ALWAYS } from '../../fault-model/limits.ts';
import { healthyForUs } from '../../fault-model/settled.ts';
import { isWithinNode } from '../support/envelopes.ts';
import { parameterRangesOf } from '../../support/node-conditions.ts';
import { Guarantee, type Sent } from '../../support/invariant.ts';
import { isSeenBy } from '../support/record-order.ts';
import { nameOf, endOf } from '../../support/pod-policies.ts';
import { knownHostsOn, viewOf } from '../../support/host-views.ts';
import { copyOn, policiesOn } from '../../support/stored-data.ts';
import { OLD_REQUESTS_US } from '../../fault-model/pod-hosts.ts';

/** A healthy host erases expired data within this time. */
const ERASED_US = 60_000_000;

/** Checks that expired pod data is erased and never served, by each host's own clock (R6.1-5). */
export class PodRetentionCheck extends Guarantee {
  readonly name = 'retention-kept';
  readonly holds = ALWAYS;
  override readonly subject = 'pods';
  readonly promise =
    'expired pod data is never served and is erased, as are overwritten versions, unless a legal hold applies';
  readonly watches = { sent: [POD_FOUND], ticks: true } as const;

  /** Since when a host has stored overwritten versions that no known legal hold protects, keyed by host and pod. */
  private readonly oldSinceUs = new Map<string, number>();
  /** When each host was last seen with an expired pod and without a lease. */
  private readonly unleasedUs = new Map<Machine, number>();

  /** When each host was last seen in quarantine, or with an unconfirmed clock jump. */
  private readonly waitedUs = new Map<Machine, number>();

  override onSent(world: World, envelope: Sent<PodRetentionCheck>): void {
    const { from, to, body } = envelope;
    const machine = world.machines[from];
    const { policy } = body;
    // Skip gateways, which only relay the reply and have a different clock.
    if (to >= world.machines.length || isWithinNode(envelope)) return;
    if (machine === undefined || machine.spec.podStorage === null || machine.adversary !== null) return;
    const endUs = endOf(policy);
    if (endUs === Infinity) return;
    this.checked++;
    if (overSinceUs(world, machine, endUs) >= 0) this.say(world, machine, policy, 'serves it');
  }

  override onTick(world: World): void {
    for (const machine of world.machines) {
      const absence = machine.spec.podStorage && machine.disk.records.get('pods-absence')?.podAbsence;
      if (absence && (absence.isQuarantined || absence.unconfirmedUs > 0))
        this.waitedUs.set(machine, world.nowUs);
    }
    for (const pod of world.podOwners.pods) {
      if (pod.policies.some(({ document }) => document.terms.policy.retention.legalHold))
        for (const machine of world.machines) this.checkOld(world, machine, pod);
      if (pod.policies.every(({ document }) => endOf(document) === Infinity)) continue;
      for (const machine of world.machines) {
        const policy = policiesOn(machine, pod.id)?.policy ?? null;
        if (policy === null || copyOn(machine, pod.id) === null) continue;
        this.checked++;
        const sinceUs = Math.min(overSinceUs(world, machine, endOf(policy)), this.freeUs(world, machine));
        if (sinceUs >= 0 && mayLackLease(world, machine)) this.unleasedUs.set(machine, world.nowUs);
        if (sinceUs >= ERASED_US && !this.mayWait(world, machine, sinceUs))
          this.say(world, machine, policy, 'still stores it');
      }
    }
  }

  /** How long the host has been free to erase. After a long absence or a clock jump it must wait (R6.2-2). */
  private freeUs(world: World, machine: Machine): number {
    return Math.min(healthyForUs(world, machine), world.nowUs - (this.waitedUs.get(machine) ?? -Infinity));
  }

  /** A host without a lease waits in case a newer policy extends the retention. */
  private mayWait(world: World, machine: Machine, overUs: number): boolean {
    const [, { podMoveUs }] = parameterRangesOf(world);
    const isUnleased = world.nowUs - (this.unleasedUs.get(machine) ?? -Infinity) < ERASED_US;
    return isUnleased && overUs < podMoveUs + OLD_REQUESTS_US + ERASED_US;
  }

  private checkOld(world: World, machine: Machine, pod: OwnedPod): void {
    const key = `${machine.index} ${pod.index}`;
    const versions = copyOn(machine, pod.id)?.versions ?? [];
    const policy = policiesOn(machine, pod.id)?.policy ?? null;
    const isOld = ({ dot }: Version): boolean => versions.some(({ context }) => isSeenBy(context, dot));
    if (policy === null || policy.terms.policy.retention.legalHold || !versions.some(isOld)) {
      this.oldSinceUs.delete(key);
      return;
    }
    this.checked++;
    const sinceUs = this.oldSinceUs.get(key) ?? world.nowUs;
    this.oldSinceUs.set(key, sinceUs);
    if (Math.min(world.nowUs - sinceUs, this.freeUs(world, machine)) < ERASED_US) return;
    this.oldSinceUs.set(key, world.nowUs);
    this.violate(
      world,
      `${nameOf(pod)}: ${machine.spec.name} still stores an overwritten version without a legal hold`,
    );
  }

  private say(world: World, { spec }: Machine, { terms }: PodPolicy, what: string): void {
    const pod = world.podOwners.findPod(terms);
    const name = pod === undefined ? 'a pod' : nameOf(pod);
    this.violate(world, `${name}: ${spec.name} ${what} after its retention period`);
  }
}

/** Returns the time since expiry on the host's clock. It is negative before expiry. */
function overSinceUs(world: World, machine: Machine, endUs: number): number {
  return world.stepper.clockOf(machine).wallUs - endUs;
}

/** Returns true if at most half the pod hosts have recently sent this host all their policies. */
function mayLackLease(world: World, machine: Machine): boolean {
  const sinceUs = world.stepper.clockOf(machine).monoUs - parameterRangesOf(world)[0].podLeaseUs;
  const knownHosts = knownHostsOn(machine);
  return (
    2 * (knownHosts.filter((host) => viewOf(machine, host).grantedUs > sinceUs).length + 1) <=
    knownHosts.length
  );
}
