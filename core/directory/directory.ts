import { assert } from '../kernel/assert.ts';
import { Digest } from '../kernel/digest.ts';
import type { Ids, Peer } from '../kernel/peers.ts';
import { mixWord } from '../kernel/rng.ts';
import type { Announcement } from '../schema/kinds.ts';
import { foldValue } from '../kernel/snapshot.ts';
import type { Own } from '../kernel/shape.ts';
import { loadShape, hasType, type Load, type Manifest, type ManifestVersion } from '../schema/manifest.ts';
import { PeerSlots } from './peer-slots.ts';
import { nextCapacity, RankedSlots } from './ranked-slots.ts';

const QUARANTINED = 1;
/** The load has changed since its hash in `loadWords` was computed. */
const STALE = 2;
/** The entry was relayed with no attestation or an invalid one. The relaying node may have stripped or altered them. */
const UNATTESTED = 4;

/** The rank space is split into this many equal ranges, each with its own anti-entropy checksum. */
export const CHECKSUM_RANGES = 32;
const RANKS_PER_PART = 2 ** 52 / CHECKSUM_RANGES;

type Ranks = Pick<Ids, 'rank'>;

export interface Member {
  readonly manifest: Manifest;
  readonly version: ManifestVersion;
  readonly load: Load | null;
  readonly lastHeardUs: number;
  readonly isQuarantined: boolean;
}

/**
 * An index node's table of the nodes in its cluster.
 *
 * The table is columnar. An entry costs about 60 bytes plus its manifest and load, which are shared message bodies. The
 * lists of model providers and bridges are sorted by rank and updated incrementally. Slot order depends on history, so
 * it must never affect behaviour.
 */
export class Directory implements Own {
  size = 0;
  /** The peer in each slot. For a free slot, the index of the next free slot. */
  private peers = new Int32Array(0);
  private announced: (Announcement | null)[] = [];
  private loads: (Load | null)[] = [];
  private heardUs = new Float64Array(0);
  /** A two-word fingerprint per slot, of the node's identity and its announcement. */
  private prints = new Int32Array(0);
  /** The cached hash of each slot's load, for the state digest. Invalid while the STALE flag is set. */
  private loadWords = new Int32Array(0);
  private flags = new Uint8Array(0);
  private valid = new Uint8Array(0);
  private firstFree = -1;
  private used = 0;
  private places = new PeerSlots();
  /** Compute nodes by model. `offering` nodes have the model installed; `fitting` nodes only declare support for it. */
  private offering = new Map<string, RankedSlots>();
  private fitting = new Map<string, RankedSlots>();
  private bridges = new RankedSlots();
  /** A two-word checksum per rank range: the sum of its fingerprints, including quarantine status. */
  private sums = new Int32Array(2 * CHECKSUM_RANGES);
  private readonly peerOf = (slot: number): Peer => this.peerAt(slot);

  /** Returns the slot of a peer, or −1. */
  slotOf(peer: Peer): number {
    return this.places.find(peer, this.peerOf);
  }

  has(peer: Peer): boolean {
    return this.slotOf(peer) >= 0;
  }

  get(peer: Peer): Member | undefined {
    const slot = this.slotOf(peer);
    return slot < 0 ? undefined : this.memberAt(slot);
  }

  /** Returns all members, in arbitrary order. */
  members(): Member[] {
    return this.slots().map((slot) => this.memberAt(slot));
  }

  /** Returns all occupied slots, in arbitrary order. */
  slots(): number[] {
    const slots: number[] = [];
    for (let slot = 0; slot < this.used; slot++) if (this.announced[slot] !== null) slots.push(slot);
    return slots;
  }

  at(slot: number): Announcement {
    const announced = this.announced[slot];
    assert(announced !== null && announced !== undefined, 'the directory slot is empty');
    return announced;
  }

  peerAt(slot: number): Peer {
    return this.peers[slot];
  }

  loadAt(slot: number): Load | null {
    return this.loads[slot];
  }

  heardAt(slot: number): number {
    return this.heardUs[slot];
  }

  isQuarantinedAt(slot: number): boolean {
    return (this.flags[slot] & QUARANTINED) !== 0;
  }

  /** Returns true if the attestations must be requested from the member itself. */
  isUnattestedAt(slot: number): boolean {
    return (this.flags[slot] & UNATTESTED) !== 0;
  }

  noteUnattested(slot: number, isUnattested: boolean): void {
    if (isUnattested) this.flags[slot] |= UNATTESTED;
    else this.flags[slot] &= ~UNATTESTED;
  }

  /** Returns a bit mask of the member's attestations that are valid in this cluster. */
  validAt(slot: number): number {
    return this.valid[slot];
  }

  setValid(slot: number, valid: number): void {
    this.valid[slot] = valid;
  }

  printHighAt(slot: number): number {
    return this.prints[2 * slot];
  }

  printLowAt(slot: number): number {
    return this.prints[2 * slot + 1];
  }

  sumHighOf(part: number): number {
    return this.sums[2 * part];
  }

  sumLowOf(part: number): number {
    return this.sums[2 * part + 1];
  }

