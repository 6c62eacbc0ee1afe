import type { Envelope } from '../../core/kernel/envelope.ts';
import type { DiskRecord, DiskWrite } from '../../core/schema/disk-records.ts';
import type { Verified, Verify } from '../../core/schema/pod-chunks.ts';

type Disk = ReadonlyMap<string, DiskRecord>;

/** The chunks that are silently damaged on a rig's disks. */
export class DiskDamage {
  /** The sizes of all chunks that were verified, in order. */
  readonly verifiedBytes: number[] = [];
  private readonly hashes = new Map<Disk, Set<string>>();

  of(disk: Disk): Set<string> {
    if (!this.hashes.has(disk)) this.hashes.set(disk, new Set());
    return this.hashes.get(disk)!;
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
