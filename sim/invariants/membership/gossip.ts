import type { Envelope } from '../../../core/kernel/envelope.ts';
import type { Member } from '../../../core/membership/member.ts';
import type { FindMembers, Members } from '../../../core/membership/member-messages.ts';
import type { MemberTable } from '../../../core/membership/member-table.ts';
import type { Membership } from '../../../core/membership/membership-state.ts';
import { ACK, FIND_MEMBERS, GOSSIP, MEMBERS, PING, STORE } from '../../../core/schema/kinds.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { DEAD, holdsAt, SUSPECT, updatesOf } from '../support/node-conditions.ts';
import { Invariant } from '../invariant.ts';
import { Owed } from '../support/pending-replies.ts';

/** Of a long message so many updates are looked at, others each time. */
const MOST_JUDGED = 12;
/** Of others no greater leap of an incarnation is believed. */
const MOST_LEAP = 2 ** 26;
/** So many members a disk remembers. */
const MOST_KNOWN = 16;
/** The peer that a node's disk is. */
const DISK = -1;
const STATES = 4;
const UNKNOWN = -1;

/** R5.2-2, R3-2: what a member thinks of another is the join of all that it has heard. */
export class NewsTaken extends Invariant {
  readonly name = 'news-taken';
  readonly tier = 'internal';
  readonly promise =
    'a member thinks of another the latest that it has been told, passes that on, answers a table that differs with its own, and writes down whom it knows';
  readonly watches = {
    handled: [PING, ACK, GOSSIP, MEMBERS, FIND_MEMBERS],
    sent: [MEMBERS, STORE],
    steps: true,
    ticks: true,
  } as const;
  private readonly owed = new Owed();
  /** The step under way: who hears what of whom. Null: nothing that is judged. */
  private membership: Membership | null = null;
  private kind = 0;
  private from = 0;
  private body: unknown = null;
  /** The updates that are looked at, and what was thought of each before. */
  private told: Member[] = [];
  private before: number[] = [];
  /** Whom it remembered before a table came; null: its disk is busy with that. */
  private known: Machine['node']['known'] | null = null;

  override onHandled(world: World, { kind, from, to, body }: Envelope): void {
    const updates = updatesOf(kind, body);
    if (updates.length === 0) return;
    const machine = world.machines[to];
    const { membership, known } = machine.node;
    if (membership === null || machine.wire !== null || machine.adversary !== null) return;
    const { table } = membership;
    const row = table.find(from);
    if (kind !== FIND_MEMBERS && (row < 0 || !table.isLiveAt(row))) return;
    // Whose admission has run out is taken out of the table first.
    if (world.stepper.clockOf(machine).wallUs >= table.nextExpiryWallUs) return;
    if (kind === FIND_MEMBERS) {
      const asker = world.machines[from];
      if (asker.adversary !== null || asker.cluster !== machine.cluster) return;
      this.judgeSums(world, machine, table, asker, body as FindMembers);
    }
    this.membership = membership;
    this.kind = kind;
    this.from = from;
    this.body = body;
    this.known = membership.storing === 0 ? known : null;
    this.told = [];
    this.before = [];
    for (let i = 0; i < Math.min(MOST_JUDGED, updates.length); i++) {
      const update = updates[(world.events + i) % updates.length];
      this.told.push(update);
      this.before.push(thoughtOf(table, update.peer));
    }
  }

  override onStep(world: World, machine: Machine): void {
    if (this.membership !== null) this.judgeStep(world, machine, this.membership);
  }

  private judgeStep(world: World, machine: Machine, membership: Membership): void {
    const { told, kind, from } = this;
    this.membership = null;
    if (machine.node.membership !== membership) return;
    this.checked++;
    for (let i = 0; i < told.length; i++) {
      const fault = this.findFault(world, machine, membership, told[i], this.before[i]);
      if (fault !== null)
        this.violate(
          world,
          `${machine.spec.name} hears of ${world.identities.names[told[i].peer]}, ${fault}`,
        );
    }
    const { table } = membership;
    const isLast = kind === MEMBERS && (this.body as Members).isLast;
    if (isLast) this.judgeKnown(world, machine, table);
    if (kind !== FIND_MEMBERS && !(isLast && (this.body as Members).wantsBack)) return;
    // Its goodbye, at the end of the same step, has changed its sums.
    if (table.find(from) >= 0 && !membership.isLeaving && !hasSums(table, this.body as Members))
      this.owed.add(world, machine, MEMBERS, from, 'knows other members, and does not tell');
  }

  override onSent(world: World, envelope: Envelope): void {
    this.owed.onSent(world, envelope);
  }