  /** Inserts a node, or replaces its announcement. Returns its slot. */
  put(ids: Ranks, announced: Announcement, hash: string, valid: number, receivedUs: number): number {
    const peer = announced.manifest.id;
    let slot = this.slotOf(peer);
    const isNew = slot < 0;
    if (isNew) {
      slot = this.takeSlot();
      this.heardUs[slot] = receivedUs;
      this.size++;
    } else {
      this.unlist(ids, slot);
      this.addSum(ids, slot, -1);
      // Copy the load, because `onBeat` assumes that an identical load reference implies the same manifest version.
      const load = this.loads[slot];
      if (load !== null) this.loads[slot] = { ...load };
    }
    this.announced[slot] = announced;
    this.peers[slot] = peer;
    if (isNew) this.places.add(slot, () => this.slots(), this.size, this.peerOf);
    this.valid[slot] = valid;
    const fingerprint = fingerprintOf(ids, announced, hash);
    this.prints[2 * slot] = fingerprint.high;
    this.prints[2 * slot + 1] = fingerprint.low;
    this.addSum(ids, slot, 1);
    this.list(ids, slot);
    return slot;
  }

  hear(ids: Ranks, slot: number, load: Load | null, receivedUs: number): void {
    this.heardUs[slot] = receivedUs;
    const before = this.loads[slot];
    // Fast path: most heartbeats repeat the previous load.
    if (load === null || load === before) return;
    const isSame = before !== null && isEqual(before.installedModels, load.installedModels);
    if (!isSame) this.unlist(ids, slot);
    this.loads[slot] = load;
    this.flags[slot] |= STALE;
    if (!isSame) this.list(ids, slot);
  }

  /** Excludes a member from all lookups for as long as it stays in the directory. */
  quarantine(ids: Ranks, slot: number): void {
    if (this.isQuarantinedAt(slot)) return;
    this.unlist(ids, slot);
    this.addSum(ids, slot, -1);
    this.flags[slot] |= QUARANTINED;
    this.addSum(ids, slot, 1);
  }

  drop(ids: Ranks, slot: number): void {
    this.unlist(ids, slot);
    this.addSum(ids, slot, -1);
    this.places.remove(this.peerAt(slot), this.peerOf);
    this.announced[slot] = null;
    this.loads[slot] = null;
    this.flags[slot] = 0;
    this.loadWords[slot] = 0;
    this.peers[slot] = this.firstFree;
    this.firstFree = slot;
    this.size--;
  }

  offeringOf(model: string): RankedSlots {
    return this.offering.get(model) ?? NONE;
  }

  /** Returns the nodes that declare support for the model but have not installed it (R4-5). */
  fittingOf(model: string): RankedSlots {
    return this.fitting.get(model) ?? NONE;
  }

  bridgeSlots(): RankedSlots {
    return this.bridges;
  }

  modelsOffered(): string[] {
    return [...this.offering.keys()].sort((left, right) => (left < right ? -1 : 1));
  }

  clone(): Directory {
    const copy = new Directory();
    copy.size = this.size;
    copy.peers = this.peers.slice();
    copy.announced = this.announced.slice();
    copy.loads = this.loads.slice();
    copy.heardUs = this.heardUs.slice();
    copy.prints = this.prints.slice();
    copy.loadWords = this.loadWords.slice();
    copy.flags = this.flags.slice();
    copy.valid = this.valid.slice();
    copy.firstFree = this.firstFree;
    copy.used = this.used;
    copy.places = this.places.clone();
    for (const [model, slots] of this.offering) copy.offering.set(model, slots.clone());
    for (const [model, slots] of this.fitting) copy.fitting.set(model, slots.clone());
    copy.bridges = this.bridges.clone();
    copy.sums = this.sums.slice();
    return copy;
  }

  /** Adds an order-independent hash of the members to `digest`. Only changed loads are rehashed. */
  fold(digest: Digest, rank: (peer: Peer) => number): void {
    const { prints, flags, valid, heardUs: receivedUs, announced } = this;
    const sum = new Digest();
    const term = new Digest();
    for (let slot = 0; slot < this.used; slot++) {
      if (announced[slot] === null) continue;
      if ((flags[slot] & STALE) !== 0) this.renew(slot, rank);
      term
        .clear()
        .pair(prints[2 * slot], prints[2 * slot + 1])
        .pair(this.loadWords[slot], valid[slot]);
      if ((flags[slot] & QUARANTINED) !== 0) term.word(QUARANTINED);
      if ((flags[slot] & UNATTESTED) !== 0) term.word(UNATTESTED);
      term.integer(receivedUs[slot]);
      sum.add(term.high, term.low);
    }
    digest.integer(this.size).pair(sum.high, sum.low);
  }

  private renew(slot: number, rank: (peer: Peer) => number): void {
    const term = new Digest();
    foldValue(loadShape, this.loads[slot]!, term, rank);
    this.flags[slot] &= ~STALE;
    this.loadWords[slot] = term.high ^ term.low;
  }

