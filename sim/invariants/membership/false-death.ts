import type { Envelope } from '../../../core/kernel/envelope.ts';
import { NOTE_DEAD, JOINED, LEAVE, type NOTED } from '../../../core/schema/kinds.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { SECOND_US } from '../support/node-conditions.ts';
import { Guarantee } from '../support/invariant.ts';

/** The highest packet loss under which the invariant applies. */
const MOST_LOSS_PPM = 20_000;
/** Time for the suspicions that a link fault caused to clear. */
const AFTERMATH_US = 300_000_000;

/** Checks that no healthy node is declared dead. Neither node may ever have had a fault, nor their links recently (R5.2-2). */
export class FalseDeathCheck extends Guarantee {
  readonly name = 'no-false-death';
  readonly promise = 'a member that never stopped, froze or was partitioned is never declared dead';
  readonly watches = { handled: [LEAVE], sent: [JOINED], notes: [NOTE_DEAD], ticks: true } as const;

  private readonly dismissed = new Set<number>();
  private readonly faulty = new Set<number>();
  /** The last fault on the links within each cluster. */
  private readonly linkFaultUs = new Map<string, number>();

  override onHandled({ operators }: World, { from, to }: Envelope): void {
    if (operators.holds(from)) this.dismissed.add(to);
  }

  /** A node is a member again once it tells its operator that it has joined, which may be long after the command. */
  override onSent({ operators }: World, { from, to }: Envelope): void {
    if (operators.holds(to)) this.dismissed.delete(from);
  }

  override onTick(world: World): void {
    for (const { fault, isActing, endedUs } of world.faults.counts) {
      if (!('bothWays' in fault) || !(isActing || endedUs > world.nowUs - SECOND_US)) continue;
      for (const { from, to } of [fault, ...(fault.more ?? [])]) {
        const targets = new Set(to.map(clusterOf));
        for (const name of from.map(clusterOf))
          if (targets.has(name)) this.linkFaultUs.set(name, world.nowUs);
      }
    }
    for (const machine of world.machines) {
      if (this.hadFault(machine)) this.faulty.add(machine.index);
      else if (this.isProbed(world, machine) && this.hasGoodLinks(world, machine)) this.checked++;
    }
  }

  override onNoted(world: World, { from, body }: Envelope<typeof NOTED>): void {
    const [accuser, dead] = [from, body.chosen].map((number) => world.machines[number]);
    if (this.hadFault(accuser) || this.hadFault(dead) || !this.hasGoodLinks(world, dead)) return;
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

  private hasGoodLinks({ scenario, nowUs }: World, { spec }: Machine): boolean {
    return (
      scenario.network.lossPpm <= MOST_LOSS_PPM &&
      nowUs - (this.linkFaultUs.get(spec.cluster) ?? -Infinity) >= AFTERMATH_US
    );
  }

  private hadFault({ index, isUp, pauses, lives, faults, adversary }: Machine): boolean {
    if (!isUp || pauses > 0 || lives > 1 || faults.length > 0 || adversary !== null) return true;
    return this.faulty.has(index);
  }
}

function clusterOf(clusterOrNode: string): string {
  return clusterOrNode.split('/')[0];
}
