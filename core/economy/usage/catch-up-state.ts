import type { Step } from '../../feature/feature.ts';
import type { Node } from '../../feature/node.ts';
import { Digest } from '../../kernel/digest.ts';
import { flag, integer, list, optional, peer, record, table, text, type Of } from '../../kernel/shape.ts';
import { SECOND_US } from '../../kernel/time.ts';
import { gatewaysOf } from './state.ts';

/** A gateway marks its bills as incomplete if they may lack a usage record or ledger entry that is older than this. */
export const MAX_LAG_US = 20 * SECOND_US;
export const MAX_LISTED = 256;

const checksum = text(16);
const monthShape = record({ subscriber: peer, month: integer });
export type AccountMonth = Of<typeof monthShape>;

export const questionShape = record({
  /** The checksum of the sender's list of live gateways, which decides the accounts that it keeps. */
  view: checksum,
  /** The last month that the sender has compared, or null. `isCompared` means that no month is left. */
  after: optional(monthShape),
  isCompared: flag,
  /** The months of the previous reply whose checksums differ. The receiver resends their records. */
  differing: list(monthShape, MAX_LISTED),
  /** The receiver's stamp if the sender has caught up with it, and otherwise null. */
  caughtUpWith: optional(integer),
});
export type Question = Readonly<Of<typeof questionShape>>;

const reportShape = record({
  /** The next months of the accounts that the asking gateway keeps. `next` is null on the last page. */
  months: list(record({ subscriber: peer, month: integer, sum: checksum }), MAX_LISTED),
  next: optional(monthShape),
  /** True while older records are being resent to the asking gateway. */
  isResending: flag,
  /** The age of the oldest queued record that the asking gateway has not acknowledged, or 0. */
  lagUs: integer,
  ledgerSum: integer,
});
export type Report = Readonly<Of<typeof reportShape>>;

/** `report` is null if the two gateways have different views. */
export const replyShape = record({ stamp: integer, report: optional(reportShape) });
export type Reply = Readonly<Of<typeof replyShape>>;

/** The progress of catching up with one other gateway. Times are monotonic. */
const linkShape = record({
  /** That gateway's stamp, or null until it has replied. */
  stamp: optional(integer),
  question: questionShape,
  /** The request number and times of the first attempt at `question`. Null if it has not been sent. */
  asked: optional(record({ n: integer, atUs: integer, wallUs: integer })),
  dueUs: integer,
  /** Until these times, this node has that gateway's usage records and ledger entries that are older than MAX_LAG_US. */
  usesUntilUs: integer,
  ledgerUntilUs: integer,
  /** The wall time of the last answered question. The monotonic clock stops while a machine is suspended. */
  heardWallUs: integer,
});
export type Link = Of<typeof linkShape>;

export const catchUpShape = record({
  view: checksum,
  /** A number that changes with each boot and each change of `view`. */
  stamp: integer,
  /** True from the start of a departure until the stamp has changed after it. */
  wasLeaving: flag,
  links: table(peer, linkShape),
  /** The last `caughtUpWith` of each other gateway. */
  confirmed: table(peer, optional(integer)),
  nextUs: integer,
});
export type CatchUp = Of<typeof catchUpShape>;
export type CatchUpStep = Step<CatchUp>;

export function viewOf(node: Node): string {
  const digest = new Digest();
  for (const gateway of gatewaysOf({ node })) digest.integer(node.pure.rank(gateway));
  return digest.hex();
}
