import type { Envelope } from '../../../core/kernel/envelope.ts';
import { NOTE_DEAD, JOINED, LEAVE, type NOTED } from '../../../core/schema/kinds.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { onceSettled } from '../fault-model/limits.ts';
import { isUntouched } from '../fault-model/settled.ts';
import { Guarantee } from '../support/invariant.ts';

/** Checks that no healthy node is declared dead. Neither node may ever have had a fault, nor their links recently (R5.2-2). */
export class FalseDeathCheck extends Guarantee {
  readonly name = 'no-false-death';
  readonly holds = onceSettled();
  readonly promise = 'a member that never stopped, froze or was partitioned is never declared dead';
  readonly watches = { handled: [LEAVE], sent: [JOINED], notes: [NOTE_DEAD], ticks: true } as const;

  private readonly dismissed = new Set<number>();

  override onHandled({ operators }: World, { from, to }: Envelope): void {
    if (operators.holds(from)) this.dismissed.add(to);
  }

  /** A node is a member again once it tells its operator that it has joined, which may be long after the command. */
  override onSent({ operators }: World, { from, to }: Envelope): void {
    if (operators.holds(to)) this.dismissed.delete(from);
  }

  override onTick(world: World): void {
    for (const machine of world.machines)
      if (this.isProbed(world, machine) && isUntouched(world, machine)) this.checked++;
  }

  override onNoted(world: World, { from, body }: Envelope<typeof NOTED>): void {
    const [accuser, dead] = [from, body.chosen].map((number) => world.machines[number]);
    if (!isUntouched(world, accuser) || !isUntouched(world, dead)) return;
    // Old gossip may reintroduce a node that has left, and that node answers no probes.
    if (this.dismissed.has(dead.index)) return;
    // Members stop talking to a removed node, and they learn of the removal at different times.
    if ([accuser, dead].some((machine) => world.writtenDecisions.wasRemoved(machine, world.nowUs))) return;
    this.violate(world, `${accuser.spec.name} declares ${dead.spec.name} dead although it had no fault`);
  }

  /** The nodes of a cluster are listed together, so a node that has peers has one as its neighbour. */
  private isProbed({ scenario, machines }: World, { index, cluster }: Machine): boolean {
    const hasPeer = machines[index - 1]?.cluster === cluster || machines[index + 1]?.cluster === cluster;
    return hasPeer && scenario.clusters[cluster].detector !== 'heartbeat' && !this.dismissed.has(index);
  }
}
