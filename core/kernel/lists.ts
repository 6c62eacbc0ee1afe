export function append<K, T>(lists: Map<K, T[]>, key: K, item: T): void {
  const list = lists.get(key);
  if (list === undefined) lists.set(key, [item]);
  else list.push(item);
}

/** Up to this length, insertion sort is faster than the built-in sort, which allocates about 1 kB per call. */
const FEW = 8;

/** A stable in-place sort for hot paths with mostly short lists. */
export function sortShortList<T>(items: T[], compare: (left: T, right: T) => number): T[] {
  if (items.length > FEW) return items.sort(compare);
  for (let i = 1; i < items.length; i++) {
    const item = items[i];
    let at = i;
    for (; at > 0 && compare(item, items[at - 1]) < 0; at--) items[at] = items[at - 1];
    items[at] = item;
  }
  return items;
}

/** Binary search: counts the leading items for which `isBefore` holds. It must hold for none after them. */
export function countBefore<T>(sorted: readonly T[], isBefore: (item: T) => boolean): number {
  let from = 0;
  let to = sorted.length;
  while (from < to) {
    const middle = (from + to) >>> 1;
    if (isBefore(sorted[middle])) from = middle + 1;
    else to = middle;
  }
  return from;
}

/** Up to this number of new items, moving the rest of a long list for each is faster than comparing all its items. */
const FEW_INSERTED = 64;

/** Adds items to a sorted list, in place. */
export function insertSorted<T>(
  sorted: T[],
  added: readonly T[],
  compare: (left: T, right: T) => number,
): void {
  if (added.length > FEW_INSERTED) {
    for (const item of added) sorted.push(item);
    sorted.sort(compare);
    return;
  }
  for (const item of added) {
    const at = countBefore(sorted, (one) => compare(one, item) < 0);
    sorted.splice(at, 0, item);
  }
}
