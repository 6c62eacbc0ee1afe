import { formatClock } from '../words/clock.ts';

export { listOf } from '../words/lists.ts';

export function at(timeUs: number): string {
  return formatClock(timeUs, true);
}

export function groupByReason<T>(
  items: readonly T[],
  reasonOf: (item: T) => string,
  nameOf: (item: T) => string,
): { readonly names: readonly string[]; readonly reason: string }[] {
  const byReason = new Map<string, string[]>();
  for (const item of items) {
    const names = byReason.get(reasonOf(item)) ?? [];
    byReason.set(reasonOf(item), names);
    names.push(nameOf(item));
  }
  return [...byReason].map(([reason, names]) => ({ names, reason }));
}
