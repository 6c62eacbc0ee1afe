/** `watershed node backup`, `verify-backup` and `restore`. Each returns the exit code. */
import { createWriteStream, existsSync, realpathSync } from 'node:fs';
import { openSync, renameSync, rmSync, statSync } from 'node:fs';
import { basename, dirname, isAbsolute, join, relative, sep } from 'node:path';
import { addAbortSignal } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { isFull, syncFolder } from '../../live/base/durable-file.ts';
import { readIdentity } from '../../live/base/identity.ts';
import { UnknownFormat } from '../../live/devices/stored-format.ts';
import { UnstableCopy } from '../../live/devices/usage-database.ts';
import { BackupError, DamageError, readKind } from '../../live/host/backup-format.ts';
import { streamFile } from '../../live/host/backup-input.ts';
import { updateKeyFile } from '../../live/host/backup-keys.ts';
import { Backup, checkRecords } from '../../live/host/backup.ts';
import { checkRestorable, restore, verify, type Opened, type Source } from '../../live/host/restore.ts';
import { ProgressBar } from '../federation/models/progress.ts';
import { checkOutput, describeFileError } from '../terminal/files.ts';
import { printError, printLine, printNote, quoteForShell } from '../terminal/lines.ts';
import { UsageError, CommandFailed, Interrupted } from '../terminal/usage.ts';
import { checkKeyFile, chooseKeyFile, findKeyFile, STREAM } from './backup-key-file.ts';
import { reportAccess, reportAssessment, reportDamage, type Verdict } from './backup-report.ts';
import { readPassphrase } from './passphrase.ts';
import { printJson, type JsonOption } from '../terminal/json.ts';
import { counted, formatNumber, formatBytes } from '../../formats/quantity-text.ts';

export interface BackupOptions extends JsonOption {
  readonly podKeys?: string;
  readonly passphraseFile?: string;
  readonly force?: boolean;
  readonly salvage?: boolean;
  readonly voidAccess?: boolean;
}

const EXIT_CODES: Readonly<Record<Verdict, number>> = { whole: 0, incomplete: 3, dependent: 4 };
const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

export function backup(folder: string, file: string, options: BackupOptions): Promise<number> {
  return withSignals(async (abortOnSignals) => {
    await checkRecords(folder);
    const { id } = readIdentity(folder);
    // A pipe or device leaves nothing to clean up, and may block forever, so signals simply end the process.
    const isPipe = file === STREAM || (existsSync(file) && !statSync(file).isFile());
    await checkArchiveTarget(folder, file, options.force === true);
    const keyFile = chooseKeyFile(options.podKeys, isPipe ? null : file, id);
    if (locateOutside(folder, keyFile) === (file === STREAM ? null : locateOutside(folder, file)))
      throw new UsageError('the backup and the key file need different names');
    const passphrase = await readPassphrase(options.passphraseFile, true);
    const isUpdate = existsSync(keyFile);
    // Fail before the long copy if the key file cannot be updated.
    if (isUpdate) await checkKeyFile(keyFile, passphrase, id);
    const job = new Backup(folder);
    const { progress } = job;
    const bar = new ProgressBar('backing up');
    const signal = isPipe ? undefined : abortOnSignals();
    async function* chunks(): AsyncGenerator<Buffer> {
      for await (const chunk of job.stream(passphrase, signal)) {
        bar.show(progress.bytes, Math.max(1, progress.bytes, progress.totalBytes));
        yield chunk;
      }
    }
    const saveKeys = () => updateKeyFile(keyFile, passphrase, job.podKeys());
    const writing = signal
      ? writeArchive(file, chunks(), signal, saveKeys)
      : pipeArchive(file, chunks()).then(saveKeys);
    const saved = await writing.finally(() => bar.clear());

    const say = file === STREAM ? printError : printLine;
    say(
      `Backed up ${counted(job.written.size, 'file')} (${formatBytes(progress.bytes)}), including the node's key.`,
    );
    const count = [...saved.keys.values()].filter(({ key }) => key !== null).length;
    say(`${isUpdate ? 'Updated' : 'Created'} ${keyFile}, with ${counted(count, 'pod key')}.`);
    say(
      'A restore needs this key file. Use the same one for every backup, and keep only its newest version, on another machine.',
    );
    const verdict = reportAssessment(job.assess(saved), { command: 'backup', hasKeyFile: true, say });
    if (job.linkedCertificates.size > 0)
      printNote(
        `after a restore, link the user port's certificate again: ${[...job.linkedCertificates].join(', ')}`,
      );
    if (job.linkedFolders.size === 0) return EXIT_CODES[verdict];
    printError(
      `warning: links to folders are not backed up: ${[...job.linkedFolders].join(', ')}. Replace each link with its folder, or move it out of the node's folder.`,
    );
    return EXIT_CODES.incomplete;
  });
}

