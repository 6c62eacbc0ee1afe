/**
 * Packs files as an uncompressed ZIP, which any desktop opens and which cannot be a zip bomb. The encoding is
 * canonical: the reader repacks the files and requires the same bytes. That rejects comments, changed dates, duplicate
 * entries and stray bytes without checking for each.
 */
import { unzipSync, zipSync, type ZipAttributes, type Zippable } from 'fflate';
import { ArchiveError } from './archive-error.ts';
import { MAX_ARCHIVE_BYTES, MAX_RESOURCES } from './limits.ts';
import { EARLIER_ZIP_ATTRIBUTES } from '../../migrations/nodes/contents.ts';

export type Files = ReadonlyMap<string, Uint8Array>;

/** The error location for the archive as a whole. */
export const WHOLE_ARCHIVE = 'archive';
export const STRAY_BYTES = 'has bytes that do not belong to its files, or were changed';
/** The resources, plus the manifest and its signature. */
const MAX_FILES = MAX_RESOURCES + 2;
/** ZIP stores local time, so a local date gives the same bytes in every time zone. */
const EPOCH = new Date(1980, 0, 1, 12);
/** A relative path without backslashes or control characters, so that unpacking stays inside the target folder. */
const FILE_NAME = /^[^/\\\u0000-\u001f\u007f]+(\/[^/\\\u0000-\u001f\u007f]+)*$/;

/** Marks an entry as made on Unix. `unzip` converts other entries' names from an MS-DOS code page, despite the UTF-8 flag. */
export const UNIX_FILE = { os: 3, attrs: 0o100644 << 16 };

/** Only entries with non-ASCII names get the `mark`, so that other archives and stored trees keep their hashes. */
export function packFiles(files: Files, mark: ZipAttributes = UNIX_FILE): Uint8Array {
  const zippable: Zippable = {};
  for (const [name, bytes] of files)
    zippable[name] = [bytes, { level: 0, mtime: EPOCH, ...(/\P{ASCII}/u.test(name) && mark) }];
  const packed = zipSync(zippable);
  if (packed.length > MAX_ARCHIVE_BYTES) throw tooLarge(packed.length);
  return packed;
}

/** Returns the files in archive order. Throws ArchiveError. */
export function unpackFiles(packed: Uint8Array): Files {
  if (packed.length > MAX_ARCHIVE_BYTES) throw tooLarge(packed.length);
  const names: string[] = [];
  let bytes = 0;
  const filter = ({ name, size, originalSize, compression }: FileEntry): boolean => {
    checkName(name);
    if (names.includes(name)) throw new ArchiveError(name, 'appears twice');
    if (names.push(name) > MAX_FILES)
      throw new ArchiveError(WHOLE_ARCHIVE, `has more than ${MAX_FILES} files`);
    if (compression !== 0) throw new ArchiveError(name, 'is compressed, which a pod archive does not allow');
    bytes += Math.max(size, originalSize);
    if (bytes > packed.length) throw new ArchiveError(name, 'declares a size larger than the archive');
    return true;
  };
  let found: Record<string, Uint8Array>;
  try {
    found = unzipSync(packed, { filter });
  } catch (error) {
    throw error instanceof ArchiveError
      ? error
      : new ArchiveError(WHOLE_ARCHIVE, `is not a ZIP file: ${(error as Error).message}`);
  }
  const files = new Map(names.map((name) => [name, found[name]!]));
  const isCanonical = [UNIX_FILE, EARLIER_ZIP_ATTRIBUTES].some((mark) =>
    Buffer.from(packFiles(files, mark)).equals(packed),
  );
  if (!isCanonical) throw new ArchiveError(WHOLE_ARCHIVE, STRAY_BYTES);
  return files;
}

interface FileEntry {
  readonly name: string;
  readonly size: number;
  readonly originalSize: number;
  readonly compression: number;
}

function checkName(name: string): void {
  const climbs = name.split('/').some((segment) => segment === '.' || segment === '..');
  if (name.length > 1_024 || climbs || !FILE_NAME.test(name))
    throw new ArchiveError(JSON.stringify(name.slice(0, 40)), 'is not a valid file name in a pod archive');
}

export function tooLarge(bytes: number): ArchiveError {
  return new ArchiveError(WHOLE_ARCHIVE, `has ${bytes} bytes; the limit is ${MAX_ARCHIVE_BYTES}`);
}
