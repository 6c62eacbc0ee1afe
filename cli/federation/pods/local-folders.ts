/** The local side of folder transfers. No symbolic link below the folder that the user names is followed. */
import { lstatSync, mkdirSync, readdirSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { openRegularFile } from '../../../live/base/file-source.ts';
import type { BatchResult } from '../../../live/client/file-batch.ts';
import { cleanPath, cleanPathsFirst, pathKeyOf } from '../../../live/client/file-paths.ts';
import type { LocalFile } from '../../../live/client/folder-upload.ts';
import { mediaTypeOf } from '../../../live/portability/media-types.ts';
import { portablePaths } from '../../../live/portability/portable-paths.ts';
import { diskAt } from './local-disk.ts';
import { isPartialName } from './transfers.ts';

interface FolderScan {
  readonly files: LocalFile[];
  /** One line for each entry that is skipped, or stored under another name. */
  readonly notes: string[];
  readonly failed: BatchResult['failed'];
}

/** Lists the files below `root`, with paths that start with `prefix`. It omits `keyFolder`, because gateways see contents. */
export function scanFolder(root: string, prefix: string, keyFolder: string): FolderScan {
  const scan: FolderScan = { files: [], notes: [], failed: [] };
  const keys = statSync(keyFolder);
  const visit = (local: string, path: string): void => {
    const skip = (reason: string): void => void scan.notes.push(`skipped: ${path} (${reason})`);
    try {
      const stats = local === root ? statSync(local) : lstatSync(local);
      if (stats.isFile()) {
        if (isPartialName(basename(local))) return skip('unfinished download');
        const type = mediaTypeOf(path) ?? '';
        scan.files.push({
          path,
          type,
          sizeBytes: stats.size,
          modifiedMs: stats.mtimeMs,
          open: () => openRegularFile(local),
        });
        return;
      }
      if (!stats.isDirectory()) return skip(stats.isSymbolicLink() ? 'symbolic link' : 'not a regular file');
      if (stats.ino === keys.ino && stats.dev === keys.dev) return skip('holds your private key');
      const names = readdirSync(local).sort();
      if (names.length === 0) skip('empty folder');
      for (const name of names) visit(join(local, name), path === '' ? name : `${path}/${name}`);
    } catch (error) {
      const isMisread = path.includes('\ufffd') && (error as NodeJS.ErrnoException).code === 'ENOENT';
      scan.failed.push({
        path,
        error: isMisread ? new Error('the name is not valid UTF-8; rename it') : (error as Error),
      });
    }
  };
  visit(root, prefix);
  const files = cleanPathsFirst(scan.files);
  return { ...scan, files, notes: [...scan.notes, ...describeRenames(files)] };
}

/** Omits a file whose new name is taken, because its upload fails. */
function* describeRenames(files: readonly LocalFile[]): Generator<string> {
  const taken = new Set<string>();
  for (const { path } of files) {
    const key = pathKeyOf(path);
    if (cleanPath(path) !== path && !taken.has(key)) yield `renamed: ${path} is stored as ${cleanPath(path)}`;
    taken.add(key);
  }
}

/** The folder into which files are downloaded. */
export class TargetFolder {
  /** One line for each file that this disk cannot hold under its stored path. */
  readonly notes: readonly string[];
  private readonly root: string;
  private readonly portable: ReadonlyMap<string, string>;
  /** The names in each visited folder, by `pathKeyOf`. */
  private readonly listings = new Map<string, Map<string, string>>();

  /** @param paths the stored paths of all files to save, unless they already suit the disk */
  constructor(root: string, paths: readonly string[] = []) {
    this.root = root;
    mkdirSync(root, { recursive: true });
    this.portable = portablePaths(paths, diskAt(root));
    this.notes = [...this.portable]
      .filter(([path, local]) => pathKeyOf(path) !== pathKeyOf(local))
      .map(([path, local]) => `renamed: ${path} is ${local} on this disk`);
  }

  /** Returns the local path for a stored one, and creates its folders. Throws if anything else is in the way. */
  prepare(path: string): { local: string; exists: boolean } {
    const names = (this.portable.get(path) ?? cleanPath(path)).split('/');
    let local = this.root;
    let exists = true;
    for (const [i, name] of names.entries()) {
      const listing = this.list(local);
      const listed = listing.get(pathKeyOf(name));
      local = join(local, listed ?? name);
      const stats = lstatSync(local, { throwIfNoEntry: false });
      const isLast = i === names.length - 1;
      exists = stats !== undefined;
      if (stats === undefined) {
        if (!isLast) mkdirSync(local);
        listing.set(pathKeyOf(name), listed ?? name);
      } else if (stats.isSymbolicLink()) throw new Error(`${local} is a symbolic link; move it away`);
      else if (isLast ? !stats.isFile() : !stats.isDirectory())
        throw new Error(`${local} is not a ${isLast ? 'regular file' : 'folder'}; move it away`);
      // A disk that ignores case finds an entry under a name that it does not list.
      else if (listed === undefined)
        throw new Error(
          `${local} is taken, probably by a name that differs only in case; rename one of them`,
        );
    }
    return { local, exists };
  }

  private list(folder: string): Map<string, string> {
    if (!this.listings.has(folder)) {
      // Of equivalent names, the first in sorted order wins, as in an upload.
      const names = readdirSync(folder).sort().reverse();
      this.listings.set(folder, new Map(names.map((name) => [pathKeyOf(name), name])));
    }
    return this.listings.get(folder)!;
  }
}
