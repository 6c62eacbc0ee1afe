/**
 * The layout of usage records in a node's archive (R2-11). Live and simulated disks both write with this code.
 *
 * | Table              | Key             | Value                                             |
 * | ------------------ | --------------- | ------------------------------------------------- |
 * | `a`                | subscriber's id | a short account code, and the id                  |
 * | `u` + code         | date and id     | the usage record                                  |
 * | `t` + level + code | period          | the totals of a month, day, hour or minute        |
 * | `i`                | hash of an id   | the code and date of each record with that hash   |
 * | `n`                | `accounts`      | the number of account codes in use                |
 * | `b` + code         | billing month   | a cached bill total; see charges.ts               |
 */
import type { KeyRange, Tables, WritableTables } from '../../feature/archive.ts';
import { Digest } from '../../kernel/digest.ts';
import { readDocument } from '../../kernel/document-codec.ts';
import type { Ids, Peer } from '../../kernel/peers.ts';
import { HOUR_US, NEVER_US } from '../../kernel/time.ts';
import type { DiskWrite } from '../../schema/disk-records.ts';
import { monthOf, startOfMonth, type Billing } from '../billing/calendar.ts';
import { isExact } from '../ledger/amounts.ts';
import { useShape, type UsageRecord } from '../ledger/documents.ts';
import { Totals } from './totals.ts';

const KEY_PREFIX = 'usage/';
const CODE_DIGITS = 4;
const DATE_DIGITS = 11;
const ADDRESS_DIGITS = CODE_DIGITS + DATE_DIGITS;
/** Later than the date of any record. */
export const END_US = NEVER_US + 1;
/** The periods that have totals, longest first. They are fixed, so the tables serve any billing calendar. */
const LEVELS: readonly Billing[] = [0, 24 * HOUR_US, HOUR_US, HOUR_US / 60].map((billingMonthUs) => ({
  billingDayUs: 0,
  billingMonthUs,
}));

/** Returns true for the disk keys that go to the archive. LOAD omits them. */
export function isUsageKey(key: string): boolean {
  return key.startsWith(KEY_PREFIX);
}

export function idInKey(key: string): string {
  return key.slice(KEY_PREFIX.length);
}

/** Returns a key that sorts before all records of this date, and after all earlier ones. */
export function keyAt(wallUs: number): string {
  const clamped = Math.max(0, Math.min(END_US, wallUs));
  // Formatting two small integers is much faster than formatting one large number.
  return digitsOf(Math.floor(clamped / 2 ** 30), DATE_DIGITS - 6) + digitsOf(clamped % 2 ** 30, 6);
}

/** Keys sort like the lines of a bill: by date, then id. */
export function keyOfUse({ wallUs, id }: UsageRecord): string {
  return keyAt(wallUs) + id;
}

/** The range of all records dated from `fromUs` until before `endUs`. */
export function keyRangeBetween(fromUs: number, endUs: number, limit = Infinity): KeyRange {
  return { from: keyAt(fromUs), before: keyAt(endUs), limit };
}

function digitsOf(number: number, digits: number): string {
  return number.toString(32).padStart(digits, '0');
}

/** The index holds short hashes, because every request reads it at a random place. */
function hashOfId(id: string): string {
  return digitsOf(new Digest().text(id).high >>> 2, 6);
}

export class UsageTables<T extends Tables = Tables> {
  readonly tables: T;
  protected readonly ids: Ids;

  constructor(tables: T, ids: Ids) {
    this.tables = tables;
    this.ids = ids;
  }

  /** Lists the subscribers that have ever had a record here. */
  subscribers(): Peer[] {
    const rows = this.tables.scan('a', { from: '', before: '~', limit: Infinity });
    return rows.map((row) => this.ids.peerOf(row.slice(CODE_DIGITS)));
  }

  /** Returns '' for an unknown subscriber, which selects empty tables. */
  codeOf(subscriber: Peer): string {
    if (subscriber < 0) return '';
    return this.tables.get('a', this.ids.idOf(subscriber))?.slice(0, CODE_DIGITS) ?? '';
  }

  /** Returns a record in its encoded form. */
  findDocument(id: string): string | undefined {
    for (const address of this.addressesOf(hashOfId(id))) {
      const row = this.tables.get(`u${address.slice(0, CODE_DIGITS)}`, address.slice(CODE_DIGITS) + id);
      if (row !== undefined) return row;
    }
    return undefined;
  }

  find(id: string): UsageRecord | null {
    const document = this.findDocument(id);
    return document === undefined ? null : readDocument(this.ids, useShape, document);
  }

