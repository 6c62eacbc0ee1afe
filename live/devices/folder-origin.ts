/** Decides whether a folder's records may be outdated (R6.1-14). */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { RecordLog } from './record-log.ts';

/** One line per restore, with the archive's date. Backups include it, so a second restore does not hide the first. */
export const RESTORES_FILE = 'restores.txt';

/**
 * - `current`: the node has written the log in this place, or the log is being upgraded from an earlier format.
 * - `restored`: it comes from a backup.
 * - `copied`: it comes from another folder. Only its owner knows whether the original has run since.
 */
export type Origin = 'current' | 'restored' | 'copied';

export function originOf(folder: string, log: RecordLog): Origin {
  if (!log.isPutBack) return 'current';
  if (!log.hasMarker && existsSync(join(folder, RESTORES_FILE))) return 'restored';
  return log.hasOlderHeader ? 'current' : 'copied';
}
