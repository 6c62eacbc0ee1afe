import { assert } from './assert.ts';
import { Digest } from './digest.ts';
import { NEVER_US } from './time.ts';

const NONE: number[] = [];

/** An indexed min-heap of (dueUs, key). Keys are the node's own counters, so ties do not depend on peer numbering. */
export class Deadlines {
  /** Unused heaps share one empty array, because most nodes in a large run never set a deadline. */
  private keys: number[] = NONE;
  private dues: number[] = NONE;
  private places: Map<number, number> | null = null;

  get size(): number {
    return this.keys.length;
  }

  /** The earliest deadline, or NEVER_US. */
  get nextUs(): number {
    return this.keys.length === 0 ? NEVER_US : this.dues[0];
  }

  /** The key with the earliest deadline. The heap must not be empty. */
  get firstKey(): number {
    assert(this.keys.length > 0, 'firstKey requires a non-empty deadline heap');
    return this.keys[0];
  }

  set(key: number, dueUs: number): void {
    if (this.places === null) {
      this.places = new Map<number, number>();
      this.keys = [];
      this.dues = [];
    }
    this.settle(this.places.get(key) ?? this.keys.length, key, dueUs);
  }

  delete(key: number): void {
    const place = this.places?.get(key);
    if (place !== undefined) this.removeAt(this.places!, place);
  }

  clone(): Deadlines {
    const copy = new Deadlines();
    for (let i = 0; i < this.keys.length; i++) copy.set(this.keys[i], this.dues[i]);
    return copy;
  }

  fold(digest: Digest): void {
    const sum = new Digest();
    const each = new Digest();
    for (let i = 0; i < this.keys.length; i++) {
      each.clear().integer(this.keys[i]).integer(this.dues[i]);
      sum.add(each.high, each.low);
    }
    digest.integer(this.keys.length).word(sum.high).word(sum.low);
  }

  private removeAt(places: Map<number, number>, place: number): void {
    const last = this.keys.length - 1;
    assert(place <= last, 'deadline index is outside the heap');
    places.delete(this.keys[place]);
    const key = this.keys.pop()!;
    const dueUs = this.dues.pop()!;
    if (place < last) this.settle(place, key, dueUs);
  }

  /** Moves the vacant `place` up or down until the entry belongs there. This updates `places` half as often as swaps do. */
  private settle(place: number, key: number, dueUs: number): void {
    const { keys, dues } = this;
    while (place > 0) {
      const parent = (place - 1) >> 1;
      if (this.isBefore(parent, key, dueUs)) break;
      this.put(place, keys[parent], dues[parent]);
      place = parent;
    }
    for (let child = 2 * place + 1; child < keys.length; child = 2 * place + 1) {
      if (child + 1 < keys.length && this.isBefore(child + 1, keys[child], dues[child])) child++;
      if (!this.isBefore(child, key, dueUs)) break;
      this.put(place, keys[child], dues[child]);
      place = child;
    }
    this.put(place, key, dueUs);
  }

  private isBefore(place: number, key: number, dueUs: number): boolean {
    return this.dues[place] === dueUs ? this.keys[place] < key : this.dues[place] < dueUs;
  }

  private put(place: number, key: number, dueUs: number): void {
    this.keys[place] = key;
    this.dues[place] = dueUs;
    this.places!.set(key, place);
  }
}
