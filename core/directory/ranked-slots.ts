export type RankOfSlot = (slot: number) => number;

/** A list of directory slots, sorted by the rank of their peers. Each entry takes four bytes. */
export class RankedSlots {
  size = 0;
  private slots: Int32Array;

  constructor(slots = new Int32Array(2)) {
    this.slots = slots;
  }

  at(i: number): number {
    return this.slots[i];
  }

  add(slot: number, rankOf: RankOfSlot): void {
    const place = this.placeOf(rankOf(slot), rankOf);
    if (place < this.size && this.slots[place] === slot) return;
    if (this.size === this.slots.length) {
      const longer = new Int32Array(nextCapacity(this.size));
      longer.set(this.slots);
      this.slots = longer;
    }
    this.slots.copyWithin(place + 1, place, this.size);
    this.slots[place] = slot;
    this.size++;
  }

  remove(slot: number, rankOf: RankOfSlot): void {
    const place = this.placeOf(rankOf(slot), rankOf);
    if (place >= this.size || this.slots[place] !== slot) return;
    this.slots.copyWithin(place, place + 1, this.size);
    this.size--;
  }

  clone(): RankedSlots {
    const copy = new RankedSlots(this.slots.slice());
    copy.size = this.size;
    return copy;
  }

  /** Returns the first index whose rank is at least `rank`. */
  private placeOf(rank: number, rankOf: RankOfSlot): number {
    let low = 0;
    let high = this.size;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (rankOf(this.slots[middle]) < rank) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/** Returns the next capacity. It grows by only 1/16, because these arrays are long-lived. */
export function nextCapacity(size: number): number {
  return size + 4 + (size >> 4);
}
