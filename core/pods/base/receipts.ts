import type { Peer, Pure } from '../../kernel/peers.ts';
import { compareTexts } from '../../kernel/texts.ts';
import { counterExpiryOf, isCountedUnder, type Limit } from '../../consent/authorisation.ts';
import {
  MAX_OPEN_RECEIPTS,
  MAX_USE_COUNTERS,
  type PodCopy,
  type Receipt,
  type HostUseCounter,
} from '../../schema/pod-records.ts';
import {
  compareDots,
  countOf,
  mergeVectors,
  nextDotOf,
  type Dot,
  type Vector,
} from '../../schema/pod-version.ts';

/**
 * Receipts of pod uses (R6.2-1, R6.2-4). Like versions they are numbered per host, so replicas merge as a CRDT and the
 * owner can acknowledge the receipts that it has seen with one version vector (`taken`).
 */

type ReceiptState = Pick<PodCopy, 'receipts' | 'taken' | 'spent'>;
type Order = Pick<Pure, 'rank'>;

/**
 * Merges two replicas' receipts and counters, dropping acknowledged receipts. If a host lost a receipt and reused its
 * number for another request, both are kept.
 */
export function mergeReceipts(pure: Order, left: ReceiptState | null, right: ReceiptState): ReceiptState {
  const taken = mergeVectors(pure, left?.taken ?? [], right.taken);
  const receipts: Receipt[] = [];
  for (const receipt of [...(left?.receipts ?? []), ...right.receipts]) {
    const at = receipts.findIndex((one) => compareReceipts(pure, one, receipt) === 0);
    if (at < 0 && countOf(taken, receipt.dot) < receipt.dot.n) receipts.push(receipt);
    // A host that lost a receipt may write it again for the same request. The earlier one wins.
    else if (at >= 0 && receipt.wallUs < receipts[at].wallUs) receipts[at] = receipt;
  }
  receipts.sort((one, other) => compareReceipts(pure, one, other));
  return { receipts, taken, spent: mergeSpent(pure, left?.spent ?? [], right.spent) } as ReceiptState;
}

/** Orders by number, then by caller and request id. */
function compareReceipts(pure: Order, left: Receipt, right: Receipt): number {
  const byNumber = compareDots(pure, left.dot, right.dot);
  if (byNumber !== 0) return byNumber;
  if (left.asker !== right.asker) return pure.rank(left.asker) - pure.rank(right.asker);
  return left.askerBoot - right.askerBoot || left.n - right.n;
}

function mergeSpent(
  pure: Order,
  left: readonly HostUseCounter[],
  right: readonly HostUseCounter[],
): HostUseCounter[] {
  const joined = [...left];
  for (const one of right) {
    const at = joined.findIndex((other) => isSameAccount(one, other));
    if (at < 0) joined.push(one);
    else if (joined[at].uses < one.uses) joined[at] = one;
  }
  const inOrder = (one: HostUseCounter, other: HostUseCounter): number =>
    compareTexts(one.under, other.under) ||
    pure.rank(one.host) - pure.rank(other.host) ||
    one.epoch - other.epoch;
  // On overflow, drop the counters that expire first. The rule is deterministic, so a later merge cannot revive them.
  if (joined.length > MAX_USE_COUNTERS)
    joined.sort((one, other) => compareEnds(other, one) || inOrder(one, other)).splice(MAX_USE_COUNTERS);
  return joined.sort(inOrder);
}

function compareEnds(one: HostUseCounter, other: HostUseCounter): number {
  const left = counterExpiryOf(one.under);
  const right = counterExpiryOf(other.under);
  return left === right ? 0 : left - right;
}

function isSameAccount(one: HostUseCounter, other: HostUseCounter): boolean {
  return one.under === other.under && one.host === other.host && one.epoch === other.epoch;
}

export function nextReceiptDot({ receipts, taken }: ReceiptState, host: Peer, epoch: number): Dot {
  return nextDotOf(
    taken,
    receipts.map(({ dot }) => dot),
    host,
    epoch,
  );
}

/** Adds a receipt and increments its usage counters. */
export function addUse(
  pure: Order,
  accounts: ReceiptState,
  receipt: Receipt,
  limits: readonly Limit[],
): ReceiptState {
  const { host, epoch } = receipt.dot;
  const spent = limits.map(({ under }) => {
    const none = { under, host, epoch, uses: 0 };
    const known = accounts.spent.find((one) => isSameAccount(one, none)) ?? none;
    return { ...known, uses: known.uses + 1 };
  });
  return mergeReceipts(pure, accounts, { receipts: [receipt], taken: [], spent } as unknown as ReceiptState);
}

/** Returns a host's even share of a usage limit. Hosts do not coordinate, so losing one can only reduce the total uses. */
export function shareOfLimit(most: number, holders: readonly Peer[], host: Peer): number {
  const place = holders.indexOf(host);
  if (place < 0) return 0;
  return Math.floor(most / holders.length) + (place < most % holders.length ? 1 : 0);
}

export function spentAt(spent: readonly HostUseCounter[], of: string, at: Peer): number {
  return spent.reduce(
    (sum, { under, host, uses }) => (isCountedUnder(under, of) && host === at ? sum + uses : sum),
    0,
  );
}

/** Returns true if the reader has fewer receipts than there are free slots, which leaves room for other readers. */
export function hasRoom({ receipts }: ReceiptState, reader: Peer): boolean {
  const own = receipts.filter((receipt) => receipt.reader === reader).length;
  return own < MAX_OPEN_RECEIPTS - receipts.length;
}

/** Returns true if there is room for the counters. Those that expire by `overWallUs` do not count. */
export function hasCounterRoom(
  { spent }: ReceiptState,
  limits: readonly Limit[],
  overWallUs: number,
): boolean {
  const kept = spent.filter(({ under }) => counterExpiryOf(under) > overWallUs);
  return kept.length + limits.length <= MAX_USE_COUNTERS;
}

/** Advances the owner's acknowledgement vector over these receipts, stopping at the first gap. */
export function acknowledgeReceipts(pure: Order, taken: Vector, receipts: readonly Receipt[]): Dot[] {
  let all = [...taken];
  for (const { dot } of [...receipts].sort((one, other) => compareDots(pure, one.dot, other.dot)))
    if (dot.n === countOf(all, dot) + 1) all = mergeVectors(pure, all, [dot]);
  return all;
}
