import type { RequestRow } from './view.ts';
import { quantileOfSorted } from '../../core/kernel/quantile.ts';

/** Latency percentiles, or null if no request was answered. */
export interface Latencies {
  readonly p50Us: number | null;
  readonly p95Us: number | null;
}

export interface LatencyBucket extends Latencies {
  readonly count: number;
  readonly slowest: { readonly id: string; readonly endedUs: number; readonly spanUs: number } | null;
}

/** Selects requests answered between two times (inclusive), split into `parts` equal buckets. */
export interface LatencyQuery {
  readonly fromUs: number;
  readonly untilUs: number;
  readonly parts: number;
  /** The user's home cluster, or null for any. */
  readonly cluster: string | null;
  /** Null matches any model. */
  readonly model: string | null;
}

/** Computes latency percentiles per time bucket. Requests may be added in any order. */
export class LatencyBuckets {
  private readonly query: LatencyQuery;
  private readonly spansUs: number[][];
  private readonly slowest: LatencyBucket['slowest'][];

  constructor(query: LatencyQuery) {
    this.query = query;
    this.spansUs = Array.from({ length: query.parts }, () => []);
    this.slowest = this.spansUs.map(() => null);
  }

  take(id: string, request: Pick<RequestRow, 'askedUs' | 'endedUs' | 'outcome' | 'cluster' | 'model'>): void {
    const { askedUs, endedUs, outcome, cluster, model } = request;
    const { fromUs, untilUs, parts, cluster: home, model: wanted } = this.query;
    if (outcome !== 'OK' || endedUs < fromUs || endedUs > untilUs) return;
    if ((home !== null && cluster !== home) || (wanted !== null && model !== wanted)) return;
    const share = (endedUs - fromUs) / Math.max(untilUs - fromUs, 1);
    const part = Math.min(Math.floor(parts * share), parts - 1);
    const spanUs = endedUs - askedUs;
    this.spansUs[part].push(spanUs);
    if (spanUs > (this.slowest[part]?.spanUs ?? -1)) this.slowest[part] = { id, endedUs, spanUs };
  }

  all(): LatencyBucket[] {
    return this.spansUs.map((spansUs, i) => {
      const sorted = Float64Array.from(spansUs).sort();
      const [p50Us, p95Us] = [0.5, 0.95].map((share) => quantileOfSorted(sorted, share));
      return { count: sorted.length, p50Us, p95Us, slowest: this.slowest[i] };
    });
  }
}
