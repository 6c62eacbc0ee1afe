/** A faster `items.flatMap(map)`. The built-in one calls into V8's runtime for each item of its result. */
export function flatMap<T, U>(items: readonly T[], map: (item: T, i: number) => U | readonly U[]): U[] {
  const all: U[] = [];
  for (let i = 0; i < items.length; i++) {
    const some = map(items[i], i);
    if (!Array.isArray(some)) all.push(some as U);
    else for (let j = 0; j < some.length; j++) all.push(some[j]);
  }
  return all;
}

/** A faster `[...lists].flat()`, for the same reason. */
export function flatten<T>(lists: Iterable<readonly T[]>): T[] {
  const all: T[] = [];
  for (const some of lists) for (let j = 0; j < some.length; j++) all.push(some[j]);
  return all;
}
