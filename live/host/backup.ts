/**
 * Backs up a node's folder, also while the node runs.
 *
 * An archive is a sequence of encrypted messages (backup-format.ts): a summary, and then for each file its name and its data. It
 * omits the keys of pods, which go into a separate file (backup-keys.ts).
 *
 * The blobs are useless without the record log and the node's small files. Those are therefore stored both before and after the
 * blobs, so that they survive truncation, or more damage than parity can repair.
 */
import { closeSync, existsSync, openSync, readdirSync, readFileSync, readSync, statSync } from 'node:fs';
import { join, relative } from 'node:path';
import { VERSION } from '../../core/node/version.ts';
import { readText } from '../../formats/read-text.ts';
import { KEY_FILE, readIdentity } from '../base/identity.ts';
import { readKeys } from '../devices/key-files.ts';
import { findLosses } from '../devices/folder-inspection.ts';
import { listDamagedLogs } from '../devices/record-log.ts';
import { checkStoredFormat, CONTENTS_FOLDER, RECORDS_FILE, USAGE_FILE } from '../devices/stored-format.ts';
import { withStablePages } from '../devices/usage-database.ts';
import { AdminError, callAdmin, streamAdmin } from '../folder/admin-socket.ts';
import { pathIn, readSettings, SETTINGS_FILE, SettingsError } from '../folder/settings.ts';
import { packReplayTable, REPLAY_FILE } from '../http/access/replay-guard.ts';
import { findService } from '../systemd/installation.ts';
import { withoutChanges } from '../systemd/named-files.ts';
import { BackupError, DATA, encrypt, messageOf, NAME, PIECE_BYTES, SUMMARY } from './backup-format.ts';
import type { BackupSummary } from './backup-format.ts';
import { ByteReader } from './backup-input.ts';
import { IntactBlobs, isBlob, LogSnapshot, NOTHING_STORED, type Assessment } from './backup-inventory.ts';
import type { NodeKeys, PodKeys, SavedKey } from './backup-keys.ts';

/**
 * The top-level names that an archive omits: pod keys, journals, logs, dashboard recordings, models, and the files of a
 * running process. Without the record log's marker (`.here`), the node recognises that it was restored.
 */
const OMITTED =
  /^(dashboard|keys|loaded|models|lock|pid|reserve|spare|records\.length|usage\.(commits|mdb\.damaged)|admin\.sock|lost\+found|\..*|journal-.*|(node|stderr)\.log|.*\.here)$/;
/** Files that are being written. */
const TEMPORARY = /\.(new|(mdb-|new-)?lock|erasing)$/;
/** The file of a pod's chunk; see `chunkPathOf`. */
const CHUNK = /[0-9a-f]{64}-[0-9a-f]{64}$/;
/** A restore needs these, so a symbolic link in their place must lead somewhere, and is followed even to a folder. */
const ESSENTIAL = [KEY_FILE, SETTINGS_FILE, RECORDS_FILE, USAGE_FILE, CONTENTS_FOLDER];
/** Larger files, such as a model that the operator keeps in the folder, are stored once. */
const MAX_SMALL_BYTES = 4 << 20;
/** The most names in the summary, which must fit into one message. */
const MAX_LISTED = 250;
const MAX_ROUNDS = 50;
/** The most content files that are held open at once. */
const MAX_OPEN = 256;

/**
 * Has a running node repair its files from memory, and throws BackupError if damage or a loss remains (R6.1-12). An archive of
 * such a folder would look sound, and a rotation would soon remove the good ones.
 */
export async function checkRecords(folder: string): Promise<void> {
  await callAdmin(folder, 'POST', '/verify-disk').catch((error: unknown) => {
    if (!(error instanceof AdminError)) throw error;
  });
  const losses = findLosses(folder).map(({ message, remedy }) => `${message} ${remedy}`);
  if (losses.length > 0)
    throw new BackupError(['no backup was written; keep the earlier ones.', ...losses].join('\n'));
}

/** One backup of a folder. `podKeys` and `assess` describe the archive once `stream` has ended. */
export class Backup {
  /** The bytes copied so far, and the size of the files when the backup began. */
  readonly progress = { bytes: 0, totalBytes: 0 };
  /** The names in the archive. */
  readonly written = new Set<string>();
  /** The symbolic links to folders that were left out. */
  readonly linkedFolders = new Set<string>();
  /** The symbolic links to the user port's certificate that were left out, because a restored copy would not be renewed. */
  readonly linkedCertificates = new Set<string>();
  private readonly folder: string;
  private readonly summary: BackupSummary;
  private readonly blobs = new IntactBlobs();
  private readonly keys = new Map<number, SavedKey>();
  private snapshot: LogSnapshot | null = null;

