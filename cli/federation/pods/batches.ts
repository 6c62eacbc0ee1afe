/** The progress, report and exit code of a folder transfer. */
import {
  fullQuotaOf,
  isTemporary,
  summariseBatch,
  transferFiles,
  type BatchFile,
  type BatchOptions,
  type BatchProgress,
  type BatchResult,
  type FileOutcome,
} from '../../../live/client/file-batch.ts';
import type { Gap } from '../../../live/client/pod-library.ts';
import type { TransferOptions } from '../../../live/client/pod-responses.ts';
import { describeFileError } from '../../terminal/files.ts';
import { escapeControls, printError, printLine } from '../../terminal/lines.ts';
import { clearProgressLine, formatBar, showProgressLine } from '../../terminal/progress-line.ts';
import { EXIT_TEMPORARY_FAILURE } from '../../terminal/usage.ts';
import { counted, formatNumber } from '../../../formats/quantity-text.ts';

const INCOMPLETE = 1;
const MAX_PRINTED_GAPS = 20;
const FULL_QUOTAS = { space: 'the storage quota is full', files: 'the limit on files is reached' };
/** The interval between progress lines if standard error is not a terminal. */
const LOG_MS = 10_000;

export function runBatch<File extends BatchFile>(
  batch: readonly File[],
  transfer: (file: File, options: TransferOptions) => Promise<FileOutcome>,
): Promise<BatchResult> {
  return withBatchProgress((options) => transferFiles(batch, transfer, options));
}

export function withBatchProgress<T>(run: (options: BatchOptions) => Promise<T>): Promise<T> {
  let loggedMs = performance.now();
  const onProgress = ({ files, totalFiles, bytes, totalBytes, noun = 'file' }: BatchProgress): void => {
    const [done, total] = [bytes, totalBytes].map((count) => formatNumber(Math.round(count / 1e6)));
    const text = `${formatNumber(files)} of ${counted(totalFiles, noun)}, ${done} of ${total} MB`;
    showProgressLine(`${formatBar((bytes + files) / (totalBytes + totalFiles))} ${text}`);
    if (process.stderr.isTTY || performance.now() < loggedMs + LOG_MS) return;
    loggedMs = performance.now();
    console.error(text);
  };
  return run({ onProgress }).finally(clearProgressLine);
}

/** Prints the result except for the files that differ, and returns the exit code. */
export function reportBatch(
  name: string,
  result: BatchResult,
  verb: 'uploaded' | 'downloaded',
  gaps: readonly Gap[] = [],
): number {
  const { different, unconfirmed, failed, stoppedBy } = result;
  for (const { path, error } of failed) {
    console.error(`failed: ${escapeControls(path)}`);
    printError(`  ${describe(error)}`);
  }
  gaps.forEach(printGap);
  if (unconfirmed.length > 0)
    printError(
      `The available hosts have the same contents for ${counted(unconfirmed.length, 'file')}, but another host may know of a later version or a deletion. See pod list.`,
    );
  const quota = fullQuotaOf(stoppedBy);
  if (stoppedBy !== null)
    printError(`stopped: ${quota === null ? '' : `${FULL_QUOTAS[quota]}: `}${describe(stoppedBy)}`);
  const errors = [...failed, ...gaps].map(({ error }) => error).concat(stoppedBy ?? []);
  const canRetry = quota === null && (unconfirmed.length > 0 || errors.some(isTemporary));
  if (canRetry) printError('To continue, repeat the command later.');
  printLine(`${name}: ${summariseBatch(result, verb)}${gaps.length > 0 ? '; INCOMPLETE' : ''}`);
  if (canRetry) return EXIT_TEMPORARY_FAILURE;
  return different.length + errors.length > 0 ? INCOMPLETE : 0;
}

/** Prints the first gaps, and returns the exit code. */
export function reportGaps(gaps: readonly Gap[], limit = MAX_PRINTED_GAPS): number {
  gaps.slice(0, limit).forEach(printGap);
  if (gaps.length > limit) printError(`and ${gaps.length - limit} more; --json lists all`);
  if (!gaps.some(({ error }) => isTemporary(error))) return gaps.length === 0 ? 0 : INCOMPLETE;
  printError('To continue, repeat the command later.');
  return EXIT_TEMPORARY_FAILURE;
}

function printGap({ path, error }: Gap): void {
  printError(`${escapeControls(path)}: ${describe(error)}`);
}

function describe(error: Error): string {
  return escapeControls(describeFileError(error) ?? error.message);
}
