import type { Member } from '../../../core/membership/member.ts';
import type { FindMembers, Members } from '../../../core/membership/member-messages.ts';
import type { MemberTable } from '../../../core/membership/member-table.ts';
import type { Membership } from '../../../core/membership/membership-state.ts';
import { ACK, FIND_MEMBERS, GOSSIP, MEMBERS, PING, STORE } from '../../../core/schema/kinds.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { DEAD, isAdmissionValidAt, SUSPECT, updatesOf } from '../support/node-conditions.ts';
import { InternalCheck, type Handled, type Sent } from '../support/invariant.ts';
import { PendingReplies } from '../support/pending-replies.ts';

/** Number of updates sampled from a long message. The sample varies by event. */
const SAMPLE_SIZE = 12;
/** The largest incarnation increase that a node accepts from others. */
const MAX_INCARNATION_JUMP = 2 ** 26;
const MOST_KNOWN = 16;
/** The peer number of a node's own disk. */
const DISK = -1;
const STATES = 4;
const UNKNOWN = -1;

/** A member table is the CRDT merge of all updates received (R5.2-2, R3-2). */
export class MemberGossipCheck extends InternalCheck {
  readonly name = 'member-gossip';
  readonly holds = ALWAYS;
  readonly promise =
    'a member keeps and gossips the latest update about each other member, sends its table when checksums differ, and stores the members that it knows';
  readonly watches = {
    handled: [PING, ACK, GOSSIP, MEMBERS, FIND_MEMBERS],
    sent: [MEMBERS, STORE],
    steps: true,
    ticks: true,
  } as const;
  private readonly owed = new PendingReplies();
  /** The receiver's membership state in the current step, or null if the step is not checked. */
  private membership: Membership | null = null;
  private message: Handled<MemberGossipCheck> | null = null;
  /** The sampled updates. `before` has the table's previous value for each. */
  private sent: Member[] = [];
  private before: number[] = [];
  /** The stored member list before the message, or null if it is being written. */
  private known: Machine['node']['known'] | null = null;

  override onHandled(world: World, envelope: Handled<MemberGossipCheck>): void {
    const { kind, from, to, body } = envelope;
    const updates = updatesOf(envelope);
    if (updates.length === 0) return;
    const machine = world.machines[to];
    const { membership, known } = machine.node;
    if (membership === null || machine.wire !== null || machine.adversary !== null) return;
    const { table } = membership;
    const row = table.find(from);
    if (kind !== FIND_MEMBERS && (row < 0 || !table.isLiveAt(row))) return;
    // The node first removes members whose admission has expired.
    if (world.stepper.clockOf(machine).wallUs >= table.nextExpiryWallUs) return;
    if (kind === FIND_MEMBERS) {
      const asker = world.machines[from];
      if (asker.adversary !== null || asker.cluster !== machine.cluster) return;
      this.checkSums(world, machine, table, asker, body);
    }
    this.membership = membership;
    this.message = { ...envelope };
    this.known = membership.storing === 0 ? known : null;
    this.sent = [];
    this.before = [];
    for (let i = 0; i < Math.min(SAMPLE_SIZE, updates.length); i++) {
      const update = updates[(world.events + i) % updates.length];
      this.sent.push(update);
      this.before.push(storedRankOf(table, update.peer));
    }
  }

  override onStep(world: World, machine: Machine): void {
    if (this.membership !== null) this.checkStep(world, machine, this.membership);
  }

  private checkStep(world: World, machine: Machine, membership: Membership): void {
    const { sent } = this;
    const { kind, from, body } = this.message!;
    this.membership = null;
    if (machine.node.membership !== membership) return;
    this.checked++;
    for (let i = 0; i < sent.length; i++) {
      const error = this.findError(world, machine, membership, sent[i], this.before[i]);
      if (error !== null)
        this.violate(
          world,
          `${machine.spec.name} receives an update about ${world.identities.names[sent[i].peer]} ${error}`,
        );
    }
    const { table } = membership;
    const isLast = kind === MEMBERS && body.isLast;
    if (isLast) this.checkKnown(world, machine, table);
    if (kind !== FIND_MEMBERS && !(kind === MEMBERS && isLast && body.wantsBack)) return;
    // A leaving node announces its departure at the end of the same step, which changes its checksums.
    if (table.find(from) >= 0 && !membership.isLeaving && !hasSums(table, body))
      this.owed.add(world, machine, MEMBERS, from, 'has a different member table but does not send it to');
  }

