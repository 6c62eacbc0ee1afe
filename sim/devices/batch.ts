import type { Timings } from '../scenario/base/profile-schema.ts';
import { decodeUs, prefillUs } from './profile-times.ts';

/** One request in a batch. */
export class Sequence {
  phase: 'waiting' | 'prefill' | 'decode' | 'done' = 'waiting';
  readonly promptTokens: number;
  readonly slowPpm: number;
  stepsLeft: number;
  private readonly steps: number;
  private readonly maxTokens: number;

  /** @param slowPpm the relative compute time of the model version; a slow version needs more steps for the same tokens */
  constructor(promptTokens: number, maxTokens: number, slowPpm = 1_000_000) {
    this.promptTokens = promptTokens;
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
 * A run of equal decode steps is computed at once, so the cost does not depend on the number of tokens. Times are whole
 * microseconds at 100% speed.
 */
export class Batch {
  private readonly timings: Timings;
  private sequences: Sequence[] = [];
  private pass: 'prefill' | 'decode' | null = null;
  /** The end of the current pass, or the current time if there is none. */
  private freeAtUs = 0;

  constructor(timings: Timings) {
    this.timings = timings;
  }

  /** Adds a request at the time of the last `advance`. */
  join(sequence: Sequence): void {
    this.sequences.push(sequence);
  }

  /** Removes a request. The current pass still takes its full time. */
  leave(sequence: Sequence): void {
    this.sequences = this.sequences.filter((one) => one !== sequence);
  }

  /** Completes the passes that end by `nowUs`. A request that joins at the very end of a pass is in time for the next. */
  advance(nowUs: number): void {
    while (this.freeAtUs <= nowUs) {
      if (this.pass !== null) this.finishPasses(1);
      if (this.sequences.length === 0) this.freeAtUs = nowUs;
      if (this.freeAtUs === nowUs) return;
      if (!this.hasWaiting()) {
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
    if (this.sequences.length === 0) return Infinity;
    if (this.pass === null) this.startPass();
    if (this.pass === 'prefill' || this.hasWaiting()) return this.freeAtUs;
    return this.freeAtUs + (this.fewestStepsLeft() - 1) * this.stepUs();
  }

  private startPass(): void {
    const waiting = this.sequences.filter(({ phase }) => phase === 'waiting');
    if (waiting.length === 0) {
      this.pass = 'decode';
      this.freeAtUs += this.stepUs();
      return;
    }
    let [tokens, slowPpm] = [0, 0];
    for (const sequence of waiting) {
      sequence.phase = 'prefill';
      tokens += sequence.promptTokens;
      slowPpm += sequence.slowPpm;
    }
    this.pass = 'prefill';
    this.freeAtUs += Math.ceil((prefillUs(this.timings.prefill, tokens) * slowPpm) / (waiting.length * 1e6));
  }

  private finishPasses(count: number): void {
    for (const sequence of this.sequences) {
      if (sequence.phase !== this.pass) continue;
      if (this.pass === 'decode') sequence.stepsLeft -= count;
      sequence.phase = sequence.stepsLeft === 0 ? 'done' : 'decode';
    }
    this.sequences = this.sequences.filter(({ phase }) => phase !== 'done');
    this.pass = null;
  }

  private hasWaiting(): boolean {
    return this.sequences.some(({ phase }) => phase === 'waiting');
  }

  private stepUs(): number {
    return decodeUs(this.timings.decode, this.sequences.length);
  }

  private fewestStepsLeft(): number {
    return this.sequences.reduce((fewest, { stepsLeft }) => Math.min(fewest, stepsLeft), Infinity);
  }
}
