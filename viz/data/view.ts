import type { Decisions } from '../../sim/record/decisions.ts';
import type { Frame, FrameHeader, RequestTrace } from '../../sim/record/frame.ts';
import type { LatencyBucket, LatencyQuery } from './latencies.ts';
import { OPEN } from '../words/outcomes.ts';

export type RequestRow = Omit<RequestTrace, 'steps'>;

/** The fields of a request that filters and charts need. A view holds them in memory for every request. */
export type RequestHead = Pick<
  RequestTrace,
  | 'id'
  | 'askedUs'
  | 'endedUs'
  | 'outcome'
  | 'cluster'
  | 'model'
  | 'servedBy'
  | 'firstTokenUs'
  | 'waitedUs'
  | 'perTokenUs'
>;

/** The output of `watershed why`. */
export interface Explanation {
  /** A title, followed by sentences. */
  readonly lines: readonly string[];
  /** For a pod, its most recent requests. */
  readonly asked?: readonly PodRequestSummary[];
}

/** A one-line summary of a pod request, with the id of its trace. */
export interface PodRequestSummary {
  readonly id: string;
  readonly text: string;
}

export interface FrameQuery {
  /** Both ends of the range are inclusive. */
  readonly fromUs: number;
  readonly untilUs: number;
  /** The number of consecutive frames to merge into one. */
  readonly every: number;
}

/** A filter for requests. By default, results are sorted by end time, newest first. */
export interface RequestQuery {
  /** The range of end times, inclusive. */
  readonly fromUs: number;
  readonly untilUs: number;
  /** If true, selects the requests still in progress at `untilUs` instead. */
  readonly isOpen: boolean;
  /** OK or an error code, or null for any. */
  readonly outcome: string | null;
  /** The user's home cluster, or null for any. */
  readonly cluster: string | null;
  /** Null matches any model. */
  readonly model: string | null;
  readonly isSlowestFirst: boolean;
  readonly limit: number;
}

/** The dashboard server's data source. `RunView` reads a run folder, and `LiveView` reads a live federation. */
export interface View {
  readonly header: FrameHeader;
  /** Identifies the run or live federation, so that an open dashboard can detect that the source changed. */
  readonly id: string;
  /** Null for a live federation or an unfinished run. */
  readonly summary: unknown;
  readonly frameCount: number;
  /** The time of the last frame, or 0 if there are no frames. */
  readonly endUs: number;
  frames(query: FrameQuery): AsyncIterable<Frame>;
  requests(query: RequestQuery): Promise<readonly RequestRow[]>;
  latencies(query: LatencyQuery): readonly LatencyBucket[];
  trace(id: string): Promise<RequestTrace | null>;
  /** All requests, sorted by end time. */
  readonly heads: readonly RequestHead[];
  decisions(): Promise<Decisions>;
}

/** A user-facing error: the run cannot be read or served. */
export class ViewError extends Error {
  override readonly name = 'ViewError';
}

/** The query names something that does not exist. The server responds with 404, and with 400 to other ViewErrors. */
export class NotFound extends ViewError {}

export function matchesQuery(
  request: Pick<RequestRow, 'askedUs' | 'endedUs' | 'outcome' | 'cluster' | 'model'>,
  query: RequestQuery,
): boolean {
  const { askedUs, endedUs, outcome, cluster, model } = request;
  if (query.outcome !== null && outcome !== query.outcome) return false;
  if (query.cluster !== null && cluster !== query.cluster) return false;
  if (query.model !== null && model !== query.model) return false;
  // A request with the outcome OPEN never completed, whatever its recorded end time.
  if (query.isOpen) return askedUs <= query.untilUs && (endedUs > query.untilUs || outcome === OPEN);
  return endedUs >= query.fromUs && endedUs <= query.untilUs;
}

export function rowOf({ steps: _steps, ...row }: RequestTrace): RequestRow {
  return row;
}
