import { Digest } from '../../kernel/digest.ts';
import { isExact } from '../ledger/amounts.ts';
import type { UsageRecord } from '../ledger/documents.ts';
import { tokensOf } from '../ledger/records.ts';

/** A cancelled record has no tokens and does not count as a request. */
export function requestsOf(use: UsageRecord): number {
  return tokensOf(use) > 0 ? 1 : 0;
}

/** The sums over a set of usage records. They do not depend on the records' order. */
export class Totals {
  records = 0;
  requests = 0;
  /** The records and tokens that a tariff prices as answers. Storage records are priced by `mibHours` alone. */
  answers = 0;
  tokens = 0;
  mibHours = 0;
  private readonly sum = Object.assign(new Digest(), { high: 0, low: 0 });

  static of(use: UsageRecord): Totals {
    const totals = new Totals();
    totals.records = 1;
    totals.requests = requestsOf(use);
    if (use.mibHours !== null) totals.mibHours = use.mibHours;
    else [totals.answers, totals.tokens] = [totals.requests, tokensOf(use)];
    // The signature covers the whole record, so hashing it is enough.
    totals.sum.clear().text(use.signature);
    return totals;
  }

  /** Reverses `toString`. A missing row has no records. */
  static parse(row: string | undefined): Totals {
    const all = new Totals();
    if (row === undefined) return all;
    const numbers = row.split(' ').map(Number);
    [all.records, all.requests, all.answers, all.tokens, all.mibHours, all.sum.high, all.sum.low] = numbers;
    return all;
  }

  /** The checksum that keepers compare. */
  get checksum(): string {
    return new Digest().add(this.sum.high, this.sum.low).hex();
  }

  add(other: Totals, sign: 1 | -1 = 1): this {
    this.records += sign * other.records;
    this.requests += sign * other.requests;
    this.answers += sign * other.answers;
    this.tokens += sign * other.tokens;
    this.mibHours += sign * other.mibHours;
    if (sign > 0) this.sum.add(other.sum.high, other.sum.low);
    else this.sum.subtract(other.sum.high, other.sum.low);
    return this;
  }

  /** Overflowed sums depend on the order of addition, so only their checksums are compared. */
  equals(other: Totals): boolean {
    return isExact(this.tokens + this.mibHours)
      ? this.toString() === other.toString()
      : this.checksum === other.checksum;
  }

  toString(): string {
    const { records, requests, answers, tokens, mibHours, sum } = this;
    return `${records} ${requests} ${answers} ${tokens} ${mibHours} ${sum.high | 0} ${sum.low | 0}`;
  }
}