  /** Throws KeyError or UnknownFormat. */
  constructor(folder: string) {
    this.folder = folder;
    this.summary = { id: readIdentity(folder).id, release: VERSION, createdMs: Date.now() };
    checkStoredFormat(folder);
  }

  /** Yields the encrypted archive. Throws BackupError, UnstableCopy or a file system error. */
  stream(passphrase: string, signal?: AbortSignal): AsyncGenerator<Buffer> {
    return encrypt(this.messages(signal), passphrase);
  }

  /** Returns the node's keys and tombstones, for its key file. */
  podKeys(): NodeKeys {
    const keys = new Map(this.keys);
    const { pods, hosts } = this.assess(null);
    for (const { pod, keyIds } of hosts > 1 ? pods : [])
      for (const keyId of keyIds) if (!keys.has(keyId)) keys.set(keyId, { pod, keyId, key: null });
    return { summary: this.summary, keys, tombstones: this.snapshot?.tombstones ?? new Map() };
  }

  assess(saved: PodKeys | null): Assessment {
    return this.snapshot?.assess(this.blobs, saved) ?? NOTHING_STORED;
  }

  private async *messages(signal: AbortSignal | undefined): AsyncGenerator<Buffer> {
    const { folder, progress } = this;
    const sizeOf = (name: string): number =>
      statSync(join(folder, name), { throwIfNoEntry: false })?.size ?? 0;
    const names = this.list('').filter((name) => name !== REPLAY_FILE);
    const databases = [RECORDS_FILE, USAGE_FILE].filter((name) => names.includes(name));
    const others = names.filter((name) => !isBlob(name) && !databases.includes(name));
    const repeated = others.filter((name) => sizeOf(name) <= MAX_SMALL_BYTES);
    if (names.includes(RECORDS_FILE)) repeated.push(RECORDS_FILE);
    const replayTable = packReplayTable(folder, Date.now());
    progress.totalBytes += replayTable?.length ?? 0;
    for (const name of [...names, ...repeated]) progress.totalBytes += sizeOf(name);
    const files = [...databases, ...others].slice(0, MAX_LISTED);
    const summary = messageOf(SUMMARY, Buffer.from(JSON.stringify({ ...this.summary, files })));
    yield summary;
    yield* this.fileOf(REPLAY_FILE, replayTable);
    this.collectKeys();
    for (const name of repeated) yield* this.fileAt(name);
    if (names.includes(RECORDS_FILE)) yield* this.records();
    // The database follows the log, because a migration moves records from the log to the database.
    if (existsSync(join(folder, USAGE_FILE))) yield* this.usage(signal);
    for (const name of others) yield* this.fileAt(name);
    yield summary;
  }

  /**
   * Blobs are immutable and written before their records, so a log snapshot is consistent once its blobs are copied. The
   * chunks of unfinished transfers are left out.
   */
  private *records(): Generator<Buffer> {
    const path = join(this.folder, RECORDS_FILE);
    let listed = new Set<string>();
    let missedBefore = new Set<string>();
    for (let round = 0; round < MAX_ROUNDS; round++) {
      const bytes = readFileSync(path);
      const names = this.list(CONTENTS_FOLDER).filter((name) => !this.written.has(name));
      // The newest files are the most likely to be replaced. An open file stays readable.
      const newest = names.filter((name) => !listed.has(name)).slice(0, MAX_OPEN);
      const handles = new Map(newest.map((name) => [name, openIfThere(join(this.folder, name))]));
      listed = new Set(names);
      let snapshot: LogSnapshot;
      try {
        snapshot = new LogSnapshot(path, bytes);
        const needed = new Set(snapshot.findMissing(this.written));
        // A damaged log may have lost the record of a chunk's only copy.
        const needsAll = snapshot.isDamaged || listDamagedLogs(this.folder).length > 0;
        for (const name of names)
          if (needsAll || needed.has(name) || !CHUNK.test(name))
            yield* handles.has(name) ? this.fileOf(name, handles.get(name)!) : this.fileAt(name);
      } finally {
        for (const handle of handles.values()) if (handle !== null) closeSync(handle);
      }
      const missed = snapshot.findMissing(this.written);
      // If a blob is missing for two successive log snapshots, it is lost. It was not just replaced during the backup.
      if (missed.every((name) => missedBefore.has(name))) {
        this.snapshot = snapshot;
        this.collectKeys();
        return yield* this.fileOf(RECORDS_FILE, bytes);
      }
      missedBefore = new Set(missed);
    }
    throw new BackupError('the node replaces its data faster than it can be copied; retry, or stop the node');
  }

  /** The node may create and destroy keys at any time, so they are read both before and after the log. */
  private collectKeys(): void {
    for (const held of readKeys(this.folder)) this.keys.set(held.keyId, held);
  }

