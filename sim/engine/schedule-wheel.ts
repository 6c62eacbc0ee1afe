/**
 * A hierarchical timing wheel, whose buckets get coarser with distance.
 *
 * A tick is a power of two of time units, and an era is 2^30 ticks. Levels 0, 1 and 2 cover the current era with 1,024
 * buckets of 1, 2^10 and 2^20 ticks. Level 3 covers the current 1,024 eras, and level 4 the rest of the safe integers.
 * A record moves at most four times.
 */
import { LAYOUT, RecordChains } from './schedule-records.ts';

const { CHUNK_RECORDS, CHUNK_WORDS, COUNTER, KIND, LINK, RECORD_WORDS, SLOT, SOURCE } = LAYOUT;

const BUCKETS = 1024;
const ERA_TICKS = 2 ** 30;
const LEVEL_1 = BUCKETS;
const LEVEL_2 = 2 * BUCKETS;
const LEVEL_3 = 3 * BUCKETS;
const LEVEL_4 = 4 * BUCKETS; // level 4 is 8 times as long: 2^13 × 2^10 eras are 2^53 ticks
const UNSORTED = 12 * BUCKETS; // holds all records while the wheel is not built
const OPEN = UNSORTED + 32; // the bucket being consumed, including late arrivals
const ALL_BUCKETS = OPEN + 32;

/** Bucket offsets and the era length, exported as one object for the same reason as `LAYOUT`. */
export const LEVELS = { LEVEL_1, LEVEL_2, UNSORTED, OPEN, ERA_TICKS } as const;

/** Target number of events per bucket. Any value from 8 to 32 performs the same. */
export const EVENTS_PER_BUCKET = 16;
const LONGEST_SHIFT = 43;
const SAMPLE_EVENTS = 512;

/** Returns log2 of a positive ratio, rounded to the nearest integer. */
export function nearestShift(ratio: number): number {
  let shift = 0;
  for (; ratio > Math.SQRT2; ratio /= 2) shift++;
  for (; ratio < Math.SQRT1_2; ratio *= 2) shift--;
  return shift;
}

export class TimingWheel extends RecordChains {
  // Fields initialized with 0.5 make V8 store them as doubles from the start, so that updates do not allocate.
  /** Time of the last popped event, initially 0. */
  time = 0.5;
  /** Width of a tick is 2^shift. */
  protected shift = 0;
  protected ticksPerUnit = 0.5;
  private era = 0;
  /** First tick of the current era, or NaN while the wheel is not built. */
  protected base = 0.5;
  /** The last opened tick, relative to the era. */
  protected tick = 0;
  /** The first unopened tick, relative to the era. */
  protected from = 0;

  constructor() {
    super(ALL_BUCKETS);
    this.time = 0;
    this.ticksPerUnit = 1;
    this.base = NaN;
  }

  /** Bucket width in time units. It adapts to the load and never affects the event order. */
  get bucketWidth(): number {
    return 2 ** this.shift;
  }

  protected get isBuilt(): boolean {
    return !Number.isNaN(this.base);
  }

  /** Distributes the unsorted records into the wheel, relative to the current time. */
  protected build(shift: number): void {
    this.shift = shift;
    this.ticksPerUnit = 2 ** -shift;
    const now = Math.floor(this.time * this.ticksPerUnit);
    this.era = Math.floor(now / ERA_TICKS) | 0;
    this.base = this.era * ERA_TICKS;
    this.tick = (now - this.base) | 0;
    this.from = this.tick;
    this.cascade(this.takeChain(UNSORTED));
  }

  protected dismantle(): void {
    let bucket = this.findOccupied(0, UNSORTED);
    for (; bucket >= 0; bucket = this.findOccupied(bucket, UNSORTED)) {
      this.joinChain(UNSORTED, this.takeChain(bucket));
    }
    this.base = NaN;
  }

  /** Returns the bucket for a time outside the remainder of the era. `relative` is in ticks from the era's start. */
  protected findRareBucket(relative: number): number {
    if (relative < this.from) return OPEN;
    if (Number.isNaN(relative)) return UNSORTED;
    const era = this.era + Math.floor(relative / ERA_TICKS);
    return (era ^ this.era) < BUCKETS ? LEVEL_3 + (era & 1023) : LEVEL_4 + (era >> 10);
  }

