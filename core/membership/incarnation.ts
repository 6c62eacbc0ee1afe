import { store } from '../base/device-calls.ts';
import type { Now } from '../kernel/time.ts';
import { DISK_FINE } from '../schema/disk-conditions.ts';
import { MAX_KNOWN, MEMBERSHIP_KEY, recordOf, type DiskRecord } from '../schema/disk-records.ts';
import type { Outbox } from '../kernel/envelope.ts';
import type { Node } from './node.ts';
import type { Seed } from '../schema/admission-documents.ts';
import { changeScore } from './health.ts';
import { ALIVE, LEFT, memberShape, type Member } from './member.ts';
import { denied, spread } from './updates.ts';
import type { Membership } from './membership-state.ts';

/**
 * A node reserves so many incarnations on disk, from `node.incarnation` on, before it uses the first. So it can deny a
 * rumour at once, and after a crash it still starts above all that it ever said.
 */
export const INCARNATIONS = 65_536;

/**
 * The largest jump of an incarnation that is believed. An honest member that jumps further has restarted a thousand
 * times unheard. So a liar would need millions of messages to use the numbers up.
 */
export const MAX_LEAP = 2 ** 26;
/** Above it nothing can be denied any more. */
const MAX_INCARNATION = Number.MAX_SAFE_INTEGER - 2 * MAX_LEAP;

/** What the disk is to remember of the cluster. */
export function membershipRecordOf(node: Node): DiskRecord {
  return recordOf({ membership: { incarnation: node.incarnation, known: node.known } });
}

/** What is wrongly said of this node it denies, with an incarnation above that which was named. */
export function hearOfSelf(node: Node, membership: Membership, now: Now, out: Outbox, told: Member): void {
  const known = membership.table.incarnationAt(0);
  // There is no such limit here: lies may have raised it that far, and only a higher one denies them.
  if (membership.isLeaving || told.incarnation > MAX_INCARNATION) return;
  if (told.incarnation < known) {
    // The sender has missed what this node says of itself now, so that goes out first, with the next answer.
    if (told.state !== ALIVE)
      spread(node, membership, now, node.self, node.self, membership.queue.drop(node.self));
    return;
  }
  if (told.state === ALIVE && told.incarnation === known) return;
  raise(node, membership, now, out, told.incarnation + 1);
}

/** Takes a higher incarnation, at once if it is among those that are stored. */
function raise(node: Node, membership: Membership, now: Now, out: Outbox, incarnation: number): void {
  const { healthMax } = node.config.parameters;
  if (incarnation < node.incarnation + INCARNATIONS) {
    const { table } = membership;
    const said = node.pure.once(memberShape, { ...table.saidAt(0), incarnation });
    table.revive(0, node.pure.rank(node.self), said);
    membership.score = changeScore(membership.score, 1, healthMax);
    denied(node, membership, now, out);
  } else if (membership.storing === 0) {
    node.incarnation = incarnation;
    save(node, membership, out);
  }
}

/** Its disk has answered. Meanwhile the node may have left, and joined again. */
export function onMembershipStored(node: Node, now: Now, out: Outbox, n: number, condition: number): void {
  const { membership } = node;
  if (membership === null || membership.storing !== n) return;
  membership.storing = 0;
  const known = membership.table.incarnationAt(0);
  const isToRaise = node.incarnation > known && membership.table.stateAt(0) !== LEFT;
  // A disk that failed is asked again when the node hears again what it must deny.
  if (condition !== DISK_FINE) {
    if (isToRaise) node.incarnation = Math.max(0, known - INCARNATIONS + 1);
  } else if (isToRaise) raise(node, membership, now, out, node.incarnation);
}

/** Sees to it that its disk remembers some of the members, in case that no seed is there at the next boot (R5.1-1). */
export function rememberMembers(node: Node, membership: Membership, out: Outbox): void {
  const { table } = membership;
  const known: Seed[] = [];
  for (let row = 1; row < table.count && known.length < MAX_KNOWN; row++) {
    if (table.isLiveAt(row)) known.push({ peer: table.peerAt(row), address: table.addressAt(row) });
  }
  const isSame =
    known.length === node.known.length &&
    known.every(({ peer, address }, i) => node.known[i].peer === peer && node.known[i].address === address);
  // Alone, it keeps whom it knew: those are whom it asks.
  if (isSame || known.length === 0 || membership.storing !== 0) return;
  node.known = known;
  save(node, membership, out);
}

function save(node: Node, membership: Membership, out: Outbox): void {
  const writes = [{ key: MEMBERSHIP_KEY, record: membershipRecordOf(node) }];
  membership.storing = store(node, out, 'membership', writes);
}
