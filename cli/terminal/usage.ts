/** Exit code for an invalid command line or input file (EX_USAGE in sysexits.h). */
export const USAGE = 64;

/** Returns true for a failed system call, which is reported without a stack trace. */
export function isSystemError(error: unknown): error is Error {
  return error instanceof Error && typeof (error as NodeJS.ErrnoException).syscall === 'string';
}

/** An invalid command line or input file. Only the message is printed. */
export class UsageError extends Error {
  override readonly name = 'UsageError';
}

/** Exit code for a failure that a retry may fix (EX_TEMPFAIL). */
export const EXIT_TEMPORARY_FAILURE = 75;

/** The default folder of a user's key and receipts. */
export const DEFAULT_OWNER = 'runs/owner';
