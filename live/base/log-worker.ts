/** The thread that writes logs to files and terminals. It receives each line at once, even while the event loop is busy. */
import { writeSync } from 'node:fs';
import { parentPort } from 'node:worker_threads';

export interface LogLine {
  readonly file: number;
  readonly text: string;
  /** One shared counter: the bytes that have been sent for this file, and not yet written. */
  readonly waitingBytes: Int32Array;
  /** One shared flag: 1 if the latest write to this file has failed. */
  readonly hasFailed: Int32Array;
}

const RETRY_MS = 20;

/** By file. After an error, such as a full disk, the bytes wait for the attempt that the next line starts. */
const unwritten = new Map<number, Buffer[]>();

parentPort!.on('message', ({ file, text, waitingBytes, hasFailed }: LogLine) => {
  const lines = unwritten.get(file) ?? [];
  unwritten.set(file, lines);
  if (text !== '') lines.push(Buffer.from(text));
  try {
    while (lines.length > 0) {
      const count = writeOrWait(file, lines[0]!);
      Atomics.store(hasFailed, 0, 0);
      Atomics.sub(waitingBytes, 0, count);
      if (count < lines[0]!.length) lines[0] = lines[0]!.subarray(count);
      else lines.shift();
    }
  } catch {
    Atomics.store(hasFailed, 0, 1);
  }
});

/** Returns the number of bytes written. A terminal that is in non-blocking mode may take none. */
function writeOrWait(file: number, bytes: Buffer): number {
  try {
    return writeSync(file, bytes);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') throw error;
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, RETRY_MS);
    return 0;
  }
}
