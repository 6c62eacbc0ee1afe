import type { Envelope } from '../../../core/kernel/envelope.ts';
import { FIND_MEMBERS, NOTE_EXPIRED } from '../../../core/schema/kinds.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { onceSettled } from '../fault-model/limits.ts';
import { healthyForUs } from '../fault-model/settled.ts';
import { DEAD, ownPeerOf, worldPeerOf } from '../support/node-conditions.ts';
import { InternalCheck } from '../support/invariant.ts';

/** An isolated node contacts this many nodes at once. Its backoff grows by a factor of at most `LONGEST_REST`. */
const ASKED_AT_ONCE = 3;
const LONGEST_REST = 8;

/** A partitioned cluster heals only if members keep contacting the nodes that they lost (R5.2-2, R3-2). */
export class ReconnectionCheck extends InternalCheck {
  readonly name = 'reconnection-attempts';
  readonly holds = onceSettled();
  readonly promise =
    'in each anti-entropy round a member also contacts a dead or missing member, and an isolated member tries all its contacts in turn';
  readonly watches = { sent: [FIND_MEMBERS], notes: [NOTE_EXPIRED], ticks: true } as const;
  /** A node that has contacted a live member in this event, and must still contact a lost member. */
  private due: { readonly event: number; readonly machine: Machine } | null = null;

  /** For each isolated member: since when it has been alone, its contacts at that time, and the nodes that it has contacted since. */
  private readonly alone = new Map<
    number,
    { readonly sinceUs: number; readonly contacts: readonly number[]; readonly asked: Set<number> }
  >();

  override onTick(world: World): void {
    this.settle(world);
    for (const machine of world.machines) {
      const { membership } = machine.node;
      if (membership !== null && membership.table.liveCount < 2) this.checkAlone(world, machine);
      else if (this.alone.size > 0) this.alone.delete(machine.index);
    }
  }

  /** An isolated node must try every contact, because any one may be the only live member (R5.1-1). */
  private checkAlone(world: World, machine: Machine): void {
    const { index, node, spec } = machine;
    const alone = this.alone.get(index);
    const contacts = contactsOf(machine);
    const withinUs =
      (Math.ceil(contacts.length / ASKED_AT_ONCE) + 1) * LONGEST_REST * node.config.parameters.joinUs;
    if (alone !== undefined && world.nowUs - alone.sinceUs < withinUs) return;
    this.alone.set(index, { sinceUs: world.nowUs, contacts, asked: new Set() });
    if (alone === undefined || healthyForUs(world, machine) < withinUs || node.membership!.isLeaving) return;
    this.checked++;
    const unasked = contacts
      .filter((peer) => alone.contacts.includes(peer))
      .map((peer) => worldPeerOf(world, machine, peer))
      .find((peer) => !alone.asked.has(peer));
    if (unasked !== undefined)
      this.violate(
        world,
        `${spec.name} is isolated but does not contact ${world.machines[unasked].spec.name}`,
      );
  }

  override onSent(world: World, { from, to }: Envelope): void {
    this.settle(world);
    const machine = world.machines[from];
    const table = machine.node.membership?.table;
    if (table === undefined || machine.adversary !== null) return;
    this.alone.get(from)?.asked.add(to);
    // An isolated node tries all contacts in turn instead. A leaving node does not count itself, so it may be isolated
    // too.
    if (table.liveCount < 2) return;
    this.alone.delete(from);
    const row = table.find(ownPeerOf(world, machine, to));
    if (row < 0 || !table.isLiveAt(row)) this.due = null;
    else if (this.due === null && hasLost(machine) && !asksStranger(world, machine)) {
      this.checked++;
      this.due = { event: world.events, machine };
    }
  }

  /** A member that is removed later in the same step was not yet missing during the round. */
  override onNoted(world: World): void {
    if (this.due?.event === world.events) this.due = null;
  }

  /** All messages of a step are sent within one event. */
  private settle(world: World): void {
    const { due } = this;
    if (due === null || due.event === world.events) return;
    this.due = null;
    this.violate(world, `${due.machine.spec.name} compares member tables without contacting any lost member`);
  }
}

/** Returns the node's seeds and stored members. */
function contactsOf({ node }: Machine): number[] {
  const contacts = new Set<number>();
  for (const { peer } of [...node.config.seeds, ...node.known])
    if (peer !== null && peer !== node.self) contacts.add(peer);
  return [...contacts];
}

/** Returns true if the node contacted a non-member in this step. The target may have become a member later in the step. */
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
