import type { RunFiles } from './run-files.ts';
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

const decoder = new TextDecoder();

/** Yields a file's non-empty lines. `startByte` must be the start of a line. */
export async function* readLines(files: RunFiles, name: string, startByte = 0): AsyncGenerator<Line> {
  let rest: Uint8Array[] = [];
  let offset = startByte;
  let number = 0;
  for await (const chunk of readChunks(files, name, startByte)) {
    let begin = 0;
    for (let end = chunk.indexOf(LINE_FEED); end >= 0; end = chunk.indexOf(LINE_FEED, begin)) {
      const line = concat([...rest, chunk.subarray(begin, end)]);
      rest = [];
      begin = end + 1;
      number++;
      if (line.length > 0)
        yield { number, offset, bytes: line.length, text: decoder.decode(line), isWhole: true };
      offset += line.length + 1;
    }
    if (begin < chunk.length) rest.push(chunk.subarray(begin));
  }
  const last = concat(rest);
  if (last.length > 0)
    yield { number: number + 1, offset, bytes: last.length, text: decoder.decode(last), isWhole: false };
}

/** Reads a whole file. */
export async function readBytes(files: RunFiles, name: string): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of readChunks(files, name, 0)) chunks.push(chunk);
  return concat(chunks);
}

async function* readChunks(files: RunFiles, name: string, startByte: number): AsyncGenerator<Uint8Array> {
  for (let position = startByte; ;) {
    const chunk = await files.read(name, position, CHUNK_BYTES);
    if (chunk.length === 0) return;
    position += chunk.length;
    yield chunk;
  }
}

function concat(parts: readonly Uint8Array[]): Uint8Array {
  if (parts.length === 1) return parts[0];
  const joined = new Uint8Array(parts.reduce((sum, { length }) => sum + length, 0));
  let offset = 0;
  for (const part of parts) {
    joined.set(part, offset);
    offset += part.length;
  }
  return joined;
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
