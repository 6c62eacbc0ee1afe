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
    const place = this.places.get(key);
    if (place === undefined) {
      this.keys.push(key);
      this.dues.push(dueUs);
      this.places.set(key, this.keys.length - 1);
      this.siftUp(this.keys.length - 1);
    } else {
      this.dues[place] = dueUs;
      this.siftUp(place);
      this.siftDown(this.places.get(key)!);
    }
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
    if (place === last) return;
    this.keys[place] = key;
    this.dues[place] = dueUs;
    places.set(key, place);
    this.siftUp(place);
    this.siftDown(places.get(key)!);
  }

  private isBefore(left: number, right: number): boolean {
    if (this.dues[left] !== this.dues[right]) return this.dues[left] < this.dues[right];
    return this.keys[left] < this.keys[right];
  }

  private swap(left: number, right: number): void {
    [this.keys[left], this.keys[right]] = [this.keys[right], this.keys[left]];
    [this.dues[left], this.dues[right]] = [this.dues[right], this.dues[left]];
    this.places!.set(this.keys[left], left);
    this.places!.set(this.keys[right], right);
  }

  private siftUp(place: number): void {
    while (place > 0) {
      const parent = (place - 1) >> 1;
      if (!this.isBefore(place, parent)) return;
      this.swap(place, parent);
      place = parent;
    }
  }

  private siftDown(place: number): void {
    for (;;) {
      const left = 2 * place + 1;
      if (left >= this.keys.length) return;
      const right = left + 1;
      const child = right < this.keys.length && this.isBefore(right, left) ? right : left;
      if (!this.isBefore(child, place)) return;
      this.swap(place, child);
      place = child;
    }
  }
}
