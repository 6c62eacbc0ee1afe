import { sumOf } from '../base/arithmetic.ts';
import { findLargest } from '../base/find-largest.ts';
import { groupBy } from '../base/group-by.ts';
import type { Timings } from '../scenario/base/profile-schema.ts';
import { cacheTokensOf, countCacheReads } from './cache-rule.ts';
import { attentionUs, decodeRunUs, decodeStepsUs, PASS_TOKENS, sharedPassUs } from './profile-times.ts';

/** `plan` looks at most this many passes ahead while a prompt is read, which bounds its cost. */
const MAX_FORESEEN_PASSES = 32;

/** One request in a batch. A preempted request is `waiting` again, and keeps its tokens. */
export class Sequence {
  phase: 'waiting' | 'prefill' | 'decode' | 'done' = 'waiting';
  readonly promptTokens: number;
  readonly cachedTokens: number;
  readonly slowPpm: number;
  /** Set if its model has its own profile. */
  readonly timings: Timings | undefined;
  /** The passes that it still needs. Its whole prefill counts as one, and produces the first token. */
  passesLeft: number;
  /** The tokens of its prefill that no pass has begun to read. */
  unreadTokens = 0;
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

  /** Makes it wait for a prefill. Even a fully cached prompt needs a pass over its last token. */
  wait(): void {
    this.phase = 'waiting';
    this.unreadTokens = Math.max(1, this.promptTokens - this.cachedTokens + this.tokens);
  }

  /** Returns the number of tokens that it will have generated after `passes` more passes. */
  tokensAfter(passes: number): number {
    const steps = this.steps - this.passesLeft + passes;
    if (steps >= this.steps) return this.maxTokens;
    return steps < 0 ? 0 : 1 + Math.floor((steps * (this.maxTokens - 1)) / this.steps);
  }

  /** Returns the length of its prompt and its answer after `passes` more passes. */
  contextAfter(passes: number): number {
    return this.promptTokens + this.tokensAfter(passes);
  }
}

/** The part of one prompt that a pass reads. */
interface Chunk {
  readonly sequence: Sequence;
  readonly timings: Timings | undefined;
  /** The tokens of the request's context that are already in its cache. */
  readonly earlierTokens: number;
  readonly tokens: number;
}

/**
 * Continuous batching with chunked prefill. The accelerator runs one pass at a time, and never interrupts it. A pass gives
 * every decoding request one token, and reads up to PASS_TOKENS of the oldest prompts.
 * Models with their own profiles take turns within a pass, so their times add up.
 *
 * A request's KV cache holds its prompt and its tokens so far, as far as its profile's `cacheLayers` keep them.
 * If a prompt does not fit, it and all later requests wait.
 * If the next step does not fit, the newest request is preempted: it frees its cache, waits at the head of the queue, and
 * later recomputes the cache in a prefill.
 *
 * The decode steps between two changes of the batch are computed at once, so the cost does not depend on the number of
 * tokens. Times are whole microseconds at 100% speed.
 */
export class Batch {
  /** The number of preemptions so far. */
  preemptions = 0;
  private readonly timings: Timings;
  private readonly kvCapacity: number;
  /** The requests by phase, from the oldest to the newest. The first two lists hold KV memory. */
  private readonly decoding: Sequence[] = [];
  private readonly reading: Sequence[] = [];
  private readonly waiting: Sequence[] = [];
  private isBusy = false;
  /** The prompt tokens read since `reading` was last empty. */
  private backlogTokens = 0;
  /** The end of the current pass, or the current time if there is none. */
  private freeAtUs = 0;

  constructor(timings: Timings, kvCapacity = Infinity) {
    this.kvCapacity = kvCapacity;
    this.timings = timings;
  }

  /** Adds a request at the time of the last `advance`. Its prompt and answer must fit into an empty batch. */
  join(sequence: Sequence): void {
    sequence.wait();
    this.waiting.push(sequence);
  }

  /** Removes a request. The current pass still takes its full time. */
  leave(sequence: Sequence): void {
    const { phase } = sequence;
    const list = phase === 'waiting' ? this.waiting : phase === 'prefill' ? this.reading : this.decoding;
    const at = list.indexOf(sequence);
    if (at >= 0) list.splice(at, 1);
    if (this.reading.length === 0) this.backlogTokens = 0;
  }

