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
  private byOrigin: Map<Peer, Map<number, Map<number, E>>> | null = null;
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
    const entries: E[] = [];
    for (const ofBoot of this.byOrigin?.get(origin)?.values() ?? [])
      for (const entry of ofBoot.values()) entries.push(entry);
    return entries;
  }

  takeKey(): number {
    return this.nextKey++;
  }

  get(origin: Peer, originBoot: number, n: number): E | undefined {
    return this.byOrigin?.get(origin)?.get(originBoot)?.get(n);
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
    const ofOrigin = this.byOrigin?.get(entry.origin);
    const ofBoot = ofOrigin?.get(entry.originBoot);
    assert(ofBoot?.get(entry.n) === entry, 'the request to delete is not in the table');
    if (ofBoot.size > 1) ofBoot.delete(entry.n);
    else if (ofOrigin!.size > 1) ofOrigin!.delete(entry.originBoot);
    else this.byOrigin!.delete(entry.origin);
    this.byKey!.delete(entry.key);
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
    this.byOrigin ??= new Map<Peer, Map<number, Map<number, E>>>();
    this.byKey ??= new Map<number, E>();
    let ofOrigin = this.byOrigin.get(entry.origin);
    if (ofOrigin === undefined)
      this.byOrigin.set(entry.origin, (ofOrigin = new Map<number, Map<number, E>>()));
    let ofBoot = ofOrigin.get(entry.originBoot);
    if (ofBoot === undefined) ofOrigin.set(entry.originBoot, (ofBoot = new Map<number, E>()));
    ofBoot.set(entry.n, entry);
    this.byKey.set(entry.key, entry);
  }
}
