import { HOUR_US } from '../../kernel/time.ts';
import type { Parameters } from '../../schema/parameters.ts';

/** The billing calendar. Days and months are numbered from 1970 in UTC. Short scenarios can override their lengths. */
export type Billing = Pick<Parameters, 'billingDayUs' | 'billingMonthUs'>;

const DAY_US = 24 * HOUR_US;
const DAYS_OF_MONTH = 30.436875;
/** Days before each month in a non-leap year. */
const DAYS_BEFORE = [0, 31, 59, 90, 120, 151, 181, 212, 243, 273, 304, 334];

export function dayOf({ billingDayUs }: Billing, wallUs: number): number {
  return Math.floor(wallUs / (billingDayUs === 0 ? DAY_US : billingDayUs));
}

export function startOfDay({ billingDayUs }: Billing, day: number): number {
  return day * (billingDayUs === 0 ? DAY_US : billingDayUs);
}

export function monthOf(billing: Billing, wallUs: number): number {
  if (billing.billingMonthUs > 0) return Math.floor(wallUs / billing.billingMonthUs);
  // Month boundaries stay within a few days of the mean, so this estimate is off by at most one.
  const month = Math.floor(wallUs / DAY_US / DAYS_OF_MONTH);
  if (startOfMonth(billing, month) > wallUs) return month - 1;
  return startOfMonth(billing, month + 1) > wallUs ? month : month + 1;
}

export function startOfMonth({ billingMonthUs }: Billing, month: number): number {
  if (billingMonthUs > 0) return month * billingMonthUs;
  const year = 1970 + Math.floor(month / 12);
  const ofYear = month - 12 * (year - 1970);
  const leapDays = leapYearsUntil(ofYear > 1 ? year : year - 1) - leapYearsUntil(1969);
  return (365 * (year - 1970) + leapDays + DAYS_BEFORE[ofYear]) * DAY_US;
}

/** Returns the last microsecond of the month that contains `wallUs`. */
export function endOfMonth(billing: Billing, wallUs: number): number {
  return startOfMonth(billing, monthOf(billing, wallUs) + 1) - 1;
}

function leapYearsUntil(year: number): number {
  return Math.floor(year / 4) - Math.floor(year / 100) + Math.floor(year / 400);
}
