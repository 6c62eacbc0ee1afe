/** The progress, report and exit code of a folder transfer. */
import {
  isTemporary,
  summariseBatch,
  transferFiles,
  type BatchFile,
  type BatchOptions,
  type BatchProgress,
  type BatchResult,
  type FileOutcome,
} from '../../../live/client/file-batch.ts';
import type { TransferOptions } from '../../../live/client/pod-responses.ts';
import { describeFileFault } from '../../terminal/files.ts';
import { counted, escapeControls, formatNumber, printError, printLine } from '../../terminal/lines.ts';
import { clearProgressLine, formatBar, showProgressLine } from '../../terminal/progress-line.ts';
import { EXIT_TEMPORARY_FAILURE } from '../../terminal/usage.ts';

const INCOMPLETE = 1;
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
  const onProgress = ({ files, totalFiles, bytes, totalBytes }: BatchProgress): void => {
    const [done, total] = [bytes, totalBytes].map((count) => formatNumber(Math.round(count / 1e6)));
    const text = `${formatNumber(files)} of ${counted(totalFiles, 'file')}, ${done} of ${total} MB`;
    showProgressLine(`${formatBar((bytes + files) / (totalBytes + totalFiles))} ${text}`);
    if (process.stderr.isTTY || performance.now() < loggedMs + LOG_MS) return;
    loggedMs = performance.now();
    console.error(text);
  };
  return run({ onProgress }).finally(clearProgressLine);
}

/** Prints the result, and returns the exit code. */
export function reportBatch(name: string, result: BatchResult, verb: 'uploaded' | 'downloaded'): number {
  const { different, failed, stoppedBy } = result;
  const describe = (error: Error): string => escapeControls(describeFileFault(error) ?? error.message);
  for (const path of different.toSorted()) console.error(`different: ${escapeControls(path)}`);
  if (different.length > 0)
    printError(
      `To overwrite the ${verb === 'uploaded' ? 'stored' : 'local'} files that differ, add --replace.`,
    );
  for (const { path, error } of failed) {
    console.error(`failed: ${escapeControls(path)}`);
    printError(`  ${describe(error)}`);
  }
  if (stoppedBy !== null) printError(`stopped: ${describe(stoppedBy)}`);
  const canRetry = isTemporary(stoppedBy) || failed.some(({ error }) => isTemporary(error));
  if (canRetry) printError('To continue, repeat the command later.');
  printLine(`${name}: ${summariseBatch(result, verb)}`);
  if (canRetry) return EXIT_TEMPORARY_FAILURE;
  return stoppedBy !== null || different.length + failed.length > 0 ? INCOMPLETE : 0;
}
