/** Restores and verifies the archives of backup.ts. Both read an archive in the same way, so they reach the same verdict. */
import { chmodSync, existsSync, readdirSync, readFileSync, renameSync, rmdirSync, rmSync } from 'node:fs';
import { open, type FileHandle } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { makeFolderDurably, syncFolder, writeDurably } from '../base/durable-file.ts';
import { KEY_FILE } from '../base/identity.ts';
import { keyFileName, KEYS_FOLDER } from '../devices/key-files.ts';
import { checkStoredFormat, RECORDS_FILE } from '../devices/stored-format.ts';
import { BackupError, DATA, decrypt, NAME, SUMMARY, type BackupSummary } from './backup-format.ts';
import { IntactBlobs, LogSnapshot, NOTHING_STORED, type Assessment } from './backup-inventory.ts';
import { checkKeysOf, type PodKeys } from './backup-keys.ts';

const STAGING = '.restoring';

export interface Source {
  readonly archive: AsyncIterable<Buffer>;
  readonly passphrase: string;
  /** The contents of the node's key file, if there is one. */
  readonly saved: PodKeys | null;
}

export interface Opened extends Assessment {
  readonly summary: BackupSummary;
  /** False if an earlier release skipped the node's key, because it was a symbolic link. */
  readonly hasNodeKey: boolean;
}

/** Reads a whole archive, and writes nothing. Throws BackupError or UnknownFormat. */
export async function verify(source: Source): Promise<Opened> {
  return (await readArchive(source, null)).opened;
}

/**
 * Unpacks an archive into a new or empty folder, and adds the pods' keys and the later tombstones from the key file. If it
 * throws, the folder is as it was. `onKey` reports progress after the archive has been read, and may throw to abort.
 */
export async function restore(
  source: Source,
  folder: string,
  onKey: (done: number, total: number) => void,
): Promise<Opened> {
  checkRestorable(folder);
  const isNew = !existsSync(folder);
  // The staging folder is inside the target, which may be a mount point.
  const staging = join(folder, STAGING);
  rmSync(staging, { recursive: true, force: true });
  makeFolderDurably(staging, 0o700);
  const files = new FileWriter(staging);
  try {
    const { opened, snapshot, damagedPaths } = await readArchive(source, files);
    if (source.saved !== null) await writeKeys(files, opened, source.saved, onKey);
    await files.finish();
    // A starting node notices a missing chunk at once, but a damaged one only when it reads it.
    for (const path of damagedPaths) rmSync(join(staging, path));
    checkStoredFormat(staging);
    if (source.saved !== null && snapshot !== null) addTombstones(staging, snapshot, source.saved);
    chmodSync(folder, 0o700);
    // Move the key last, so that the node cannot start from a partial restore.
    const names = readdirSync(staging).sort((left, right) => +(left === KEY_FILE) - +(right === KEY_FILE));
    for (const name of names) renameSync(join(staging, name), join(folder, name));
    rmdirSync(staging);
    syncFolder(folder);
    return opened;
  } catch (error) {
    await files.abandon();
    rmSync(isNew ? folder : staging, { recursive: true, force: true });
    throw error;
  }
}

/** Throws BackupError unless the folder is new or empty. */
export function checkRestorable(folder: string): void {
  if (existsSync(folder) && readdirSync(folder).some((name) => !/^(\..*|lost\+found)$/.test(name)))
    throw new BackupError(`${folder} is not empty; restore into a new folder, or move this one away first`);
}

async function readArchive(
  { archive, passphrase, saved }: Source,
  files: FileWriter | null,
): Promise<{ opened: Opened; snapshot: LogSnapshot | null; damagedPaths: readonly string[] }> {
  const invalid = new BackupError('the backup decrypts, but its contents are invalid; use another one');
  const blobs = new IntactBlobs();
  const names = new Set<string>();
  const log: Buffer[] = [];
  let summary: BackupSummary | null = null;
  let name: string | null = null;
  for await (const message of decrypt(archive, passphrase)) {
    const body = message.subarray(1);
    if (message[0] === SUMMARY) {
      summary = JSON.parse(body.toString()) as BackupSummary;
      if (saved !== null) checkKeysOf(summary.id, saved);
    } else if (message[0] === NAME) {
      name = body.toString();
      if (!isInside(name) || names.has(name)) throw invalid;
      names.add(name);
      blobs.begin(name);
      await files?.begin(name);
    } else if (message[0] === DATA && name !== null) {
      if (name === RECORDS_FILE) log.push(body);
      blobs.add(body);
      await files?.add(body);
    } else throw invalid;
  }
  blobs.end();
  if (summary === null) throw invalid;
  const snapshot = names.has(RECORDS_FILE)
    ? new LogSnapshot(RECORDS_FILE, Buffer.concat(log.splice(0)))
    : null;
  const assessment = snapshot?.assess(blobs, saved) ?? NOTHING_STORED;
  const opened = { summary, hasNodeKey: names.has(KEY_FILE), ...assessment };
  return { opened, snapshot, damagedPaths: blobs.damagedPaths };
}

function isInside(name: string): boolean {
  const forbidden = process.platform === 'win32' ? /^\.{0,2}$|[\\:\0]/ : /^\.{0,2}$|\0/;
  return !name.split('/').some((part) => forbidden.test(part));
}

/** Writes only the keys that the archive's replicas need. The key file also has those of pods that have left this host. */
async function writeKeys(
  files: FileWriter,
  { pods }: Assessment,
  { keys }: PodKeys,
  onKey: (done: number, total: number) => void,
): Promise<void> {
  const needed = pods.flatMap(({ state, keyIds }) => (state === 'deleted' ? [] : keyIds));
  for (const [i, keyId] of needed.entries()) {
    const saved = keys.get(keyId);
    if (!saved?.key) continue;
    await files.begin(`${KEYS_FOLDER}/${keyFileName(saved.pod, keyId)}`);
    await files.add(saved.key);
    onKey(i + 1, needed.length);
  }
}

/** A sole host has no other source for later deletions. When it starts, it erases the replicas that have a tombstone. */
function addTombstones(folder: string, snapshot: LogSnapshot, { tombstones }: PodKeys): void {
  const { at, lines } = snapshot.linesFor(tombstones);
  if (lines === '') return;
  const path = join(folder, RECORDS_FILE);
  const bytes = readFileSync(path);
  // The snapshot may end in a torn line, which must stay last or it would count as damage.
  writeDurably(path, Buffer.concat([bytes.subarray(0, at), Buffer.from(lines), bytes.subarray(at)]), 0o600);
}

/** Writes new files one after another, for their owner only. They are durable after `finish`. */
class FileWriter {
  private readonly root: string;
  private readonly folders = new Set<string>();
  private file: FileHandle | undefined;

  constructor(root: string) {
    this.root = root;
  }

  async begin(name: string): Promise<void> {
    await this.end();
    const path = join(this.root, name);
    makeFolderDurably(dirname(path), 0o700);
    this.folders.add(dirname(path));
    this.file = await open(path, 'wx', 0o600);
  }

  add(piece: Buffer): Promise<void> {
    return this.file!.writeFile(piece);
  }

  async finish(): Promise<void> {
    await this.end();
    for (const folder of this.folders) syncFolder(folder);
  }

  async abandon(): Promise<void> {
    await this.file?.close().catch(() => undefined);
  }

  private async end(): Promise<void> {
    await this.file?.sync();
    await this.file?.close();
    this.file = undefined;
  }
}
