/** Restores and verifies the archives of backup.ts. Both read an archive in the same way, so they reach the same verdict. */
import { chmodSync, existsSync, readdirSync, readFileSync, renameSync, rmdirSync, rmSync } from 'node:fs';
import { open, type FileHandle } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { counted } from '../../formats/quantity-text.ts';
import { makeFolderDurably, syncFolder, writeDurably } from '../base/durable-file.ts';
import { KEY_FILE } from '../base/identity.ts';
import { keyFileName, KEYS_FOLDER } from '../devices/key-files.ts';
import { LOG_PARTS, LOSS_FILE, noteLoss } from '../devices/loss.ts';
import { salvageFolder, voidEarlierAccess } from '../devices/salvage.ts';
import { checkStoredFormat, LOG_HEADER, RECORDS_FILE, STORED_FORMAT } from '../devices/stored-format.ts';
import {
  BackupError,
  decrypt,
  type BackupSummary,
  type Condition,
  type ReadOptions,
} from './backup-format.ts';
import { LogSnapshot, NOTHING_STORED, type ArchivedPod, type Assessment } from './backup-inventory.ts';
import { checkKeysOf, type KeyFile, type PodKeys } from './backup-keys.ts';
import { INVALID_CONTENTS, Unpacker, type FileSink, type LostFile } from './backup-unpacker.ts';
import { noteRestore } from './restore-note.ts';

const STAGING = '.restoring';
/** The file that is being unpacked, in the staging folder. */
const DRAFT = '.draft';

export interface Source extends ReadOptions {
  readonly archive: AsyncIterable<Buffer>;
  readonly passphrase: string;
  /** Reads the key file of the archive's node, or returns null if there is none. The id is null if a salvage has lost it. */
  readonly readKeys: (id: string | null) => Promise<KeyFile | null>;
}

export interface Opened extends Assessment {
  /** Null if a salvage has lost it. */
  readonly summary: BackupSummary | null;
  readonly condition: Condition;
  readonly lostFiles: readonly LostFile[];
  /** True if records or tombstones were skipped, or may have been. A restore then voids earlier grants and API keys. */
  readonly isSalvage: boolean;
  /** False if the backup lacks the node's key. */
  readonly hasNodeKey: boolean;
  /** The contents of the node's key file, if there is one. */
  readonly saved: KeyFile | null;
}

interface RestoreOptions {
  /** Voids earlier grants and API keys even if nothing is damaged. */
  readonly voidAccess: boolean;
  /** Reports progress after the archive has been read, and may throw to abort. */
  readonly onKey: (done: number, total: number) => void;
}

/** Reads a whole archive, and writes nothing. Throws BackupError or UnknownFormat. */
export async function verify(source: Source): Promise<Opened> {
  return (await readArchive(source, null)).opened;
}

/**
 * Unpacks an archive into a new or empty folder, and adds the pods' keys and the later tombstones from the key file. If it
 * throws, the folder is as it was.
 */
