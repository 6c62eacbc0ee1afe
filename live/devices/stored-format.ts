/** The version of the data in a node's folder, and the checks that keep a release away from data that it cannot read. */
import { closeSync, existsSync, openSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { VERSION } from '../../core/node/version.ts';
import { readAt, readIfThere } from './damaged-reads.ts';
import { hasMarksAndSpares } from '../../migrations/nodes/folders.ts';

/** Raise this whenever the previous release cannot decode new data. */
export const STORED_FORMAT = 8;

export const RECORDS_FILE = 'records.log';
/** Holds the usage records. */
export const USAGE_FILE = 'usage.mdb';
/** Holds the blobs that records refer to. Each file is named by its SHA-256 hash, after its pod's id if it is a pod's chunk. */
export const CONTENTS_FOLDER = 'contents';
export const BOOT_FILE = 'boot-count.json';
/** The high-water marks of the record log and of the usage database. */
export const LENGTH_FILE = 'records.length';
export const USAGE_MARK_FILE = 'usage.commits';
export const SPARE_FOLDER = 'spare';
/** A folder that exists at the root of a mounted disk. */
export const MOUNT_ENTRY = 'lost+found';
/** The first line of the record log is this text and the format. */
export const LOG_HEADER = 'watershed records ';

/** The data is intact, but this release cannot read it. */
export class UnknownFormat extends Error {
  override readonly name = 'UnknownFormat';
}

/** Throws UnknownFormat if a later release has used this node's folder. It writes nothing. */
export function checkStoredFormat(folder: string): void {
  const boots = join(folder, BOOT_FILE);
  const log = join(folder, RECORDS_FILE);
  if (existsSync(boots)) {
    const { format, version } = readLeniently(boots);
    if (typeof format === 'number') refuseLater(boots, format, typeof version === 'string' ? version : null);
  }
  if (existsSync(log)) checkLogHeader(log, readStart(log));
}

/** Returns true if the folder was last used by a release that maintains neither marks nor spares. */
export function hasStaleSpares(folder: string): boolean {
  const { format } = readLeniently(join(folder, BOOT_FILE));
  return typeof format === 'number' && !hasMarksAndSpares(format);
}

/** Returns the hashes of the chunk files in a node's folder, by pod. */
export function listChunkFiles(folder: string): Map<string, Set<string>> {
  const path = join(folder, CONTENTS_FOLDER);
  const found = new Map<string, Set<string>>();
  for (const name of existsSync(path) ? readdirSync(path) : []) {
    const [, pod, hash] = /^([0-9a-f]{64})-([0-9a-f]{64})$/.exec(name) ?? [];
    if (pod !== undefined) found.set(pod, (found.get(pod) ?? new Set<string>()).add(hash!));
  }
  return found;
}

/** Throws UnknownFormat if the log that starts with this text has a later format. */
export function checkLogHeader(path: string, start: string): void {
  if (start.startsWith(LOG_HEADER)) refuseLater(path, parseInt(start.slice(LOG_HEADER.length), 10), null);
}

function refuseLater(path: string, format: number, writer: string | null): void {
  if (format > STORED_FORMAT)
    throw new UnknownFormat(
      `${path} has stored format ${format}, but Watershed ${VERSION} reads only formats 1 to ${STORED_FORMAT}. ` +
        `Start it with ${writer === null ? 'the later release that wrote it' : `Watershed ${writer} or later`}. Nothing was changed.`,
    );
}

/** Invalid JSON is reported by the code that counts boots. */
function readLeniently(path: string): Record<string, unknown> {
  const text = String(readIfThere(path));
  try {
    return (JSON.parse(text) as Record<string, unknown> | null) ?? {};
  } catch {
    return {};
  }
}

function readStart(path: string): string {
  const file = openSync(path, 'r');
  try {
    return readAt(file, 0, 64).toString('latin1');
  } finally {
    closeSync(file);
  }
}
