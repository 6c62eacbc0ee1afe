import type { KeyRange } from '../../feature/archive.ts';
import type { Peer } from '../../kernel/peers.ts';
import { compareTexts } from '../../kernel/texts.ts';
import { monthOf, startOfDay, startOfMonth, type Billing } from '../billing/calendar.ts';
import type { UsageRecord } from '../ledger/documents.ts';
import { keyRangeBetween, END_US, keyOfUse, type UsageTables } from './tables.ts';
import { Totals } from './totals.ts';

/** One subscriber's usage records at a node: those in the archive, amended by the writes that have not completed. */
export class History {
  readonly subscriber: Peer;
  private readonly stored: UsageTables;
  private readonly code: string;
  private readonly added: UsageRecord[] = [];
  private readonly removed = new Map<string, UsageRecord>();

  constructor(
    stored: UsageTables,
    subscriber: Peer,
    unstored: Iterable<{ readonly use: UsageRecord; readonly isDropped: boolean }> = [],
  ) {
    this.stored = stored;
    this.subscriber = subscriber;
    this.code = stored.codeOf(subscriber);
    for (const { use, isDropped } of unstored) {
      if (use.subscriber !== subscriber) continue;
      const replaced = stored.find(use.id);
      if (replaced?.subscriber === subscriber) this.removed.set(use.id, replaced);
      if (!isDropped) this.added.push(use);
    }
  }

  list(range: KeyRange): UsageRecord[] {
    const { from, before, limit, isReversed } = range;
    const stored = this.stored.list(this.code, { ...range, limit: limit + this.removed.size });
    const added = this.added.filter((use) => keyOfUse(use) >= from && keyOfUse(use) < before);
    const sign = isReversed === true ? -1 : 1;
    return [...stored.filter(({ id }) => !this.removed.has(id)), ...added]
      .sort((left, right) => sign * (left.wallUs - right.wallUs || compareTexts(left.id, right.id)))
      .slice(0, limit);
  }

  /** Yields every record in a range in ascending order, reading `range.limit` records at a time. */
  *walk(range: KeyRange): Generator<UsageRecord> {
    for (let { from } = range; ;) {
      const page = this.list({ ...range, from });
      yield* page;
      if (page.length < range.limit) return;
      from = `${keyOfUse(page.at(-1)!)}\0`;
    }
  }

  /** Sums the records dated from `fromUs` until before `endUs`. */
  totals(fromUs: number, endUs: number): Totals {
    const totals = this.stored.totals(this.code, Math.max(0, fromUs), Math.min(END_US, endUs));
    const isInPeriod = ({ wallUs }: UsageRecord): boolean => wallUs >= fromUs && wallUs < endUs;
    for (const use of this.removed.values()) if (isInPeriod(use)) totals.add(Totals.of(use), -1);
    for (const use of this.added) if (isInPeriod(use)) totals.add(Totals.of(use));
    return totals;
  }

  requestsOn(billing: Billing, day: number): number {
    return this.totals(startOfDay(billing, day), startOfDay(billing, day + 1)).requests;
  }

  /** Returns the date of the first record from `fromUs` on, or END_US. */
  nextDate(fromUs: number): number {
    return this.list(keyRangeBetween(fromUs, END_US, 1)).at(0)?.wallUs ?? END_US;
  }

  /** Lists the billing months that have records, in ascending order. */
  months(billing: Billing): number[] {
    const months: number[] = [];
    for (let atUs = this.nextDate(0); atUs < END_US;) {
      const month = monthOf(billing, atUs);
      months.push(month);
      atUs = startOfMonth(billing, month + 1);
      if (this.totals(atUs, startOfMonth(billing, month + 2)).records === 0) atUs = this.nextDate(atUs);
    }
    return months;
  }

  /** Returns a month's cached result if it was computed from the same `inputs`, and otherwise computes and caches it. */
  cached(month: number, inputs: string, compute: () => string): string {
    const { tables } = this.stored;
    const table = `b${this.code}`;
    const key = String(month);
    const row = tables.get(table, key);
    if (row?.startsWith(`${inputs}=`) === true) return row.slice(inputs.length + 1);
    const result = compute();
    tables.cache(table, key, `${inputs}=${result}`);
    return result;
  }
}
