import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { onceSettled } from '../fault-model/limits.ts';
import { isSettled, isInService } from '../fault-model/settled.ts';
import { hasDecided, AUTHORITY_CHANGES } from '../fault-model/votes.ts';
import { Guarantee } from '../support/invariant.ts';
import { SECOND_US } from '../support/node-conditions.ts';

/** The deadlines for a second disk and for all disks. */
const DEADLINES_US = [5 * SECOND_US, 120 * SECOND_US];

/** Compares the signatures that operators have given with the boards on the members' disks (R5.1-2). */
export class BoardSpreadCheck extends Guarantee {
  readonly name = 'signatures-spread';
  readonly holds = onceSettled();
  readonly promise =
    'in a settled cluster, an operator’s signature of an admission, renewal or peering is on a second node’s disk within five seconds, and on every member’s within two minutes';
  readonly watches = { ticks: true } as const;
  /** The number of signatures that have been checked against each deadline. */
  private readonly done = [0, 0];

  override onTick(world: World): void {
    const { boards, nowUs } = world;
    if (boards === null) return;
    const { given } = boards.signers;
    for (const [stage, withinUs] of DEADLINES_US.entries())
      while ((given.at(this.done[stage])?.atUs ?? Infinity) + withinUs <= nowUs) {
        const { machine, signature, atUs } = given[this.done[stage]++];
        const { cluster, spec } = machine;
        if (!isSettled(world, cluster, atUs) || hasDecided(world, cluster, AUTHORITY_CHANGES)) continue;
        const others = world.machines.filter((one) => one.cluster === cluster && one !== machine);
        const members = others.filter((one) => isInService(world, one));
        if (members.length === 0 || !isInService(world, machine)) continue;
        // A call to a node behind a firewall must time out before the next one starts.
        if (stage === 0 && others.some((one) => one.spec.isUnreachable)) continue;
        this.checked++;
        const hasIt = ({ index }: Machine): boolean =>
          boards.replicas[index].stored.batches.some(({ endorsements }) =>
            endorsements.some(({ signatures }) => signatures[0] === signature),
          );
        if (stage === 0 ? !others.some(hasIt) : !members.every(hasIt))
          this.violate(
            world,
            `a signature given at ${spec.name} has not reached ${stage === 0 ? 'a second node' : 'every member'} in time`,
          );
      }
  }
}
