import type { Peer, Pure } from '../../kernel/peers.ts';
import { compareTexts } from '../../kernel/texts.ts';
import { endOfCount, isCountedUnder, type Limit } from '../../consent/authorisation.ts';
import {
  MAX_OPEN_RECEIPTS,
  MAX_SPENT,
  type PodCopy,
  type Receipt,
  type SpentAtHost,
} from '../../schema/pod-records.ts';
import {
  compareDots,
  countOf,
  joinVectors,
  nextDotOf,
  type Dot,
  type Vector,
} from '../../schema/pod-version.ts';

/**
 * Receipts of uses (R6.2-1, R6.2-4). They are numbered as versions are, so that what two holders have of them is a join, and so that
 * an owner who says up to where it has taken them over can be told no less than it has seen.
 */

type Accounts = Pick<PodCopy, 'receipts' | 'taken' | 'spent'>;
type Order = Pick<Pure, 'rank'>;

/**
 * What is left of the records of two copies: all receipts that the owner has not taken over. A join. A host whose disk has lost a receipt may
 * give its number to another: both stand.
 */
export function joinAccounts(pure: Order, left: Accounts | null, right: Accounts): Accounts {
  const taken = joinVectors(pure, left?.taken ?? [], right.taken);
  const receipts: Receipt[] = [];
  for (const receipt of [...(left?.receipts ?? []), ...right.receipts]) {
    const at = receipts.findIndex((one) => compareReceipts(pure, one, receipt) === 0);
    if (at < 0 && countOf(taken, receipt.dot) < receipt.dot.n) receipts.push(receipt);
    // A host whose disk has lost a receipt may write it again under the same number: the earlier one wins.
    else if (at >= 0 && receipt.wallUs < receipts[at].wallUs) receipts[at] = receipt;
  }
  receipts.sort((one, other) => compareReceipts(pure, one, other));
  return { receipts, taken, spent: joinSpent(pure, left?.spent ?? [], right.spent) } as Accounts;
}

/** By number, and under one by who has asked, and by which request. */
function compareReceipts(pure: Order, left: Receipt, right: Receipt): number {
  const byNumber = compareDots(pure, left.dot, right.dot);
  if (byNumber !== 0) return byNumber;
  if (left.asker !== right.asker) return pure.rank(left.asker) - pure.rank(right.asker);
  return left.askerBoot - right.askerBoot || left.n - right.n;
}

function joinSpent(pure: Order, left: readonly SpentAtHost[], right: readonly SpentAtHost[]): SpentAtHost[] {
  const joined = [...left];
  for (const one of right) {
    const at = joined.findIndex((other) => isSameAccount(one, other));
    if (at < 0) joined.push(one);
    else if (joined[at].uses < one.uses) joined[at] = one;
  }
  const inOrder = (one: SpentAtHost, other: SpentAtHost): number =>
    compareTexts(one.under, other.under) ||
    pure.rank(one.host) - pure.rank(other.host) ||
    one.epoch - other.epoch;
  // Where there are too many those go that run out first: nobody who hears of them again takes them back.
  if (joined.length > MAX_SPENT)
    joined.sort((one, other) => compareEnds(other, one) || inOrder(one, other)).splice(MAX_SPENT);
  return joined.sort(inOrder);
}

function compareEnds(one: SpentAtHost, other: SpentAtHost): number {
  const [left, right] = [endOfCount(one.under), endOfCount(other.under)];
  return left === right ? 0 : left - right;
}

function isSameAccount(one: SpentAtHost, other: SpentAtHost): boolean {
  return one.under === other.under && one.host === other.host && one.epoch === other.epoch;
}

/** The next receipt of a host: unlike every one that it has written. */
export function nextReceiptDot({ receipts, taken }: Accounts, host: Peer, epoch: number): Dot {
  return nextDotOf(
    taken,
    receipts.map(({ dot }) => dot),
    host,
    epoch,
  );
}

/** The accounts with one more use. */
export function addUse(
  pure: Order,
  accounts: Accounts,
  receipt: Receipt,
  limits: readonly Limit[],
): Accounts {
  const { host, epoch } = receipt.dot;
  const spent = limits.map(({ under }) => {
    const none = { under, host, epoch, uses: 0 };
    const known = accounts.spent.find((one) => isSameAccount(one, none)) ?? none;
    return { ...known, uses: known.uses + 1 };
  });
  return joinAccounts(pure, accounts, { receipts: [receipt], taken: [], spent } as unknown as Accounts);
}

/**
 * How many of so many uses a host may give out. They are shared evenly among the hosts that are first to hold the pod, without a word
 * between them: with one of them gone there are fewer uses, never more.
 */
export function shareOf(most: number, holders: readonly Peer[], host: Peer): number {
  const place = holders.indexOf(host);
  if (place < 0) return 0;
  return Math.floor(most / holders.length) + (place < most % holders.length ? 1 : 0);
}

/** How often a host has given it out, in all its epochs. */
export function spentAt(spent: readonly SpentAtHost[], of: string, at: Peer): number {
  return spent.reduce(
    (sum, { under, host, uses }) => (isCountedUnder(under, of) && host === at ? sum + uses : sum),
    0,
  );
}

/**
 * Whether there is room for one more receipt of a reader: without one there is no use. A reader can leave as many as there is room for
 * besides, so those who read often are stopped while there is room for others.
 */
export function hasRoom({ receipts }: Accounts, reader: Peer): boolean {
  const own = receipts.filter((receipt) => receipt.reader === reader).length;
  return own < MAX_OPEN_RECEIPTS - receipts.length;
}

/** Whether one more use can be counted: what has run out by then makes room. */
export function canCount({ spent }: Accounts, limits: readonly Limit[], overWallUs: number): boolean {
  const kept = spent.filter(({ under }) => endOfCount(under) > overWallUs);
  return kept.length + limits.length <= MAX_SPENT;
}

/** Up to where an owner who has seen these can take them over: without gaps. */
export function takenWith(pure: Order, taken: Vector, receipts: readonly Receipt[]): Dot[] {
  let all = [...taken];
  for (const { dot } of [...receipts].sort((one, other) => compareDots(pure, one.dot, other.dot)))
    if (dot.n === countOf(all, dot) + 1) all = joinVectors(pure, all, [dot]);
  return all;
}
