import { assert } from './assert.ts';
import { Digest } from './digest.ts';
import { Deadlines } from './deadlines.ts';
import type { Peer } from './peers.ts';
import { cloneValue, foldValue } from './snapshot.ts';
import type { Own, Shape } from './shape.ts';

/** The fields of every entry: the request id, and a table-local key for its deadline. */
export interface RequestEntry {
  readonly key: number;
  readonly origin: Peer;
  readonly originBoot: number;
  readonly n: number;
}

/** A table of requests by id (origin, originBoot, n), each with one deadline. */
export class RequestTable<E extends RequestEntry> implements Own {
  readonly deadlines: Deadlines;
  private readonly shape: Shape<E>;
  /** Most origins have a single entry, which is stored directly to save allocating two maps per request. */
  private byOrigin: Map<Peer, E | ByBoot<E>> | null = null;
  /** Both maps are allocated lazily, because most nodes in a large run never have an entry. */
  private byKey: Map<number, E> | null = null;
  private nextKey = 1;

  constructor(shape: Shape<E>, deadlines = new Deadlines()) {
    this.shape = shape;
    this.deadlines = deadlines;
  }

  get size(): number {
    return this.byKey?.size ?? 0;
  }

  /** Returns the entries of one origin, in arbitrary order. */
  of(origin: Peer): E[] {
    const known = this.byOrigin?.get(origin);
    if (!(known instanceof Map)) return known === undefined ? [] : [known];
    const entries: E[] = [];
    for (const ofBoot of known.values()) for (const entry of ofBoot.values()) entries.push(entry);
    return entries;
  }

  takeKey(): number {
    return this.nextKey++;
  }

  get(origin: Peer, originBoot: number, n: number): E | undefined {
    const known = this.byOrigin?.get(origin);
    if (known instanceof Map) return known.get(originBoot)?.get(n);
    return known?.n === n && known.originBoot === originBoot ? known : undefined;
  }

  holds(origin: Peer, originBoot: number, n: number): boolean {
    return this.get(origin, originBoot, n) !== undefined;
  }

  add(entry: E, dueUs: number): void {
    assert(!this.holds(entry.origin, entry.originBoot, entry.n), 'the request is already in the table');
    this.place(entry);
    this.deadlines.set(entry.key, dueUs);
  }

  delete(entry: E): void {
    assert(this.byKey?.get(entry.key) === entry, 'the request to delete is not in the table');
    const known = this.byOrigin!.get(entry.origin);
    const ofBoot = known instanceof Map ? known.get(entry.originBoot) : undefined;
    if (ofBoot !== undefined && ofBoot.size > 1) ofBoot.delete(entry.n);
    else if (known instanceof Map && known.size > 1) known.delete(entry.originBoot);
    else this.byOrigin!.delete(entry.origin);
    this.byKey.delete(entry.key);
    this.deadlines.delete(entry.key);
  }

  /** Returns the earliest entry that is due, without removing it. */
  firstDue(nowUs: number): E | undefined {
    if (this.deadlines.nextUs > nowUs) return undefined;
    return this.byKey?.get(this.deadlines.firstKey);
  }

  first(): E | undefined {
    return this.deadlines.size === 0 ? undefined : this.byKey?.get(this.deadlines.firstKey);
  }

  /** Returns the entries in creation order. */
  entries(): E[] {
    if (this.byKey === null) return [];
    const entries = [...this.byKey.values()];
    // The entries are nearly always sorted already, and checking is much cheaper than sorting.
    for (let i = 1; i < entries.length; i++)
      if (entries[i - 1].key > entries[i].key) return entries.sort((left, right) => left.key - right.key);
    return entries;
  }

  clone(): RequestTable<E> {
    const copy = new RequestTable<E>(this.shape, this.deadlines.clone());
    copy.nextKey = this.nextKey;
    for (const entry of this.byKey?.values() ?? []) copy.place(cloneValue(this.shape, entry));
    return copy;
  }

  fold(digest: Digest, rank: (peer: Peer) => number): void {
    digest.integer(this.size).integer(this.nextKey);
    if (this.byKey === null || this.size === 0) return;
    const sum = new Digest();
    const each = new Digest();
    for (const entry of this.byKey.values()) {
      foldValue(this.shape, entry, each.clear(), rank);
      sum.add(each.high, each.low);
    }
    digest.pair(sum.high, sum.low);
    this.deadlines.fold(digest);
  }

  /** Indexes an entry without setting its deadline. */
  private place(entry: E): void {
    this.byOrigin ??= new Map<Peer, E | ByBoot<E>>();
    this.byKey ??= new Map<number, E>();
    const known = this.byOrigin.get(entry.origin);
    if (known instanceof Map) insert(known, entry);
    else
      this.byOrigin.set(
        entry.origin,
        known === undefined ? entry : insert(insert<E>(new Map(), known), entry),
      );
    this.byKey.set(entry.key, entry);
  }
}

/** One origin's entries, by boot and sequence number. */
type ByBoot<E> = Map<number, Map<number, E>>;

function insert<E extends RequestEntry>(byBoot: ByBoot<E>, entry: E): ByBoot<E> {
  let ofBoot = byBoot.get(entry.originBoot);
  if (ofBoot === undefined) byBoot.set(entry.originBoot, (ofBoot = new Map<number, E>()));
  ofBoot.set(entry.n, entry);
  return byBoot;
}
