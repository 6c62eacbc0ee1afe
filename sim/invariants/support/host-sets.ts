/** Reads the stages in a stored set of hosts; see `core/schema/host-sets.ts`. */
import type { HostDisk } from '../../../core/schema/host-sets.ts';

export function isCounted({ stage }: HostDisk): boolean {
  return stage % 4 === 1;
}

export function isRetired({ stage }: HostDisk): boolean {
  return stage % 4 === 3;
}

/** The number of a disk that has never replied. */
export const UNKNOWN_DISK = Number.MAX_SAFE_INTEGER;
