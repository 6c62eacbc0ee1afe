import type { Decisions } from '../../../sim/record/decisions.ts';
import type { Frame, FrameHeader, RequestTrace } from '../../../sim/record/frame.ts';
import type { Latencies, LatencyBucket } from '../../data/latencies.ts';
import type { Money } from '../../data/money.ts';
import type { RunEvent } from '../../data/run-events.ts';
import type { StatusView } from '../../data/status-view.ts';
import { NotFound, type Explanation, type RequestRow } from '../../data/view.ts';
import type { RunSummary } from '../store.ts';

/** Frames are merged so that a long run fits within this limit. */
const MAX_FRAMES = 7_200;

/** The server is unreachable, or now serves another run. Callers keep showing the last data received. */
export class ServerUnreachable extends Error {
  override readonly name = 'ServerUnreachable';
}

/** Delivers queries to viz/queries.ts, over HTTP or within the page. */
export interface Transport {
  /** Identifies the run or live federation. It is known after the first answer. */
  readonly runId: string;
  get(path: string, params: URLSearchParams): Promise<unknown>;
  /** Reports after each query whether the server responded. */
  watchConnection?(watcher: (isUp: boolean) => void, signal: AbortSignal): void;
  /** Subscribes to the updates of a live federation. */
  listen?(handlers: LiveHandlers, signal: AbortSignal): void;
}

export interface LiveHandlers {
  frame(frame: Frame): void;
  /** Called when requests have completed. */
  requests(): void;
  /** Called when the WebSocket connects or disconnects. It reconnects automatically. */
  line(isUp: boolean): void;
}

/** The data that a dashboard loads before it starts. */
export interface RunData {
  readonly header: FrameHeader;
  /** Null for a live federation or an unfinished run. */
  readonly summary: RunSummary | null;
  readonly frames: readonly Frame[];
  readonly events: readonly RunEvent[];
}

/** A pseudo-outcome that selects requests still in progress. */
export const WAITING = 'waiting';

export interface RowQuery {
  /** The range of end times. For `WAITING`, `untilUs` is the time at which the requests are in progress. */
  readonly fromUs?: number;
  readonly untilUs: number;
  readonly outcome?: string | undefined;
  /** Home cluster. */
  readonly from?: string | undefined;
  readonly model?: string | undefined;
  readonly order: 'last' | 'slowest';
}

type CountedHeader = FrameHeader & { readonly frameCount: number };

/** Typed access to one run or live federation. Create it with `serverSource` or `memorySource`. */
export class Source {
  readonly transport: Transport;

  constructor(transport: Transport) {
    this.transport = transport;
  }

  get runId(): string {
    return this.transport.runId;
  }

  async load(): Promise<RunData> {
    const header = await this.header();
    const [frames, summary, events] = await Promise.all([
      this.frames(header),
      header.source === 'live' ? null : this.summary(),
      this.get<RunEvent[]>('events'),
    ]);
    return { header, summary, frames, events };
  }

  header(): Promise<CountedHeader> {
    return this.get('header');
  }

  frames({ frameCount }: CountedHeader): Promise<Frame[]> {
    // Merged frames must divide the charts' bins evenly, or constant traffic would seem to ripple.
    const least = frameCount / MAX_FRAMES;
    const every = [1, 2, 5, 10, 15, 30].find((count) => count >= least) ?? 60 * Math.ceil(least / 60);
    return this.get('frames', { every });
  }

  rows({ fromUs = 0, untilUs, outcome, from, model, order }: RowQuery, limit: number): Promise<RequestRow[]> {
    const which = outcome === WAITING ? { open: 'true' } : { outcome };
    return this.get('requests', {
      from: fromUs,
      until: untilUs,
      cluster: from,
      model,
      order,
      limit,
      ...which,
    });
  }

  latencyParts(
    [fromUs, untilUs]: readonly [number, number],
    parts: number,
    { from, model }: Pick<RowQuery, 'from' | 'model'>,
  ): Promise<LatencyBucket[]> {
    return this.get('latencies/parts', { from: fromUs, until: untilUs, parts, cluster: from, model });
  }

  latencies(untilUs: number): Promise<Latencies> {
    return this.get('latencies', { until: untilUs });
  }

  decisions(): Promise<Decisions> {
    return this.get('decisions');
  }

  /** Live mode only. A recorded run has its billing data in the summary. */
  money(): Promise<Money> {
    return this.get('money');
  }

  trace(id: string): Promise<RequestTrace> {
    return this.get(`requests/${encodeURIComponent(id)}`);
  }

  status(untilUs: number): Promise<StatusView> {
    return this.get('affairs', { until: untilUs });
  }

  explanation(subject: string, name: string, untilUs: number): Promise<Explanation> {
    return this.get('why', { subject, name, until: untilUs });
  }

  /** Sends a query. Numbers are rounded down, and undefined values are omitted. Callers must not modify the answer. */
  async get<T>(path: string, values: Readonly<Record<string, string | number | undefined>> = {}): Promise<T> {
    const params = new URLSearchParams();
    for (const [name, value] of Object.entries(values))
      if (value !== undefined)
        params.set(name, String(typeof value === 'number' ? Math.floor(value) : value));
    return (await this.transport.get(path, params)) as T;
  }

  private async summary(): Promise<RunSummary | null> {
    try {
      return await this.get<RunSummary>('summary');
    } catch (error) {
      if (error instanceof NotFound) return null;
      throw error;
    }
  }
}
