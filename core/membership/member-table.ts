import { assert } from '../kernel/assert.ts';
import { Digest } from '../kernel/digest.ts';
import type { Peer } from '../kernel/peers.ts';
import { mixWord } from '../kernel/rng.ts';
import { NEVER_US } from '../kernel/time.ts';
import type { Own } from '../kernel/shape.ts';
import type { Certificate } from '../schema/admission-documents.ts';
import { keepTerm, recallTerm } from './checksum-cache.ts';
import { ALIVE, isLiveState, type Member } from './member.ts';

/** Columns of a row that are 32 bits wide: who, what is thought of it, how it was last reached, and when it is probed. */
const PEER = 0;
const STATE = 1;
const RTT = 2;
const BOOT = 3;
const LEAST_RTT = 4;
/** Not of the row: the i-th of these says which row is the i-th of the round of probes. */
const ORDER = 5;
const NARROW = 6;
/** Columns that hold larger integers. */
const INCARNATION = 0;
const SEEN = 1;
const WIDE = 2;

/** Where the parts of the column of states begin, after what is thought: the types, and how the last probe went. */
const TYPES = 2;
const PROBED = 7;

const FIRST_CAPACITY = 8;

/**
 * Who is in a cluster, and what is thought of each: columns, since there may be thousands, found by peer through a hash table
 * of rows. A row's place depends on what happened and never on the driver's numbers, so rows may be drawn by chance. Row 0 is
 * the node itself. Two sums over the rows are kept as they change: one of all that is thought, for the hash of the state, and
 * one of those who are live, for comparing tables.
 */
export class MemberTable implements Own {
  count = 0;
  liveCount = 0;
  /** When the first of all admissions runs out, by the wall clock. */
  nextExpiryWallUs = NEVER_US;
  private capacity = 0;
  private narrow = new Int32Array(0);
  private wide = new Float64Array(0);
  /** Row + 1 by hash of the peer; 0: none. At most half full. */
  private slots: Uint16Array | Int32Array = new Uint16Array(0);
  /** How far to the right the hash of a peer is shifted, to be a place in there. */
  private shift = 32;
  /**
   * By row, what a member last said of itself, with its admission. Updates are never changed, so all tables share one
   * value, and the same reference means that there is nothing new.
   */
  private said: Member[] = [];
  private readonly sum = new Digest();
  private readonly live = new Digest();
  /** All that was observed, in one word. */
  private observed = 0;
  /** Scratch. */
  private readonly term = new Digest();

  /** The row of a peer, or −1. */
  find(peer: Peer): number {
    const { slots } = this;
    if (slots.length === 0) return -1;
    const mask = slots.length - 1;
    for (let i = hashOf(peer) >>> this.shift; slots[i] !== 0; i = (i + 1) & mask) {
      if (this.narrow[(slots[i] - 1) * NARROW + PEER] === peer) return slots[i] - 1;
    }
    return -1;
  }

  /** The same, but looks beside `row` first: members that are named together were mostly added together. */
  findBeside(peer: Peer, row: number): number {
    if (row > 0 && this.narrow[(row - 1) * NARROW + PEER] === peer) return row - 1;
    if (row + 1 < this.count && this.narrow[(row + 1) * NARROW + PEER] === peer) return row + 1;
    return this.find(peer);
  }

  /**
   * The row of a member whose last update was exactly this one, or −1. Then there is nothing new in it, whatever is
   * thought of the member now.
   */
  findHeard(member: Member): number {
    const { slots, said } = this;
    const mask = slots.length - 1;
    for (let i = hashOf(member.peer) >>> this.shift; slots[i] !== 0; i = (i + 1) & mask)
      if (said[slots[i] - 1] === member) return slots[i] - 1;
    return -1;
  }

