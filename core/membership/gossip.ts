import type { Digest } from '../kernel/digest.ts';
import type { Peer } from '../kernel/peers.ts';
import { log10Ceiling } from '../kernel/logarithm.ts';
import type { Own } from '../kernel/shape.ts';
import { rankOrDevice } from '../kernel/snapshot.ts';

/** Returns the number of transmissions per update: 4 · ⌈log10(N + 1)⌉ with the default factor (R5.2-2). */
export function retransmitLimit(mult: number, members: number): number {
  return mult * log10Ceiling(members + 1);
}

/**
 * The columns of an item: its subject, its source, and twice its transmission count. The low bit of SENT means that the
 * member or its renewal is new, so the certificate must be included.
 */
const PEER = 0;
const FROM = 1;
const SENT = 2;
const ITEM = 3;

const NO_ITEMS = new Int32Array(0);
/** An empty queue keeps its buffer only if its capacity is at most this many items. */
const KEPT = 32;

/**
 * The queue of membership updates to gossip, least transmitted first. It stores only peers, and reads their state from
 * the table when sending. It is a packed ring buffer, because a mass start queues thousands of items per node.
 */
export class GossipQueue implements Own {
  size = 0;
  /** The delay before the next table sync after the queue overflowed. It doubles each time; 0 means the usual interval. */
  restUs = 0;
  private items = NO_ITEMS;
  /** The buffer offset of the first item. */
  private first = 0;

  reserve(size: number): void {
    if (size * ITEM <= this.items.length) return;
    const items = new Int32Array(size * ITEM);
    items.set(this.items.subarray(this.first));
    items.set(this.items.subarray(0, this.first), this.items.length - this.first);
    this.items = items;
    this.first = 0;
  }

  /** Adds an item at the front, so that the newest update is sent first. */
  add(peer: Peer, from: Peer, isNew: boolean): void {
    if ((this.size + 1) * ITEM > this.items.length) this.reserve(this.size + (this.size >> 2) + 4);
    this.first = this.first === 0 ? this.items.length - ITEM : this.first - ITEM;
    this.size++;
    this.write(0, peer, from, isNew ? 1 : 0);
  }

  /** Removes all items about a peer. Returns true if one of them was flagged as new. */
  drop(peer: Peer): boolean {
    let isNew = false;
    this.keep((place) => {
      if (this.items[place + PEER] !== peer) return true;
      if ((this.items[place + SENT] & 1) === 1) isNew = true;
      return false;
    });
    return isNew;
  }

  keepOnly(peer: Peer): void {
    this.keep((place) => this.items[place + PEER] === peer);
  }

  peerAt(i: number): Peer {
    return this.items[this.placeOf(i) + PEER];
  }

  fromAt(i: number): Peer {
    return this.items[this.placeOf(i) + FROM];
  }

  isNewAt(i: number): boolean {
    return (this.items[this.placeOf(i) + SENT] & 1) === 1;
  }

  /** Counts one transmission of the first `count` items and requeues them. An item is dropped after `limit` transmissions. */
  pass(count: number, limit: number): void {
    const { items } = this;
    for (let i = 0; i < count; i++) {
      const place = this.first;
      const peer = items[place + PEER];
      const from = items[place + FROM];
      const sent = items[place + SENT] + 2;
      this.first = place + ITEM === items.length ? 0 : place + ITEM;
      this.size--;
      if (sent >> 1 < limit) this.insert(peer, from, sent, count - i - 1);
    }
    this.releaseBuffer();
  }

  clone(): GossipQueue {
    const copy = new GossipQueue();
    copy.size = this.size;
    copy.restUs = this.restUs;
    copy.items = this.items.slice();
    copy.first = this.first;
    return copy;
  }

  fold(digest: Digest, rank: (peer: Peer) => number): void {
    const { items } = this;
    digest.word(this.size);
    if (this.restUs > 0) digest.integer(this.restUs);
    for (let i = 0; i < this.size; i++) {
      const place = this.placeOf(i);
      const sent = items[place + SENT];
      digest.integer(rank(items[place + PEER])).integer(rankOrDevice(items[place + FROM], rank));
      digest.word(sent >> 1).word(sent & 1);
    }
  }

  /** Inserts an item after those with the same or a lower transmission count, and never among the first `least` items. */
  private insert(peer: Peer, from: Peer, sent: number, least: number): void {
    const { items } = this;
    const times = sent >> 1;
    let low = least;
    let high = this.size;
    // Fast path: the item usually goes at the end.
    if (high > least && items[this.placeOf(high - 1) + SENT] >> 1 <= times) low = high;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (items[this.placeOf(middle) + SENT] >> 1 <= times) low = middle + 1;
      else high = middle;
    }
    if (2 * low >= this.size) for (let i = this.size; i > low; i--) this.copy(i - 1, i);
    else {
      this.first = this.first === 0 ? items.length - ITEM : this.first - ITEM;
      for (let i = 0; i < low; i++) this.copy(i + 1, i);
    }
    this.size++;
    this.write(low, peer, from, sent);
  }

  private keep(keeps: (place: number) => boolean): void {
    let kept = 0;
    for (let i = 0; i < this.size; i++) if (keeps(this.placeOf(i))) this.copy(i, kept++);
    this.size = kept;
    this.releaseBuffer();
  }

  private placeOf(i: number): number {
    const place = this.first + i * ITEM;
    return place >= this.items.length ? place - this.items.length : place;
  }

  private write(i: number, peer: Peer, from: Peer, sent: number): void {
    const place = this.placeOf(i);
    this.items[place + PEER] = peer;
    this.items[place + FROM] = from;
    this.items[place + SENT] = sent;
  }

  private copy(from: number, to: number): void {
    if (from === to) return;
    const place = this.placeOf(from);
    this.write(to, this.items[place + PEER], this.items[place + FROM], this.items[place + SENT]);
  }

  private releaseBuffer(): void {
    if (this.size > 0 || this.items.length <= KEPT * ITEM) return;
    this.items = NO_ITEMS;
    this.first = 0;
  }
}
