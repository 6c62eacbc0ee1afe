/** The ways in which a disk damages a file. All but deletion keep the file's inode, as a disk does. */
import { readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';

export const SECTOR_BYTES = 4_096;
export const FAULTS = ['flipped bit', 'zeroed sector', 'truncation', 'deletion', 'late mount'] as const;
export type Fault = (typeof FAULTS)[number];

/** Damages a file at an offset, by default its middle. After a late mount, the caller must put the file back. */
export function damage(path: string, fault: Fault, at = statSync(path).size >> 1): void {
  if (fault === 'deletion' || fault === 'late mount') return rmSync(path);
  if (fault === 'truncation') return truncateSync(path, at);
  const bytes = readFileSync(path);
  const sector = at - (at % SECTOR_BYTES);
  if (fault === 'flipped bit') bytes[at] ^= 1;
  else bytes.subarray(sector, sector + SECTOR_BYTES).fill(0);
  writeFileSync(path, bytes);
}
