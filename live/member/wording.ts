/** Plain wording for errors, places, dates and counts. */
import { GatewayRefused } from '../client/gateway-calls.ts';
import { counted } from '../../formats/quantity-text.ts';

const STORAGE_FULL = "The service's storage is full. Delete some files, or ask your operator for more space.";
const DATE_FORMAT = new Intl.DateTimeFormat('en-GB', { dateStyle: 'medium', timeStyle: 'short' });

/** Texts by error or reason code. They replace a gateway's own, which are written for people at a terminal. */
const REFUSALS: Readonly<Record<string, string>> = {
  VOUCHER_USED:
    'This invitation has already been used. If you used it, sign in with your recovery file. Otherwise, ask for a new invitation.',
  VOUCHER_EXPIRED: 'This invitation has expired. Ask the person who invited you for a new one.',
  VOUCHER_WITHDRAWN: 'This invitation has been withdrawn. Ask the person who invited you for a new one.',
  ACCOUNT_CLOSED:
    'This browser has the key of a closed account. To join with a new key, open the invitation in another browser.',
  ACCOUNT_LOCKED: 'This is not available while your account is locked. The Account tab shows the reason.',
  'closed-account': 'A closed account cannot store new files.',
  'sharing-suspended': 'The sharing of this file is suspended. Ask its owner.',
  VOUCHER_INVALID:
    'This invitation is not valid here. Check that you opened the whole link, or ask for a new one.',
  HAS_ACCOUNT: 'You already have an account, so the invitation was not used.',
  CONSENT_REQUIRED:
    'You may not read this file. The consent was withdrawn, has expired or is for someone else.',
  UNREACHABLE: 'The service did not answer. Check your connection and try again.',
  OVERLOADED: 'The service is busy or full. Try again later.',
  DEADLINE_EXCEEDED: 'That took too long. Try again in a moment.',
  NO_POD_HOST: 'No computer that stores files is available. Try again later, or ask your operator.',
  TOO_FEW_HOSTS: 'Too few computers that store files are available to delete safely. Try again later.',
  UNCONFIRMED:
    'Too few computers that store files could confirm this upload. Keep your own copy, and upload it again later.',
  MAY_BE_STALE: 'Not every computer that stores files could confirm the latest version. Try again later.',
  UNKNOWN_MODEL: 'This model is not available. Choose another model, or ask your operator.',
  'no-node-in-regions':
    'No computer in your region offers this model. Choose another model, or ask your operator.',
  'context-length-exceeded': 'This message is too long for the model. Shorten it, or choose another model.',
  'no-reachable-node':
    'The computer that runs this model does not answer. Try again later, or tell your operator.',
  'stream-broke': 'The answer was interrupted, and the part that was written may be billed. Try again later.',
  'version-key-missing':
    'No available computer has the key of this file. Try again later, or tell your operator.',
  'legal-hold':
    'This file is under a legal hold. To delete it, first lift the hold with the command watershed pod policy.',
  'owner-space-share': 'Your storage quota is full. Delete some files, or ask your operator for more space.',
  'owner-pod-share':
    'Your quota for the number of files is full. Delete some files, or ask your operator to raise it.',
  'guest-storage-full': 'The storage quota for guests is full. Ask your operator for an account.',
  'pod-storage-full': STORAGE_FULL,
  'pod-disk-full': STORAGE_FULL,
  'pod-limit':
    'The service has reached its limit on the number of files. Delete some files, or ask your operator to raise it.',
  'tombstone-limit':
    'The service has reached its limit on records of deleted files. Ask your operator to raise it.',
  'owner-tombstone-share': 'Your quota for records of deleted files is full. Ask your operator to raise it.',
  'pod-deleted': 'This file has been deleted.',
};

export function describeError(error: unknown): string {
  if (error instanceof GatewayRefused && error.code === 'INCOMPLETE') return error.message;
  // The gateway advises renewing the account, which would readmit the thief of a key.
  if (error instanceof GatewayRefused && error.code === 'NOT_ADMITTED' && error.reason === null)
    return 'This needs an open account. If your account has ended, you can still download your data.';
  if (error instanceof GatewayRefused)
    return (
      REFUSALS[error.reason?.code ?? ''] ?? REFUSALS[error.code] ?? `That did not work: ${error.message}.`
    );
  if (error instanceof DOMException && error.name === 'QuotaExceededError')
    return "This browser's storage is full.";
  return error instanceof Error ? error.message : String(error);
}

/** Names the countries under `eu`. Elsewhere, two letters may mean a state, as in `us/ca`. */
export function describeRegion(region: string): string {
  const [, code] = /^eu\/([a-z]{2})(\/|$)/.exec(region) ?? [];
  const country =
    code && new Intl.DisplayNames('en', { type: 'region', fallback: 'none' }).of(code.toUpperCase());
  return country ? `${country} (${region})` : region === 'eu' ? 'Europe (eu)' : region;
}

export function formatDate(wallUs: number): string {
  const date = new Date(wallUs / 1_000);
  return Number.isNaN(date.getTime()) ? 'an invalid date' : DATE_FORMAT.format(date);
}

/** Gives the exact size, because two versions of a file often differ by little. */
export function describeVersion({
  sizeBytes,
  modifiedMs,
}: {
  sizeBytes: number;
  modifiedMs: number;
}): string {
  return `${counted(sizeBytes, 'byte')}, changed ${formatDate(modifiedMs * 1_000)}`;
}
