/** Daily counts of lifeline and other requests, which show whether lifeline requests get priority. */
import { dayOf, startOfDay, type Billing } from '../../core/economy/billing/calendar.ts';
import { LIFELINE } from '../../core/schema/priority.ts';
import { LIFELINE_START_US } from '../../sim/checks/lifelines.ts';
import type { LifelineDay } from '../../viz/data/money.ts';
import type { RequestEnded } from './report-messages.ts';

const NONE = { lifelines: 0, begunSoon: 0, refused: 0, others: 0, othersRefused: 0 };
type Counts = typeof NONE;

/** Number of recent days to report. A billing day can be as short as a minute. */
const MAX_DAYS = 400;

export class LiveLifelines {
  private readonly billing: Billing;
  private readonly startedWallUs: number;
  /** Counts by cluster and day. */
  private readonly clusters = new Map<string, Map<number, Counts>>();

  constructor(billing: Billing, startedWallUs: number) {
    this.billing = billing;
    this.startedWallUs = startedWallUs;
  }

  take(cluster: string, { story: trace, computedUs }: RequestEnded, priority: number | null): void {
    if (priority === null) return;
    const { askedWallUs, endedWallUs, outcome } = trace;
    const days = this.clusters.get(cluster) ?? new Map<number, Counts>();
    this.clusters.set(cluster, days);
    const day = dayOf(this.billing, askedWallUs);
    const counts = days.get(day) ?? { ...NONE };
    days.set(day, counts);
    if (days.size > MAX_DAYS) days.delete(days.keys().next().value!);
    const isLifeline = priority === LIFELINE;
    counts[isLifeline ? 'lifelines' : 'others']++;
    if (outcome === 'OVERLOADED') counts[isLifeline ? 'refused' : 'othersRefused']++;
    // The estimated start time includes the response's return trip, so it is never too early.
    if (isLifeline && computedUs !== null && endedWallUs - computedUs - askedWallUs <= LIFELINE_START_US)
      counts.begunSoon++;
  }

  /** Returns every day up to now, including days without requests. */
  tell(cluster: string, wallUs: number): LifelineDay[] {
    const { billing, startedWallUs } = this;
    const last = dayOf(billing, wallUs);
    const first = Math.max(dayOf(billing, startedWallUs), last - MAX_DAYS + 1);
    return Array.from({ length: last - first + 1 }, (_, i) => {
      const startUs = startOfDay(billing, first + i);
      const name = new Date(startUs / 1_000).toISOString().slice(0, 10);
      return {
        ...(this.clusters.get(cluster)?.get(first + i) ?? NONE),
        cluster,
        fromUs: startUs - startedWallUs,
        ...(billing.billingDayUs === 0 ? { name } : {}),
      };
    });
  }
}
