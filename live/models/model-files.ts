/** The validated files of one model version. They can be packed for upload, or laid out for the runtime. */
import { createHash, randomUUID } from 'node:crypto';
import { existsSync, realpathSync, statSync } from 'node:fs';
import { open, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { encodeHeader, TOKENIZER_FILE, unpackModel, type ModelLocation } from './archive.ts';
import { ModelError } from './file-names.ts';
import type { GraphOutline } from './onnx-scan.ts';

export interface PackedFile {
  /** The path inside the version. */
  readonly name: string;
  readonly size: number;
  /** The real path of the file on disk, or the bytes of a generated file. */
  readonly content: string | Uint8Array;
}

export interface ModelFiles {
  /** The folder that the names are relative to. */
  readonly folder: string;
  readonly graph: string;
  readonly outline: GraphOutline;
  readonly files: readonly PackedFile[];
  /** From the model card or the hub's metadata. */
  readonly licence?: string;
  /** The hub repository and the commit that the files come from. */
  readonly origin?: { readonly repository: string; readonly commit: string };
}

/** The bytes of a version, which can be read more than once. */
export interface PackedModel {
  readonly sizeBytes: number;
  /** Yields chunks of `chunkBytes`; only the last is shorter. All chunks share one buffer. */
  chunks(chunkBytes: number): AsyncGenerator<Uint8Array>;
}

const COPY_BYTES = 4 * 1024 * 1024;

/** Packs a version deterministically. A single ONNX file stays unwrapped, so that its hash is that of the file. */
export function packModel({ graph, files }: Pick<ModelFiles, 'graph' | 'files'>): PackedModel {
  const parts = files.toSorted((left, right) => (left.name < right.name ? -1 : 1));
  if (parts.length > 1) {
    const header = encodeHeader({ graph, files: parts });
    parts.unshift({ name: '', size: header.length, content: header });
  }
  return {
    sizeBytes: parts.reduce((sum, { size }) => sum + size, 0),
    chunks: (chunkBytes) => readChunks(parts, chunkBytes),
  };
}

async function* readChunks(parts: readonly PackedFile[], chunkBytes: number): AsyncGenerator<Uint8Array> {
  const chunk = Buffer.alloc(chunkBytes);
  let filled = 0;
  for (const { name, size, content } of parts) {
    const source = typeof content === 'string' ? await open(content, 'r') : content;
    try {
      for (let at = 0; at < size;) {
        let count = Math.min(size - at, chunkBytes - filled);
        if (source instanceof Uint8Array) chunk.set(source.subarray(at, at + count), filled);
        else count = (await source.read(chunk, filled, count, at)).bytesRead;
        if (count === 0) throw new ModelError(`${name} changed while it was being read; try again`);
        at += count;
        filled = (filled + count) % chunkBytes;
        if (filled === 0) yield chunk;
      }
    } finally {
      if (!(source instanceof Uint8Array)) await source.close();
    }
  }
  if (filled > 0) yield chunk.subarray(0, filled);
}

/**
 * Returns a location that the runtime can load. Plain files are used where they are. The runtime refuses links, so a model with links or
 * generated files is copied to a subfolder of `copies`; later calls reuse the copy while the files are unchanged.
 */
export async function locateModel(
  model: ModelFiles,
  copies: string,
  signal?: AbortSignal,
): Promise<ModelLocation> {
  const { graph, files } = model;
  const locationIn = (folder: string): ModelLocation =>
    files.some(({ name }) => name === TOKENIZER_FILE)
      ? { path: folder, graph }
      : { path: join(folder, graph) };
  const original = realpathSync(model.folder);
  if (files.every(({ name, content }) => content === join(original, name))) return locationIn(original);
  if (files.length === 1) return { path: files[0]!.content as string };
  const folder = join(copies, fingerprintOf(model));
  if (existsSync(folder)) return locationIn(folder);
  const draft = `${folder}.${randomUUID()}`;
  await unpackModel(abortable(packModel(model).chunks(COPY_BYTES), signal), draft);
  try {
    await rename(draft, folder);
  } catch (error) {
    await rm(draft, { recursive: true, force: true });
    // Another process may have made the same copy meanwhile.
    if (!existsSync(folder)) throw error;
  }
  return locationIn(folder);
}

async function* abortable<T>(items: AsyncIterable<T>, signal: AbortSignal | undefined): AsyncGenerator<T> {
  for await (const item of items) {
    signal?.throwIfAborted();
    yield item;
  }
}

function fingerprintOf({ graph, files }: ModelFiles): string {
  const states = files.map(({ name, size, content }) =>
    typeof content === 'string' ? [name, size, content, statSync(content).mtimeMs] : [name, [...content]],
  );
  const text = JSON.stringify([graph, states]);
  return createHash('sha256').update(text).digest('hex').slice(0, 16);
}
