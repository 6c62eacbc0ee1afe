/** The version of the data in a node's folder, and the checks that keep a release away from data that it cannot read. */
import { closeSync, existsSync, openSync, readFileSync, readSync } from 'node:fs';
import { join } from 'node:path';
import { VERSION } from '../../core/node/version.ts';

/** Raise this whenever the previous release cannot decode new data. Formats 1 and 2 (0.1.0) are both labelled 1. */
export const STORED_FORMAT = 6;

export const RECORDS_FILE = 'records.log';
/** Holds the usage records, which formats 1 to 3 stored in the record log. */
export const USAGE_FILE = 'usage.mdb';
/** Holds the blobs that records refer to. Each file is named by its SHA-256 hash, after its pod's id if it is a pod's chunk. */
export const CONTENTS_FOLDER = 'contents';
export const BOOT_FILE = 'boot-count.json';
/** The first line of the record log is this text and the format. */
export const LOG_HEADER = 'watershed records ';

/** The data is intact, but this release cannot read it. */
export class UnknownFormat extends Error {
  override readonly name = 'UnknownFormat';
}

/** Throws UnknownFormat if a later release has used this node's folder. It writes nothing. */
export function checkStoredFormat(folder: string): void {
  const [boots, log] = [join(folder, BOOT_FILE), join(folder, RECORDS_FILE)];
  if (existsSync(boots)) {
    const { format, version } = parseLeniently(readFileSync(boots, 'utf8'));
    if (typeof format === 'number') refuseLater(boots, format, typeof version === 'string' ? version : null);
  }
  if (existsSync(log)) checkLogHeader(log, readStart(log));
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
function parseLeniently(text: string): Record<string, unknown> {
  try {
    return (JSON.parse(text) as Record<string, unknown> | null) ?? {};
  } catch {
    return {};
  }
}

function readStart(path: string): string {
  const bytes = Buffer.alloc(64);
  const file = openSync(path, 'r');
  try {
    return bytes.toString('latin1', 0, readSync(file, bytes));
  } finally {
    closeSync(file);
  }
}
