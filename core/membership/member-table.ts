import { assert } from '../kernel/assert.ts';
import { Digest } from '../kernel/digest.ts';
import type { Peer } from '../kernel/peers.ts';
import { mixWord } from '../kernel/rng.ts';
import { NEVER_US } from '../kernel/time.ts';
import type { Own } from '../kernel/shape.ts';
import type { Certificate } from '../schema/admission-documents.ts';
import { cacheTerm, readCachedTerm } from './checksum-cache.ts';
import { ALIVE, isLiveState, type Member } from './member.ts';

/** The 32-bit columns of a row. */
const PEER = 0;
const STATE = 1;
const RTT = 2;
const BOOT = 3;
const LEAST_RTT = 4;
/** This column is a permutation: entry i holds the row that is probed i-th in the current round. */
const ORDER = 5;
const NARROW = 6;
/** The 64-bit columns of a row. */
const INCARNATION = 0;
const SEEN = 1;
const WIDE = 2;

/** Bit offsets in the STATE column. The member state comes first, then the node types, then the last probe result. */
const TYPES = 2;
const PROBED = 7;

const FIRST_CAPACITY = 8;

/**
 * The members of a cluster and their states, stored in columns with a hash index by peer.
 *
 * Row 0 is this node. Row order never depends on the driver's peer numbering, so sampling rows is deterministic. Two
 * checksums are updated incrementally: one of all rows for the state digest, and one of live rows for table sync.
 */
export class MemberTable implements Own {
  count = 0;
  liveCount = 0;
  nextExpiryWallUs = NEVER_US;
  private capacity = 0;
  private narrow = new Int32Array(0);
  private wide = new Float64Array(0);
  /** The hash index. Each bucket holds a row number plus one, or 0 if empty. The load factor is at most 1/2. */
  private slots: Uint16Array | Int32Array = new Uint16Array(0);
  /** The right shift that turns a peer's hash into a bucket index. */
  private shift = 32;
  /** Each member's latest ALIVE update, with its certificate. Updates are interned, so an equal reference means no change. */
  private members: Member[] = [];
  private readonly sum = new Digest();
  private readonly live = new Digest();
  /** A running hash of all observations, for the state digest. */
  private observed = 0;
  private readonly term = new Digest();

  /** Returns the row of a peer, or −1. */
  find(peer: Peer): number {
    const { slots } = this;
    if (slots.length === 0) return -1;
    const mask = slots.length - 1;
    for (let i = hashOf(peer) >>> this.shift; slots[i] !== 0; i = (i + 1) & mask) {
      if (this.narrow[(slots[i] - 1) * NARROW + PEER] === peer) return slots[i] - 1;
    }
    return -1;
  }

  /** Like `find`, but checks the neighbours of `row` first, because members listed together were usually added together. */
  findBeside(peer: Peer, row: number): number {
    if (row > 0 && this.narrow[(row - 1) * NARROW + PEER] === peer) return row - 1;
    if (row + 1 < this.count && this.narrow[(row + 1) * NARROW + PEER] === peer) return row + 1;
    return this.find(peer);
  }

  /** Returns the row whose latest update is the same object as `member`, or −1. A match means that the update is known. */
  findHeard(member: Member): number {
    const { slots, members } = this;
    const mask = slots.length - 1;
    for (let i = hashOf(member.peer) >>> this.shift; slots[i] !== 0; i = (i + 1) & mask)
      if (members[slots[i] - 1] === member) return slots[i] - 1;
    return -1;
  }

  /**
   * Returns the index of the first update from `first` on that may be new. The checks are independent reads, so the CPU
   * can overlap their cache misses, which dominate when there are thousands of tables.
   */
  skipHeard(members: readonly Member[], first: number): number {
    const { slots, shift } = this;
    let i = first;
    while (i < members.length) {
      const member = members[i];
      const slot = slots[hashOf(member.peer) >>> shift];
      if (slot === 0 || this.members[slot - 1] !== member) break;
      i++;
    }
    return i;
  }

  peerAt(row: number): Peer {
    return this.narrow[row * NARROW + PEER];
  }

  incarnationAt(row: number): number {
    return this.wide[row * WIDE + INCARNATION];
  }

  stateAt(row: number): number {
    return this.narrow[row * NARROW + STATE] & 3;
  }

  typesAt(row: number): number {
    return (this.narrow[row * NARROW + STATE] >> TYPES) & 31;
  }

  probedAt(row: number): number {
    return (this.narrow[row * NARROW + STATE] >> PROBED) & 7;
  }

  addressAt(row: number): string {
    return this.members[row].address;
  }

  /** Returns the member's latest ALIVE update. */
  memberAt(row: number): Member {
    return this.members[row];
  }

  certificateAt(row: number): Certificate | null {
    return this.members[row].certificate;
  }

  /** Returns the expiry time of the member's certificate, or NEVER_US if none is known. */
  untilWallUsAt(row: number): number {
    return this.members[row].certificate?.untilWallUs ?? NEVER_US;
  }