  override onSent(world: World, envelope: Sent<MemberGossipCheck>): void {
    this.owed.onSent(world, envelope);
  }

  override onTick(world: World): void {
    const unsent = this.owed.takeUnsent(world);
    if (unsent !== null) this.violate(world, unsent);
  }

  private findError(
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
    if (
      isNews &&
      world.machines[this.message!.from].adversary === null &&
      isAdmissionValidAt(world, machine, certificate)
    ) {
      if (row >= 0 && before !== UNKNOWN) return 'but ignores its renewed admission';
      if (row < 0 && state <= SUSPECT && table.count < maxMembers) return 'but does not add it as a member';
    }
    // A node refutes updates about itself.
    if (row === 0 || before === UNKNOWN) return null;
    const after = storedRankOf(table, peer);
    // A full table evicts departed members.
    if (after === UNKNOWN) return table.count < maxMembers ? 'and forgets it' : null;
    if (after < before) return 'and reverts to an older state';
    if (after < mergeRankOf(update) && incarnation - before / STATES < MAX_INCARNATION_JUMP - 1)
      return 'but keeps an older state';
    if (after === before) return null;
    if (!updatesOf(this.message!).some((one) => one.peer === peer && mergeRankOf(one) === after))
      return 'and stores a state that no update contained';
    // Updates from a full table exchange need not be gossiped further.
    if (this.message!.kind === MEMBERS || isLeaving || retransmitMult < 2) return null;
    for (let i = 0; i < queue.size; i++) if (queue.peerAt(i) === peer) return null;
    return 'but does not gossip it';
  }

  /** Checks that checksums differ exactly when tables differ, because a checksum mismatch is what triggers an exchange. */
  private checkSums(
    world: World,
    machine: Machine,
    own: MemberTable,
    asker: Machine,
    sums: FindMembers,
  ): void {
    const other = asker.node.membership?.table;
    if (other === undefined || !hasSums(other, sums) || hasSums(own, sums) === areAlike(own, other)) return;
    this.violate(
      world,
      `${machine.spec.name} has checksums that do not show whether its member table matches that of ${asker.spec.name}`,
    );
  }

  /** Checks the stored member list, which the node contacts after a restart (R5.1-1). */
  private checkKnown(world: World, machine: Machine, table: MemberTable): void {
    const { known } = machine.node;
    const others = table.liveCount - (table.isLiveAt(0) ? 1 : 0);
    // Another disk write may have started in this step.
    const isBusy = known === this.known && machine.node.membership!.storing !== 0;
    if (this.known === null || isBusy || others === 0) return;
    const isLive = ({ peer }: (typeof known)[number]): boolean =>
      table.find(peer!) > 0 && table.isLiveAt(table.find(peer!));
    if (known.length < Math.min(MOST_KNOWN, others) || !known.every(isLive))
      this.violate(world, `${machine.spec.name} received a member table but remembers different members`);
    else if (known !== this.known)
      this.owed.add(world, machine, STORE, DISK, 'does not store its member list');
  }
}

/** Returns an update's merge rank; the higher rank wins. A second-hand report of death counts only as a suspicion. */
function mergeRankOf({ incarnation, state }: Member): number {
  return incarnation * STATES + (state === DEAD ? SUSPECT : state);
}

function storedRankOf(table: MemberTable, peer: number): number {
  const row = table.find(peer);
  return row < 0 ? UNKNOWN : table.incarnationAt(row) * STATES + table.stateAt(row);
}

function hasSums(table: MemberTable, { liveHigh, liveLow }: Pick<Members, 'liveHigh' | 'liveLow'>): boolean {
  return table.liveHigh === liveHigh && table.liveLow === liveLow;
}

/** Returns true if two tables have the same live members, incarnations, types, addresses and admission periods. */
function areAlike(one: MemberTable, other: MemberTable): boolean {
  if (one.liveCount !== other.liveCount) return false;
  for (let row = 0; row < one.count; row++) {
    if (!one.isLiveAt(row)) continue;
    const there = other.find(one.peerAt(row));
    if (there < 0 || !other.isLiveAt(there) || one.incarnationAt(row) !== other.incarnationAt(there))
      return false;
    if (one.untilWallUsAt(row) !== other.untilWallUsAt(there)) return false;
    // Until it is refuted, a suspicion can pair a higher incarnation with a member's outdated types and address.
    if (one.typesAt(row) !== other.typesAt(there) || one.addressAt(row) !== other.addressAt(there))
      return false;
  }
  return true;
}
