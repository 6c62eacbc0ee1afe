/**
 * Decides how much of each refund or transfer counts, so that no credit leaves an account twice (R2-14).
 *
 * The ledger has no coordinator, so two nodes can each accept a refund of the same credit, and a restored cluster can
 * get a lost refund back after it has entered another. Each refund therefore states a signed limit: the account's
 * balance plus its earlier refunds, as the signers saw them. Refunds are taken in the order of their limits, and each
 * counts only as far as the running total stays within its own limit.
 *
 * - The total never exceeds the highest limit, which is credit that the account really had.
 * - Refunds that knew of each other are never cut. They fit in the order of their signing, and whenever any order fits,
 *   so does the order of the limits (as in earliest-deadline-first scheduling).
 * - A refund is cut and not cancelled, so a late arrival never gives the account credit back.
 * - The result depends only on the set of entries, so all nodes agree.
 *
 * A stored refund without a limit counts in full.
 */
import type { Peer, Pure } from '../../kernel/peers.ts';
import type { Measure } from './measures.ts';
import type { Records } from './records.ts';

/** Credit that leaves an account. `to` is the account that gets it, or null if the money is paid out. */
export interface Refund {
  readonly name: string;
  readonly from: Peer;
  readonly to: Peer | null;
  readonly micros: number;
  readonly wallUs: number;
  readonly reference: string;
}

export function refundOf(
  pure: Pure,
  { name, subscriber, to, micros, wallUs, reason }: Measure<'refund'>,
): Refund {
  return {
    name,
    from: subscriber,
    to: to === null ? null : pure.peerOf(to),
    micros,
    wallUs,
    reference: reason,
  };
}

/** Returns the refunds in force with the amounts that count, in the order of `measures`. Omits those cut to nothing. */
export function countRefunds(pure: Pure, measures: readonly Measure[]): Refund[] {
  const inForce = measures.filter(
    (one): one is Measure<'refund'> => one.kind === 'refund' && one.liftedWallUs === null,
  );
  const totals = new Map<Peer, number>();
  const counted = new Map<string, number>();
  for (const { name, subscriber, micros, limit } of [...inForce].sort(compareClaims)) {
    const total = totals.get(subscriber) ?? 0;
    const amount = limit === null ? micros : Math.max(0, Math.min(micros, limit.micros - total));
    totals.set(subscriber, total + amount);
    if (amount > 0 || micros === 0) counted.set(name, amount);
  }
  return inForce
    .filter(({ name }) => counted.has(name))
    .map((one) => ({ ...refundOf(pure, one), micros: counted.get(one.name)! }));
}

/** With equal limits, a payout goes before a transfer, because the money may have left the bank. */
function compareClaims(left: Measure<'refund'>, right: Measure<'refund'>): number {
  return (
    (left.limit?.micros ?? -1) - (right.limit?.micros ?? -1) ||
    Number(left.to !== null) - Number(right.to !== null) ||
    left.wallUs - right.wallUs ||
    (left.name < right.name ? -1 : 1)
  );
}

/**
 * Returns true if an account's later refunds needed the credit of a payment or a transfer to it. After a reversal, that
 * credit could be refunded again from another account.
 */
export function isPassedOn(
  { refunds = [], measures }: Records,
  account: Peer,
  credit: Pick<Refund, 'micros' | 'wallUs'>,
): boolean {
  const limits = (measures?.get(account) ?? []).flatMap((one) =>
    one.kind === 'refund' && one.liftedWallUs === null && one.wallUs >= credit.wallUs
      ? [one.limit?.micros ?? 0]
      : [],
  );
  return limits.length > 0 && sumRefunds(refunds, account) > Math.max(...limits) - credit.micros;
}

export function isTransferPassedOn(records: Records, transferName: string): boolean {
  const transfer = records.refunds?.find(({ name }) => name === transferName);
  return transfer !== undefined && transfer.to !== null && isPassedOn(records, transfer.to, transfer);
}

/** Returns the credit that has left an account. */
export function sumRefunds(refunds: readonly Refund[], account: Peer): number {
  return refunds.reduce((sum, { from, micros }) => (from === account ? sum + micros : sum), 0);
}