  /** Returns the smoothed round-trip time, or 0 if unknown. */
  rttUsAt(row: number): number {
    return this.narrow[row * NARROW + RTT];
  }

  /** Returns the shortest round-trip time measured in this boot, or 0 if unknown. */
  leastRttUsAt(row: number): number {
    return this.narrow[row * NARROW + LEAST_RTT];
  }

  /** Returns the monotonic time of the last direct message from the member, or 0 if there was none. */
  seenUsAt(row: number): number {
    return this.wide[row * WIDE + SEEN];
  }

  /** Returns the member's last known boot number, or 0 if unknown. */
  bootAt(row: number): number {
    return this.narrow[row * NARROW + BOOT];
  }

  isLiveAt(row: number): boolean {
    return isLiveState(this.stateAt(row));
  }

  reserve(members: number): void {
    if (members <= this.capacity) return;
    this.capacity = Math.max(members, FIRST_CAPACITY);
    const narrow = new Int32Array(this.capacity * NARROW);
    narrow.set(this.narrow);
    this.narrow = narrow;
    const wide = new Float64Array(this.capacity * WIDE);
    wide.set(this.wide);
    this.wide = wide;
    let slots = Math.max(this.slots.length, 2 * FIRST_CAPACITY);
    while (slots < this.capacity * 2) slots *= 2;
    if (slots === this.slots.length) return;
    this.slots = slots <= 65_536 ? new Uint16Array(slots) : new Int32Array(slots);
    this.shift = Math.clz32(slots) + 1;
    for (let i = 0; i < this.count; i++) this.place(i);
  }

  /** Adds a member that is alive. Returns its row. */
  add(rank: number, member: Member): number {
    const { peer, incarnation } = member;
    if (this.count === this.capacity) this.reserve(this.count + (this.count >> 2) + 4);
    const row = this.count++;
    const at = row * NARROW;
    this.narrow[at + PEER] = peer;
    this.narrow[at + RTT] = 0;
    this.narrow[at + LEAST_RTT] = 0;
    this.narrow[at + BOOT] = 0;
    this.narrow[at + STATE] = ALIVE | (member.types << TYPES);
    // Append the member to the probe order, so that it is probed in the current round.
    if (row > 0) this.narrow[(row - 1) * NARROW + ORDER] = row;
    this.wide[row * WIDE + INCARNATION] = incarnation;
    this.wide[row * WIDE + SEEN] = 0;
    this.members.push(member);
    this.nextExpiryWallUs = Math.min(this.nextExpiryWallUs, this.untilWallUsAt(row));
    this.place(row);
    this.include(row, rank);
    return row;
  }

  /** Replaces a member's certificate. `member` is the member's latest update, carrying the new certificate. */
  renew(row: number, rank: number, member: Member): void {
    this.exclude(row, rank);
    this.members[row] = member;
    this.include(row, rank);
    this.findNextExpiry();
  }

  /** Applies an ALIVE update. `member` must carry the member's existing certificate. */
  revive(row: number, rank: number, member: Member): void {
    this.exclude(row, rank);
    this.members[row] = member;
    this.wide[row * WIDE + INCARNATION] = member.incarnation;
    const at = row * NARROW + STATE;
    this.narrow[at] = (this.narrow[at] & ~127) | ALIVE | (member.types << TYPES);
    this.include(row, rank);
  }

  setState(row: number, rank: number, incarnation: number, state: number): void {
    this.exclude(row, rank);
    this.wide[row * WIDE + INCARNATION] = incarnation;
    const at = row * NARROW + STATE;
    this.narrow[at] = (this.narrow[at] & ~3) | state;
    this.include(row, rank);
  }

  /** Removes a row and moves the last row into its place. Returns the removed member's position in the probe order. */
  remove(row: number, rank: number): number {
    assert(row > 0, 'a node cannot remove itself from its member table');
    this.exclude(row, rank);
    const last = --this.count;
    const turn = this.leaveOrder(row, last);
    if (row !== last) {
      for (let i = 0; i < ORDER; i++) this.narrow[row * NARROW + i] = this.narrow[last * NARROW + i];
      for (let i = 0; i < WIDE; i++) this.wide[row * WIDE + i] = this.wide[last * WIDE + i];
      this.members[row] = this.members[last];
    }
    this.members.length = this.count;
    this.findNextExpiry();
    this.slots.fill(0);
    for (let i = 0; i < this.count; i++) this.place(i);
    return turn;
  }

  /** Records a direct message from a member. `boot` is 0 if the message did not include a boot number. */
  see(row: number, nowUs: number, boot: number): void {
    this.wide[row * WIDE + SEEN] = nowUs;
    // The column has only 31 bits, which are enough to distinguish boots.
    if (boot > 0) this.narrow[row * NARROW + BOOT] = boot & 0x7fffffff;
    this.observed = mixWord(this.observed, nowUs | 0);
  }

