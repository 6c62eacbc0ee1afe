/** Computes a gateway's view of the ledger on demand. It yields often, because there may be many accounts. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { recordsOf } from '../../../core/economy/ledger/accounts.ts';
import {
  charge,
  deriveBooks,
  type Books,
  type Transaction,
} from '../../../core/economy/billing/bookkeeping.ts';
import { findKeepers, historyOf } from '../../../core/economy/usage/account-status.ts';
import { summariseBills, summariseBillsAsOf } from '../../../core/economy/usage/charges.ts';
import type { LiveNode } from '../../node/live-node.ts';
import { describeGap } from './billing-gap.ts';

/** Bills and balances, computed from this gateway's usage records. */
export interface LedgerSummary {
  readonly wallUs: number;
  /** Bills of the accounts that this node stores. */
  readonly bills: readonly Transaction[];
  /** Null if a sum is too large to compute exactly. */
  readonly books: Books | null;
  /** The number of accounts in the cluster, and the number stored here. */
  readonly accounts: number;
  readonly kept: number;
  /** Why the bills may be incomplete, if the gateway had not caught up. */
  readonly incomplete: string | undefined;
}

const TURN_MS = 10;
/** A result is cached for this multiple of the time that it took to compute. */
const CACHE_FACTOR = 20;
const MIN_CACHE_MS = 1_000;

export class Bookkeeper {
  private readonly live: LiveNode;
  private last: Promise<LedgerSummary> | null = null;
  private againMs = 0;
  private wasIncomplete = false;

  constructor(live: LiveNode) {
    this.live = live;
  }

  read(): Promise<LedgerSummary> {
    const hasCaughtUp = this.wasIncomplete && describeGap(this.live) === null;
    if (this.last === null || hasCaughtUp || performance.now() >= this.againMs) {
      this.wasIncomplete = false;
      this.againMs = Infinity;
      this.last = this.fold();
    }
    return this.last;
  }

  /** Sums each stored account's charges up to a time or now, and those that were then due. Omits sums that overflow. */
  async sumCharges(asOfUs: number): Promise<{ id: string; micros: number; dueMicros: number }[]> {
    const { node } = this.live.driver;
    const { parameters } = node.config;
    const records = recordsOf(node);
    const wallUs = Math.min(asOfUs, Date.now() * 1_000);
    const charges = [];
    for (const subscriber of records.subscriptions.keys()) {
      if (!findKeepers(node, subscriber).includes(node.self)) continue;
      const [micros, dueMicros] = [wallUs, wallUs - parameters.arrearsNoticeUs].map((atUs) => {
        const bills = summariseBillsAsOf(historyOf(node, subscriber), records, parameters, atUs);
        return bills?.reduce((sum, bill) => sum + bill.micros, 0) ?? NaN;
      });
      if (Number.isSafeInteger(micros))
        charges.push({ id: this.live.ids.idOf(subscriber), micros, dueMicros });
      await nextTurn();
    }
    return charges;
  }

  private async fold(): Promise<LedgerSummary> {
    const beganMs = performance.now();
    try {
      return await this.foldAll();
    } finally {
      const endMs = performance.now();
      this.againMs = endMs + Math.max(MIN_CACHE_MS, CACHE_FACTOR * (endMs - beganMs));
    }
  }

  private async foldAll(): Promise<LedgerSummary> {
    const { node } = this.live.driver;
    const { parameters } = node.config;
    const wallUs = Date.now() * 1_000;
    const records = recordsOf(node);
    const gap = describeGap(this.live);
    const bills: Transaction[] = [];
    let kept = 0;
    let isExact = true;
    let turnMs = performance.now();
    for (const subscriber of records.subscriptions.keys()) {
      if (!findKeepers(node, subscriber).includes(node.self)) continue;
      kept++;
      const own = summariseBills(historyOf(node, subscriber), records, parameters, wallUs);
      isExact &&= own !== null;
      bills.push(...(own ?? []).map((bill) => charge(node.pure, parameters, bill, wallUs)));
      if (performance.now() < turnMs + TURN_MS) continue;
      await nextTurn();
      turnMs = performance.now();
    }
    const others = { ...records, subscriptions: new Map() };
    const books = isExact ? deriveBooks(node.pure, others, parameters, wallUs, bills) : null;
    this.wasIncomplete = gap !== null;
    const incomplete = (gap ?? describeGap(this.live))?.message;
    return { wallUs, bills, books, accounts: records.subscriptions.size, kept, incomplete };
  }
}
