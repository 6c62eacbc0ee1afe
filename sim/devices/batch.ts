import { sumOf } from '../base/arithmetic.ts';
import { groupBy } from '../base/group-by.ts';
import type { Timings } from '../scenario/base/profile-schema.ts';
import { decodeRunUs, prefillUs } from './profile-times.ts';

/** One request in a batch. A preempted request is `waiting` again, and keeps its tokens. */
export class Sequence {
  phase: 'waiting' | 'prefill' | 'decode' | 'done' = 'waiting';
  readonly promptTokens: number;
  readonly cachedTokens: number;
  readonly slowPpm: number;
  /** Set if its model has its own profile. */
  readonly timings: Timings | undefined;
  /** The passes that it still needs. The first is its prefill, which produces the first token. */
  passesLeft: number;
  private readonly steps: number;
  private readonly maxTokens: number;

  /** @param slowPpm the relative compute time of the model version; a slow version needs more steps for the same tokens */
  constructor(
    promptTokens: number,
    maxTokens: number,
    slowPpm = 1_000_000,
    cachedTokens = 0,
    timings?: Timings,
  ) {
    this.timings = timings;
    this.promptTokens = promptTokens;
    this.cachedTokens = cachedTokens;
    this.maxTokens = maxTokens;
    this.slowPpm = slowPpm;
    this.steps = Math.ceil((Math.max(0, maxTokens - 1) * slowPpm) / 1_000_000);
    this.passesLeft = this.steps + 1;
  }

  /** The number of tokens generated so far. */
  get tokens(): number {
    return this.tokensAfter(0);
  }

  get hasReadPrompt(): boolean {
    return this.passesLeft <= this.steps;
  }

  /** Returns the number of tokens that it will have generated after `passes` more passes. */
  tokensAfter(passes: number): number {
    const steps = this.steps - this.passesLeft + passes;
    if (steps >= this.steps) return this.maxTokens;
    return steps < 0 ? 0 : 1 + Math.floor((steps * (this.maxTokens - 1)) / this.steps);
  }
}

/**
 * Continuous batching. The accelerator runs one pass at a time, and never interrupts it. If prompts are waiting, the
 * next pass is a prefill of all of them. Otherwise it is a decode step, which gives every running request one token.
 * Models with their own profiles take turns within a pass, so their times add up.
 *
 * A request's KV cache holds its prompt and its tokens so far. If a prompt does not fit, it and all later requests wait.
 * If the next step does not fit, the newest request is preempted: it frees its cache, waits at the head of the queue, and
 * later recomputes the cache in a prefill.
 *
 * The decode steps between two changes of the batch are computed at once, so the cost does not depend on the number of
 * tokens. Times are whole microseconds at 100% speed.
 */
export class Batch {
  private readonly timings: Timings;
  private readonly kvCapacity: number;
  /** The requests that hold KV memory, and those that do not. Both lists are in arrival order. */
  private readonly sequences: Sequence[] = [];
  private readonly waiting: Sequence[] = [];
  private pass: 'prefill' | 'decode' | null = null;
  /** The end of the current pass, or the current time if there is none. */
  private freeAtUs = 0;

  constructor(timings: Timings, kvCapacity = Infinity) {
    this.kvCapacity = kvCapacity;
    this.timings = timings;
  }

  /** Adds a request at the time of the last `advance`. Its prompt and answer must fit into an empty batch. */
  join(sequence: Sequence): void {
    this.waiting.push(sequence);
  }

  /** Removes a request. The current pass still takes its full time. */
  leave(sequence: Sequence): void {
    const list = sequence.phase === 'waiting' ? this.waiting : this.sequences;
    const at = list.indexOf(sequence);
    if (at >= 0) list.splice(at, 1);
  }

  /** Completes the passes that end by `nowUs`. A request that joins at the very end of a pass is in time for the next. */
  advance(nowUs: number): void {
    while (this.freeAtUs <= nowUs) {
      if (this.pass !== null) this.finishPasses(1);
      if (this.isEmpty()) this.freeAtUs = nowUs;
      if (this.freeAtUs === nowUs) return;
      // Skip all but the last step before `nowUs`, unless the batch changes first.
      const steps = this.canAdmit() ? 0 : this.countSteps(0, nowUs) - 1;
      if (steps > 0) {
        this.pass = 'decode';
        this.freeAtUs += this.timeSteps(0)(steps);
        this.finishPasses(steps);
      }
      this.startPass();
    }
  }