  noteProbe(row: number, probed: number): void {
    const at = row * NARROW + STATE;
    this.narrow[at] = (this.narrow[at] & ~(7 << PROBED)) | (probed << PROBED);
    this.observed = mixWord(this.observed, probed);
  }

  noteRoundTrip(row: number, rttUs: number): void {
    const at = row * NARROW + RTT;
    const before = this.narrow[at];
    const tookUs = Math.min(rttUs, 0x7fffffff);
    this.narrow[at] = before === 0 ? tookUs : before + Math.round((tookUs - before) / 8);
    const least = row * NARROW + LEAST_RTT;
    if (this.narrow[least] === 0 || tookUs < this.narrow[least]) this.narrow[least] = Math.max(1, tookUs);
    this.observed = mixWord(mixWord(this.observed, this.narrow[at]), this.narrow[least]);
  }

  /** Returns the i-th row to probe in this round, by one Fisher-Yates step. `drawn` is random in [i, count − 2]. */
  takeTurn(i: number, drawn: number): number {
    const row = this.narrow[drawn * NARROW + ORDER];
    this.narrow[drawn * NARROW + ORDER] = this.narrow[i * NARROW + ORDER];
    this.narrow[i * NARROW + ORDER] = row;
    return row;
  }

  /** The checksum of the live members, for table sync. */
  get liveHigh(): number {
    return this.live.high;
  }

  get liveLow(): number {
    return this.live.low;
  }

  /** The memory used by the columns, excluding the shared updates. */
  get sizeBytes(): number {
    return this.narrow.byteLength + this.wide.byteLength + this.slots.byteLength;
  }

  clone(): MemberTable {
    const copy = new MemberTable();
    copy.count = this.count;
    copy.liveCount = this.liveCount;
    copy.nextExpiryWallUs = this.nextExpiryWallUs;
    copy.capacity = this.capacity;
    copy.narrow = this.narrow.slice();
    copy.wide = this.wide.slice();
    copy.slots = this.slots.slice();
    copy.shift = this.shift;
    copy.members = this.members.slice();
    for (const name of ['sum', 'live'] as const) {
      copy[name].high = this[name].high;
      copy[name].low = this[name].low;
    }
    copy.observed = this.observed;
    return copy;
  }

  /** Hashes the table in constant time, using the running checksums. */
  fold(digest: Digest): void {
    digest.word(this.count).word(this.liveCount).word(this.observed);
    digest.word(this.sum.high).word(this.sum.low).word(this.live.high).word(this.live.low);
  }

  private include(row: number, rank: number): void {
    this.describe(row, rank);
    const { term } = this;
    if (this.isLiveAt(row)) {
      this.live.add(term.high, term.low);
      this.liveCount++;
    }
    term.word(this.stateAt(row));
    this.sum.add(term.high, term.low);
  }

  private exclude(row: number, rank: number): void {
    this.describe(row, rank);
    const { term } = this;
    if (this.isLiveAt(row)) {
      this.live.subtract(term.high, term.low);
      this.liveCount--;
    }
    term.word(this.stateAt(row));
    this.sum.subtract(term.high, term.low);
  }

  /** Sets `term` to the hash of a member's replicated fields, which excludes local observations. */
  private describe(row: number, rank: number): void {
    const member = this.members[row];
    const isAsSent = member.incarnation === this.incarnationAt(row);
    if (isAsSent && readCachedTerm(member, rank, this.term)) return;
    this.term.clear().integer(rank).integer(this.incarnationAt(row)).word(this.typesAt(row));
    this.term.text(this.addressAt(row)).integer(this.untilWallUsAt(row));
    if (isAsSent) cacheTerm(member, rank, this.term);
  }

  private findNextExpiry(): void {
    let nextUs = NEVER_US;
    for (let row = 0; row < this.count; row++) nextUs = Math.min(nextUs, this.untilWallUsAt(row));
    this.nextExpiryWallUs = nextUs;
  }

  /** Removes a row from the probe order and renumbers the last row. Returns the removed position. */
  private leaveOrder(row: number, last: number): number {
    let kept = 0;
    let place = 0;
    for (let i = 0; i < last; i++) {
      const turn = this.narrow[i * NARROW + ORDER];
      if (turn === row) {
        place = i;
        continue;
      }
      this.narrow[kept++ * NARROW + ORDER] = turn === last ? row : turn;
    }
    return place;
  }

  private place(row: number): void {
    const { slots, narrow } = this;
    const mask = slots.length - 1;
    const peer = this.peerAt(row);
    let i = hashOf(peer) >>> this.shift;
    for (; slots[i] !== 0; i = (i + 1) & mask)
      assert(narrow[(slots[i] - 1) * NARROW + PEER] !== peer, 'the member is already in the table');
    slots[i] = row + 1;
  }
}

/** Fibonacci hashing, which spreads sequential peer numbers evenly in the upper bits. It affects only speed. */
function hashOf(peer: Peer): number {
  return Math.imul(peer, 0x9e3779b1);
}
