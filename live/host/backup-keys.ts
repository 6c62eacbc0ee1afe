/**
 * The key file that accompanies a node's backup archives (R6.1-10). Archives contain no pod keys, so once this one file has
 * lost a pod's keys, no archive of that pod is readable.
 *
 * Each backup merges the node's keys and tombstones into the file, and only a tombstone removes a key. A node that has lost
 * its keys therefore cannot take them out of the file. The tombstones stay in the file, so that a node that was restored from
 * an old archive cannot put a deleted key back.
 *
 * A backup that fails leaves the file unchanged or fully merged, and a file that cannot be read is never replaced. Any version
 * of the file therefore opens every archive that an earlier version opened, except for deleted pods.
 */
import { existsSync, readdirSync, realpathSync, rmSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { writeDurably } from '../base/durable-file.ts';
import { withLock } from '../base/lock.ts';
import {
  BackupError,
  decrypt,
  encrypt,
  messageOf,
  SUMMARY,
  type BackupSummary,
  type Condition,
  type ReadOptions,
} from './backup-format.ts';
import { streamFile } from './backup-input.ts';

/** After the summary, each message is one of these types, a pod's id and the entry's data. */
const KEY = 2;
const TOMBSTONE = 3;
const POD_BYTES = 32;
const KEY_ID_BYTES = 8;

export interface SavedKey {
  readonly pod: string;
  readonly keyId: number;
  /** Null if the node stored the pod without this key, and knew other hosts. Hosts with a low trust level get no keys. */
  readonly key: Buffer | null;
}

export interface PodKeys {
  /** By key id. */
  readonly keys: ReadonlyMap<number, SavedKey>;
  /** The owners' signed deletions, encoded, by pod. */
  readonly tombstones: ReadonlyMap<string, Buffer>;
}

export interface NodeKeys extends PodKeys {
  readonly summary: BackupSummary;
}

export interface KeyFile extends PodKeys {
  /** Null if a salvage has lost it. */
  readonly summary: BackupSummary | null;
  readonly condition: Condition;
}

/** Returns the default path of a node's key file: one per node, shared by all its archives in a folder. */
export function keyFileBeside(archive: string, id: string): string {
  return join(dirname(archive), `node-${id}.keys`);
}

/** Throws BackupError unless the key file belongs to the node. */
export function checkKeysOf(id: string, { summary }: KeyFile): void {
  if (summary !== null && summary.id !== id)
    throw new BackupError(
      `the key file belongs to the node ${summary.id.slice(0, 12)}, not to ${id.slice(0, 12)}; each node needs its own`,
    );
}

/** Returns the union of the keys and tombstones, without the keys of deleted pods. */
function mergeKeys(saved: KeyFile | null, current: NodeKeys): NodeKeys {
  if (saved !== null) checkKeysOf(current.summary.id, saved);
  const tombstones = new Map([...current.tombstones, ...(saved?.tombstones ?? [])]);
  const keys = new Map<number, SavedKey>();
  for (const one of [...(saved?.keys.values() ?? []), ...current.keys.values()])
    if (!tombstones.has(one.pod) && !keys.get(one.keyId)?.key) keys.set(one.keyId, one);
  return { summary: current.summary, keys, tombstones };
}

/** Merges `current` into the key file, or creates it, and returns its new contents. If it throws, the file is unchanged. */
export async function updateKeyFile(file: string, passphrase: string, current: NodeKeys): Promise<PodKeys> {
  // Replacing a symbolic link would leave the deleted keys in its target.
  const path = existsSync(file) ? realpathSync(file) : file;
  for (;;) {
    const before = versionOf(path);
    const merged = mergeKeys(before === null ? null : await readKeyFile(file, passphrase), current);
    const bytes = await buffer(encrypt(messagesOf(merged), passphrase, 'key file'));
    const isReplaced = withLock(`${path}.lock`, () => {
      // If another backup has replaced the file meanwhile, merge again.
      if (versionOf(path) !== before) return false;
      removeDrafts(path);
      writeDurably(path, bytes, 0o600);
      return true;
    });
    if (isReplaced) return merged;
  }
}

/** Identifies a file's version without reading it, which a bad sector would prevent. Returns null if it is missing. */
function versionOf(path: string): string | null {
  const stats = statSync(path, { bigint: true, throwIfNoEntry: false });
  return stats === undefined ? null : `${stats.ino} ${stats.ctimeNs} ${stats.size}`;
}

/** Removes the temporary files of killed backups, which may contain the keys of deleted pods. */
function removeDrafts(path: string): void {
  const own = basename(path);
  for (const name of readdirSync(dirname(path)))
    if (name.startsWith(own) && /^\.\d+-\d+\.new$/.test(name.slice(own.length)))
      rmSync(join(dirname(path), name), { force: true });
}

function* messagesOf({ summary, keys, tombstones }: NodeKeys): Generator<Buffer> {
  yield messageOf(SUMMARY, Buffer.from(JSON.stringify(summary)));
  for (const { pod, keyId, key } of keys.values()) {
    const id = Buffer.alloc(KEY_ID_BYTES);
    id.writeBigUInt64BE(BigInt(keyId));
    yield messageOf(KEY, Buffer.from(pod, 'hex'), id, key ?? Buffer.alloc(0));
  }
  for (const [pod, deletion] of tombstones) yield messageOf(TOMBSTONE, Buffer.from(pod, 'hex'), deletion);
}

/** Throws BackupError, which names the file, or a file system error. */
export async function readKeyFile(
  path: string,
  passphrase: string,
  options: ReadOptions = {},
): Promise<KeyFile> {
  const invalid = new BackupError('the key file decrypts, but its contents are invalid; use another copy');
  const keys = new Map<number, SavedKey>();
  const tombstones = new Map<string, Buffer>();
  let summary: BackupSummary | null = null;
  const onMessage = (message: Buffer): void => {
    const pod = message.toString('hex', 1, 1 + POD_BYTES);
    const data = message.subarray(1 + POD_BYTES);
    if (message[0] === SUMMARY) summary = JSON.parse(message.toString('utf8', 1)) as BackupSummary;
    else if (message[0] === TOMBSTONE) tombstones.set(pod, data);
    else if (message[0] === KEY && data.length >= KEY_ID_BYTES) {
      const keyId = Number(data.readBigUInt64BE());
      keys.set(keyId, { pod, keyId, key: data.length > KEY_ID_BYTES ? data.subarray(KEY_ID_BYTES) : null });
    } else throw invalid;
  };
  const input = streamFile(path);
  try {
    const condition = await decrypt({ input, passphrase, kind: 'key file' }, { onMessage }, options);
    if (summary === null && condition !== 'salvaged') throw invalid;
    return { summary, keys, tombstones, condition };
  } catch (error) {
    if (error instanceof BackupError) error.message = `${path}: ${error.message}`;
    throw error;
  } finally {
    input.destroy();
  }
}