  /** Completes the passes that end by `nowUs`. A request that joins at the very end of a pass is in time for the next. */
  advance(nowUs: number): void {
    while (this.freeAtUs <= nowUs) {
      if (this.isBusy) this.finishPasses(1);
      if (this.isEmpty()) this.freeAtUs = nowUs;
      if (this.freeAtUs === nowUs) return;
      // Skip all but the last step before `nowUs`, unless the batch changes first.
      const steps = this.hasPrompts() ? 0 : this.countSteps(0, nowUs) - 1;
      if (steps > 0) {
        this.freeAtUs += this.timeSteps(0)(steps);
        this.finishPasses(steps);
      }
      this.startPass();
    }
  }

  /** Starts a pass if none runs. Returns the next time at which a request may get its first token, end or lack memory, or Infinity. */
  plan(): number {
    if (this.isEmpty()) return Infinity;
    if (!this.isBusy) this.startPass();
    if (this.hasPrompts()) return this.foreseeReading().at(-1)!;
    return this.freeAtUs + this.timeSteps(1)(this.countSteadySteps() - 1);
  }

  /** Returns the number of requests that wait for KV memory. */
  countBlocked(): number {
    return this.canAdmit() ? 0 : this.waiting.length;
  }

  /** Returns the KV memory that the running requests hold at `nowUs`, plus the memory that the waiting ones need to start. */
  countWantedMemory(nowUs: number): number {
    const heldTokens = this.memoryAfter(this.decoding, this.countEndedSteps(nowUs));
    return heldTokens + this.memoryAfter(this.reading, 0) + this.memoryAfter(this.waiting, 0);
  }

  /** Returns the number of decode steps that `advance(nowUs)` would complete, up to the time that `plan` returned. */
  countEndedSteps(nowUs: number): number {
    if (!this.isBusy || this.freeAtUs > nowUs || this.decoding.length === 0) return 0;
    if (this.hasPrompts()) return this.foreseeReading().filter((endUs) => endUs <= nowUs).length;
    return 1 + this.countSteps(1, nowUs);
  }

  private startPass(): void {
    while (!this.fits(1)) {
      const newest = this.reading.at(-1) ?? this.decoding.at(-1)!;
      this.leave(newest);
      newest.wait();
      this.waiting.unshift(newest);
      this.preemptions++;
    }
    while (this.canAdmit()) {
      this.waiting[0].phase = 'prefill';
      this.reading.push(this.waiting.shift()!);
    }
    this.isBusy = true;
    const chunks = listChunks(this.reading, 0);
    this.freeAtUs += this.timePass(chunks, 0, this.backlogTokens);
    for (const { sequence, tokens } of chunks) {
      sequence.unreadTokens -= tokens;
      this.backlogTokens += tokens;
    }
  }

  private finishPasses(count: number): void {
    while (this.reading.at(0)?.unreadTokens === 0) {
      const sequence = this.reading[0];
      this.leave(sequence);
      sequence.phase = 'decode';
      this.decoding.push(sequence);
    }
    for (let i = this.decoding.length - 1; i >= 0; i--) {
      const sequence = this.decoding[i];
      sequence.passesLeft -= count;
      if (sequence.passesLeft > 0) continue;
      this.leave(sequence);
      sequence.phase = 'done';
    }
    this.isBusy = false;
  }

  /** Returns the ends of the current pass and the next ones, until a prompt or an answer ends or the memory runs out. */
  private foreseeReading(): number[] {
    const endsUs = [this.freeAtUs];
    const joining = this.canAdmit() ? this.waiting : [];
    const prompts = this.reading.concat(joining);
    const mostPasses = Math.min(MAX_FORESEEN_PASSES, this.countFewestPasses());
    for (let read = 0; read < prompts[0].unreadTokens; read += PASS_TOKENS) {
      const passes = endsUs.length;
      if (passes === mostPasses || !this.fits(passes + 1, this.memoryAfter(joining, 1))) break;
      endsUs.push(
        endsUs[passes - 1] + this.timePass(listChunks(prompts, read), passes, this.backlogTokens + read),
      );
    }
    return endsUs;
  }

  private isEmpty(): boolean {
    return this.decoding.length + this.reading.length + this.waiting.length === 0;
  }

  private hasPrompts(): boolean {
    return this.reading.length > 0 || this.canAdmit();
  }

  /** A new request must leave room for the next token of every running one. */
  private canAdmit(): boolean {
    const next = this.waiting.at(0);
    return next !== undefined && this.fits(1, this.memoryOf(next, 1));
  }

  private fits(passes: number, moreTokens = 0): boolean {
    if (this.kvCapacity === Infinity) return true;
    return (
      this.memoryAfter(this.decoding, passes) + this.memoryAfter(this.reading, 1) + moreTokens <=
      this.kvCapacity
    );
  }