export async function restore(
  source: Source,
  folder: string,
  { voidAccess, onKey }: RestoreOptions,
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
    const { saved } = opened;
    if (saved !== null) await writeKeys(files, opened, saved, onKey);
    else if (source.salvage !== true) checkKeysNeeded(opened);
    files.finish();
    // A starting node notices a missing chunk at once, but a damaged one only when it reads it.
    for (const path of damagedPaths) rmSync(join(staging, path));
    checkStoredFormat(staging);
    const log = snapshot ?? (opened.isSalvage ? createEmptyLog(staging) : null);
    if (saved !== null && log !== null) addTombstones(staging, log, saved);
    // A log that is missing or ends early need not look damaged.
    if (opened.isSalvage) {
      noteLoss(staging, LOG_PARTS, 'the backup was damaged');
      await salvageFolder(staging);
    } else if (voidAccess) await voidEarlierAccess(staging);
    noteRestore(staging, opened.summary?.createdMs);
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
  source: Source,
  files: FileWriter | null,
): Promise<{ opened: Opened; snapshot: LogSnapshot | null; damagedPaths: readonly string[] }> {
  const { archive, passphrase, readKeys } = source;
  let reading: Promise<KeyFile | null> | undefined;
  // The key file is read at the first summary, so that an unusable one fails before the long copy.
  const unpacker = new Unpacker(files, async ({ id }) => {
    const found = await (reading ??= readKeys(id));
    if (found !== null) checkKeysOf(id, found);
  });
  const condition = await decrypt({ input: archive, passphrase, kind: 'backup' }, unpacker, source);
  await unpacker.endFile();
  const { summary, log, blobs, whole } = unpacker;
  if (summary === null && condition !== 'salvaged') throw new BackupError(INVALID_CONTENTS);
  const saved = await (reading ?? readKeys(null));
  const snapshot = log && new LogSnapshot(RECORDS_FILE, log);
  const assessment = snapshot?.assess(blobs, saved) ?? NOTHING_STORED;
  const hasLostRecords = assessment.hasLostRecords || whole.has(LOSS_FILE);
  const known = new Set(assessment.pods.map(({ pod }) => pod));
  const unrecorded = (hasLostRecords || !whole.has(RECORDS_FILE) ? blobs.listPods() : [])
    .filter((pod) => !known.has(pod) && saved?.tombstones.has(pod) !== true)
    .map((pod): ArchivedPod => ({ pod, name: null, keyIds: [], state: 'no-record' }));
  const opened: Opened = {
    ...assessment,
    pods: [...assessment.pods, ...unrecorded],
    hasLostRecords,
    summary,
    condition,
    lostFiles: unpacker.listLost(),
    isSalvage:
      source.salvage === true && (hasLostRecords || [condition, saved?.condition].includes('salvaged')),
    hasNodeKey: whole.has(KEY_FILE),
    saved,
  };
  return { opened, snapshot, damagedPaths: blobs.damagedPaths };
}

/** Throws BackupError if a restore without a key file would lose pods, because no other host can supply their keys. */
function checkKeysNeeded({ pods, hosts }: Assessment): void {
  const count = pods.filter(({ state }) => state === 'no-key').length;
  if (count > 0 && hosts <= 1)
    throw new BackupError(
      `nothing was restored: the key file is needed for ${counted(count, 'encrypted pod')}, and the node knows no other pod host. Give it with --pod-keys FILE, or add --salvage to restore without it`,
    );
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
    await files.begin();
    await files.add(saved.key);
    await files.end(`${KEYS_FOLDER}/${keyFileName(saved.pod, keyId)}`);
    onKey(i + 1, needed.length);
  }
}

function createEmptyLog(folder: string): LogSnapshot {
  const path = join(folder, RECORDS_FILE);
  const bytes = Buffer.from(`${LOG_HEADER}${STORED_FORMAT}\n`);
  writeDurably(path, bytes, 0o600);
  return new LogSnapshot(path, bytes);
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
class FileWriter implements FileSink {
  private readonly root: string;
  private readonly folders = new Set<string>();
  private file: FileHandle | undefined;

  constructor(root: string) {
    this.root = root;
  }

  async begin(): Promise<void> {
    this.file = await open(join(this.root, DRAFT), 'wx', 0o600);
  }

  add(piece: Buffer): Promise<void> {
    return this.file!.writeFile(piece);
  }

  async end(name: string | null): Promise<void> {
    await this.file!.sync();
    await this.file!.close();
    if (name === null) return rmSync(join(this.root, DRAFT));
    const path = join(this.root, name);
    makeFolderDurably(dirname(path), 0o700);
    this.folders.add(dirname(path));
    renameSync(join(this.root, DRAFT), path);
  }

  finish(): void {
    for (const folder of this.folders) syncFolder(folder);
  }

  async abandon(): Promise<void> {
    await this.file?.close().catch(() => undefined);
  }
}
