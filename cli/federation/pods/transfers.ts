/** The progress, warnings and output files of the pod commands that transfer contents. */
import { randomUUID } from 'node:crypto';
import { realpathSync, renameSync, rmSync, statSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { CHUNK_BYTES } from '../../../core/schema/pod-version.ts';
import { syncFolder } from '../../../live/base/durable-file.ts';
import { pathOf } from '../../../live/client/file-paths.ts';
import type { FileDetails, TransferProgress } from '../../../live/client/pod-responses.ts';
import { checkOutput } from '../../terminal/files.ts';
import { escapeControls, printError, printLine, printNote } from '../../terminal/lines.ts';
import { clearProgressLine, formatBar, showProgressLine } from '../../terminal/progress-line.ts';
import { dateOf } from './access-log.ts';
import { formatNumber } from '../../../formats/quantity-text.ts';

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

let hasProgressLine = false;
let hasNotedDates = false;

export const SHOW_PROGRESS = {
  onProgress({ phase, bytes, totalBytes }: TransferProgress): void {
    if (totalBytes <= CHUNK_BYTES) return;
    hasProgressLine = true;
    const [done, total] = [bytes, totalBytes].map((count) => formatNumber(Math.round(count / 1e6)));
    const amount = totalBytes === Infinity ? done : `${formatBar(bytes / totalBytes)} ${done} of ${total}`;
    showProgressLine(`${amount} MB  ${phase === 'replicating' ? 'waiting for a second host' : phase}`);
  },
};

export function endProgress(): void {
  if (hasProgressLine) clearProgressLine();
  hasProgressLine = false;
}

export function warnOfStaleRead(): void {
  printError('Warning: this read may lack the latest write. A pod host does not answer, or is catching up.');
}

export function printDetails(file: FileDetails | null | undefined, size = ''): void {
  const { type, modifiedMs } = file ?? {};
  const parts = [
    pathOf(file ?? {}),
    type,
    modifiedMs !== undefined && dateOf(modifiedMs * 1_000),
    size,
  ].filter(Boolean);
  if (parts.length > 0) printLine(`  ${escapeControls(parts.join('  '))}`);
}

/** Shares and disks that another user has mounted may refuse to set dates. One note covers all files. */
function noteLostDate({ code }: NodeJS.ErrnoException): void {
  if (hasNotedDates) return;
  hasNotedDates = true;
  clearProgressLine();
  printNote(`this disk refused to set a file's date (${code}), so saved files may show today's date`);
}

interface SaveOptions {
  readonly force?: boolean | undefined;
  readonly mode?: number;
  readonly modifiedMs?: number | undefined;
}

/** Returns true for the name of a temporary file of `saveStream`, which SIGKILL or a power cut can leave behind. */
export function isPartialName(name: string): boolean {
  return /^watershed-[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}\.partial$/.test(name);
}

/** Saves a stream, and returns its size. The file gets its name only when it is complete, and an interruption removes it. */
export async function saveStream(
  file: string,
  pieces: AsyncIterable<Uint8Array>,
  { force, mode = 0o666, modifiedMs }: SaveOptions,
): Promise<number> {
  checkOutput(file, force);
  const there = statSync(file, { throwIfNoEntry: false });
  // Pipes and devices have no contents to preserve. A symbolic link is written through.
  const isFile = there?.isFile() ?? true;
  const target = there?.isFile() === true ? realpathSync(file) : file;
  const partial = join(dirname(target), `watershed-${randomUUID()}.partial`);
  const interrupt = (signal: NodeJS.Signals): void => {
    rmSync(partial, { force: true });
    endProgress();
    process.kill(process.pid, signal);
  };
  for (const signal of SIGNALS) process.once(signal, interrupt);
  try {
    const output = await open(isFile ? partial : file, 'w', there === undefined ? mode : there.mode & 0o777);
    let size = 0;
    try {
      for await (const piece of pieces) {
        await output.writeFile(piece);
        size += piece.length;
      }
      if (!isFile) return size;
      if (modifiedMs !== undefined) await output.utimes(new Date(), new Date(modifiedMs)).catch(noteLostDate);
      await output.sync();
    } finally {
      await output.close();
    }
    checkOutput(file, force);
    renameSync(partial, target);
    syncFolder(dirname(target));
    return size;
  } catch (error) {
    if (statSync(partial, { throwIfNoEntry: false }) !== undefined) rmSync(partial);
    throw 'syscall' in (error as Error) ? Object.assign(error as Error, { path: file }) : error;
  } finally {
    for (const signal of SIGNALS) process.off(signal, interrupt);
    endProgress();
  }
}

export function warnOfSingleReplica(): void {
  console.log(
    'Warning: only one replica exists. Other hosts may be full, unavailable or excluded by the policy.',
  );
}
