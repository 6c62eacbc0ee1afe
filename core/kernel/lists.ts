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