  private memoryAfter(sequences: readonly Sequence[], passes: number): number {
    return sumOf(sequences, (one) => this.memoryOf(one, passes));
  }

  /** Whole numbers add up exactly in any order, so a request that was just admitted still fits. */
  private memoryOf(sequence: Sequence, passes: number): number {
    const { cacheLayers } = sequence.timings ?? this.timings;
    return Math.round(cacheTokensOf(cacheLayers, sequence.contextAfter(passes)));
  }

  /** Returns the time of a pass that reads `chunks`, and follows the next `skipped` passes. */
  private timePass(chunks: Chunk[], skipped: number, earlierTokens: number): number {
    const allStepsUs = this.timeSteps(skipped)(1);
    let passUs = allStepsUs;
    for (const same of splitByModel(chunks)) {
      const { timings } = same[0];
      const isSame = (one: Sequence): boolean => one.timings === timings;
      const stepUs = this.decoding.every(isSame)
        ? allStepsUs
        : this.timeSteps(skipped, this.decoding.filter(isSame))(1);
      const tokens = sumOf(same, (chunk) => chunk.tokens);
      const profile = timings ?? this.timings;
      const pairsUs = sumOf(same, (chunk) => attentionUs(profile, chunk.earlierTokens, chunk.tokens));
      const addedUs = sharedPassUs(profile, stepUs, tokens, earlierTokens) - stepUs + pairsUs;
      const slowPpm = sumOf(same, (chunk) => chunk.tokens * chunk.sequence.slowPpm) / tokens;
      passUs += Math.ceil((addedUs * slowPpm) / 1_000_000);
    }
    return passUs;
  }

  /** Returns a function that times a number of decode steps, which follow the next `skipped` ones. */
  private timeSteps(skipped: number, sequences = this.decoding): (steps: number) => number {
    const parts = splitByModel(sequences).map((same) =>
      timeModelSteps(same[0].timings ?? this.timings, same, skipped),
    );
    return (steps) => sumOf(parts, (runUs) => runUs(steps));
  }

  /** Returns the number of decode steps until a request finishes or the memory runs out. */
  private countSteadySteps(): number {
    return findLargest(this.countFewestPasses(), (steps) => this.fits(steps));
  }

  private countFewestPasses(): number {
    return this.decoding.reduce((least, { passesLeft }) => Math.min(least, passesLeft), Infinity);
  }

  /** Returns how many steady steps after the next `skipped` ones fit between `freeAtUs` and `nowUs`. */
  private countSteps(skipped: number, nowUs: number): number {
    const runUs = this.timeSteps(skipped);
    return findLargest(this.countSteadySteps() - skipped, (steps) => this.freeAtUs + runUs(steps) <= nowUs);
  }
}

/** Fills a pass from the oldest prompts, after `skippedTokens` more of the first one have been read. */
function listChunks(prompts: readonly Sequence[], skippedTokens: number): Chunk[] {
  const chunks: Chunk[] = [];
  let room = PASS_TOKENS;
  for (let i = 0; i < prompts.length && room > 0; i++) {
    const sequence = prompts[i];
    const unreadTokens = sequence.unreadTokens - (i === 0 ? skippedTokens : 0);
    const tokens = Math.min(room, unreadTokens);
    const earlierTokens = sequence.contextAfter(0) - unreadTokens;
    chunks.push({ sequence, timings: sequence.timings, earlierTokens, tokens });
    room -= tokens;
  }
  return chunks;
}

/** Returns a function that times a number of one model's decode steps, which follow the next `skipped` ones. */
function timeModelSteps(
  timings: Timings,
  sequences: readonly Sequence[],
  skipped: number,
): (steps: number) => number {
  const { cacheLayers } = timings;
  const requests = sequences.length;
  if (cacheLayers === undefined) {
    // Without windows, only the total context matters.
    const contextTokens = sumOf(sequences, (one) => one.contextAfter(skipped));
    return (steps) => decodeRunUs(timings, requests, contextTokens, steps);
  }
  const contexts = sequences.map((one) => one.contextAfter(skipped));
  return (steps) => {
    const readTokens = sumOf(contexts, (tokens) => countCacheReads(cacheLayers, 1, tokens, steps));
    return decodeStepsUs(timings, requests, readTokens, steps);
  };
}

function splitByModel<T extends Sequence | Chunk>(items: T[]): T[][] {
  if (items.length === 0) return [];
  return items.every(({ timings }) => timings === undefined)
    ? [items]
    : groupBy(items, ({ timings }) => timings);
}