/** Calls `onComplete` once the archive is written, but before it gets its name, so a named archive always has its keys. */
async function writeArchive<T>(
  file: string,
  chunks: AsyncIterable<Buffer>,
  signal: AbortSignal,
  onComplete: () => Promise<T>,
): Promise<T> {
  const partial = `${file}.${process.pid}.partial`;
  try {
    // Open the file now. The stream would open it later, possibly after the clean-up of an early failure.
    const fd = openSync(partial, 'wx', 0o600);
    await pipeline(chunks, createWriteStream(partial, { fd, flush: true }), { signal });
    const result = await onComplete();
    renameSync(partial, file);
    syncFolder(dirname(file));
    return result;
  } finally {
    rmSync(partial, { force: true });
  }
}

async function pipeArchive(file: string, chunks: AsyncIterable<Buffer>): Promise<void> {
  if (file !== STREAM) return pipeline(chunks, createWriteStream(file));
  // `pipeline` does not wait for the last write to stdout, and would miss its failure.
  for await (const chunk of chunks)
    await new Promise<void>((resolve, reject) => {
      process.stdout.write(chunk, (error) => (error ? reject(error) : resolve()));
    });
}

export function verifyBackup(file: string, options: BackupOptions): Promise<number> {
  return withSignals(async (abortOnSignals) => {
    if (isFolder(file)) throw new UsageError(`${file} is a folder; give the backup file`);
    const opened = await openArchive(file, options, 'verifying', abortOnSignals, verify);
    if (!options.json)
      printLine(
        `Read the ${opened.condition === 'salvaged' ? 'intact parts of the' : 'whole'} backup of ${describe(opened)}.`,
      );
    const verdict = report(opened, 'verify-backup', options);
    const { summary, condition, hasNodeKey, hasLostRecords, lostFiles, lostBlobs } = opened;
    if (options.json)
      printJson({
        verdict,
        node: summary?.id ?? null,
        created: summary && new Date(summary.createdMs),
        condition,
        hasNodeKey,
        hasLostRecords,
        lostFiles,
        lostBlobs,
        pods: opened.pods.map(({ pod, name, state }) => ({ id: pod, ...name, state })),
      });
    return EXIT_CODES[verdict];
  });
}

export function restoreBackup(file: string, folder: string, options: BackupOptions): Promise<number> {
  return withSignals(async (abortOnSignals) => {
    if (isFolder(file))
      throw new UsageError(`${file} is a folder; give the backup first, and then the folder to restore into`);
    checkRestorable(folder);
    const bar = new ProgressBar('restoring pod keys', formatNumber);
    const voidAccess = options.voidAccess === true;
    const opened = await openArchive(file, options, 'restoring', abortOnSignals, (source) =>
      restore(source, folder, {
        voidAccess,
        onKey: (done, total) => {
          source.signal?.throwIfAborted();
          bar.show(done, total);
        },
      }),
    ).finally(() => bar.clear());
    printLine(`${opened.isSalvage ? 'Salvaged parts of' : 'Restored'} ${describe(opened)}.`);
    const verdict = report(opened, 'restore', options);
    reportAccess(opened, voidAccess || opened.isSalvage);
    printLine('Make sure that the original node no longer runs, and check the address in node.yaml.');
    console.log(`  watershed node start ${quoteForShell(folder)}`);
    return EXIT_CODES[verdict];
  });
}

