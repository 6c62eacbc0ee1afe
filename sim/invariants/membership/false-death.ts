import type { Envelope } from '../../../core/kernel/envelope.ts';
import { NOTE_DEAD, type Noted } from '../../../core/schema/kinds.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { GONE, SECOND_US } from '../support/node-conditions.ts';
import { Guarantee } from '../support/invariant.ts';

/** The highest packet loss under which the invariant applies. */
const MOST_LOSS_PPM = 20_000;
/** Time for the suspicions that a link fault caused to clear. */
const AFTERMATH_US = 300_000_000;

/** Checks that no healthy node is declared dead. Neither node may ever have had a fault, nor their links recently (R5.2-2). */
export class FalseDeathCheck extends Guarantee {
  readonly name = 'no-false-death';
  readonly promise = 'a member that never stopped, froze or was partitioned is never declared dead';
  readonly watches = { notes: [NOTE_DEAD], ticks: true } as const;
  private readonly faulty = new Set<number>();
  /** The last fault on the links within each cluster. */
  private readonly linkFaultUs = new Map<string, number>();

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
      else if ((machine.node.membership?.table.count ?? 0) > 1 && this.hasGoodLinks(world, machine))
        this.checked++;
    }
  }

  override onNoted(world: World, { from, body }: Envelope): void {
    const [accuser, dead] = [from, (body as Noted).chosen].map((number) => world.machines[number]);
    if (this.hadFault(accuser) || this.hadFault(dead) || !this.hasGoodLinks(world, dead)) return;
    // Old gossip may reintroduce a node that has left, and that node answers no probes.
    if (dead.node.affiliation?.leaving?.stage === GONE) return;
    // Members stop talking to a removed node, and they learn of the removal at different times.
    if ([accuser, dead].some((machine) => world.settlements.wasRemoved(machine, world.nowUs))) return;
    this.violate(world, `${accuser.spec.name} declares ${dead.spec.name} dead although it had no fault`);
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
