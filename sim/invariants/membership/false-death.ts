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
  private readonly harmed = new Set<number>();
  private readonly linkHarmUs = new Map<number, number>();

  override onTick(world: World): void {
    const hadHarm = world.faults.counts.some(
      ({ fault, endedUs }) =>
        ('bothWays' in fault || fault.kind === 'cutLink') && endedUs > world.nowUs - SECOND_US,
    );
    for (const machine of world.machines) {
      if (this.isHarmed(machine)) this.harmed.add(machine.index);
      else if (machine.node.membership !== null && machine.node.membership.table.count > 1) this.checked++;
      const { cluster } = machine;
      if (hadHarm || world.network.link(cluster, cluster).harms.length > 0)
        this.linkHarmUs.set(cluster, world.nowUs);
    }
  }

  override onNoted(world: World, { from, body }: Envelope): void {
    const [accuser, dead] = [from, (body as Noted).chosen].map((number) => world.machines[number]);
    if (this.isHarmed(accuser) || this.isHarmed(dead) || world.scenario.network.lossPpm > MOST_LOSS_PPM)
      return;
    // Old gossip may reintroduce a node that has left, and that node answers no probes.
    if (dead.node.affiliation?.leaving?.stage === GONE) return;
    const harmedUs = this.linkHarmUs.get(dead.cluster);
    if (harmedUs !== undefined && world.nowUs - harmedUs < AFTERMATH_US) return;
    // Members stop talking to a removed node, and they learn of the removal at different times.
    if ([accuser, dead].some((machine) => world.settlements.wasRemoved(machine, world.nowUs))) return;
    this.violate(world, `${accuser.spec.name} declares ${dead.spec.name} dead although it had no fault`);
  }

  private isHarmed({ index, isUp, pauses, lives, faults, adversary }: Machine): boolean {
    if (!isUp || pauses > 0 || lives > 1 || faults.length > 0 || adversary !== null) return true;
    return this.harmed.has(index);
  }
}
