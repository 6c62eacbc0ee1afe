import type { Envelope } from '../../../core/kernel/envelope.ts';
import { FIND_MEMBERS } from '../../../core/schema/kinds.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { DEAD, easeUs, ownPeerOf, worldPeerOf } from '../support/node-conditions.ts';
import { Invariant } from '../invariant.ts';

/** A node that is alone asks so many at once, and rests so many times as long as at first, at most. */
const ASKED_AT_ONCE = 3;
const LONGEST_REST = 8;

/** R5.2-2, R3-2: a cluster that was in two parts is one again only if somebody asks for the others. */
export class LostSought extends Invariant {
  readonly name = 'lost-sought';
  readonly tier = 'internal';
  readonly promise =
    'a member that asks another who is there also asks one of those whom it thinks dead, or was told of and does not see; one that is alone asks each of these in turn';
  readonly watches = { sent: [FIND_MEMBERS], ticks: true } as const;
  /** Who has asked a live member in some event, and nobody else yet. */
  private due: { readonly event: number; readonly machine: Machine } | null = null;

  /** By member that knows nobody: since when, and whom it has asked since. */
  private readonly alone = new Map<number, { readonly sinceUs: number; readonly asked: Set<number> }>();

  override onTick(world: World): void {
    this.settle(world);
    for (const machine of world.machines) {
      const { membership } = machine.node;
      if (membership !== null && membership.table.liveCount < 2) this.judgeAlone(world, machine);
      else if (this.alone.size > 0) this.alone.delete(machine.index);
    }
  }

  /** R5.1-1: any of them may be the only one who is there. */
  private judgeAlone(world: World, machine: Machine): void {
    const { index, node, spec } = machine;
    const alone = this.alone.get(index);
    const told = toldOf(machine);
    const withinUs =
      (Math.ceil(told.length / ASKED_AT_ONCE) + 1) * LONGEST_REST * node.config.parameters.joinUs;
    if (alone !== undefined && world.nowUs - alone.sinceUs < withinUs) return;
    this.alone.set(index, { sinceUs: world.nowUs, asked: new Set() });
    if (alone === undefined || easeUs(world, machine) < withinUs || node.membership!.isLeaving) return;
    this.checked++;
    const unasked = told
      .map((peer) => worldPeerOf(world, machine, peer))
      .find((peer) => !alone.asked.has(peer));
    if (unasked !== undefined)
      this.violate(world, `${spec.name} is alone, and does not ask ${world.machines[unasked].spec.name}`);
  }

  override onSent(world: World, { from, to }: Envelope): void {
    this.settle(world);
    const machine = world.machines[from];
    const table = machine.node.membership?.table;
    if (table === undefined || machine.adversary !== null) return;
    this.alone.get(from)?.asked.add(to);
    // One that is alone asks all in turn instead. So does one that leaves and knows one other, since it does not count itself.
    if (table.liveCount < 2) return;
    this.alone.delete(from);
    const row = table.find(ownPeerOf(world, machine, to));
    if (row < 0 || !table.isLiveAt(row)) this.due = null;
    else if (this.due === null && hasLost(machine) && !asksStranger(world, machine)) {
      this.checked++;
      this.due = { event: world.events, machine };
    }
  }

  /** All that a step says is said within one event. */
  private settle(world: World): void {
    const { due } = this;
    if (due === null || due.event === world.events) return;
    this.due = null;
    this.violate(world, `${due.machine.spec.name} compares tables, and asks for nobody whom it has lost`);
  }
}

/** Those of whom a node was told, or whom it remembers. */
function toldOf({ node }: Machine): number[] {
  const told = new Set<number>();
  for (const { peer } of [...node.config.seeds, ...node.known])
    if (peer !== null && peer !== node.self) told.add(peer);
  return [...told];
}

/** Whoever is asked as a stranger may be known by the end of the same step. */
function asksStranger(world: World, machine: Machine): boolean {
  const { membership, config } = machine.node;
  return membership!.nextStrangerUs === world.stepper.clockOf(machine).monoUs + config.parameters.joinUs;
}

function hasLost(machine: Machine): boolean {
  const { table } = machine.node.membership!;
  const isLost = ({ peer }: { readonly peer: number | null }): boolean =>
    peer !== null && table.find(peer) < 0;
  if (machine.node.config.seeds.some(isLost) || machine.node.known.some(isLost)) return true;
  for (let row = 1; row < table.count; row++) if (table.stateAt(row) === DEAD) return true;
  return false;
}