  override onTick(world: World): void {
    const unsaid = this.owed.takeUnsaid(world);
    if (unsaid !== null) this.violate(world, unsaid);
  }

  private findFault(
    world: World,
    machine: Machine,
    { table, queue, isLeaving }: Membership,
    update: Member,
    before: number,
  ): string | null {
    const { peer, certificate, incarnation, state } = update;
    const row = table.find(peer);
    const { maxMembers, retransmitMult } = machine.node.config.parameters;
    const isNews = certificate !== null && (row < 0 || table.untilWallUsAt(row) < certificate.untilWallUs);
    if (isNews && world.machines[this.from].adversary === null && holdsAt(world, machine, certificate)) {
      if (row >= 0 && before !== UNKNOWN) return 'and does not take its later admission';
      if (row < 0 && state <= SUSPECT && table.count < maxMembers) return 'and does not take it for a member';
    }
    // What is said of itself a node denies.
    if (row === 0 || before === UNKNOWN) return null;
    const after = thoughtOf(table, peer);
    // A full table forgets those who have gone.
    if (after === UNKNOWN) return table.count < maxMembers ? 'and forgets it' : null;
    if (after < before) return 'and goes back to something earlier';
    if (after < placeOf(update) && incarnation - before / STATES < MOST_LEAP - 1)
      return 'and holds on to something earlier';
    if (after === before) return null;
    if (!updatesOf(this.kind, this.body).some((one) => one.peer === peer && placeOf(one) === after))
      return 'and thinks what nobody has said';
    // Who was alone has nobody to tell what the one says whom it has found.
    if (this.kind === MEMBERS || isLeaving || retransmitMult < 2) return null;
    for (let i = 0; i < queue.size; i++) if (queue.peerAt(i) === peer) return null;
    return 'and keeps that to itself';
  }

  /** Tables are sent only where their sums differ. */
  private judgeSums(
    world: World,
    machine: Machine,
    own: MemberTable,
    asker: Machine,
    sums: FindMembers,
  ): void {
    const other = asker.node.membership?.table;
    if (other === undefined || !hasSums(other, sums) || hasSums(own, sums) === areAlike(own, other)) return;
    this.violate(world, `${machine.spec.name} cannot tell by sums whether ${asker.spec.name} knows the same`);
  }

  /** R5.1-1: after its next start it asks these. */
  private judgeKnown(world: World, machine: Machine, table: MemberTable): void {
    const { known } = machine.node;
    const others = table.liveCount - (table.isLiveAt(0) ? 1 : 0);
    // Its disk may have been asked for something else in this step.
    const isBusy = known === this.known && machine.node.membership!.storing !== 0;
    if (this.known === null || isBusy || others === 0) return;
    const isLive = ({ peer }: (typeof known)[number]): boolean =>
      table.find(peer!) > 0 && table.isLiveAt(table.find(peer!));
    if (known.length < Math.min(MOST_KNOWN, others) || !known.every(isLive))
      this.violate(world, `${machine.spec.name} has been told who is there, and remembers others`);
    else if (known !== this.known)
      this.owed.add(world, machine, STORE, DISK, 'does not write down whom it knows');
  }
}

/** Of two updates the one with the higher place holds. A rumour of death makes a suspect. */
function placeOf({ incarnation, state }: Member): number {
  return incarnation * STATES + (state === DEAD ? SUSPECT : state);
}

function thoughtOf(table: MemberTable, peer: number): number {
  const row = table.find(peer);
  return row < 0 ? UNKNOWN : table.incarnationAt(row) * STATES + table.stateAt(row);
}

function hasSums(table: MemberTable, { liveHigh, liveLow }: Pick<Members, 'liveHigh' | 'liveLow'>): boolean {
  return table.liveHigh === liveHigh && table.liveLow === liveLow;
}

/** Whether two tables have the same live members, in the same incarnations, roles and places, and admitted for as long. */
function areAlike(one: MemberTable, other: MemberTable): boolean {
  if (one.liveCount !== other.liveCount) return false;
  for (let row = 0; row < one.count; row++) {
    if (!one.isLiveAt(row)) continue;
    const there = other.find(one.peerAt(row));
    if (there < 0 || !other.isLiveAt(there) || one.incarnationAt(row) !== other.incarnationAt(there))
      return false;
    if (one.untilWallUsAt(row) !== other.untilWallUsAt(there)) return false;
    // A suspicion raises the incarnation of whatever was heard before, until the suspect denies it.
    if (one.typesAt(row) !== other.typesAt(there) || one.addressAt(row) !== other.addressAt(there))
      return false;
  }
  return true;
}
