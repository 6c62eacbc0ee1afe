/** Billing months are written as `2026-12`, or as a plain number if the cluster has a custom month length. */
import type { Billing } from '../../core/economy/billing/calendar.ts';

const CALENDAR = /^(\d{4})-(0[1-9]|1[0-2])$/;

/** Returns null if the text is not a month. */
export function readMonth({ billingMonthUs }: Billing, text: string): number | null {
  if (billingMonthUs > 0) return /^\d{1,12}$/.test(text) ? Number(text) : null;
  const [, year, month] = CALENDAR.exec(text) ?? [];
  return year === undefined || year < '1970' ? null : 12 * (Number(year) - 1970) + Number(month) - 1;
}

export function formatMonth({ billingMonthUs }: Billing, month: number): string {
  if (billingMonthUs > 0) return String(month);
  return `${1970 + Math.floor(month / 12)}-${String((month % 12) + 1).padStart(2, '0')}`;
}
