/** How far somebody has read a map, and what that came to. */
interface Reading {
  readonly by: object;
  readonly entries: Iterator<[unknown, unknown]>;
  readonly result: unknown;
  count: number;
}

/**
 * A map whose values are shared, and to which entries are mostly added. Whoever sums it up again and again reads only what is new since; when one
 * was replaced or taken out, all. Its digest is that of any map with these entries.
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
    // An iterator that has not come to its end goes on with what is added later.
    const reading = { by, entries: this.entries(), result: begin(), count: 0 };
    this.readings.push(reading);
    return reading;
  }
}

/**
 * What `add` makes of all entries of a map. A GrowingMap keeps the result, and next time adds only what is new to that same object.
 * @param by tells readers apart, of which a map has few
 */
export function sumUp<K, V, R>(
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
