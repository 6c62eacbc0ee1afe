/** JSON-lines logs that never block the event loop, and never crash the process if they cannot be written. */
import { fstatSync, openSync, write } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import pino, { type Logger } from 'pino';

/** Lines wait in memory up to this size while the reader or the disk does not take them. Further lines are dropped. */
const MAX_WAITING_BYTES = 1 << 20;
/** The longest wait for ordinary lines in `flushLog`. */
const FLUSH_MS = 1_000;
const RETRY_MS = 20;
const STDOUT = 1;
/** JSON escapes the quotes in strings, so only `logOrder` can put this into a line. */
const ORDER_FIELD = '"order":true';

/** Starts a write, and reports how many bytes it took. */
type Write = (bytes: Buffer, done: (error: NodeJS.ErrnoException | null, count: number) => void) => void;

let droppedLines = 0;

/** Returns the number of lines that the logs of this process have dropped. */
export function countDroppedLines(): number {
  return droppedLines;
}

export function openLog(path: string, base?: Readonly<Record<string, unknown>>): Logger {
  return pino(base === undefined ? {} : { base }, new LineBuffer(writerOf(openSync(path, 'a'))));
}

/** Opens a log on stdout, with level names and ISO times so that people can read it too. */
export function openStdoutLog(): Logger {
  const formatters = { level: (level: string) => ({ level }) };
  const options = { base: null, timestamp: pino.stdTimeFunctions.isoTime, formatters };
  return pino(options, new LineBuffer(isStdoutAsynchronous() ? writeToStdout : writerOf(STDOUT)));
}

/** Logs an operator's order. Neither the log level nor a full buffer drops this line. */
export function logOrder(log: Logger, fields: Readonly<Record<string, unknown>>, message: string): void {
  log.child({ order: true }, { level: 'warn' }).warn(fields, message);
}

/** Call this before the process exits. It waits briefly for ordinary lines, and for orders until the reader takes them. */
export function flushLog(log: Logger): Promise<void> {
  return new Promise((resolve) => log.flush(() => resolve()));
}

/** A pino destination with one write in progress at a time. */
class LineBuffer {
  private readonly startWrite: Write;
  /** The bytes that have not been written yet, starting with those of the write in progress. */
  private readonly waiting: Buffer[] = [];
  private acceptedBytes = 0;
  private writtenBytes = 0;
  /** The value of `acceptedBytes` after the latest order. */
  private orderEndBytes = 0;
  private isWriting = false;

  constructor(startWrite: Write) {
    this.startWrite = startWrite;
  }

  write(line: string): void {
    const bytes = Buffer.from(line);
    const isOrder = line.includes(ORDER_FIELD);
    if (isOrder || this.acceptedBytes - this.writtenBytes + bytes.length <= MAX_WAITING_BYTES) {
      this.waiting.push(bytes);
      this.acceptedBytes += bytes.length;
      if (isOrder) this.orderEndBytes = this.acceptedBytes;
    } else droppedLines++;
    void this.writeWaiting();
  }

  flush(done: () => void): void {
    const endMs = performance.now() + FLUSH_MS;
    const check = (): void => {
      const isWorthWaiting = performance.now() < endMs || this.writtenBytes < this.orderEndBytes;
      if (this.isWriting && isWorthWaiting) setTimeout(check, RETRY_MS);
      else done();
    };
    void this.writeWaiting();
    check();
  }

  /** After an error, such as a full disk, the bytes wait for the attempt that the next line starts. */
  private async writeWaiting(): Promise<void> {
    if (this.isWriting) return;
    this.isWriting = true;
    while (this.waiting.length > 0) {
      if (this.waiting.length > 1) this.waiting.push(Buffer.concat(this.waiting.splice(0)));
      const bytes = this.waiting[0]!;
      const result = await new Promise<number | NodeJS.ErrnoException>((resolve) =>
        this.startWrite(bytes, (error, count) => resolve(error ?? count)),
      );
      if (typeof result === 'number') {
        this.writtenBytes += result;
        if (result < bytes.length) this.waiting[0] = bytes.subarray(result);
        else this.waiting.shift();
      } else if (result.code === 'EAGAIN') await sleep(RETRY_MS, undefined, { ref: false });
      else break;
    }
    this.isWriting = false;
  }
}

/** Writes in Node's thread pool. The process cannot exit while such a write is blocked. */
function writerOf(file: number): Write {
  return (bytes, done) => write(file, bytes, done);
}

const writeToStdout: Write = (bytes, done) =>
  void process.stdout.write(bytes, (error) => done(error ?? null, bytes.length));

/** `process.stdout` blocks on terminals and files, and on Windows also on pipes. */
function isStdoutAsynchronous(): boolean {
  if (process.platform === 'win32') return false;
  const stats = fstatSync(STDOUT);
  return stats.isFIFO() || stats.isSocket();
}