  /**
   * The place of the first update, from `first` on, that may be new. Each check is a few independent reads, so that the
   * processor can overlap their cache misses: with thousands of tables nearly all of them miss.
   */
  skipHeard(members: readonly Member[], first: number): number {
    const { slots, said, shift } = this;
    let i = first;
    while (i < members.length) {
      const member = members[i];
      const slot = slots[hashOf(member.peer) >>> shift];
      if (slot === 0 || said[slot - 1] !== member) break;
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
    return this.said[row].address;
  }

  /** What a member last said of itself. */
  saidAt(row: number): Member {
    return this.said[row];
  }

  /** As it was admitted by. */
  certificateAt(row: number): Certificate | null {
    return this.said[row].certificate;
  }

  /** When its admission runs out, by the wall clock; NEVER_US of one that was never shown. */
  untilWallUsAt(row: number): number {
    return this.said[row].certificate?.untilWallUs ?? NEVER_US;
  }

  /** Smoothed round trip, µs; 0 unknown. */
  rttUsAt(row: number): number {
    return this.narrow[row * NARROW + RTT];
  }

  /** The shortest round trip that was ever measured to it in this boot, µs; 0 unknown. */
  leastRttUsAt(row: number): number {
    return this.narrow[row * NARROW + LEAST_RTT];
  }

  /** When it was last heard itself, by this node's steady clock; 0 never. */
  seenUsAt(row: number): number {
    return this.wide[row * WIDE + SEEN];
  }

  /** The boot in which it was last heard; 0 unknown. */
  bootAt(row: number): number {
    return this.narrow[row * NARROW + BOOT];
  }

  isLiveAt(row: number): boolean {
    return isLiveState(this.stateAt(row));
  }

  /** Makes room for so many members in all: whoever is about to hear of many grows once. */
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
    // Among those whose turn is still to come in this round.
    if (row > 0) this.narrow[(row - 1) * NARROW + ORDER] = row;
    this.wide[row * WIDE + INCARNATION] = incarnation;
    this.wide[row * WIDE + SEEN] = 0;
    this.said.push(member);
    this.nextExpiryWallUs = Math.min(this.nextExpiryWallUs, this.untilWallUsAt(row));
    this.place(row);
    this.include(row, rank);
    return row;
  }

  /** Puts another admission in the place of the one that a member had: `said` is what it said last, with that. */
  renew(row: number, rank: number, said: Member): void {
    this.exclude(row, rank);
    this.said[row] = said;
    this.include(row, rank);
    this.findNextExpiry();
  }

  /** A member says that it is alive, and how it is from now on; the admission is the one that it had. */
  revive(row: number, rank: number, said: Member): void {
    this.exclude(row, rank);
    this.said[row] = said;
    this.wide[row * WIDE + INCARNATION] = said.incarnation;
    const at = row * NARROW + STATE;
    this.narrow[at] = (this.narrow[at] & ~127) | ALIVE | (said.types << TYPES);
    this.include(row, rank);
  }

  /** Changes what is thought of a member: that it is suspect, dead, or has left. */
  setState(row: number, rank: number, incarnation: number, state: number): void {
    this.exclude(row, rank);
    this.wide[row * WIDE + INCARNATION] = incarnation;
    const at = row * NARROW + STATE;
    this.narrow[at] = (this.narrow[at] & ~3) | state;
    this.include(row, rank);
  }

  /** Takes a row out; the last row takes its place. `rank` is that of the peer that goes. Returns its place in the round. */
  remove(row: number, rank: number): number {
    assert(row > 0, 'a node does not forget itself');
    this.exclude(row, rank);
    const last = --this.count;
    const turn = this.leaveOrder(row, last);
    if (row !== last) {
      for (let i = 0; i < ORDER; i++) this.narrow[row * NARROW + i] = this.narrow[last * NARROW + i];
      for (let i = 0; i < WIDE; i++) this.wide[row * WIDE + i] = this.wide[last * WIDE + i];
      this.said[row] = this.said[last];
    }
    this.said.length = this.count;
    this.findNextExpiry();
    this.slots.fill(0);
    for (let i = 0; i < this.count; i++) this.place(i);
    return turn;
  }

