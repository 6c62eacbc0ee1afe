import type { Timings } from '../scenario/base/profile-schema.ts';
import { decodeUs, prefillUs } from './profile-times.ts';

/** One request in a batch. */
export class Sequence {
  phase: 'waiting' | 'prefill' | 'decode' | 'done' = 'waiting';
  /** The prompt tokens that are not cached. */
  readonly prefillTokens: number;
  /** The size of its KV cache at the end. */
  readonly kvTokens: number;
  readonly slowPpm: number;
  stepsLeft: number;
  private readonly steps: number;
  private readonly maxTokens: number;

  /** @param slowPpm the relative compute time of the model version; a slow version needs more steps for the same tokens */
  constructor(promptTokens: number, maxTokens: number, slowPpm = 1_000_000, cachedTokens = 0) {
    this.prefillTokens = promptTokens - cachedTokens;
    this.kvTokens = promptTokens + maxTokens;
    this.maxTokens = maxTokens;
    this.slowPpm = slowPpm;
    // The prefill pass produces the first token.
    this.steps = Math.ceil((Math.max(0, maxTokens - 1) * slowPpm) / 1_000_000);
    this.stepsLeft = this.steps;
  }

  /** The number of tokens generated so far. */
  get tokens(): number {
    if (this.phase === 'done') return this.maxTokens;
    if (this.phase !== 'decode') return 0;
    return 1 + Math.floor(((this.steps - this.stepsLeft) * (this.maxTokens - 1)) / this.steps);
  }
}

/**
 * Continuous batching. The accelerator runs one pass at a time, and never interrupts it. If prompts are waiting, the
 * next pass is a prefill of all of them. Otherwise it is a decode step, which gives every running request one token.
 *
 * A request reserves its whole KV cache before its prefill. If there is no room, it and all later requests wait.
 *
 * A run of equal decode steps is computed at once, so the cost does not depend on the number of tokens. Times are whole
 * microseconds at 100% speed.
 */
export class Batch {
  private readonly timings: Timings;
  /** The requests in a prefill or past it, and those before it in arrival order. */
  private readonly sequences: Sequence[] = [];
  private readonly waiting: Sequence[] = [];
  private freeTokens: number;
  private pass: 'prefill' | 'decode' | null = null;
  /** The end of the current pass, or the current time if there is none. */
  private freeAtUs = 0;

  constructor(timings: Timings, kvCapacity = Infinity) {
    this.freeTokens = kvCapacity;
    this.timings = timings;
  }

  /** Adds a request at the time of the last `advance`. It must fit into an empty batch. */
  join(sequence: Sequence): void {
    this.waiting.push(sequence);
  }

  /** Removes a request. The current pass still takes its full time. */
  leave(sequence: Sequence): void {
    const list = sequence.phase === 'waiting' ? this.waiting : this.sequences;
    const at = list.indexOf(sequence);
    if (at < 0) return;
    list.splice(at, 1);
    if (list === this.sequences) this.freeTokens += sequence.kvTokens;
  }

  /** Completes the passes that end by `nowUs`. A request that joins at the very end of a pass is in time for the next. */
  advance(nowUs: number): void {
    while (this.freeAtUs <= nowUs) {
      if (this.pass !== null) this.finishPasses(1);
      if (this.isEmpty()) this.freeAtUs = nowUs;
      if (this.freeAtUs === nowUs) return;
      if (!this.canAdmit()) {
        // Skip all but the last step before `nowUs`, unless a request finishes first.
        const stepUs = this.stepUs();
        const steps = Math.min(this.fewestStepsLeft(), Math.floor((nowUs - this.freeAtUs) / stepUs)) - 1;
        if (steps > 0) {
          this.pass = 'decode';
          this.freeAtUs += steps * stepUs;
          this.finishPasses(steps);
        }
      }
      this.startPass();
    }
  }

  /** Starts a pass if none runs. Returns the next time at which a request may change its phase, or Infinity. */
  plan(): number {
    if (this.isEmpty()) return Infinity;
    if (this.pass === null) this.startPass();
    if (this.pass === 'prefill' || this.canAdmit()) return this.freeAtUs;
    return this.freeAtUs + (this.fewestStepsLeft() - 1) * this.stepUs();
  }

  private startPass(): void {
    if (!this.canAdmit()) {
      this.pass = 'decode';
      this.freeAtUs += this.stepUs();
      return;
    }
    let [count, tokens, slowPpm] = [0, 0, 0];
    for (; this.canAdmit(); count++) {
      const sequence = this.waiting.shift()!;
      this.sequences.push(sequence);
      this.freeTokens -= sequence.kvTokens;
      sequence.phase = 'prefill';
      tokens += sequence.prefillTokens;
      slowPpm += sequence.slowPpm;
    }
    this.pass = 'prefill';
    this.freeAtUs += Math.ceil((prefillUs(this.timings.prefill, tokens) * slowPpm) / (count * 1e6));
  }

  private finishPasses(count: number): void {
    for (let i = this.sequences.length - 1; i >= 0; i--) {
      const sequence = this.sequences[i];
      if (sequence.phase !== this.pass) continue;
      if (this.pass === 'decode') sequence.stepsLeft -= count;
      sequence.phase = sequence.stepsLeft === 0 ? 'done' : 'decode';
      if (sequence.phase === 'done') this.leave(sequence);
    }
    this.pass = null;
  }

  private isEmpty(): boolean {
    return this.sequences.length + this.waiting.length === 0;
  }

  private canAdmit(): boolean {
    return this.waiting.length > 0 && this.waiting[0].kvTokens <= this.freeTokens;
  }

  private stepUs(): number {
    return decodeUs(this.timings.decode, this.sequences.length);
  }

  private fewestStepsLeft(): number {
    return this.sequences.reduce((fewest, { stepsLeft }) => Math.min(fewest, stepsLeft), Infinity);
  }
}
