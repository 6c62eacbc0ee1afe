/** The progress of one incremental aggregation: its position in the map and its result so far. */
interface Reading {
  readonly by: object;
  readonly entries: Iterator<[unknown, unknown]>;
  readonly result: unknown;
  count: number;
}

/**
 * A mostly append-only map of immutable values that supports incremental aggregation with `aggregateMap`. Replacing or
 * deleting an entry invalidates the cached results. Its digest equals that of a plain Map with the same entries.
 */
export class GrowingMap<K, V extends object> extends Map<K, V> {
  private readings: Reading[] | null = null;

  constructor() {
    super();
  }

  override set(key: K, value: V): this {
    const { size } = this;
    super.set(key, value);
    if (this.size === size) this.readings = null;
    return this;
  }

  override delete(key: K): boolean {
    this.readings = null;
    return super.delete(key);
  }

  override clear(): void {
    this.readings = null;
    super.clear();
  }

  readingBy(by: object, begin: () => unknown): Reading {
    this.readings ??= [];
    for (const reading of this.readings) if (reading.by === by) return reading;
    // A Map iterator that is not yet exhausted also yields entries that are added later.
    const reading = { by, entries: this.entries(), result: begin(), count: 0 };
    this.readings.push(reading);
    return reading;
  }
}

/** Aggregates a map with `add`. A GrowingMap caches the result under `by` and later adds only new entries; use few keys. */
export function aggregateMap<K, V, R>(
  map: ReadonlyMap<K, V>,
  begin: () => R,
  add: (result: R, value: V, key: K) => void,
  by: object = add,
): R {
  if (!(map instanceof GrowingMap)) {
    const result = begin();
    for (const [key, value] of map) add(result, value, key);
    return result;
  }
  const reading = map.readingBy(by, begin);
  for (; reading.count < map.size; reading.count++) {
    const [key, value] = reading.entries.next().value as [K, V];
    add(reading.result as R, value, key);
  }
  return reading.result as R;
}
