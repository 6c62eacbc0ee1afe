/**
 * A model of what a disk holds after a power cut. It stores a file's bytes when the file is synced, and a folder's
 * entries when the folder is synced. Every other change may be lost, whichever function made it. Needs Linux.
 */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { threadId } from 'node:worker_threads';

/** Returns a random whole number from 0 to `most`. */
export type RandomInteger = (most: number) => number;
/** The ids of a folder's files and subfolders, by name. */
type Entries = Record<string, string>;

const FOLDER = 'folder-';
const SECTOR_BYTES = 512;

export class SyncedState {
  private readonly store: string;
  /** Syncs are numbered as they start. This has the highest finished one of each file or folder. */
  private readonly finished = new Map<string, number>();
  private started = 0;

  /** @param store a folder on the same file system as the nodes' folders */
  constructor(store: string) {
    this.store = store;
    fs.mkdirSync(store, { recursive: true });
  }

  /** Returns the path of the file that makes a process kill itself in one of its next syncs. */
  trapOf(pid: number): string {
    return join(this.store, `trap-${pid}`);
  }

  /** Records one fsync of a file or folder. */
  record(path: string): void {
    this.startSync(path)();
  }

  /** Returns the function that finishes an fsync. Changes made in between do not become durable. */
  startSync(path: string): () => void {
    const id = this.identify(path);
    if (id === null) return () => {};
    const number = ++this.started;
    const contents = id.startsWith(FOLDER)
      ? JSON.stringify(this.list(path))
      : fs.readFileSync(join(this.store, id));
    return () => {
      if (number < (this.finished.get(id) ?? 0)) return;
      this.finished.set(id, number);
      // The record is replaced atomically, because the process may be killed.
      const aside = join(this.store, `aside-${process.pid}-${threadId}`);
      fs.writeFileSync(aside, contents);
      fs.renameSync(aside, this.syncedPath(id));
    };
  }

  /** Marks a whole folder as synced. */
  recordAll(folder: string): void {
    this.record(folder);
    for (const name of fs.readdirSync(folder, { recursive: true, encoding: 'utf8' }))
      this.record(join(folder, name));
  }

  /**
   * Reverts the unsynced changes in the folder of a stopped node, and returns their number. With `dice`, some changes
   * survive, in any order: a folder entry may be old or new, an append may be cut off at any byte, and each sector of a
   * file that was changed in place may be old or new.
   */
  cutPower(folder: string, dice: RandomInteger | null): number {
    const synced = JSON.parse(this.read(this.identify(folder)!)?.toString() ?? '{}') as Entries;
    const current = this.list(folder);
    let reverted = 0;
    for (const name of Object.keys({ ...synced, ...current }).sort()) {
      const path = join(folder, name);
      const id = dice?.(1) === 1 ? current[name] : synced[name];
      if (id !== current[name]) {
        reverted++;
        fs.rmSync(path, { recursive: true, force: true });
        if (id?.startsWith(FOLDER) === true) fs.mkdirSync(path);
        else if (id !== undefined) fs.linkSync(join(this.store, id), path);
      }
      if (id === undefined) continue;
      reverted += id.startsWith(FOLDER) ? this.cutPower(path, dice) : this.revertBytes(path, id, dice);
    }
    return reverted;
  }

  private revertBytes(path: string, id: string, dice: RandomInteger | null): number {
    const synced = this.read(id) ?? Buffer.alloc(0);
    const current = fs.readFileSync(path);
    if (current.equals(synced)) return 0;
    const isAppended = current.subarray(0, synced.length).equals(synced);
    const keptBytes = isAppended && dice !== null ? dice(current.length - synced.length - 1) : 0;
    // Writing in place keeps the inode. A node takes a record log with a new inode for a restored backup.
    fs.writeFileSync(
      path,
      isAppended ? current.subarray(0, synced.length + keptBytes) : mixSectors(synced, current, dice),
    );
    return 1;
  }

  private list(folder: string): Entries {
    const entries = fs.readdirSync(folder).map((name) => [name, this.identify(join(folder, name))]);
    return Object.fromEntries(entries.filter(([, id]) => id !== null)) as Entries;
  }

  /** Returns null for a socket or a missing file. A hard link preserves each file, so that a deletion can be reverted. */
  private identify(path: string): string | null {
    const stats = fs.lstatSync(path, { bigint: true, throwIfNoEntry: false });
    if (stats?.isDirectory() === true) return `${FOLDER}${stats.ino}-${stats.birthtimeNs}`;
    if (stats?.isFile() !== true) return null;
    const id = `file-${stats.ino}`;
    try {
      if (!fs.existsSync(join(this.store, id))) fs.linkSync(path, join(this.store, id));
    } catch (error) {
      // An asynchronous call has just renamed or removed the file.
      const { code } = error as NodeJS.ErrnoException;
      if (code === 'ENOENT') return null;
      // Another thread may have made the link first.
      if (code !== 'EEXIST') throw error;
    }
    return id;
  }

  private read(id: string): Buffer | null {
    return fs.existsSync(this.syncedPath(id)) ? fs.readFileSync(this.syncedPath(id)) : null;
  }

  private syncedPath(id: string): string {
    return join(this.store, `${id}.synced`);
  }
}

function mixSectors(synced: Buffer, current: Buffer, dice: RandomInteger | null): Buffer {
  if (dice === null) return synced;
  const mixed = Buffer.concat([synced], Math.max(synced.length, current.length));
  for (let at = 0; at < current.length; at += SECTOR_BYTES)
    if (dice(1) === 1) current.copy(mixed, at, at, at + SECTOR_BYTES);
  return mixed;
}
