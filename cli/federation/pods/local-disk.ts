/** Finds a disk's naming rules by trial, because they depend on mount options and on the server behind a share. */
import { mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { portablePaths, type Disk } from '../../../live/portability/portable-paths.ts';

/** The errors with which file systems reject a name. Saving the file reports any other, such as a full disk. */
const NAME_ERRORS = ['EINVAL', 'EILSEQ', 'ENAMETOOLONG', 'ENOENT', 'EEXIST'];

export function diskAt(root: string): Disk {
  let ignoresCase: boolean | undefined;
  return {
    // On Windows, Node can create names that other programs cannot open.
    accepts: (name) => process.platform !== 'win32' && canHold(root, [name]),
    ignoresCase: () => (ignoresCase ??= !canHold(root, ['a', 'A'])),
    list(folder) {
      try {
        const entries = readdirSync(join(root, folder), { withFileTypes: true });
        return entries.map((entry) => (entry.isDirectory() ? `${entry.name}/` : entry.name));
      } catch {
        // The folder is new, or saving into it will report the error.
        return [];
      }
    },
  };
}

/** Returns the path for saving one file in a folder, under a name that the user did not type. */
export function pathInFolder(folder: string, name: string): string {
  return join(folder, portablePaths([name], diskAt(folder)).get(name)!);
}

function canHold(root: string, names: readonly string[]): boolean {
  let trial: string | undefined;
  try {
    trial = mkdtempSync(join(root, '.watershed-'));
    for (const name of names) mkdirSync(join(trial, name));
    // Some disks change a name without an error: FAT drops a final dot.
    const listed = readdirSync(trial).map((name) => name.normalize());
    return names.every((name) => listed.includes(name));
  } catch (error) {
    return trial === undefined || !NAME_ERRORS.includes((error as NodeJS.ErrnoException).code ?? '');
  } finally {
    if (trial !== undefined) rmSync(trial, { recursive: true, force: true });
  }
}
