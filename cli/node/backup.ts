/** `watershed node backup` and `watershed node restore`. Both return the exit code. */
import { createReadStream, createWriteStream, existsSync, renameSync, rmSync, statSync } from 'node:fs';
import { dirname, isAbsolute, relative, resolve, sep } from 'node:path';
import { addAbortSignal } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { isFull, syncFolder } from '../../live/base/durable-file.ts';
import { KeyError, readIdentity } from '../../live/base/identity.ts';
import { UnknownFormat } from '../../live/devices/stored-format.ts';
import { BackupError } from '../../live/host/backup-format.ts';
import { backUp, checkRestorable, restore } from '../../live/host/backup.ts';
import { formatBytes, ProgressBar } from '../federation/models/progress.ts';
import { checkOutput, describeFileFault } from '../terminal/files.ts';
import { counted, printError, printLine } from '../terminal/lines.ts';
import { USAGE, UsageError } from '../terminal/usage.ts';
import { readPassphrase } from './passphrase.ts';

export interface BackupOptions {
  readonly passphraseFile?: string;
  readonly force?: boolean;
}

const STREAM = '-';
const FAILED = 1;
const INTERRUPTED = 130;

export function backup(folder: string, file: string, options: BackupOptions): Promise<number> {
  return reportErrors(async (abortOnSignals) => {
    readIdentity(folder);
    checkTarget(folder, file, options.force === true);
    const passphrase = await readPassphrase(options.passphraseFile, true);
    const progress = { files: 0, bytes: 0, totalBytes: 0, missing: 0 };
    const bar = new ProgressBar('backing up');
    const signal = abortOnSignals();
    async function* chunks(): AsyncGenerator<Buffer> {
      for await (const chunk of backUp(folder, passphrase, progress)) {
        bar.show(progress.bytes, Math.max(1, progress.bytes, progress.totalBytes));
        yield chunk;
      }
    }
    const partial = `${file}.${process.pid}.partial`;
    try {
      // Pipes and devices are written directly.
      if (file === STREAM) await pipeline(chunks, process.stdout, { signal, end: false });
      else if (existsSync(file) && !statSync(file).isFile())
        await pipeline(chunks, createWriteStream(file), { signal });
      else {
        await pipeline(chunks, createWriteStream(partial, { flags: 'wx', mode: 0o600, flush: true }), {
          signal,
        });
        renameSync(partial, file);
        syncFolder(dirname(file));
      }
    } finally {
      bar.clear();
      rmSync(partial, { force: true });
    }
    const say = file === STREAM ? printError : printLine;
    say(
      `Backed up ${counted(progress.files, 'file')} (${formatBytes(progress.bytes)}), including the node's key.`,
    );
    say(
      'The keys of encrypted pods are left out, so that a deleted pod cannot be read from this backup. A restored node gets the keys from the other hosts.',
    );
    if (progress.missing > 0)
      printError(`warning: the node's records refer to ${counted(progress.missing, 'missing data file')}`);
  });
}

export function restoreBackup(file: string, folder: string, options: BackupOptions): Promise<number> {
  return reportErrors(async (abortOnSignals) => {
    const found = file === STREAM ? null : statSync(file);
    if (found?.isDirectory() === true)
      throw new UsageError(`${file} is a folder; give the backup first, and then the folder to restore into`);
    checkRestorable(folder);
    const passphrase = await readPassphrase(options.passphraseFile, false);
    const input = addAbortSignal(abortOnSignals(), file === STREAM ? process.stdin : createReadStream(file));
    const bar = new ProgressBar('restoring');
    async function* chunks(): AsyncGenerator<Buffer> {
      let bytes = 0;
      for await (const chunk of input as AsyncIterable<Buffer>) {
        bytes += chunk.length;
        if (found !== null) bar.show(bytes, Math.max(bytes, found.size));
        yield chunk;
      }
    }
    const { id, createdMs } = await restore(chunks(), folder, passphrase).finally(() => {
      bar.clear();
      input.destroy();
    });
    printLine(`Restored the node ${id.slice(0, 12)} as it was at ${new Date(createdMs).toISOString()}.`);
    printLine(
      'Make sure that the original node no longer runs, and check the address in node.yaml. The node learns of later deletions before it serves any pod.',
    );
    console.log(`  watershed node start ${folder}`);
  });
}

function checkTarget(folder: string, file: string, isForced: boolean): void {
  if (file === STREAM) {
    if (process.stdout.isTTY)
      throw new UsageError('a backup is binary; give a file name, or redirect stdout');
    return;
  }
  const path = relative(resolve(folder), resolve(file));
  if (path.split(sep)[0] !== '..' && !isAbsolute(path))
    throw new UsageError(`${file} is inside the node's folder; store the backup somewhere else`);
  if (!existsSync(dirname(file))) throw new UsageError(`${dirname(file)}: no such folder; create it first`);
  checkOutput(file, isForced);
}

/** `act` calls `abortOnSignals` after the passphrase prompt, so that a signal still ends the process there. */
async function reportErrors(act: (abortOnSignals: () => AbortSignal) => Promise<void>): Promise<number> {
  const controller = new AbortController();
  const abort = (): void => controller.abort();
  try {
    await act(() => {
      process.once('SIGINT', abort).once('SIGTERM', abort);
      return controller.signal;
    });
    return 0;
  } catch (error) {
    const { name, message, syscall } = error as NodeJS.ErrnoException;
    if (name === 'AbortError') {
      printError('interrupted; the partial result was removed');
      return INTERRUPTED;
    }
    const isMisuse = error instanceof UsageError || error instanceof KeyError;
    if (
      !isMisuse &&
      !(error instanceof BackupError || error instanceof UnknownFormat) &&
      syscall === undefined
    )
      throw error;
    printError(
      isFull(error) ? 'the disk is full; free some space and retry' : (describeFileFault(error) ?? message),
    );
    return isMisuse ? USAGE : FAILED;
  } finally {
    process.off('SIGINT', abort).off('SIGTERM', abort);
  }
}
