/** Aggregate mode does not replay a trace. It reads the rate over the log's own span, for each user if the log has them. */
import type { TraceRow } from '../../base/trace-rows.ts';
import type { ResolvedMembers } from '../aggregate/resolved-members.ts';
import { DataError } from '../../../formats/csv/data-error.ts';

/** The calendar and today's prices, as far as tables and logs of use depend on them. */
export interface Billing {
  readonly monthUs: number;
  readonly dayUs: number;
  readonly currency: string;
  /** Returns the free requests per day under a cluster's tariff of today. */
  lifelineOf(cluster: string): number;
}

/** Measures the time that a log covers. It receives the times of the rows in ascending order. */
export class LogSpan {
  private count = 0;
  private firstUs = 0;
  private lastUs = 0;
  private longestGapUs = 0;

  add(atUs: number): void {
    if (this.count++ === 0) this.firstUs = atUs;
    else this.longestGapUs = Math.max(this.longestGapUs, atUs - this.lastUs);
    this.lastUs = atUs;
  }

  /**
   * A log also covers some time before its first row and after its last. That is the rest of a whole number of days,
   * if the log has a pause of that length, and otherwise one mean gap. Throws DataError.
   */
  lengthUs(dayUs: number): number {
    const spanUs = this.lastUs - this.firstUs;
    if (spanUs === 0)
      throw new DataError(
        0,
        'all rows have the same time, so the log has no rate; add the time that it covers to the scenario, e.g. "period: 30d"',
      );
    const wholeDaysUs = (Math.floor(spanUs / dayUs) + 1) * dayUs;
    if (wholeDaysUs - spanUs <= this.longestGapUs) return Math.round(wholeDaysUs);
    return Math.round(spanUs + spanUs / (this.count - 1));
  }
}

/**
 * Sums one cluster's rows by user. Rows without a user go to the members in turn.
 *
 * @param dayOf returns the billing day of a row. Each user's first `lifeline` requests of a day are free.
 */
export function sumByUser(
  rows: Iterable<TraceRow>,
  count: number,
  lifeline: number,
  dayOf: (atUs: number) => number,
): Omit<ResolvedMembers, 'periodUs'> {
  const zeros = (): number[] => Array.from({ length: count }, () => 0);
  const sums = {
    requests: zeros(),
    contextTokens: zeros(),
    generatedTokens: zeros(),
    lifelineRequests: zeros(),
    lifelineTokens: zeros(),
  };
  const lastDay = zeros();
  const usedThatDay = zeros();
  let turn = 0;
  for (const { atUs, user = turn++ % count, contextTokens, generatedTokens } of rows) {
    sums.requests[user]++;
    sums.contextTokens[user] += contextTokens;
    sums.generatedTokens[user] += generatedTokens;
    const day = dayOf(atUs);
    if (day !== lastDay[user]) usedThatDay[user] = 0;
    lastDay[user] = day;
    if (usedThatDay[user]++ >= lifeline) continue;
    sums.lifelineRequests[user]++;
    sums.lifelineTokens[user] += contextTokens + generatedTokens;
  }
  return sums;
}