  /** Starts a pass if none runs. Returns the next time at which a request may change its phase, or Infinity. */
  plan(): number {
    if (this.isEmpty()) return Infinity;
    if (this.pass === null) this.startPass();
    if (this.pass === 'prefill' || this.canAdmit()) return this.freeAtUs;
    return this.freeAtUs + this.timeSteps(1)(this.countSteadySteps() - 1);
  }

  /** Returns the number of requests that wait for KV memory. */
  countBlocked(): number {
    return this.canAdmit() ? 0 : this.waiting.length;
  }

  /** Returns the number of decode steps that `advance(nowUs)` would complete, up to the time that `plan` returned. */
  countEndedSteps(nowUs: number): number {
    const hasEnded = this.pass === 'decode' && this.freeAtUs <= nowUs && this.sequences.length > 0;
    return hasEnded ? 1 + this.countSteps(1, nowUs) : 0;
  }

  private startPass(): void {
    if (!this.canAdmit()) {
      while (!this.fits(1)) {
        this.waiting.unshift(this.sequences.pop()!);
        this.waiting[0].phase = 'waiting';
      }
      this.pass = 'decode';
      this.freeAtUs += this.timeSteps(0)(1);
      return;
    }
    const running = this.sequences.length;
    while (this.canAdmit()) {
      this.waiting[0].phase = 'prefill';
      this.sequences.push(this.waiting.shift()!);
    }
    this.pass = 'prefill';
    for (const same of splitByModel(this.sequences.slice(running))) {
      const tokens = sumOf(same, (one) => one.promptTokens - one.cachedTokens + one.tokens);
      const passUs = prefillUs((same[0].timings ?? this.timings).prefill, tokens);
      this.freeAtUs += Math.ceil((passUs * sumOf(same, ({ slowPpm }) => slowPpm)) / (same.length * 1e6));
    }
  }

  private finishPasses(count: number): void {
    for (let i = this.sequences.length - 1; i >= 0; i--) {
      const sequence = this.sequences[i];
      if (sequence.phase !== this.pass) continue;
      sequence.passesLeft -= count;
      sequence.phase = sequence.passesLeft === 0 ? 'done' : 'decode';
      if (sequence.phase === 'done') this.leave(sequence);
    }
    this.pass = null;
  }

  private isEmpty(): boolean {
    return this.sequences.length + this.waiting.length === 0;
  }

  /** A new request must leave room for the next token of every running one. */
  private canAdmit(): boolean {
    const next = this.waiting.at(0);
    return next !== undefined && this.fits(1, next.promptTokens + next.tokensAfter(1));
  }

  private fits(passes: number, moreTokens = 0): boolean {
    return (
      this.kvCapacity === Infinity || contextAfter(this.sequences, passes) + moreTokens <= this.kvCapacity
    );
  }

  /** Returns a function that times a number of decode steps, which follow the next `skipped` ones. */
  private timeSteps(skipped: number): (steps: number) => number {
    const parts = splitByModel(this.sequences);
    const contexts = parts.map((same) => contextAfter(same, skipped));
    return (steps) =>
      parts.reduce(
        (us, same, i) => us + decodeRunUs(same[0].timings ?? this.timings, same.length, contexts[i], steps),
        0,
      );
  }

  /** Returns the number of decode steps until a request finishes or the memory runs out. */
  private countSteadySteps(): number {
    const fewest = this.sequences.reduce((least, { passesLeft }) => Math.min(least, passesLeft), Infinity);
    return findLargest(fewest, (steps) => this.fits(steps));
  }

  /** Returns how many steady steps after the next `skipped` ones fit between `freeAtUs` and `nowUs`. */
  private countSteps(skipped: number, nowUs: number): number {
    const runUs = this.timeSteps(skipped);
    return findLargest(this.countSteadySteps() - skipped, (steps) => this.freeAtUs + runUs(steps) <= nowUs);
  }
}

function contextAfter(sequences: readonly Sequence[], passes: number): number {
  return sumOf(sequences, (one) => one.promptTokens + one.tokensAfter(passes));
}

function splitByModel(sequences: Sequence[]): Sequence[][] {
  const isOneModel = sequences.length > 0 && sequences.every(({ timings }) => timings === undefined);
  return isOneModel ? [sequences] : groupBy(sequences, ({ timings }) => timings);
}

/** Returns the largest number from 1 to `most` that passes a monotonic test, or 0. */
function findLargest(most: number, passes: (count: number) => boolean): number {
  if (passes(most)) return most;
  let good = 0;
  let bad = most;
  while (bad - good > 1) {
    const middle = Math.floor((good + bad) / 2);
    if (passes(middle)) good = middle;
    else bad = middle;
  }
  return good;
}
