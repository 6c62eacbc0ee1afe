/** Transfers many files, a few at a time. One file's failure does not stop the others, but an outage does. */
import { createHash } from 'node:crypto';
import { piecesOf, type ByteSource } from '../base/byte-source.ts';
import { GatewayRefused } from './gateway-calls.ts';
import { TOO_FEW_HOSTS } from './pod-quorum.ts';
import { isKeyMissing } from './pod-reader.ts';
import type { StoredFile, TransferOptions } from './pod-responses.ts';
import { formatNumber } from '../../formats/quantity-text.ts';

/** Keeps the link busy while one file is hashed or waits for its second host. */
const PARALLEL_FILES = 3;
const MAX_REFUSALS_IN_A_ROW = 10;
/** Temporary errors that say nothing about other files. */
const FILE_CODES = ['UNREADABLE', 'MAY_BE_STALE'];
/** Errors that every further file would get too. */
const FATAL_CODES = [
  'UNREACHABLE',
  'ELSEWHERE',
  'ACCOUNT_LOCKED',
  'WRONG_CLOCK',
  TOO_FEW_HOSTS,
  'BAD_POLICY',
  'NO_DETAILS',
  'ENOSPC',
  'EDQUOT',
];

/** The reasons for refusing a write that waiting does not remove, and what has run out. */
const FULL_QUOTAS: Readonly<Record<string, 'space' | 'files'>> = {
  'owner-space-share': 'space',
  'guest-storage-full': 'space',
  'pod-storage-full': 'space',
  'pod-disk-full': 'space',
  'owner-pod-share': 'files',
  'pod-limit': 'files',
  'owner-tombstone-share': 'files',
  'tombstone-limit': 'files',
};

/** `unconfirmed` means that the local file equals the best available version, but a silent host may have a later one or a deletion. */
export type FileOutcome = 'copied' | 'replaced' | 'repaired' | 'identical' | 'unconfirmed' | 'different';

export interface BatchFile {
  readonly path: string;
  readonly sizeBytes: number;
}

export interface BatchProgress {
  readonly files: number;
  readonly totalFiles: number;
  readonly bytes: number;
  readonly totalBytes: number;
  /** What `files` counts, in the singular. Default: `file`. */
  readonly noun?: string;
}

/** The paths of the files, by outcome. */
export interface BatchResult extends Record<FileOutcome, string[]> {
  readonly failed: { readonly path: string; readonly error: Error }[];
  /** The number of files without an outcome, because the batch stopped early. */
  remaining: number;
  stoppedBy: Error | null;
}

export interface BatchOptions {
  readonly onProgress: (progress: BatchProgress) => void;
  readonly signal?: AbortSignal;
}

export async function transferFiles<File extends BatchFile>(
  files: readonly File[],
  transfer: (file: File, options: TransferOptions) => Promise<FileOutcome>,
  { onProgress, signal = new AbortController().signal }: BatchOptions,
): Promise<BatchResult> {
  const totalFiles = files.length;
  const totalBytes = files.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  const result: BatchResult = {
    copied: [],
    replaced: [],
    repaired: [],
    identical: [],
    unconfirmed: [],
    different: [],
    failed: [],
    remaining: totalFiles,
    stoppedBy: null,
  };
  let bytes = 0;
  let refusals = 0;

  async function transferOne(file: File): Promise<void> {
    let countedBytes = 0;
    const advanceTo = (offset: number): void => {
      bytes += offset - countedBytes;
      countedBytes = offset;
      onProgress({ files: totalFiles - result.remaining, totalFiles, bytes, totalBytes });
    };
    try {
      signal.throwIfAborted();
      advanceTo(0);
      const outcome = await transfer(file, {
        signal,
        onProgress: (one) => advanceTo(one.phase === 'hashing' ? 0 : Math.min(one.bytes, file.sizeBytes)),
      });
      result[outcome].push(file.path);
      refusals = 0;
    } catch (thrown) {
      const error = (signal.aborted ? signal.reason : thrown) as Error & { code?: string };
      if (isTemporary(error) && !isKeyMissing(error) && !FILE_CODES.includes(error.code ?? '')) refusals++;
      const isFatal = FATAL_CODES.includes(error.code ?? '') || fullQuotaOf(error) !== null;
      if (signal.aborted || isFatal || refusals >= MAX_REFUSALS_IN_A_ROW) {
        result.stoppedBy ??= error;
        return;
      }
      result.failed.push({ path: file.path, error });
    }
    result.remaining--;
    advanceTo(file.sizeBytes);
  }

  let next = 0;
  const work = async (): Promise<void> => {
    while (next < totalFiles && result.stoppedBy === null) await transferOne(files[next++]!);
  };
  await Promise.all(Array.from({ length: PARALLEL_FILES }, work));
  return result;
}

/** Returns what has run out, if the error is a full quota. */
export function fullQuotaOf(error: unknown): 'space' | 'files' | null {
  return error instanceof GatewayRefused ? (FULL_QUOTAS[error.reason?.code ?? ''] ?? null) : null;
}

export function isTemporary(error: unknown): boolean {
  return (
    error instanceof GatewayRefused && fullQuotaOf(error) === null && (error.retryable || !error.definite)
  );
}

export async function hasSameContents(
  source: ByteSource,
  stored: StoredFile,
  signal?: AbortSignal,
): Promise<boolean> {
  return source.size === stored.sizeBytes && (await sha256Of(source, signal)) === stored.sha256;
}

export async function sha256Of(source: ByteSource, signal?: AbortSignal): Promise<string> {
  const hash = createHash('sha256');
  for await (const piece of piecesOf(source)) {
    signal?.throwIfAborted();
    hash.update(piece);
  }
  return hash.digest('hex');
}

/** Returns e.g. `3 uploaded, 2 identical, 1 failed`. */
export function summariseBatch(result: BatchResult, verb: 'uploaded' | 'downloaded'): string {
  const counts = {
    [verb]: result.copied.length,
    replaced: result.replaced.length,
    repaired: result.repaired.length,
    identical: result.identical.length,
    unconfirmed: result.unconfirmed.length,
    different: result.different.length,
    failed: result.failed.length,
    remaining: result.remaining,
  };
  return Object.entries(counts)
    .filter(([word, count]) => count > 0 || word === verb)
    .map(([word, count]) => `${formatNumber(count)} ${word}`)
    .join(', ');
}
