import type { FaultWithDuration, InstantFault } from './resolved-faults.ts';

interface OnNodes extends FaultWithDuration {
  readonly nodes: readonly string[];
}

/** Points in a write at which a node can crash: before the sync, or after it but before the acknowledgement. */
export const WRITE_POINTS = ['before-sync', 'before-ack'] as const;
/** `drained` is the moment at which a live node exits after a drain order. */
export const CRASH_POINTS = [...WRITE_POINTS, 'drained'] as const;
export type CrashPoint = (typeof CRASH_POINTS)[number];

/** A fault on nodes. When it ends, its effect is undone and stopped nodes boot, unless another fault keeps them down. */
export type ResolvedNodeFault =
  /** Loses memory and unsynced writes. With `point`, the node crashes once, when it next reaches that point. */
  | ({ readonly kind: 'crash'; readonly point?: CrashPoint } & OnNodes)
  /** A crash that also erases the disk. The node keeps only its name and keys. */
  | ({ readonly kind: 'wipe' } & OnNodes)
  /** Snapshots the disk when the fault starts, then crashes and restores it at the end. The snapshot excludes keys. */
  | ({
      readonly kind: 'restore';
      /** Also voids all earlier consents and API keys, as `node salvage` does. */
      readonly isSalvage?: true;
    } & OnNodes)
  | ({ readonly kind: 'restart'; readonly nodes: readonly string[] } & InstantFault)
  /** Freezes the node. Incoming messages are queued. */
  | ({ readonly kind: 'pause' } & OnNodes)
  /** Runs the CPU and the accelerator at this share of their normal speed. */
  | ({ readonly kind: 'slowNode'; readonly toPpm: number } & OnNodes)
  /** Restarts the node with another wire format version, and with its own version when the fault ends. */
  | ({ readonly kind: 'otherVersion'; readonly version: number } & OnNodes)
  | ({
      readonly kind: 'clock';
      /** Drift of the monotonic clock, from −200 to 200 ppm. */
      readonly driftPpm: number;
      /** Offset of the wall clock while the fault is active. */
      readonly offsetUs: number;
      /** Permanent jump of the wall clock when the fault starts. */
      readonly stepUs: number;
    } & OnNodes)
  /** A write that is interrupted by a crash leaves a record with a bad checksum. */
  | ({ readonly kind: 'tornWrite' } & OnNodes)
  /** The disk acknowledges syncs without performing them, so a crash loses those writes. */
  | ({ readonly kind: 'lostWrite' } & OnNodes)
  /** Stored records fail their checksums until they are rewritten. */
  | ({ readonly kind: 'bitRot'; readonly nodes: readonly string[] } & InstantFault)
  /** These shares of the stored pod chunks and pod keys become unreadable. The node notices only when it reads them. */
  | ({
      readonly kind: 'damage';
      readonly nodes: readonly string[];
      readonly chunksPpm: number;
      readonly keysPpm: number;
      /** They are readable again after the node's next boot, as after a late mount. */
      readonly endsAtRestart?: true;
    } & InstantFault)
  | ({ readonly kind: 'fullDisk' } & OnNodes)
  /** Delays disk operations by `byUs`, or until the fault ends if `byUs` is null. */
  | ({ readonly kind: 'stalledDisk'; readonly byUs: number | null } & OnNodes)
  | ({ readonly kind: 'outOfMemory' } & OnNodes)
  | ({ readonly kind: 'slowAccelerator'; readonly toPpm: number } & OnNodes)
  | ({ readonly kind: 'failingAccelerator'; readonly ppm: number } & OnNodes)
  /** The accelerator returns output that is not derived from the prompt. */
  | ({ readonly kind: 'wrongAccelerator'; readonly ppm: number } & OnNodes);
