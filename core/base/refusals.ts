import type { Node } from './node.ts';

/** The reasons for rejecting input. `node.refusals` has one counter per reason, and each rejection is counted once. */
export const REFUSALS = [
  /** A non-member sent a message that only members may send. */
  'of no member',
  'this node is no member',
  /** The sender's admission is invalid, or the sender is not authorised to give this command. */
  'not admitted',
  /** The claimed author did not sign or send the message. */
  'forged',
  /** The item already exists and belongs to a different sender. */
  'replayed',
  /** The message is inconsistent with itself or with the object that it refers to. */
  'malformed',
  'unknown operation',
  /** The message does not match the role of the receiver or of the sender. */
  'not for this node',
  /** Another node sent a message that only a device may send. */
  'of no device',
  /** No pending operation is waiting for this message. */
  'too late',
  'starting',
  'no room',
  /** The message comes from a cluster that has no peering with this one. */
  'no peering',
  /** The applicant is unreachable at its advertised address. */
  'not reached',
] as const;

export const REFUSAL_STRANGER = 0;
export const REFUSAL_OUTSIDE = 1;
export const REFUSAL_UNADMITTED = 2;
export const REFUSAL_FORGED = 3;
export const REFUSAL_REPLAYED = 4;
export const REFUSAL_MALFORMED = 5;
export const REFUSAL_UNKNOWN = 6;
export const REFUSAL_MISPLACED = 7;
export const REFUSAL_IMPOSTOR = 8;
export const REFUSAL_LATE = 9;
export const REFUSAL_STARTING = 10;
export const REFUSAL_FULL = 11;
export const REFUSAL_UNPEERED = 12;
export const REFUSAL_UNREACHED = 13;

/** Zero counters, shared by all nodes that have rejected nothing. A node copies them on its first rejection. */
export const NO_REFUSALS: number[] = REFUSALS.map(() => 0);

export function countRefusal(node: Pick<Node, 'refusals'>, reason: number): void {
  if (node.refusals === NO_REFUSALS) node.refusals = [...NO_REFUSALS];
  node.refusals[reason]++;
}
