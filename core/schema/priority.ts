import { upTo } from '../kernel/shape.ts';

/** Request priorities in clusters with billing, from highest to lowest (R2-5). The numbers are on the wire; never reuse them. */
export const PRIORITIES = ['lifeline', 'paid', 'arrears', 'no account'] as const;
export type Priority = number;
export const LIFELINE = 0;
export const PAID = 1;
export const ARREARS = 2;
export const NO_ACCOUNT = 3;
export const priorityShape = upTo(PRIORITIES.length - 1);

/** Returns the sort order of a priority. A request without one counts as paid. */
export function orderOf(priority: Priority | null): number {
  return priority ?? PAID;
}

/** Returns how many request slots a priority may use. Each lower priority leaves another eighth free for higher ones. */
export function slotsFor(priority: Priority | null, places: number): number {
  return priority === null ? places : places - Math.floor((places * priority) / 8);
}

/** Returns true if a request might evict a queued job, as far as the caller can tell from the reported load. */
export function mayDisplace(priority: Priority | null, queued: number): boolean {
  return orderOf(priority) < NO_ACCOUNT && queued > 0;
}
