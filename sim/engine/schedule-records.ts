/**
 * Event storage for the schedule: 32-byte records in chunks of 16, with one chain of chunks per bucket.
 *
 * A record is eight 32-bit words: time (float64), counter (float64), source, slot, kind and link. Its id is the index
 * of its first word. A chain is identified by its end, the pool index of its last record plus one, so 0 is the empty
 * chain. The link in a chunk's first record holds the end of the previous chain, so chains are walked from newest to
 * oldest.
 */
const RECORD_WORDS = 8;
const CHUNK_RECORDS = 16;
const CHUNK_WORDS = RECORD_WORDS * CHUNK_RECORDS;
const LINE_WORDS = 16; // words per 64-byte cache line
const COUNTER = 1; // offset in float64s; the other offsets are in words
const SOURCE = 4;
const SLOT = 5;
const KIND = 6;
const LINK = 7;

/** Record sizes and offsets. Importers copy them to local constants, because V8 inlines those but not imported bindings. */
export const LAYOUT = {
  RECORD_WORDS,
  CHUNK_RECORDS,
  CHUNK_WORDS,
  COUNTER,
  SOURCE,
  SLOT,
  KIND,
  LINK,
} as const;

/** Called once per pending event, with the arguments of `Schedule.push`. */
export type EventVisitor = (
  time: number,
  source: number,
  counter: number,
  kind: number,
  slot: number,
) => void;

/** A pool of records with one chain per bucket. `buckets` must be a multiple of 32. Subclasses share one object for speed. */
export class RecordChains {
  protected words: Int32Array;
  protected floats: Float64Array;
  protected readonly ends: Int32Array;
  /** A bitmap of the non-empty buckets. */
  private readonly occupied: Int32Array;
  private poolChunks = 64;
  private usedChunks = 0;
  /** The free list of chunks. It is LIFO, so that reused chunks are still in the CPU cache. */
  private free = 0;
  /** Prevents the compiler from eliminating prefetch reads. */
  protected touched = 0;

  constructor(buckets: number) {
    this.words = new Int32Array(this.poolChunks * CHUNK_WORDS);
    this.floats = new Float64Array(this.words.buffer);
    this.ends = new Int32Array(buckets);
    this.occupied = new Int32Array(buckets / 32);
  }

  /** The pool's capacity in records. It grows on demand and never shrinks. */
  get capacity(): number {
    return this.poolChunks * CHUNK_RECORDS;
  }

  /** Appends a chunk to an empty or full chain, and returns the new end. */
  protected extendChain(bucket: number, end: number): number {
    if (end === 0) this.occupied[bucket >> 5]! |= 1 << (bucket & 31);
    let chunk: number;
    if (this.free !== 0) {
      chunk = (this.free - 1) >> 4;
      this.free = this.words[chunk * CHUNK_WORDS + LINK]!;
    } else {
      if (this.usedChunks === this.poolChunks) this.growPool();
      chunk = this.usedChunks++;
    }
    this.words[chunk * CHUNK_WORDS + LINK] = end;
    return chunk * CHUNK_RECORDS;
  }

  private growPool(): void {
    this.poolChunks += this.poolChunks >> 1;
    const words = new Int32Array(this.poolChunks * CHUNK_WORDS);
    words.set(this.words);
    this.words = words;
    this.floats = new Float64Array(words.buffer);
  }

  /** Detaches and returns a bucket's chain. The caller must free its chunks. */
  protected takeChain(bucket: number): number {
    const end = this.ends[bucket]!;
    this.ends[bucket] = 0;
    this.occupied[bucket >> 5]! &= ~(1 << (bucket & 31));
    return end;
  }

  /** Frees a chain's newest chunk and returns the rest of the chain. */
  protected freeChunk(end: number): number {
    const chunk = (end - 1) >> 4;
    const link = chunk * CHUNK_WORDS + LINK;
    const rest = this.words[link]!;
    this.words[link] = this.free;
    this.free = (chunk + 1) * CHUNK_RECORDS;
    return rest;
  }

  protected freeChain(end: number): void {
    while (end !== 0) end = this.freeChunk(end);
  }

  /** Prefetches each cache line of a chain's newest chunk, so that the misses overlap. */
  protected touchChunk(end: number): void {
    if (end === 0) return;
    const { words } = this;
    const first = ((end - 1) >> 4) * CHUNK_WORDS;
    let mixed = 0;
    for (let word = first; word < first + CHUNK_WORDS; word += LINE_WORDS) mixed ^= words[word]!;
    this.touched = mixed;
  }

  protected joinChain(bucket: number, end: number): void {
    let oldest = ((end - 1) >> 4) * CHUNK_WORDS + LINK;
    while (this.words[oldest] !== 0) oldest = ((this.words[oldest]! - 1) >> 4) * CHUNK_WORDS + LINK;
    this.words[oldest] = this.ends[bucket]!;
    this.ends[bucket] = end;
    this.occupied[bucket >> 5]! |= 1 << (bucket & 31);
  }

  protected appendCopy(bucket: number, record: number): void {
    let end = this.ends[bucket]!;
    if ((end & (CHUNK_RECORDS - 1)) === 0) end = this.extendChain(bucket, end);
    this.ends[bucket] = end + 1;
    const to = end * RECORD_WORDS;
    const { words, floats } = this;
    floats[to >> 1] = floats[record >> 1]!;
    floats[(to >> 1) + COUNTER] = floats[(record >> 1) + COUNTER]!;
    words[to + SOURCE] = words[record + SOURCE]!;
    words[to + SLOT] = words[record + SLOT]!;
    words[to + KIND] = words[record + KIND]!;
  }

  /** Returns the first non-empty bucket in [start, limit), or −1. `limit` must be a multiple of 32. */
  protected findOccupied(start: number, limit: number): number {
    if (start >= limit) return -1;
    const occupied = this.occupied;
    let index = start >> 5;
    let bits = occupied[index]! & (-1 << (start & 31));
    while (bits === 0) {
      if (++index >= limit >> 5) return -1;
      bits = occupied[index]!;
    }
    return index * 32 + 31 - Math.clz32(bits & -bits);
  }

  protected visitRecord(record: number, visit: EventVisitor): void {
    const { words, floats } = this;
    const counter = floats[(record >> 1) + COUNTER]!;
    visit(
      floats[record >> 1]!,
      words[record + SOURCE]!,
      counter,
      words[record + KIND]!,
      words[record + SLOT]!,
    );
  }

  protected visitChain(end: number, visit: EventVisitor): void {
    while (end !== 0) {
      const chunk = ((end - 1) >> 4) * CHUNK_WORDS;
      for (let record = chunk; record < end * RECORD_WORDS; record += RECORD_WORDS)
        this.visitRecord(record, visit);
      end = this.words[chunk + LINK]!;
    }
  }
}