async function openArchive(
  file: string,
  { podKeys, passphraseFile, salvage }: BackupOptions,
  label: string,
  abortOnSignals: () => AbortSignal,
  read: (source: Source) => Promise<Opened>,
): Promise<Opened> {
  if (podKeys !== undefined && (podKeys === STREAM || isFolder(podKeys)))
    throw new UsageError(`--pod-keys needs the key file, not ${podKeys === STREAM ? 'stdin' : 'a folder'}`);
  const size = file === STREAM ? 0 : statSync(file).size;
  const passphrase = await readPassphrase(passphraseFile, false);
  const signal = abortOnSignals();
  const input = addAbortSignal(signal, file === STREAM ? process.stdin : streamFile(file));
  const bar = new ProgressBar(label);
  async function* chunks(): AsyncGenerator<Buffer> {
    let bytes = 0;
    for await (const chunk of input as AsyncIterable<Buffer>) {
      bytes += chunk.length;
      bar.show(bytes, size === 0 ? null : Math.max(bytes, size));
      yield chunk;
    }
  }
  const readKeys = (id: string | null) => {
    bar.clear();
    return findKeyFile({ given: podKeys, archive: file, id }, passphrase, { salvage, signal });
  };
  return read({ archive: chunks(), passphrase, readKeys, salvage, signal }).finally(() => {
    bar.clear();
    input.destroy();
  });
}

function describe({ summary }: Opened): string {
  if (summary === null) return 'a node as it was at an unknown time';
  return `the node ${summary.id.slice(0, 12)} as it was at ${new Date(summary.createdMs).toISOString()}`;
}

function report(opened: Opened, command: 'verify-backup' | 'restore', { json }: BackupOptions): Verdict {
  const { isSalvage, hasNodeKey } = opened;
  reportDamage(opened);
  if (!hasNodeKey)
    printError("warning: the backup lacks the node's key; the node needs its key.pem to start");
  const verdict = reportAssessment(opened, {
    command,
    hasKeyFile: opened.saved !== null,
    isSalvage,
    say: json ? printError : printLine,
  });
  return hasNodeKey && !isSalvage ? verdict : 'incomplete';
}

function isFolder(file: string): boolean {
  return file !== STREAM && statSync(file).isDirectory();
}

async function checkArchiveTarget(folder: string, file: string, force: boolean): Promise<void> {
  if (file === STREAM) {
    if (process.stdout.isTTY)
      throw new UsageError('a backup is binary; give a file name, or redirect stdout');
    return;
  }
  locateOutside(folder, file);
  const isFile = statSync(file, { throwIfNoEntry: false })?.isFile() === true;
  if (isFile && (await readKind(file)) === 'key file')
    throw new UsageError(`${file} is a key file, which a backup must not overwrite; give it with --pod-keys`);
  checkOutput(file, force);
}

/** Returns the real path of a file that will be written. Throws UsageError if it is inside the node's folder. */
function locateOutside(folder: string, file: string): string {
  if (!existsSync(dirname(file))) throw new UsageError(`${dirname(file)}: no such folder; create it first`);
  const isFile = statSync(file, { throwIfNoEntry: false })?.isFile() === true;
  const real = isFile ? realpathSync(file) : join(realpathSync(dirname(file)), basename(file));
  const path = relative(realpathSync(folder), real);
  if (path.split(sep)[0] !== '..' && !isAbsolute(path))
    throw new UsageError(`${file} is inside the node's folder; store it somewhere else`);
  return real;
}

/** `act` calls `abortOnSignals` after the passphrase prompt, so that a signal still ends the process there. */
async function withSignals(act: (abortOnSignals: () => AbortSignal) => Promise<number>): Promise<number> {
  const controller = new AbortController();
  const abort = (): void => controller.abort();
  try {
    return await act(() => {
      for (const signal of SIGNALS) process.once(signal, abort);
      return controller.signal;
    });
  } catch (error) {
    throw explainError(error as Error);
  } finally {
    for (const signal of SIGNALS) process.off(signal, abort);
  }
}

/** Adds remedies. A file error counts as a failed backup, not as invalid input. */
function explainError(error: NodeJS.ErrnoException): Error {
  const { name, message, syscall, code } = error;
  if (name === 'AbortError') return new Interrupted('interrupted; the partial result was removed');
  if (code === 'EPIPE')
    return new CommandFailed('the reader closed the pipe, so the backup is incomplete; repeat it');
  if (error instanceof DamageError)
    return new CommandFailed(
      `${message}; use another copy, or add --salvage to read the intact parts and list the losses`,
    );
  if (
    syscall === undefined &&
    ![BackupError, UnknownFormat, UnstableCopy].some((type) => error instanceof type)
  )
    return error;
  return new CommandFailed(
    isFull(error) ? 'the disk is full; free some space and retry' : (describeFileError(error) ?? message),
  );
}
