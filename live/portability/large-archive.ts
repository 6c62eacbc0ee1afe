/**
 * Streams the archives of large contents. Such an archive is the canonical ZIP whose last file is empty (the frame), with
 * the contents inserted, and that file's size and CRC filled in. The offsets are those of APPNOTE.TXT, section 4.3.
 */
import { createHash } from 'node:crypto';
import { ZipPassThrough } from 'fflate';
import { piecesOf, sourceOf, withProgress, type ByteSource } from '../base/byte-source.ts';
import type { Identity, LiveIds } from '../base/identity.ts';
import type { TransferOptions } from '../client/pod-responses.ts';
import {
  listsLargeContents,
  MANIFEST,
  OWN_BYTES,
  readArchive,
  SIGNATURE,
  writeArchive,
  type LargeContents,
  type PodArchive,
} from './archive.ts';
import { ArchiveError } from './archive-error.ts';
import { MAX_ARCHIVE_BYTES } from './limits.ts';
import { packFiles, STRAY_BYTES, tooLarge, WHOLE_ARCHIVE, type Files } from './packing.ts';

const FILE = `tree/${OWN_BYTES}`;
/** The sizes of a local file header, a central directory header and the directory's end, without file names. */
const LOCAL_BYTES = 30;
const CENTRAL_BYTES = 46;
const END_BYTES = 22;

export async function hashPieces(
  pieces: AsyncIterable<Uint8Array>,
  onPiece?: (piece: Uint8Array) => void,
): Promise<string> {
  const hash = createHash('sha256');
  for await (const piece of pieces) {
    hash.update(piece);
    onPiece?.(piece);
  }
  return hash.digest('hex');
}

export async function measureLarge(
  source: ByteSource,
  { onProgress }: TransferOptions,
): Promise<LargeContents> {
  const entry = Object.assign(new ZipPassThrough(FILE), { ondata: () => undefined });
  const pieces = withProgress(piecesOf(source), 'hashing', source.size, onProgress);
  const sha256 = await hashPieces(pieces, (piece) => entry.push(piece));
  entry.push(Buffer.of(), true);
  return { kind: 'large', source, sha256, crc32: entry.crc >>> 0 };
}

/** Returns the bytes of any archive, piece by piece. Throws ArchiveError. */
export async function packArchive(
  archive: PodArchive,
  owner: Identity,
  ids: LiveIds,
): Promise<AsyncIterable<Uint8Array>> {
  const packed = await writeArchive(archive, owner, ids);
  return archive.contents.kind === 'large' ? fill(packed, archive.contents) : piecesOf(sourceOf(packed));
}

/** Reads and fully verifies any archive. `packed` is the archive, or the frame of a large one. Throws ArchiveError. */
export async function openArchive(
  whole: ByteSource,
  ids: LiveIds,
  options: TransferOptions = {},
): Promise<{ archive: PodArchive; packed: Uint8Array }> {
  const manifest = await readEntry(whole, 0, MANIFEST);
  if (!listsLargeContents(manifest)) {
    if (whole.size > MAX_ARCHIVE_BYTES) throw tooLarge(whole.size);
    const packed = await whole.read(0, whole.size);
    return { archive: await readArchive(packed, ids), packed };
  }
  const signature = await readEntry(whole, LOCAL_BYTES + MANIFEST.length + manifest.length, SIGNATURE);
  const packed = frameOf(
    new Map([
      [MANIFEST, manifest],
      [SIGNATURE, signature],
    ]),
  );
  const start = splitAt(packed);
  const size = Math.max(0, whole.size - packed.length);
  const large = await measureLarge(
    { size, read: (from, to) => whole.read(start + from, start + to) },
    options,
  );
  const archive = await readArchive(packed, ids, large);
  const found = Buffer.concat([await whole.read(0, start), await whole.read(start + size, whole.size)]);
  if (!found.equals(completeFrame(packed, large))) throw new ArchiveError(WHOLE_ARCHIVE, STRAY_BYTES);
  return { archive, packed };
}

/** Rebuilds an archive from its manifest, its signature and its contents. Returns null if they do not match. */
export async function restoreLarge(own: Files, source: ByteSource, ids: LiveIds, options: TransferOptions) {
  const frame = frameOf(own);
  const large = await measureLarge(source, options);
  try {
    await readArchive(frame, ids, large);
    return fill(frame, large);
  } catch (error) {
    if (!(error instanceof ArchiveError)) throw error;
    return null;
  }
}

function frameOf(own: Files): Uint8Array {
  return packFiles(new Map([MANIFEST, SIGNATURE, FILE].map((name) => [name, own.get(name) ?? Buffer.of()])));
}

/** Returns the file whose header is at this offset, or no bytes if there is none. */
async function readEntry(whole: ByteSource, at: number, name: string): Promise<Uint8Array> {
  const start = at + LOCAL_BYTES + name.length;
  const header = Buffer.from(await whole.read(at, start));
  if (header.toString('latin1', LOCAL_BYTES) !== name) return Buffer.of();
  return whole.read(start, start + Math.min(header.readUInt32LE(18), MAX_ARCHIVE_BYTES));
}

/** Returns the offset of a frame's central directory, which is where the contents belong. */
function splitAt(frame: Uint8Array): number {
  return Buffer.from(frame.subarray(-END_BYTES)).readUInt32LE(16);
}

function completeFrame(frame: Uint8Array, { source: { size }, crc32 }: LargeContents): Buffer {
  const bytes = Buffer.from(frame);
  const start = splitAt(frame);
  const end = frame.length - END_BYTES;
  for (const at of [start - FILE.length - LOCAL_BYTES + 14, end - FILE.length - CENTRAL_BYTES + 16])
    for (const [i, value] of [crc32, size, size].entries()) bytes.writeUInt32LE(value >>> 0, at + 4 * i);
  bytes.writeUInt32LE((start + size) >>> 0, end + 16);
  return bytes;
}

async function* fill(frame: Uint8Array, large: LargeContents): AsyncGenerator<Uint8Array> {
  const bytes = completeFrame(frame, large);
  const start = splitAt(frame);
  yield bytes.subarray(0, start);
  yield* piecesOf(large.source);
  yield bytes.subarray(start);
}
