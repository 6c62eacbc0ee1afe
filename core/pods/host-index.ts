import type { Own } from '../kernel/shape.ts';

/** An index over the pods of a host, so that nobody has to scan them. It follows from them and is in no digest. */
export class PodIndex implements Own {
  /** By the number of a STORE under way. */
  private readonly stored: Map<number, string>;
  private sorted: readonly string[] = [];

  constructor(stored: ReadonlyMap<number, string> = new Map()) {
    this.stored = new Map(stored);
  }

  noteStore(n: number, pod: string): void {
    this.stored.set(n, pod);
  }

  /** Whose STORE has been answered; a disk answers once. */
  takeStored(n: number): string | undefined {
    const pod = this.stored.get(n);
    this.stored.delete(n);
    return pod;
  }

  /** The next pods after one, in their order. A host that has heard of a pod never forgets that. */
  after(pod: string, most: number, pods: ReadonlyMap<string, unknown>): readonly string[] {
    if (this.sorted.length !== pods.size)
      this.sorted = [...pods.keys()].sort((left, right) => (left < right ? -1 : 1));
    let [from, to] = [0, this.sorted.length];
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