  /** Advances to the next non-empty level 0 bucket and returns its chain. The wheel must not be empty. */
  protected takeNextChain(): number {
    for (;;) {
      const bucket = this.findOccupied((this.tick & 1023) + this.from - this.tick, LEVEL_1);
      if (bucket >= 0) {
        this.tick = (this.tick & ~1023) | bucket;
        this.from = this.tick + 1;
        return this.takeChain(bucket);
      }
      const coarser = this.stepUp();
      this.from = this.tick;
      this.cascade(this.takeChain(coarser));
    }
  }

  /** Advances to the next non-empty bucket of level 1 or, if there is none, of a higher level. */
  private stepUp(): number {
    let bucket = this.findOccupied(LEVEL_1 + ((this.tick >> 10) & 1023) + 1, LEVEL_2);
    if (bucket >= 0) {
      this.tick = (this.tick & ~0xfffff) | ((bucket - LEVEL_1) << 10);
      return bucket;
    }
    bucket = this.findOccupied(LEVEL_2 + (this.tick >> 20) + 1, LEVEL_3);
    if (bucket >= 0) {
      this.tick = (bucket - LEVEL_2) << 20;
      return bucket;
    }
    bucket = this.findOccupied(LEVEL_3 + (this.era & 1023) + 1, LEVEL_4);
    if (bucket >= 0) this.era = (this.era & ~1023) | (bucket - LEVEL_3);
    else {
      bucket = this.findOccupied(LEVEL_4 + (this.era >> 10) + 1, UNSORTED);
      if (bucket < 0) throw new Error('the schedule has lost an event');
      this.era = (bucket - LEVEL_4) << 10;
    }
    this.base = this.era * ERA_TICKS;
    this.tick = 0;
    return bucket;
  }

  /** Redistributes a chain over the levels, relative to the current tick. */
  private cascade(end: number): void {
    const { ends, ticksPerUnit, base, tick: present } = this;
    let { words, floats } = this;
    while (end !== 0) {
      const first = ((end - 1) >> 4) * CHUNK_WORDS;
      const last = end * RECORD_WORDS;
      this.touchChunk(words[first + LINK]!);
      for (let record = first; record < last; record += RECORD_WORDS) {
        const time = floats[record >> 1]!;
        const relative = time * ticksPerUnit - base;
        let bucket: number;
        if (relative < ERA_TICKS) {
          const tick = relative | 0;
          const distance = tick ^ present;
          if (distance < 1 << 10) bucket = tick & 1023;
          else if (distance < 1 << 20) bucket = LEVEL_1 + ((tick >> 10) & 1023);
          else bucket = LEVEL_2 + (tick >> 20);
        } else bucket = this.findRareBucket(relative);
        let place = ends[bucket]!;
        if ((place & (CHUNK_RECORDS - 1)) === 0) {
          place = this.extendChain(bucket, place);
          ({ words, floats } = this);
        }
        ends[bucket] = place + 1;
        const to = place * RECORD_WORDS;
        floats[to >> 1] = time;
        floats[(to >> 1) + COUNTER] = floats[(record >> 1) + COUNTER]!;
        words[to + SOURCE] = words[record + SOURCE]!;
        words[to + SLOT] = words[record + SLOT]!;
        words[to + KIND] = words[record + KIND]!;
      }
      end = this.freeChunk(end);
    }
  }

  /** Estimates the tick width (as a shift) that suits the earlier half of the `count` unsorted records, by sampling. */
  protected estimateShift(count: number): number {
    const step = Math.ceil(count / SAMPLE_EVENTS);
    const times = new Float64Array(SAMPLE_EVENTS);
    let sampled = 0;
    let skipped = 0;
    let end = this.ends[UNSORTED]!;
    while (end !== 0) {
      const chunk = (end - 1) >> 4;
      const records = end - chunk * CHUNK_RECORDS;
      for (; skipped < records; skipped += step) {
        times[sampled++] = this.floats[((chunk * CHUNK_RECORDS + skipped) * RECORD_WORDS) >> 1]!;
      }
      skipped -= records;
      end = this.words[chunk * CHUNK_WORDS + LINK]!;
    }
    const sorted = times.subarray(0, sampled).sort((a, b) => a - b);
    const first = sorted[0]!;
    const start = sorted.findIndex((time) => time > first);
    if (start < 0) return this.shift;
    const middle = start + ((sampled - start) >> 1);
    const width = ((sorted[middle]! - first) * EVENTS_PER_BUCKET) / ((middle - start + 1) * step);
    return this.clampShift(nearestShift(width));
  }

  protected clampShift(shift: number): number {
    return Math.max(0, Math.min(shift, LONGEST_SHIFT));
  }
}