  /** A running node sends the database itself, so that it can release its snapshot if this process dies or stalls. */
  private async *usage(signal: AbortSignal | undefined): AsyncGenerator<Buffer> {
    const copy = await streamAdmin(this.folder, '/usage-database', signal);
    signal?.throwIfAborted();
    if (copy === null)
      return yield* withStablePages(join(this.folder, USAGE_FILE), () => this.fileAt(USAGE_FILE));
    try {
      yield this.begin(USAGE_FILE);
      const reader = new ByteReader(copy);
      for (let piece; (piece = await reader.read(PIECE_BYTES)).length > 0;) yield* this.dataOf(piece);
    } catch {
      signal?.throwIfAborted();
      throw new BackupError(
        `the node stopped sending ${USAGE_FILE}, because it restarted or the backup stalled for minutes; repeat the backup`,
      );
    } finally {
      copy.destroy();
    }
  }

  private *fileAt(name: string): Generator<Buffer> {
    const settings = name === SETTINGS_FILE ? settingsWithoutService(this.folder) : null;
    if (settings !== null) return yield* this.fileOf(name, settings);
    const handle = openIfThere(join(this.folder, name));
    try {
      yield* this.fileOf(name, handle);
    } finally {
      if (handle !== null) closeSync(handle);
    }
  }

  private *fileOf(name: string, source: number | Buffer | null): Generator<Buffer> {
    if (source === null) return;
    yield this.begin(name);
    try {
      yield* this.dataOf(source);
    } catch (error) {
      // A bad sector costs only its own blob, which then fails its hash and is reported.
      if ((error as NodeJS.ErrnoException).code !== 'EIO' || !isBlob(name)) throw error;
    }
    this.blobs.end();
  }

  private begin(name: string): Buffer {
    this.written.add(name);
    this.blobs.begin(name);
    return messageOf(NAME, Buffer.from(name));
  }

  private *dataOf(source: number | Buffer): Generator<Buffer> {
    for (let at = 0, piece; (piece = pieceOf(source, at)).length > 0; at += piece.length) {
      this.progress.bytes += piece.length;
      this.blobs.add(piece);
      yield messageOf(DATA, piece);
    }
  }

  /** Lists the files below `under` that belong in an archive, relative to the node's folder. */
  private list(under: string): string[] {
    const path = join(this.folder, under);
    if (!existsSync(path)) return [];
    return readdirSync(path, { withFileTypes: true }).flatMap((entry) => {
      if (TEMPORARY.test(entry.name) || (under === '' && OMITTED.test(entry.name))) return [];
      const name = under === '' ? entry.name : `${under}/${entry.name}`;
      const isLink = entry.isSymbolicLink();
      if (isLink && leadsToCertificate(this.folder, name)) {
        this.linkedCertificates.add(name);
        return [];
      }
      const isEssential = ESSENTIAL.includes(name);
      const type = isLink ? statSync(join(this.folder, name), { throwIfNoEntry: isEssential }) : entry;
      if (!type?.isDirectory()) return type?.isFile() ? [name] : [];
      if (!isLink || isEssential) return this.list(name);
      // The linked folder may contain this one, or the backups.
      this.linkedFolders.add(name);
      return [];
    });
  }
}

/** Returns true if node.yaml names this file, or one below it, as the user port's certificate or its key. */
function leadsToCertificate(folder: string, name: string): boolean {
  try {
    const { certificateFile, keyFile } = readSettings(folder).users ?? {};
    return [certificateFile, keyFile].some(
      (file) => file !== undefined && `${relative(folder, pathIn(folder, file))}/`.startsWith(`${name}/`),
    );
  } catch (error) {
    // Invalid settings must not prevent a backup.
    if (error instanceof SettingsError) return false;
    throw error;
  }
}

/**
 * Returns a service's node.yaml with the paths of the originals, because a restored node lacks the service's copies.
 * Returns null if the file is backed up as it is.
 */
function settingsWithoutService(folder: string): Buffer | null {
  const service = findService(folder);
  if (service === null) return null;
  const read = readText(join(folder, SETTINGS_FILE));
  return 'text' in read ? Buffer.from(withoutChanges(read.text, service.changes)) : null;
}

function openIfThere(path: string): number | null {
  try {
    return openSync(path, 'r');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
    throw error;
  }
}

const scratch = Buffer.allocUnsafe(PIECE_BYTES);

/** The result is valid until the next call. */
function pieceOf(source: number | Buffer, at: number): Buffer {
  if (typeof source !== 'number') return source.subarray(at, at + scratch.length);
  return scratch.subarray(0, readSync(source, scratch, 0, scratch.length, at));
}
