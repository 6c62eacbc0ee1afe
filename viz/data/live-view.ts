import type { Decisions } from '../../sim/record/decisions.ts';
import type { Frame, FrameHeader, RequestTrace } from '../../sim/record/frame.ts';
import { mergeFrames } from './frame-merge.ts';
import type { FrameSource } from './frame-source.ts';
import { LatencyBuckets, type LatencyBucket, type LatencyQuery } from './latencies.ts';
import type { Money } from './money.ts';
import {
  matchesQuery,
  rowOf,
  type FrameQuery,
  type RequestQuery,
  type RequestRow,
  type View,
} from './view.ts';

export class LiveView implements View {
  readonly summary = null;
  readonly id = crypto.getRandomValues(new BigUint64Array(1))[0].toString(16).padStart(16, '0');
  private readonly source: FrameSource;

  constructor(source: FrameSource) {
    this.source = source;
  }

  get header(): FrameHeader {
    return this.source.header;
  }

  get frameCount(): number {
    return this.source.frames.length;
  }

  get endUs(): number {
    return this.source.frames.at(-1)?.timeUs ?? 0;
  }

  async *frames({ fromUs, untilUs, every }: FrameQuery): AsyncGenerator<Frame> {
    const frames = this.source.frames.filter(({ timeUs }) => timeUs >= fromUs && timeUs <= untilUs);
    for (let i = 0; i < frames.length; i += every) yield mergeFrames(frames.slice(i, i + every));
  }

  async requests(query: RequestQuery): Promise<readonly RequestRow[]> {
    const wanted = this.source.traces.filter((trace) => matchesQuery(trace, query)).reverse();
    const spanOf = ({ askedUs, endedUs }: RequestTrace): number => endedUs - askedUs;
    if (query.isSlowestFirst) wanted.sort((left, right) => spanOf(right) - spanOf(left));
    return wanted.slice(0, query.limit).map(rowOf);
  }

  latencies(query: LatencyQuery): readonly LatencyBucket[] {
    const parts = new LatencyBuckets(query);
    for (const trace of this.source.traces) parts.take(trace.id, trace);
    return parts.all();
  }

  async trace(id: string): Promise<RequestTrace | null> {
    return this.source.traces.find((trace) => trace.id === id) ?? null;
  }

  get heads(): readonly RequestTrace[] {
    return this.source.traces;
  }

  async decisions(): Promise<Decisions> {
    return this.source.decisions;
  }

  money(): Promise<Money> {
    return this.source.readMoney();
  }
}
