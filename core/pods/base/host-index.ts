import { countBefore, insertSorted } from '../../kernel/lists.ts';
import type { Own } from '../../kernel/shape.ts';

/** Pod ids in the order of their changes. A change is superseded once its pod has a later sequence number. */
class ChangeLog {
  private seqs: number[] = [];
  private pods: string[] = [];

  get size(): number {
    return this.seqs.length;
  }

  add(seq: number, pod: string): void {
    this.seqs.push(seq);
    this.pods.push(pod);
  }

  /** Returns up to `most` pods that changed after `seq`, leaving out the changes for which `isWanted` is false. */
  after(seq: number, most: number, isWanted: (pod: string, seq: number) => boolean): string[] {
    const { seqs, pods } = this;
    const found: string[] = [];
    for (let at = countBefore(seqs, (one) => one <= seq); at < seqs.length && found.length < most; at++)
      if (isWanted(pods[at], seqs[at])) found.push(pods[at]);
    return found;
  }

  /** Drops the superseded changes. */
  compact(latestOf: (pod: string) => number): void {
    this.pods = this.pods.filter((pod, at) => latestOf(pod) === this.seqs[at]);
    this.seqs = this.pods.map(latestOf);
  }

  clone(): ChangeLog {
    const log = new ChangeLog();
    log.seqs = [...this.seqs];
    log.pods = [...this.pods];
    return log;
  }
}

/** Indexes that avoid scanning a host's pods. They are derived data and are not part of any digest. */
export class PodIndex implements Own {
  /** The changes of metadata and of replicas, named after the field that numbers them. */
  metadataSeq = new ChangeLog();
  inventorySeq = new ChangeLog();
  /** Pod ids by pending write id. */
  private stored = new Map<number, string>();
  /** Every pod id is in one of these lists. Entries are never removed. */
  private sorted: string[] = [];
  private unsorted: string[] = [];

  notePod(pod: string): void {
    this.unsorted.push(pod);
  }

  noteStore(n: number, pod: string): void {
    this.stored.set(n, pod);
  }

  takeStored(n: number): string | undefined {
    const pod = this.stored.get(n);
    this.stored.delete(n);
    return pod;
  }

  /** Returns up to `most` pod ids after `pod`. */
  after(pod: string, most: number): readonly string[] {
    insertSorted(this.sorted, this.unsorted.splice(0), (left, right) => (left < right ? -1 : 1));
    const from = countBefore(this.sorted, (one) => one <= pod);
    return this.sorted.slice(from, from + most);
  }

  clone(): PodIndex {
    const index = new PodIndex();
    index.metadataSeq = this.metadataSeq.clone();
    index.inventorySeq = this.inventorySeq.clone();
    index.stored = new Map(this.stored);
    index.sorted = [...this.sorted];
    index.unsorted = [...this.unsorted];
    return index;
  }

  fold(): void {}
}
