/** Bytes that may not fit in memory. A transfer may read any range of them, and more than once. */
export interface ByteSource {
  readonly size: number;
  /** Returns the bytes from `start` up to, but not including, `end`. */
  read(start: number, end: number): Promise<Uint8Array>;
}

const PIECE_BYTES = 1024 * 1024;

export function sourceOf(contents: Uint8Array | Blob | ByteSource): ByteSource {
  if (contents instanceof Uint8Array)
    return { size: contents.length, read: (start, end) => Promise.resolve(contents.subarray(start, end)) };
  if ('read' in contents) return contents;
  return {
    size: contents.size,
    read: async (start, end) => new Uint8Array(await contents.slice(start, end).arrayBuffer()),
  };
}

export async function* piecesOf(source: ByteSource): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < source.size; at += PIECE_BYTES)
    yield await source.read(at, Math.min(source.size, at + PIECE_BYTES));
}

export async function collect(pieces: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const all: Uint8Array[] = [];
  for await (const piece of pieces) all.push(piece);
  return Buffer.concat(all);
}

/** Passes the pieces on, and reports how many bytes have passed. */
export async function* withProgress<Phase>(
  pieces: AsyncIterable<Uint8Array>,
  phase: Phase,
  totalBytes: number,
  onProgress?: (progress: { phase: Phase; bytes: number; totalBytes: number }) => void,
): AsyncGenerator<Uint8Array> {
  let bytes = 0;
  for await (const piece of pieces) {
    onProgress?.({ phase, bytes: (bytes += piece.length), totalBytes });
    yield piece;
  }
}
