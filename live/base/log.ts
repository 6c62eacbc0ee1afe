/**
 * JSON-lines logs that never block the event loop, and never crash the process if they cannot be written. A line does not
 * wait for the event loop either, so a process that hangs or is killed has logged what it did last.
 */
import { fstatSync, openSync } from 'node:fs';
import { Worker } from 'node:worker_threads';
import pino, { type Logger } from 'pino';
import type { LogLine } from './log-worker.ts';
import { findProgram } from './programs.ts';

/** Lines wait in memory up to this size while the reader or the disk does not take them. Further lines are dropped. */
const MAX_WAITING_BYTES = 1 << 20;
/** The longest wait for ordinary lines in `flushLog`. */
const FLUSH_MS = 1_000;
const POLL_MS = 20;
const STDOUT = 1;
/** JSON escapes the quotes in strings, so only `logOrder` can put this into a line. */
const ORDER_FIELD = '"order":true';

/** Writes lines in order, without blocking. */
interface Output {
  write(line: string): void;
  /** Writes the waiting bytes again, if their last write has failed. */
  retry(): void;
  countWaitingBytes(): number;
  hasFailed(): boolean;
}

let logThread: Worker | undefined;
let droppedLines = 0;

/** Returns the number of lines that the logs of this process have dropped. */
export function countDroppedLines(): number {
  return droppedLines;
}

export function openLog(path: string, base?: Readonly<Record<string, unknown>>): Logger {
  return pino(base === undefined ? {} : { base }, new LineBuffer(outputOf(openSync(path, 'a'))));
}

/** Opens a log on stdout, with level names and ISO times so that people can read it too. */
export function openStdoutLog(): Logger {
  const formatters = { level: (level: string) => ({ level }) };
  const options = { base: null, timestamp: pino.stdTimeFunctions.isoTime, formatters };
  return pino(options, new LineBuffer(isStdoutAsynchronous() ? STDOUT_PIPE : outputOf(STDOUT)));
}

/** Logs an operator's order. Neither the log level nor a full buffer drops this line. */
export function logOrder(log: Logger, fields: Readonly<Record<string, unknown>>, message: string): void {
  log.child({ order: true }, { level: 'warn' }).warn(fields, message);
}

/** Call this before the process exits. It waits briefly for ordinary lines, and for orders until the reader takes them. */
export function flushLog(log: Logger): Promise<void> {
  return new Promise((resolve) => log.flush(() => resolve()));
}

/** A pino destination that limits the memory for waiting lines. */
class LineBuffer {
  private readonly output: Output;
  private acceptedBytes = 0;
  /** The value of `acceptedBytes` after the latest order. */
  private orderEndBytes = 0;

  constructor(output: Output) {
    this.output = output;
  }

  write(line: string): void {
    const bytes = Buffer.byteLength(line);
    const isOrder = line.includes(ORDER_FIELD);
    if (!isOrder && this.output.countWaitingBytes() + bytes > MAX_WAITING_BYTES) {
      droppedLines++;
      this.output.retry();
      return;
    }
    this.acceptedBytes += bytes;
    if (isOrder) this.orderEndBytes = this.acceptedBytes;
    this.output.write(line);
  }

  flush(done: () => void): void {
    const { output } = this;
    const endMs = performance.now() + FLUSH_MS;
    const check = (): void => {
      const waitingBytes = output.countWaitingBytes();
      const isOrderWaiting = this.acceptedBytes - waitingBytes < this.orderEndBytes;
      const isWorthWaiting = performance.now() < endMs || isOrderWaiting;
      if (waitingBytes > 0 && !output.hasFailed() && isWorthWaiting) setTimeout(check, POLL_MS);
      else done();
    };
    output.retry();
    check();
  }
}

/** Node writes to a pipe at once if it has room, and otherwise queues the bytes. */
const STDOUT_PIPE: Output = {
  write: (line) => void process.stdout.write(Buffer.from(line)),
  retry: () => undefined,
  countWaitingBytes: () => process.stdout.writableLength,
  hasFailed: () => process.stdout.errored !== null,
};

/** Writes in the log thread, which all logs of the process share. The process cannot exit while a write is blocked. */
function outputOf(file: number): Output {
  // The thread runs the build, which needs none of the loaders that this process may have been started with.
  const thread = (logThread ??= new Worker(findProgram('base/log-worker'), { name: 'log', execArgv: [] }));
  thread.unref();
  const waitingBytes = new Int32Array(new SharedArrayBuffer(4));
  const hasFailed = new Int32Array(new SharedArrayBuffer(4));
  const write = (text: string): void => {
    Atomics.add(waitingBytes, 0, Buffer.byteLength(text));
    thread.postMessage({ file, text, waitingBytes, hasFailed } satisfies LogLine);
  };
  return {
    write,
    retry: () => {
      if (Atomics.exchange(hasFailed, 0, 0) === 1) write('');
    },
    countWaitingBytes: () => Atomics.load(waitingBytes, 0),
    hasFailed: () => Atomics.load(hasFailed, 0) === 1,
  };
}

/** `process.stdout` blocks on terminals and files, and on Windows also on pipes. */
function isStdoutAsynchronous(): boolean {
  if (process.platform === 'win32') return false;
  const stats = fstatSync(STDOUT);
  return stats.isFIFO() || stats.isSocket();
}
