/** Months by which people are billed, as they write them: `2026-12`; where a month has another length, by its number. */
import type { Billing } from '../../core/economy/billing/calendar.ts';

const CALENDAR = /^(\d{4})-(0[1-9]|1[0-2])$/;

/** Null: that is none. */
export function readMonth({ billingMonthUs }: Billing, text: string): number | null {
  if (billingMonthUs > 0) return /^\d{1,12}$/.test(text) ? Number(text) : null;
  const [, year, month] = CALENDAR.exec(text) ?? [];
  return year === undefined || year < '1970' ? null : 12 * (Number(year) - 1970) + Number(month) - 1;
}

export function sayMonth({ billingMonthUs }: Billing, month: number): string {
  if (billingMonthUs > 0) return String(month);
  return `${1970 + Math.floor(month / 12)}-${String((month % 12) + 1).padStart(2, '0')}`;
}