  list(code: string, range: KeyRange): UsageRecord[] {
    return this.tables.scan(`u${code}`, range).map((row) => readDocument(this.ids, useShape, row)!);
  }

  /** Sums the records from `fromUs` until before `endUs`. Only the partial minutes at either end are read one by one. */
  totals(code: string, fromUs: number, endUs: number, level = 0, sum = new Totals()): Totals {
    if (fromUs >= endUs) return sum;
    if (level === LEVELS.length) {
      for (const use of this.list(code, keyRangeBetween(fromUs, endUs))) sum.add(Totals.of(use));
      return sum;
    }
    const periods = LEVELS[level];
    const first = monthOf(periods, fromUs - 1) + 1;
    const end = monthOf(periods, endUs);
    if (first >= end) return this.totals(code, fromUs, endUs, level + 1, sum);
    for (const row of this.tables.scan(`t${level}${code}`, keyRangeBetween(first, end)))
      sum.add(Totals.parse(row));
    this.totals(code, fromUs, startOfMonth(periods, first), level + 1, sum);
    return this.totals(code, startOfMonth(periods, end), endUs, level + 1, sum);
  }

  protected addressesOf(hash: string): string[] {
    const row = this.tables.get('i', hash) ?? '';
    const addresses: string[] = [];
    for (let at = 0; at < row.length; at += ADDRESS_DIGITS)
      addresses.push(row.slice(at, at + ADDRESS_DIGITS));
    return addresses;
  }
}

/** Returns the record that a write stores, or null for a deletion or for a record that no account can have. */
export function usageRecordIn(ids: Ids, { record }: DiskWrite): UsageRecord | null {
  const use = record?.feature ? readDocument(ids, useShape, record.feature.document) : null;
  return use !== null && use.subscriber >= 0 ? use : null;
}

/** Applies writes under usage keys, and updates the index and the totals. Call it within one transaction. */
export function applyUsageWrites(tables: WritableTables, ids: Ids, writes: readonly DiskWrite[]): void {
  new UsageWriter(tables, ids).apply(writes);
}

/** What a batch of writes changes in one row of totals. */
interface Change {
  readonly code: string;
  readonly period: number;
  readonly added: Totals;
  readonly removed: Totals;
}

class UsageWriter extends UsageTables<WritableTables> {
  private readonly changes = LEVELS.map(() => new Map<string, Change>());

  apply(writes: readonly DiskWrite[]): void {
    for (const write of writes) {
      const replaced = this.find(idInKey(write.key));
      const use = usageRecordIn(this.ids, write);
      if (replaced !== null) this.put(replaced, null);
      if (use !== null) this.put(use, write.record!.feature!.document);
    }
    for (let level = LEVELS.length - 1; level >= 0; level--)
      for (const change of this.changes[level].values()) this.updateTotals(level, change);
  }

  private put(use: UsageRecord, document: string | null): void {
    const code = this.codeOf(use.subscriber) || this.openAccount(use.subscriber);
    const hash = hashOfId(use.id);
    const date = keyAt(use.wallUs);
    const addresses = this.addressesOf(hash);
    if (document !== null) addresses.push(code + date);
    else addresses.splice(addresses.indexOf(code + date), 1);
    this.tables.put('i', hash, addresses.join('') || null);
    this.tables.put(`u${code}`, date + use.id, document);
    const totals = Totals.of(use);
    this.changes.forEach((changes, level) => {
      const period = monthOf(LEVELS[level], use.wallUs);
      const key = code + period;
      if (!changes.has(key)) changes.set(key, { code, period, added: new Totals(), removed: new Totals() });
      changes.get(key)![document === null ? 'removed' : 'added'].add(totals);
    });
  }

  private openAccount(subscriber: Peer): string {
    const count = Number(this.tables.get('n', 'accounts') ?? 0);
    const code = digitsOf(count, CODE_DIGITS);
    const id = this.ids.idOf(subscriber);
    this.tables.put('n', 'accounts', String(count + 1));
    this.tables.put('a', id, code + id);
    return code;
  }

  private updateTotals(level: number, { code, period, added, removed }: Change): void {
    const table = `t${level}${code}`;
    const key = keyAt(period);
    const periods = LEVELS[level];
    const gross = Totals.parse(this.tables.get(table, key)).add(added);
    // Subtracting from an overflowed sum would leave a rounding error, so that sum is rebuilt from the next level.
    const totals = isExact(gross.tokens + gross.mibHours)
      ? gross.add(removed, -1)
      : this.totals(code, startOfMonth(periods, period), startOfMonth(periods, period + 1), level + 1);
    this.tables.put(table, key, totals.records === 0 ? null : totals.toString());
  }
}
