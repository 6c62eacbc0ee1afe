import { createReadStream } from 'node:fs';
import type { FileHandle } from 'node:fs/promises';
import { ViewError } from './view.ts';

export interface Line {
  /** Starts at 1. */
  readonly number: number;
  /** In bytes. */
  readonly offset: number;
  readonly bytes: number;
  readonly text: string;
  /** False for a last line without a line feed, which means that the writer was interrupted. */
  readonly isWhole: boolean;
}

const LINE_FEED = 10;
const CHUNK_BYTES = 1 << 18;

/** Yields a file's non-empty lines. `startByte` must be the start of a line. */
export async function* readLines(file: string | FileHandle, startByte = 0): AsyncGenerator<Line> {
  let rest: Buffer[] = [];
  let offset = startByte;
  let number = 0;
  const chunks =
    typeof file === 'string'
      ? createReadStream(file, { start: startByte, highWaterMark: CHUNK_BYTES })
      : readChunks(file, startByte);
  for await (const chunk of chunks) {
    const buffer = chunk as Buffer;
    let begin = 0;
    for (let end = buffer.indexOf(LINE_FEED); end >= 0; end = buffer.indexOf(LINE_FEED, begin)) {
      const line = Buffer.concat([...rest, buffer.subarray(begin, end)]);
      rest = [];
      begin = end + 1;
      number++;
      if (line.length > 0)
        yield { number, offset, bytes: line.length, text: line.toString('utf8'), isWhole: true };
      offset += line.length + 1;
    }
    if (begin < buffer.length) rest.push(buffer.subarray(begin));
  }
  const last = Buffer.concat(rest);
  if (last.length > 0)
    yield { number: number + 1, offset, bytes: last.length, text: last.toString('utf8'), isWhole: false };
}

/** Uses positional reads, because abandoning a read stream would close the shared file handle. */
async function* readChunks(file: FileHandle, startByte: number): AsyncGenerator<Buffer> {
  for (let position = startByte; ;) {
    const { buffer, bytesRead } = await file.read(Buffer.alloc(CHUNK_BYTES), 0, CHUNK_BYTES, position);
    if (bytesRead === 0) return;
    position += bytesRead;
    yield buffer.subarray(0, bytesRead);
  }
}

/** Parses a line as a JSON object. Returns null for a truncated last line. */
export function parseLine(path: string, line: Line): Record<string, unknown> | null {
  try {
    const value: unknown = JSON.parse(line.text);
    if (typeof value === 'object' && value !== null) return value as Record<string, unknown>;
  } catch (error) {
    if (!line.isWhole) return null;
    throw new ViewError(`${path}, line ${line.number}: ${(error as Error).message}`);
  }
  throw new ViewError(`${path}, line ${line.number}: expected a JSON object`);
}