  /** Says that a member was heard itself, in which boot; 0 where it did not say. */
  see(row: number, nowUs: number, boot: number): void {
    this.wide[row * WIDE + SEEN] = nowUs;
    // The lower bits tell boots apart, and there is no room for more.
    if (boot > 0) this.narrow[row * NARROW + BOOT] = boot & 0x7fffffff;
    this.observed = mixWord(this.observed, nowUs | 0);
  }

  /** Notes how a probe went. */
  noteProbe(row: number, probed: number): void {
    const at = row * NARROW + STATE;
    this.narrow[at] = (this.narrow[at] & ~(7 << PROBED)) | (probed << PROBED);
    this.observed = mixWord(this.observed, probed);
  }

  /** Takes a round trip into the smoothed one. */
  noteRoundTrip(row: number, rttUs: number): void {
    const at = row * NARROW + RTT;
    const before = this.narrow[at];
    const tookUs = Math.min(rttUs, 0x7fffffff);
    this.narrow[at] = before === 0 ? tookUs : before + Math.round((tookUs - before) / 8);
    const least = row * NARROW + LEAST_RTT;
    if (this.narrow[least] === 0 || tookUs < this.narrow[least]) this.narrow[least] = Math.max(1, tookUs);
    this.observed = mixWord(mixWord(this.observed, this.narrow[at]), this.narrow[least]);
  }

  /**
   * The row that is the i-th of a round of probes, 0 ≤ i < count − 1, drawn among those that have not been: `drawn` lies in
   * i … count − 2. So each comes once a round, in an order that changes from round to round, and newcomers in this one.
   */
  takeTurn(i: number, drawn: number): number {
    const row = this.narrow[drawn * NARROW + ORDER];
    this.narrow[drawn * NARROW + ORDER] = this.narrow[i * NARROW + ORDER];
    this.narrow[i * NARROW + ORDER] = row;
    return row;
  }

  /** The sum over those who are live, for comparing tables. */
  get liveHigh(): number {
    return this.live.high;
  }

  get liveLow(): number {
    return this.live.low;
  }

  /** The bytes that the columns take; what was said are values of their own, held by many. */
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
    copy.said = this.said.slice();
    for (const name of ['sum', 'live'] as const) {
      copy[name].high = this[name].high;
      copy[name].low = this[name].low;
    }
    copy.observed = this.observed;
    return copy;
  }

  /** In constant time: the sums are kept. */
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

  /** What is the same in all tables that agree on a member. */
  private describe(row: number, rank: number): void {
    const said = this.said[row];
    const isAsSaid = said.incarnation === this.incarnationAt(row);
    if (isAsSaid && recallTerm(said, rank, this.term)) return;
    this.term.clear().integer(rank).integer(this.incarnationAt(row)).word(this.typesAt(row));
    this.term.text(this.addressAt(row)).integer(this.untilWallUsAt(row));
    if (isAsSaid) keepTerm(said, rank, this.term);
  }

  private findNextExpiry(): void {
    let nextUs = NEVER_US;
    for (let row = 0; row < this.count; row++) nextUs = Math.min(nextUs, this.untilWallUsAt(row));
    this.nextExpiryWallUs = nextUs;
  }

  /** Takes a row out of the round of probes; what lies behind it moves up, and the last row goes by its new number. */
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
      assert(narrow[(slots[i] - 1) * NARROW + PEER] !== peer, 'a member has one row');
    slots[i] = row + 1;
  }
}

/**
 * Where the search for a peer begins, in its upper bits: by the golden ratio, which spreads numbers that follow one another, or in steps,
 * so that hardly two of them meet (Fibonacci hashing). Nothing but the time it takes depends on it.
 */
function hashOf(peer: Peer): number {
  return Math.imul(peer, 0x9e3779b1);
}
