import { CROSS } from '../../../core/schema/kinds.ts';
import { WALL_EPOCH_US } from '../../base/clocks.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { onceSettled } from '../fault-model/limits.ts';
import { couldTell } from '../fault-model/revocations.ts';
import { Guarantee, type Sent } from '../support/invariant.ts';
import { CLOCKS_APART_US } from '../support/node-conditions.ts';

/** The wire code of the change that removes or readmits a node. */
const NODE = 11;

/** Compares the prompts that cross a border with the decisions on the disks of the receiver's cluster (R5.2-7). */
export class RemovedBridgesCheck extends Guarantee {
  readonly name = 'removals-delivered';
  readonly holds = onceSettled('decisions');
  readonly promise =
    'once a member knows that a bridge is removed and can reach a partner, that partner sends the bridge no prompt, even if no other bridge remains';
  readonly watches = { sent: [CROSS], ticks: true } as const;
  /** By removed bridge: the members whose logs ban it, and since when. */
  private readonly known = new Map<Machine, Map<Machine, number>>();

  override onTick(world: World): void {
    if (world.scopes.length === 0) return;
    for (const bridge of world.machines) {
      if (!bridge.spec.types.includes('bridge')) continue;
      const before = this.known.get(bridge);
      const members = witnessesOf(world, bridge);
      this.known.set(bridge, new Map(members.map((one) => [one, before?.get(one) ?? world.nowUs])));
    }
  }

  override onSent(world: World, { from, to }: Sent<RemovedBridgesCheck>): void {
    const sender = world.machines[from];
    const bridge = world.machines[to];
    if (sender?.adversary !== null || bridge === undefined || sender.cluster === bridge.cluster) return;
    this.checked++;
    for (const [member, sinceUs] of this.known.get(bridge) ?? [])
      if (
        couldTell(world, member, sender, world.nowUs - sinceUs) &&
        witnessesOf(world, bridge).includes(member)
      )
        return this.violate(
          world,
          `${sender.spec.name} sends a prompt to ${bridge.spec.name}, although ${member.spec.name} has known of its removal for ${world.nowUs - sinceUs} µs`,
        );
  }
}

/** Returns the members whose logs ban a bridge now, or none if the removal has ended by any log or clock. */
function witnessesOf({ identities, machines, writtenDecisions, nowUs }: World, bridge: Machine): Machine[] {
  if (!writtenDecisions.wasRemoved(bridge, nowUs)) return [];
  const id = identities.idOf(bridge.peer);
  const witnesses: Machine[] = [];
  for (const one of machines) {
    if (one.cluster !== bridge.cluster) continue;
    const wallUs = WALL_EPOCH_US + nowUs;
    const latest = writtenDecisions
      .heardBy(one, wallUs)
      .own.findLast(({ what, whom, fromWallUs }) => what === NODE && whom === id && fromWallUs <= wallUs);
    if (latest === undefined) continue;
    if (latest.value !== 0 || latest.untilWallUs <= wallUs + CLOCKS_APART_US) return [];
    witnesses.push(one);
  }
  return witnesses;
}
