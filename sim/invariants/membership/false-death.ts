import type { Envelope } from '../../../core/kernel/envelope.ts';
import { NOTE_DEAD, type Noted } from '../../../core/schema/kinds.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { GONE, SECOND_US } from '../support/node-conditions.ts';
import { Invariant } from '../invariant.ts';

/** More than this the protocol is not asked to bear: one in fifty is lost. */
const MOST_LOSS_PPM = 20_000;
/** A suspicion that harm to a link has begun is over after so long. */
const AFTERMATH_US = 300_000_000;

/** R5.2-2. Judged of members and accusers to whom nothing ever happened, where nothing lately happened to their links. */
export class NoFalseDeath extends Invariant {
  readonly name = 'no-false-death';
  readonly tier = 'guarantee';
  readonly promise = 'no member that never stopped, froze or was cut off is declared dead';
  readonly watches = { notes: [NOTE_DEAD], ticks: true } as const;
  private readonly harmed = new Set<number>();
  /** By cluster: when its own links were last harmed. */
  private readonly linkHarmUs = new Map<number, number>();

  override onTick(world: World): void {
    const hadHarm = world.faults.counts.some(
      ({ fault, endedUs }) => 'bothWays' in fault && endedUs > world.nowUs - SECOND_US,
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
    // One that has left and was forgotten may be heard of again by old news, and answers nobody.
    if (dead.node.affiliation?.leaving?.stage === GONE) return;
    const harmedUs = this.linkHarmUs.get(dead.cluster);
    if (harmedUs !== undefined && world.nowUs - harmedUs < AFTERMATH_US) return;
    // Members do not speak with whom they hold for removed, and not all hear of it at once.
    if ([accuser, dead].some((machine) => world.settlements.wasRemoved(machine, world.nowUs))) return;
    this.violate(
      world,
      `${accuser.spec.name} declares ${dead.spec.name} dead, to which nothing has happened`,
    );
  }

  private isHarmed({ index, isUp, pauses, lives, faults, adversary }: Machine): boolean {
    if (!isUp || pauses > 0 || lives > 1 || faults.length > 0 || adversary !== null) return true;
    return this.harmed.has(index);
  }
}
