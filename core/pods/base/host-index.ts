import type { Own } from '../../kernel/shape.ts';

/** Indexes that avoid scanning a host's pods. They are derived data and are not part of any digest. */
export class PodIndex implements Own {
  /** Pod ids by pending write id. */
  private readonly stored: Map<number, string>;
  private sorted: readonly string[] = [];

  constructor(stored: ReadonlyMap<number, string> = new Map()) {
    this.stored = new Map(stored);
  }

  noteStore(n: number, pod: string): void {
    this.stored.set(n, pod);
  }

  takeStored(n: number): string | undefined {
    const pod = this.stored.get(n);
    this.stored.delete(n);
    return pod;
  }

  /** Returns up to `most` pod ids after `pod`. Entries are never removed, so a size change detects a stale cache. */
  after(pod: string, most: number, pods: ReadonlyMap<string, unknown>): readonly string[] {
    if (this.sorted.length !== pods.size)
      this.sorted = [...pods.keys()].sort((left, right) => (left < right ? -1 : 1));
    let from = 0;
    let to = this.sorted.length;
    while (from < to) {
      const middle = (from + to) >>> 1;
      if (this.sorted[middle] > pod) to = middle;
      else from = middle + 1;
    }
    return this.sorted.slice(from, from + most);
  }

  clone(): PodIndex {
    return new PodIndex(this.stored);
  }

  fold(): void {}
}
