/**
 * Backs up a node's folder, also while the node runs, and restores it.
 *
 * A backup is a sequence of encrypted messages (backup-format.ts): a summary, and then for each file its name and its data. It
 * omits the data keys of pods, so deleting an encrypted pod also makes its replicas in all backups unreadable.
 */
import { chmodSync, closeSync, existsSync, openSync, readdirSync, readFileSync, readSync } from 'node:fs';
import { renameSync, rmdirSync, rmSync, statSync } from 'node:fs';
import { open, type FileHandle } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { VERSION } from '../../core/node/version.ts';
import { makeFolderDurably, syncFolder } from '../base/durable-file.ts';
import { LiveIds, readIdentity } from '../base/identity.ts';
import { refsOf } from '../devices/content-files.ts';
import { RecordLog } from '../devices/record-log.ts';
import { checkStoredFormat, RECORDS_FILE, USAGE_FILE } from '../devices/stored-format.ts';
import { withStablePages } from '../devices/usage-database.ts';
import { BackupError, decrypt, encrypt, MAX_MESSAGE_BYTES } from './backup-format.ts';
import { packReplayTable, REPLAY_FILE } from '../http/access/replay-guard.ts';

const CONTENTS = 'contents';
/**
 * The top-level names that a backup omits: data keys, journals, logs, dashboard recordings, models, and the files of a
 * running process. Without the record log's marker (`.here`), the node recognises that it was restored.
 */
const OMITTED =
  /^(dashboard|keys|loaded|models|lock|pid|reserve|admin\.sock|lost\+found|\..*|journal-.*|(node|stderr)\.log|.*\.here)$/;
/** Files that are being written. */
const TEMPORARY = /\.(new|(mdb-|new-)?lock|erasing)$/;
const STAGING = '.restoring';
const MAX_ROUNDS = 50;
/** The most content files that are held open at once. */
const MAX_OPEN = 256;
const [SUMMARY, NAME, DATA] = [1, 2, 3];

export interface BackupSummary {
  readonly id: string;
  readonly release: string;
  readonly createdMs: number;
}

export interface BackupProgress {
  files: number;
  bytes: number;
  /** The size of the files when the backup began. */
  totalBytes: number;
  /** The number of blobs that records refer to but the folder lacks. A restored node fetches them from other hosts. */
  missing: number;
}

/** Returns the encrypted backup as a stream, and updates `progress` as it is read. Throws BackupError or KeyError. */
export function backUp(folder: string, passphrase: string, progress: BackupProgress): AsyncGenerator<Buffer> {
  const summary: BackupSummary = { id: readIdentity(folder).id, release: VERSION, createdMs: Date.now() };
  checkStoredFormat(folder);
  const written = new Set<string>();

  function* fileOf(name: string, source: number | Buffer | null): Generator<Buffer> {
    if (source === null) return;
    yield messageOf(NAME, Buffer.from(name));
    for (let at = 0; ;) {
      const piece = pieceOf(source, at);
      if (piece.length === 0) break;
      at += piece.length;
      progress.bytes += piece.length;
      yield messageOf(DATA, piece);
    }
    written.add(name);
    progress.files++;
  }

  /** Opens all the files first, so that each stays readable if the node deletes or replaces it. */
  function* filesOf(names: readonly string[]): Generator<Buffer> {
    const handles = names.map((name) => openIfThere(join(folder, name)));
    try {
      for (const [i, name] of names.entries()) yield* fileOf(name, handles[i]!);
    } finally {
      for (const handle of handles) if (handle !== null) closeSync(handle);
    }
  }

  /** Blobs are immutable and written before their records, so a log snapshot is consistent once its blobs are copied. */
  function* recordsOf(): Generator<Buffer> {
    const path = join(folder, RECORDS_FILE);
    const unwritten = (): string[] => listFiles(folder, CONTENTS).filter((name) => !written.has(name));
    let missedBefore: string[] = [];
    for (let round = 0; round < MAX_ROUNDS; round++) {
      for (const name of unwritten()) yield* filesOf([name]);
      const bytes = readFileSync(path);
      yield* filesOf(unwritten().slice(0, MAX_OPEN));
      const { records } = new RecordLog(path, new LiveIds([]), { bytes });
      const named = [...records.values()].flatMap(({ record }) => refsOf(record));
      const missed = named.map(({ hash }) => `${CONTENTS}/${hash}`).filter((name) => !written.has(name));
      // If a blob is missing for two successive log snapshots, it is lost. It was not just replaced during the backup.
      if (missed.every((name) => missedBefore.includes(name))) {
        progress.missing = new Set(missed).size;
        return yield* fileOf(RECORDS_FILE, bytes);
      }
      missedBefore = missed;
    }
    throw new BackupError('the node replaces its data faster than it can be copied; retry, or stop the node');
  }

  async function* messages(): AsyncGenerator<Buffer> {
    const names = listFiles(folder, '').filter((name) => name !== REPLAY_FILE);
    const replayTable = packReplayTable(folder, Date.now());
    progress.totalBytes += replayTable?.length ?? 0;
    for (const name of names)
      progress.totalBytes += statSync(join(folder, name), { throwIfNoEntry: false })?.size ?? 0;
    yield messageOf(SUMMARY, Buffer.from(JSON.stringify(summary)));
    yield* fileOf(REPLAY_FILE, replayTable);
    if (names.includes(RECORDS_FILE)) yield* recordsOf();
    // The database follows the log, because a migration moves records from the log to the database.
    const usage = join(folder, USAGE_FILE);
    if (existsSync(usage)) yield* withStablePages(usage, () => filesOf([USAGE_FILE]));
    for (const name of names)
      if (!written.has(name) && !name.startsWith(`${CONTENTS}/`)) yield* filesOf([name]);
  }

  return encrypt(messages(), passphrase);
}

