/**
 * An operator's key folder keeps what the key has signed, so that a cluster that goes back in time gets it again
 * (R6.1-14). Each cluster has a subfolder, which is named after the hash of its genesis record.
 *
 * - kept-log.ts stores the decision log, kept-ledger.ts the ledger entries, and kept-trust.ts the rulings and peerings.
 * - completeness.ts records whether they cover the time before a rollback.
 * - folder-sync.ts fills the folder from a node, and resubmitting.ts sends the node what it lacks.
 */
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { makeFolderDurably } from '../../base/durable-file.ts';
import { withLock } from '../../base/lock.ts';

export const KEPT_FOLDER = 'signed';
/** The files hold names and payments, so they are as private as the key. */
export const FILE_MODE = 0o600;
export const FOLDER_MODE = 0o700;
/** A stuck command must not delay an urgent one, such as `ledger lock`. */
const LOCK_PATIENCE_MS = 2_000;

export function keptFileOf(keyFolder: string, genesis: string, name: string): string {
  // The hash may come from a node, and becomes part of a path.
  if (!/^[0-9a-f]{64}$/.test(genesis)) throw new Error('the node sent an invalid genesis hash');
  return join(keyFolder, KEPT_FOLDER, genesis, name);
}

/** Returns null if the file does not exist. */
export function readKeptFile(path: string): string | null {
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    if (['ENOENT', 'ENOTDIR'].includes((error as NodeJS.ErrnoException).code ?? '')) return null;
    throw error;
  }
}

/** Several commands may run at once, so `change` must read the file again before it replaces it. */
export function changeKeptFile(path: string, change: () => void): void {
  makeFolderDurably(dirname(path), FOLDER_MODE);
  withLock(`${path}.lock`, change, LOCK_PATIENCE_MS);
}
