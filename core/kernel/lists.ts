/** Adds an item to the list under a key. */
export function append<K, T>(lists: Map<K, T[]>, key: K, item: T): void {
  const list = lists.get(key);
  if (list === undefined) lists.set(key, [item]);
  else list.push(item);
}

/** Up to so many items, inserting each in its place is done before the built-in sort has allocated its kilobyte. */
const FEW = 8;

/** `items.sort(compare)`, for lists that are sorted all the time and are mostly short. Stable, too. */
export function sortFew<T>(items: T[], compare: (left: T, right: T) => number): T[] {
  if (items.length > FEW) return items.sort(compare);
  for (let i = 1; i < items.length; i++) {
    const item = items[i];
    let at = i;
    for (; at > 0 && compare(item, items[at - 1]) < 0; at--) items[at] = items[at - 1];
    items[at] = item;
  }
  return items;
}
