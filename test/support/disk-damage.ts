import type { Envelope } from '../../core/kernel/envelope.ts';
import type { DiskRecord, DiskWrite } from '../../core/schema/disk-records.ts';
import type { Verified, Verify } from '../../core/schema/pod-chunks.ts';
import type { Loaded } from '../../core/schema/kinds.ts';
import { loadPageOf } from './healthy-disk.ts';

type Disk = ReadonlyMap<string, DiskRecord>;

/** The chunks and records that are silently damaged on a rig's disks. */
export class DiskDamage {
  /** The sizes of all chunks that were verified, in order. */
  readonly verifiedBytes: number[] = [];
  /** The disks whose records fail a read-back. */
  readonly unsound = new Set<Disk>();
  /** The records that are reported as corrupt at a boot. */
  readonly corrupt = new Set<DiskRecord>();
  private readonly hashes = new Map<Disk, Set<string>>();

  of(disk: Disk): Set<string> {
    if (!this.hashes.has(disk)) this.hashes.set(disk, new Set());
    return this.hashes.get(disk)!;
  }

  load(disk: Disk, after: string): Loaded {
    const page = loadPageOf(disk, after);
    const entries = page.entries.filter(({ record }) => !this.corrupt.has(record));
    const corrupt = page.entries.filter(({ record }) => this.corrupt.has(record)).map(({ key }) => key);
    return { ...page, entries, corrupt };
  }

  verify(disk: Disk, { body }: Envelope): Verified {
    const { pod, chunk } = body as Verify;
    this.verifiedBytes.push(chunk.sizeBytes);
    return { pod, hash: chunk.hash, isIntact: !this.of(disk).has(chunk.hash) };
  }

  /** A chunk is written anew when a pod's staged record names it. */
  repair(disk: Disk, writes: readonly DiskWrite[]): void {
    for (const { record } of writes)
      for (const { hash } of record?.podStaged?.chunks ?? []) this.of(disk).delete(hash);
  }
}
