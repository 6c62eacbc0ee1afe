import { store } from '../base/device-calls.ts';
import { mark } from '../kernel/marks.ts';
import { DISK_FINE } from '../schema/disk-conditions.ts';
import { MAX_KNOWN_MEMBERS, MEMBERSHIP_KEY, recordOf, type DiskRecord } from '../schema/disk-records.ts';
import type { Node, Step } from './node.ts';
import type { Seed } from '../schema/admission-documents.ts';
import { changeScore } from './health.ts';
import { ALIVE, LEFT, memberShape, type Member } from './member.ts';
import { spreadRefutation, spread } from './updates.ts';
import type { Membership } from './membership-state.ts';

/**
 * The number of incarnations that a node reserves on disk, starting at `node.incarnation`, before it uses any. It can
 * then refute a suspicion without a disk write, and still restart above every incarnation that it has used.
 */
export const INCARNATIONS = 65_536;

/**
 * The largest incarnation jump that is accepted. An honest member exceeds it only after a thousand unnoticed restarts,
 * and a Byzantine node needs millions of messages to exhaust the number range.
 */
export const MAX_INCARNATION_JUMP = 2 ** 26;
/** Above this value, a node could no longer refute an update. */
const MAX_INCARNATION = Number.MAX_SAFE_INTEGER - 2 * MAX_INCARNATION_JUMP;

export function membershipRecordOf(node: Node): DiskRecord {
  return recordOf({ membership: { incarnation: node.incarnation, known: node.known } });
}

/** Handles an update about this node, and refutes a wrong one with a higher incarnation. */
export function onUpdateAboutSelf(step: Step, membership: Membership, update: Member): void {
  const { node, now } = step;
  const known = membership.table.incarnationAt(0);
  // Skip `MAX_INCARNATION_JUMP`: the node must be able to outbid a forged update about itself, however high.
  if (membership.isLeaving || update.incarnation > MAX_INCARNATION) return;
  if (update.incarnation < known) {
    // The sender has missed this node's current state, so move that state to the front of the gossip queue.
    if (update.state !== ALIVE)
      spread(node, membership, now, node.self, node.self, membership.queue.drop(node.self));
    return;
  }
  // A restored backup can repeat an incarnation that the node has used at another address.
  if (update.address !== membership.table.addressAt(0))
    return raise(step, membership, update.incarnation + 1);
  if (update.state === ALIVE && update.incarnation === known) return;
  raise(step, membership, update.incarnation + 1);
}

/** Raises the incarnation: immediately if it is within the reserved range, and otherwise after a disk write. */
function raise(step: Step, membership: Membership, incarnation: number): void {
  const { node } = step;
  const { healthMax } = node.config.parameters;
  if (incarnation < node.incarnation + INCARNATIONS) {
    const { table } = membership;
    const ownRow = node.pure.once(memberShape, { ...table.memberAt(0), incarnation });
    table.revive(0, node.pure.rank(node.self), ownRow);
    membership.score = changeScore(membership.score, 1, healthMax);
    spreadRefutation(step, membership);
  } else if (membership.storing === 0) {
    node.incarnation = incarnation;
    save(step, membership);
  }
}

/** Handles the disk's reply. The node may have left and rejoined in the meantime. */
export function onMembershipStored(step: Step, n: number, condition: number): void {
  const { node } = step;
  const { membership } = node;
  if (membership === null || membership.storing !== n) return;
  membership.storing = 0;
  const known = membership.table.incarnationAt(0);
  const isToRaise = node.incarnation > known && membership.table.stateAt(0) !== LEFT;
  // After a failed write, the next update that needs refuting triggers a retry.
  if (condition !== DISK_FINE) {
    mark('member-write-failed');
    if (isToRaise) node.incarnation = Math.max(0, known - INCARNATIONS + 1);
  } else if (isToRaise) raise(step, membership, node.incarnation);
}

/** Stores a few live members on disk, in case no seed is reachable at the next boot (R5.1-1). */
export function rememberMembers(step: Step, membership: Membership): void {
  const { node } = step;
  const { table } = membership;
  const known: Seed[] = [];
  for (let row = 1; row < table.count && known.length < MAX_KNOWN_MEMBERS; row++) {
    if (table.isLiveAt(row)) known.push({ peer: table.peerAt(row), address: table.addressAt(row) });
  }
  const isSame =
    known.length === node.known.length &&
    known.every(({ peer, address }, i) => node.known[i].peer === peer && node.known[i].address === address);
  // An isolated node keeps its old list, because it needs those contacts to rejoin.
  if (isSame || known.length === 0 || membership.storing !== 0) return;
  node.known = known;
  save(step, membership);
}

function save(step: Step, membership: Membership): void {
  const writes = [{ key: MEMBERSHIP_KEY, record: membershipRecordOf(step.node) }];
  membership.storing = store(step, 'membership', writes);
}
