/** Chooses the key file that a backup updates, and finds it again for a restore (R6.1-10). */
import { lstatSync, realpathSync, statSync } from 'node:fs';
import { BackupError, DamageError, type ReadOptions } from '../../live/host/backup-format.ts';
import { checkKeysOf, keyFileBeside, readKeyFile, type KeyFile } from '../../live/host/backup-keys.ts';
import { printError, printNote } from '../terminal/lines.ts';
import { UsageError } from '../terminal/usage.ts';
import { reportKeyFile } from './backup-report.ts';

/** The file name that means stdin or stdout. */
export const STREAM = '-';

/** Returns the path that a backup updates. `archive` is null for stdout, a pipe or a device. */
export function chooseKeyFile(given: string | undefined, archive: string | null, id: string): string {
  const path = given ?? (archive === null ? null : keyFileBeside(archive, id));
  if (path === null)
    throw new UsageError(
      'a backup to stdout, a pipe or a device has no folder for its key file; add --pod-keys FILE',
    );
  const stats = statSync(path, { throwIfNoEntry: false });
  if (path === STREAM || path === '' || stats?.isFile() === false)
    throw new UsageError('--pod-keys needs a regular file, because each backup reads and replaces it');
  // A new file in place of the link would lack the earlier keys and deletions.
  if (stats === undefined && isPresent(path))
    throw new BackupError(`${path} is a link to a missing file; mount its disk, or remove the link`);
  return path;
}

/** Throws BackupError unless a backup of the node can update the existing key file. */
export async function checkKeyFile(path: string, passphrase: string, id: string): Promise<void> {
  const saved = await readKeyFile(path, passphrase).catch((error: unknown) => {
    if (!(error instanceof BackupError)) throw error;
    const remedy =
      error instanceof DamageError
        ? '; move it away and repeat the backup, which creates a new one. Keep the damaged file for the earlier backups'
        : '. To start a new key file, e.g. for a new passphrase, back up to a new folder or give a new name with --pod-keys';
    throw new BackupError(`${error.message}${remedy}`);
  });
  checkKeysOf(id, saved);
  if (saved.condition === 'repaired')
    printError(
      `warning: ${path} is damaged, but nothing was lost, and this backup rewrites it. Check its disk.`,
    );
}

interface KeyFileSearch {
  /** The value of --pod-keys. */
  readonly given: string | undefined;
  readonly archive: string;
  /** The id of the archive's node, or null if a salvage has lost it. */
  readonly id: string | null;
}

/**
 * Reads the given key file, or else the one beside the archive, and returns null if there is none. A key file that cannot
 * be read is an error, because a restore without it would lose pods and bring deleted ones back.
 */
export async function findKeyFile(
  { given, archive, id }: KeyFileSearch,
  passphrase: string,
  options: ReadOptions,
): Promise<KeyFile | null> {
  const path = given ?? lookBeside(archive, id);
  if (path === null) return null;
  const saved = await readKeyFile(path, passphrase, options).catch((error: unknown) => {
    if (given !== undefined || !(error instanceof BackupError) || error instanceof DamageError) throw error;
    throw new BackupError(
      `${error.message}. Give this backup's key file with --pod-keys, or move this one away`,
    );
  });
  reportKeyFile(saved.condition);
  return saved;
}

function lookBeside(archive: string, id: string | null): string | null {
  if (id === null || archive === STREAM || !statSync(archive).isFile()) return null;
  const places = lstatSync(archive).isSymbolicLink() ? [realpathSync(archive), archive] : [archive];
  const paths = places.map((place) => keyFileBeside(place, id));
  const found = paths.find(isPresent) ?? null;
  printNote(found === null ? `there is no key file at ${paths[0]}` : `using the key file ${found}`);
  return found;
}

/** Unlike `existsSync`, it is also true for a link to a missing file. */
function isPresent(path: string): boolean {
  return lstatSync(path, { throwIfNoEntry: false }) !== undefined;
}