  private memberAt(slot: number): Member {
    const { manifest, version } = this.at(slot);
    return {
      manifest,
      version,
      load: this.loads[slot],
      lastHeardUs: this.heardUs[slot],
      isQuarantined: this.isQuarantinedAt(slot),
    };
  }

  /** Adds a slot to the model and bridge lists, unless it is quarantined. */
  private list(ids: Ranks, slot: number): void {
    this.visitLists(ids, slot, true);
  }

  private unlist(ids: Ranks, slot: number): void {
    this.visitLists(ids, slot, false);
  }

  private visitLists(ids: Ranks, slot: number, isAdding: boolean): void {
    if (this.isQuarantinedAt(slot)) return;
    const { manifest } = this.at(slot);
    const rankOf = (one: number): number => ids.rank(this.peerAt(one));
    if (hasType(manifest, 'bridge')) {
      if (isAdding) this.bridges.add(slot, rankOf);
      else this.bridges.remove(slot, rankOf);
    }
    if (!hasType(manifest, 'compute') || manifest.compute === null) return;
    const installed = this.loads[slot]?.installedModels ?? [];
    const change = isAdding ? addTo : removeFrom;
    for (const model of installed) change(this.offering, model, slot, rankOf);
    for (const model of manifest.compute.supportedModels) {
      if (!installed.includes(model)) change(this.fitting, model, slot, rankOf);
    }
  }

  private addSum(ids: Ranks, slot: number, sign: 1 | -1): void {
    const part = rangeOfRank(ids.rank(this.peerAt(slot)));
    let high = this.prints[2 * slot];
    let low = this.prints[2 * slot + 1];
    if (this.isQuarantinedAt(slot)) [high, low] = [mixWord(high, QUARANTINED), mixWord(low, QUARANTINED)];
    if (sign < 0) {
      high = negatedHigh(high, low);
      low = -low | 0;
    }
    const sum = new Digest();
    sum.high = this.sums[2 * part];
    sum.low = this.sums[2 * part + 1];
    sum.add(high, low);
    this.sums[2 * part] = sum.high;
    this.sums[2 * part + 1] = sum.low;
  }

  private takeSlot(): number {
    if (this.firstFree >= 0) {
      const slot = this.firstFree;
      this.firstFree = this.peers[slot];
      return slot;
    }
    if (this.used === this.heardUs.length) this.growColumns(nextCapacity(this.used));
    return this.used++;
  }

  private growColumns(capacity: number): void {
    this.announced = lengthened(this.announced, capacity);
    this.loads = lengthened(this.loads, capacity);
    const { peers, heardUs: receivedUs, prints, loadWords, flags, valid } = this;
    (this.peers = new Int32Array(capacity)).set(peers);
    (this.heardUs = new Float64Array(capacity)).set(receivedUs);
    (this.prints = new Int32Array(2 * capacity)).set(prints);
    (this.loadWords = new Int32Array(capacity)).set(loadWords);
    (this.flags = new Uint8Array(capacity)).set(flags);
    (this.valid = new Uint8Array(capacity)).set(valid);
  }
}

const NONE = new RankedSlots();

export function rangeOfRank(rank: number): number {
  return Math.floor(rank / RANKS_PER_PART);
}

/** Returns the half-open range of ranks that anti-entropy checksum number `part` covers. */
export function ranksOfRange(part: number): { fromRank: number; untilRank: number } {
  return { fromRank: part * RANKS_PER_PART, untilRank: (part + 1) * RANKS_PER_PART };
}

/** Fingerprints an announcement and its attestations for anti-entropy. Proofs of equivocation use full hashes instead. */
export function fingerprintOf(
  ids: Ranks,
  { manifest, version, attestations }: Announcement,
  hash: string,
): Digest {
  const fingerprint = new Digest()
    .integer(ids.rank(manifest.id))
    .integer(version.epoch)
    .integer(version.version);
  fingerprint.text(hash).word(attestations.length);
  for (const { signature } of attestations) fingerprint.text(signature);
  return fingerprint;
}

type Lists = Map<string, RankedSlots>;

function addTo(lists: Lists, model: string, slot: number, rankOf: (slot: number) => number): void {
  let slots = lists.get(model);
  if (slots === undefined) lists.set(model, (slots = new RankedSlots()));
  slots.add(slot, rankOf);
}

function removeFrom(lists: Lists, model: string, slot: number, rankOf: (slot: number) => number): void {
  const slots = lists.get(model);
  if (slots === undefined) return;
  slots.remove(slot, rankOf);
  if (slots.size === 0) lists.delete(model);
}

function isEqual(left: readonly string[], right: readonly string[]): boolean {
  return left === right || (left.length === right.length && left.every((text, i) => text === right[i]));
}

/** Returns the upper word of the 64-bit negation of (high, low). */
function negatedHigh(high: number, low: number): number {
  return (~high + (low === 0 ? 1 : 0)) | 0;
}

function lengthened<T>(column: (T | null)[], capacity: number): (T | null)[] {
  const longer = new Array<T | null>(capacity).fill(null);
  for (let i = 0; i < column.length; i++) longer[i] = column[i];
  return longer;
}
