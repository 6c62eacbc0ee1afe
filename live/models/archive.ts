/**
 * The byte stream of a model version (R7.1-2). It is either one plain ONNX file or an archive:
 *
 *     "\0WSMODEL" | size of the table (uint32, big-endian) | table of contents (JSON) | the files' bytes, in table order
 *
 * The table is `{"format": 1, "graph": NAME, "files": [{"name": NAME, "size": BYTES}]}`. It has no dates, owners or link entries, so
 * equal files give equal archives. No ONNX file starts with a zero byte, which tells the two forms apart.
 */
import { mkdir, open, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { MAX_CHUNK_BYTES, MAX_PAGE, MAX_PAGES } from '../../core/schema/model-documents.ts';
import { checkFileNames, ModelError } from './file-names.ts';
import { checkExternalData, scanGraph } from './onnx-scan.ts';

/** Where the runtime finds a model: a lone ONNX file, or a folder in the hub's layout and the graph's path inside it. */
export interface ModelLocation {
  readonly path: string;
  readonly graph?: string;
}

export interface TableOfContents {
  readonly graph: string;
  readonly files: readonly { readonly name: string; readonly size: number }[];
}

/** A model with this file has the hub's layout. A model without it is a lone graph that takes hashed n-grams. */
export const TOKENIZER_FILE = 'tokenizer.json';
export const MAX_VERSION_BYTES = MAX_CHUNK_BYTES * MAX_PAGE * MAX_PAGES;

const MAGIC = Buffer.from('\0WSMODEL');
const FORMAT = 1;
const MAX_TABLE_BYTES = 1024 * 1024;
const PLAIN_FILE = 'model.onnx';

/** Returns the bytes that precede the files in an archive. Throws a ModelError for a table that a node would reject. */
export function encodeHeader({ graph, files }: TableOfContents): Buffer {
  const listed = files.map(({ name, size }) => ({ name, size }));
  const table = Buffer.from(JSON.stringify({ format: FORMAT, graph, files: listed }));
  checkTableSize(table.length);
  parseTable(table);
  const size = Buffer.alloc(4);
  size.writeUInt32BE(table.length);
  return Buffer.concat([MAGIC, size, table]);
}

/**
 * Writes a version's files into `folder`, replacing anything that was there, and holds one chunk in memory at a time. Throws a ModelError
 * if the version is malformed or refers to a file outside itself. Errors from `chunks` pass through unchanged. After any error the folder
 * is removed.
 */
export async function unpackModel(
  chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  folder: string,
): Promise<ModelLocation> {
  await rm(folder, { recursive: true, force: true });
  await mkdir(folder, { recursive: true, mode: 0o700 });
  const stream = new ByteStream(chunks);
  try {
    const start = await stream.read(MAGIC.length);
    stream.unread(start);
    const { graph, files } = start.equals(MAGIC)
      ? await unpackArchive(stream, folder)
      : await unpackPlainFile(stream, folder);
    const sizes = new Map(files.map(({ name, size }) => [name, size]));
    checkExternalData(graph, await scanGraph(join(folder, graph), graph), (name) => sizes.get(name));
    return sizes.has(TOKENIZER_FILE) ? { path: folder, graph } : { path: join(folder, graph) };
  } catch (error) {
    await rm(folder, { recursive: true, force: true });
    throw error;
  } finally {
    await stream.close();
  }
}

async function unpackPlainFile(stream: ByteStream, folder: string): Promise<TableOfContents> {
  const size = await stream.copyTo(join(folder, PLAIN_FILE), Infinity);
  return { graph: PLAIN_FILE, files: [{ name: PLAIN_FILE, size }] };
}

async function unpackArchive(stream: ByteStream, folder: string): Promise<TableOfContents> {
  const head = await stream.read(MAGIC.length + 4);
  if (head.length < MAGIC.length + 4) throw malformed('it ends inside its header');
  const tableBytes = head.readUInt32BE(MAGIC.length);
  checkTableSize(tableBytes);
  const table = parseTable(await stream.read(tableBytes));
  for (const { name, size } of table.files) {
    const path = join(folder, name);
    await mkdir(dirname(path), { recursive: true, mode: 0o700 });
    if ((await stream.copyTo(path, size)) < size) throw malformed(`it ends inside ${name}`);
  }
  if ((await stream.read(1)).length > 0) throw malformed('it has bytes after its last file');
  return table;
}

function checkTableSize(bytes: number): void {
  if (bytes > MAX_TABLE_BYTES) throw malformed('its table of contents is larger than 1 MiB');
}

function parseTable(bytes: Buffer): TableOfContents {
  let table: { format?: unknown; graph?: unknown; files?: unknown } | null;
  try {
    table = JSON.parse(bytes.toString()) as typeof table;
  } catch {
    throw malformed('its table of contents is not JSON');
  }
  const { format, graph, files } = table ?? {};
  if (typeof format === 'number' && format > FORMAT)
    throw new ModelError(`the model archive has format ${format}; upgrade Watershed on this node`);
  if (format !== FORMAT || typeof graph !== 'string' || !Array.isArray(files))
    throw malformed('its table of contents lacks format, graph or files');
  if (!files.every(isPlainFile)) throw malformed('an entry is not a plain file with a name and a size');
  checkFileNames(files.map(({ name }) => name));
  // The runtime chooses its parser by the extension, and the scan for external data understands only ONNX.
  if (!/\.onnx$/i.test(graph) || !files.some(({ name }) => name === graph))
    throw malformed('its graph is not one of its .onnx files');
  if (files.reduce((sum, { size }) => sum + size, 0) > MAX_VERSION_BYTES)
    throw new ModelError('the model is larger than the limit of 256 GiB');
  return { graph, files };
}

function isPlainFile(entry: unknown): entry is TableOfContents['files'][number] {
  if (typeof entry !== 'object' || entry === null) return false;
  const { name, size, ...others } = entry as Record<string, unknown>;
  const isSize = typeof size === 'number' && Number.isSafeInteger(size) && size >= 0;
  return typeof name === 'string' && isSize && Object.keys(others).length === 0;
}

function malformed(reason: string): ModelError {
  return new ModelError(`the model archive is malformed: ${reason}`);
}

/** Reads a sequence of chunks as one stream. The source may reuse a chunk's buffer once the next chunk is requested. */
class ByteStream {
  private readonly chunks: AsyncIterator<Uint8Array> | Iterator<Uint8Array>;
  private readonly pending: Uint8Array[] = [];

  constructor(chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>) {
    this.chunks = Symbol.asyncIterator in chunks ? chunks[Symbol.asyncIterator]() : chunks[Symbol.iterator]();
  }

  /** Returns the next `count` bytes, or fewer at the end of the stream. */
  async read(count: number): Promise<Buffer> {
    const bytes = Buffer.alloc(count);
    let filled = 0;
    for await (const piece of this.take(count)) {
      bytes.set(piece, filled);
      filled += piece.length;
    }
    return bytes.subarray(0, filled);
  }

  unread(bytes: Uint8Array): void {
    this.pending.unshift(bytes);
  }

  /** Writes up to `count` bytes to a new file, and returns how many there were. The flag `wx` never follows a link. */
  async copyTo(path: string, count: number): Promise<number> {
    const file = await open(path, 'wx', 0o600);
    try {
      let written = 0;
      for await (const piece of this.take(count)) {
        await file.writeFile(piece);
        written += piece.length;
      }
      return written;
    } finally {
      await file.close();
    }
  }

  async close(): Promise<void> {
    await this.chunks.return?.();
  }

  private async *take(count: number): AsyncGenerator<Uint8Array> {
    for (let left = count; left > 0;) {
      let piece = this.pending.shift();
      if (piece === undefined) {
        const next = await this.chunks.next();
        if (next.done === true) return;
        piece = next.value;
      }
      if (piece.length > left) this.unread(piece.subarray(left));
      yield piece.subarray(0, Math.min(left, piece.length));
      left -= piece.length;
    }
  }
}
