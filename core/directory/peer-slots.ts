import { mixWord } from '../kernel/rng.ts';
import type { Peer } from '../kernel/peers.ts';

export type PeerOfSlot = (slot: number) => Peer;

/** A hash index from peer to slot. It uses linear probing, four bytes per bucket, and a load factor of at most 3/4. */
export class PeerSlots {
  /** Each bucket holds a slot number plus one, or 0 if it is empty. */
  private places = new Int32Array(0);

  /** Returns the slot of a peer, or −1. */
  find(peer: Peer, peerOf: PeerOfSlot): number {
    const mask = this.places.length - 1;
    if (mask < 0) return -1;
    for (let place = mixWord(0, peer) & mask; ; place = (place + 1) & mask) {
      const slot = this.places[place] - 1;
      if (slot < 0 || peerOf(slot) === peer) return slot;
    }
  }

  /** Inserts a peer that is not present. `slots` must return all occupied slots, including the new one. */
  add(slot: number, slots: () => readonly number[], size: number, peerOf: PeerOfSlot): void {
    if (4 * size <= 3 * this.places.length) return this.place(slot, peerOf(slot));
    this.places = new Int32Array(Math.max(16, 2 * this.places.length));
    for (const other of slots()) this.place(other, peerOf(other));
  }

  /** Removes a peer by backward-shift deletion. */
  remove(peer: Peer, peerOf: PeerOfSlot): void {
    const { places } = this;
    const mask = places.length - 1;
    let gap = mixWord(0, peer) & mask;
    while (peerOf(places[gap] - 1) !== peer) gap = (gap + 1) & mask;
    for (let place = (gap + 1) & mask; places[place] !== 0; place = (place + 1) & mask) {
      const homePlace = mixWord(0, peerOf(places[place] - 1)) & mask;
      if (((place - homePlace) & mask) < ((place - gap) & mask)) continue;
      places[gap] = places[place];
      gap = place;
    }
    places[gap] = 0;
  }

  clone(): PeerSlots {
    const copy = new PeerSlots();
    copy.places = this.places.slice();
    return copy;
  }

  private place(slot: number, peer: Peer): void {
    const mask = this.places.length - 1;
    let place = mixWord(0, peer) & mask;
    while (this.places[place] !== 0) place = (place + 1) & mask;
    this.places[place] = slot + 1;
  }
}
