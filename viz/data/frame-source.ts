import type { Finding } from '../../formats/problem-groups.ts';
import type { Decisions } from '../../sim/record/decisions.ts';
import type { Frame, FrameHeader, RequestTrace } from '../../sim/record/frame.ts';
import type { Money } from './money.ts';
import { thinFrames } from './frame-merge.ts';

export type OnFrame = (frame: Frame) => void;
export type OnTrace = (trace: RequestTrace) => void;

/** The dashboard's data source for a live federation: recent history, plus a subscription for updates. */
export interface FrameSource {
  readonly header: FrameHeader;
  /** In time order. Old frames are merged to bound the list, which preserves totals (see `mergeFrames`). */
  readonly frames: readonly Frame[];
  /** Traces of the most recently completed requests, sorted by end time. Bounded. */
  readonly traces: readonly RequestTrace[];
  readonly decisions: Decisions;
  readMoney(): Promise<Money>;
  /** Returns the current problems, errors first. The dashboard asks for them if the header sets `hasDiagnosis`. */
  readProblems?(): Promise<readonly Finding[]>;
  /** Subscribes to new frames and request traces. Returns a function that unsubscribes. */
  subscribe(onFrame: OnFrame, onTrace: OnTrace): () => void;
}

export interface MemoryBounds {
  /** At least 4. Above this limit, the older half of the frames is merged in pairs. */
  readonly maxFrames: number;
  /** Above this limit, the oldest request traces are dropped. */
  readonly maxTraces: number;
}

const DEFAULT_BOUNDS: MemoryBounds = { maxFrames: 7_200, maxTraces: 20_000 };

export class MemoryFrameSource implements FrameSource {
  readonly header: FrameHeader;
  decisions: Decisions = { proposals: [], rules: [] };
  readMoney = (): Promise<Money> => Promise.resolve({ money: [], lifelines: [] });
  readProblems?: () => Promise<readonly Finding[]>;
  private readonly bounds: MemoryBounds;
  private heldFrames: Frame[] = [];
  private readonly heldTraces: RequestTrace[] = [];
  private readonly subscribers = new Set<readonly [OnFrame, OnTrace]>();

  constructor(header: FrameHeader, bounds: MemoryBounds = DEFAULT_BOUNDS) {
    this.header = header;
    this.bounds = bounds;
  }

  get frames(): readonly Frame[] {
    return this.heldFrames;
  }

  get traces(): readonly RequestTrace[] {
    return this.heldTraces;
  }

  /** @throws RangeError if the frame is not later than the previous one, or its node count differs from the header's */
  pushFrame(frame: Frame): void {
    const last = this.heldFrames.at(-1);
    if (last !== undefined && frame.timeUs <= last.timeUs)
      throw new RangeError(`a frame at ${frame.timeUs} µs after one at ${last.timeUs} µs`);
    const { nodes } = this.header;
    if (frame.states.length !== nodes.length || frame.loads.length !== nodes.length)
      throw new RangeError(`a frame of ${frame.states.length} nodes where the header has ${nodes.length}`);
    this.heldFrames.push(frame);
    if (this.heldFrames.length > this.bounds.maxFrames) this.heldFrames = thinFrames(this.heldFrames);
    for (const [onFrame] of this.subscribers) onFrame(frame);
  }

  pushTrace(trace: RequestTrace): void {
    this.heldTraces.push(trace);
    const excess = this.heldTraces.length - this.bounds.maxTraces;
    // Trim in batches, because each splice moves the whole array.
    if (excess > this.bounds.maxTraces >> 4) this.heldTraces.splice(0, excess);
    for (const [, onTrace] of this.subscribers) onTrace(trace);
  }

  subscribe(onFrame: OnFrame, onTrace: OnTrace): () => void {
    const subscriber = [onFrame, onTrace] as const;
    this.subscribers.add(subscriber);
    return () => {
      this.subscribers.delete(subscriber);
    };
  }
}