/** Unpacks a backup into a new or empty folder. If it throws, the folder is as it was. */
export async function restore(
  input: AsyncIterable<Buffer>,
  folder: string,
  passphrase: string,
): Promise<BackupSummary> {
  checkRestorable(folder);
  const isNew = !existsSync(folder);
  // The staging folder is inside the target, which may be a mount point.
  const staging = join(folder, STAGING);
  rmSync(staging, { recursive: true, force: true });
  makeFolderDurably(staging, 0o700);
  try {
    const summary = await unpack(decrypt(input, passphrase), staging);
    checkStoredFormat(staging);
    chmodSync(folder, 0o700);
    // Move the key last, so that the node cannot start from a partial restore.
    const names = readdirSync(staging).sort((left, right) => +(left === 'key.pem') - +(right === 'key.pem'));
    for (const name of names) renameSync(join(staging, name), join(folder, name));
    rmdirSync(staging);
    syncFolder(folder);
    return summary;
  } catch (error) {
    rmSync(isNew ? folder : staging, { recursive: true, force: true });
    throw error;
  }
}

/** Throws BackupError unless the folder is new or empty. */
export function checkRestorable(folder: string): void {
  if (existsSync(folder) && readdirSync(folder).some((name) => !/^(\..*|lost\+found)$/.test(name)))
    throw new BackupError(`${folder} is not empty; restore into a new folder, or move this one away first`);
}

async function unpack(messages: AsyncIterable<Buffer>, folder: string): Promise<BackupSummary> {
  const invalid = new BackupError('the backup decrypts, but its contents are invalid; use another one');
  const folders = new Set([folder]);
  let summary: BackupSummary | null = null;
  let file: FileHandle | undefined;
  try {
    for await (const message of messages) {
      const body = message.subarray(1);
      if (message[0] === SUMMARY) summary = JSON.parse(body.toString()) as BackupSummary;
      else if (message[0] === DATA && file !== undefined) await file.writeFile(body);
      else if (message[0] === NAME && isInside(body.toString())) {
        await file?.sync();
        await file?.close();
        const path = join(folder, body.toString());
        makeFolderDurably(dirname(path), 0o700);
        folders.add(dirname(path));
        file = await open(path, 'wx', 0o600);
      } else throw invalid;
    }
    await file?.sync();
  } finally {
    await file?.close();
  }
  for (const one of folders) syncFolder(one);
  if (summary === null) throw invalid;
  return summary;
}

function isInside(name: string): boolean {
  const forbidden = process.platform === 'win32' ? /^\.{0,2}$|[\\:\0]/ : /^\.{0,2}$|\0/;
  return !name.split('/').some((part) => forbidden.test(part));
}

/** Lists the regular files below `folder/under` that belong in a backup, relative to `folder`. Links are not followed. */
function listFiles(folder: string, under: string): string[] {
  if (!existsSync(join(folder, under))) return [];
  return readdirSync(join(folder, under), { withFileTypes: true }).flatMap((entry) => {
    if (TEMPORARY.test(entry.name) || (under === '' && OMITTED.test(entry.name))) return [];
    const name = under === '' ? entry.name : `${under}/${entry.name}`;
    return entry.isDirectory() ? listFiles(folder, name) : entry.isFile() ? [name] : [];
  });
}

function openIfThere(path: string): number | null {
  try {
    return openSync(path, 'r');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
    throw error;
  }
}

const scratch = Buffer.allocUnsafe(MAX_MESSAGE_BYTES - 1);

/** The result is valid until the next call. */
function pieceOf(source: number | Buffer, at: number): Buffer {
  if (typeof source !== 'number') return source.subarray(at, at + scratch.length);
  return scratch.subarray(0, readSync(source, scratch, 0, scratch.length, at));
}

function messageOf(type: number, body: Buffer): Buffer {
  return Buffer.concat([Buffer.of(type), body]);
}
