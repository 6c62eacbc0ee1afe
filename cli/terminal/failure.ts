/** The mapping from errors to messages and exit codes, which docs/reference/command-line.md documents. Commands only throw. */
import { ClusterError } from '../../core/board/shapes.ts';
import { JsonError } from '../../core/kernel/json-shape.ts';
import { CallError, type CallOutcome } from '../../live/base/call-outcome.ts';
import { KeyError } from '../../live/base/identity.ts';
import { CallFailed } from '../../live/client/caller.ts';
import { fullQuotaOf } from '../../live/client/file-batch.ts';
import { GatewayRefused } from '../../live/client/gateway-calls.ts';
import { PeerUnreachable } from '../../live/cluster/peer-calls.ts';
import { SettingsError } from '../../live/folder/settings.ts';
import { ModelError } from '../../live/models/file-names.ts';
import { HubError, HubUnavailable } from '../../live/models/hub-client.ts';
import { ArchiveError } from '../../live/portability/archive-error.ts';
import { ServiceError } from '../../live/systemd/installation.ts';
import { isExtensionError } from '../../sim/extensions/extension-error.ts';
import { describeFileError } from './files.ts';
import { escapeControls, printError } from './lines.ts';
import {
  CommandFailed,
  EXIT_INTERRUPTED,
  EXIT_TEMPORARY_FAILURE,
  EXIT_UNKNOWN_OUTCOME,
  Interrupted,
  isSystemError,
  REFUSED,
  USAGE,
  UsageError,
} from './usage.ts';
import { QueueError, QueueUnreachable, RunsDiffer } from '../../sim/queue/errors.ts';
import { EstimateError } from '../../sim/scenario/estimate/model-config.ts';
import { clearProgressLine } from './progress-line.ts';

/** The exit code of that verdict. Importing it would load the simulator. */
const NONDETERMINISTIC = 5;

/** The first matching class applies. */
const EXIT_CODES = [
  [Interrupted, EXIT_INTERRUPTED],
  [UsageError, USAGE],
  [KeyError, USAGE],
  [JsonError, USAGE],
  [SettingsError, USAGE],
  [ModelError, USAGE],
  [EstimateError, USAGE],
  [HubUnavailable, EXIT_TEMPORARY_FAILURE],
  [PeerUnreachable, EXIT_TEMPORARY_FAILURE],
  [QueueUnreachable, EXIT_TEMPORARY_FAILURE],
  [RunsDiffer, NONDETERMINISTIC],
  [QueueError, USAGE],
  [HubError, REFUSED],
  [ClusterError, REFUSED],
  [ArchiveError, REFUSED],
  [ServiceError, REFUSED],
  [CommandFailed, REFUSED],
] as const;

/** A line break in these errors can only come from quoted text, so it is escaped. */
const SINGLE_LINE = [UsageError, JsonError, RangeError, CallFailed];
/** The codes of calls that failed because the command line names no node. */
const WRONG_ADDRESS: readonly unknown[] = ['NOT_A_NODE', 'NO_GATEWAY'];
/** Parsers reject input with a RangeError. These come from the JavaScript engine instead, and need a stack trace. */
const ENGINE_LIMITS = /^(Maximum call stack|Invalid .* length|Array buffer allocation|\w+ maximum size)/;

export interface Attempt {
  /** True if running the command twice has the same effect as running it once. */
  readonly isIdempotent?: boolean;
  /** True if a server accepted one of the command's writes before the failure. */
  readonly hasWritten?: boolean;
}

interface Failure {
  readonly exitCode: number;
  readonly advice?: string;
}

/** Prints an expected error, and returns the exit code. Rethrows any other error. */
export function reportError(error: unknown, attempt: Attempt = {}): number {
  if (!(error instanceof Error)) throw error;
  const failure = classify(error, attempt);
  if (failure === null) throw error;
  clearProgressLine();
  // Programs that read errors from a pipe expect one line for each message.
  const print = process.stderr.isTTY ? printError : console.error;
  for (const line of messageOf(error).split('\n')) print(line);
  const advice = (error instanceof CallError ? error.advice : undefined) ?? failure.advice;
  if (advice !== undefined) print(advice);
  return failure.exitCode;
}

function classify(error: Error, attempt: Attempt): Failure | null {
  if (error instanceof CallError && error.definite && fullQuotaOf(error) !== null)
    return { exitCode: REFUSED };
  if (error instanceof CallError)
    return 'code' in error && WRONG_ADDRESS.includes(error.code)
      ? { exitCode: USAGE }
      : classifyCall(error, attempt);
  const known = EXIT_CODES.find(([type]) => error instanceof type);
  if (known !== undefined) return { exitCode: known[1] };
  const isOutOfRange = error instanceof RangeError && !ENGINE_LIMITS.test(error.message);
  return isOutOfRange || isSystemError(error) || isExtensionError(error) ? { exitCode: USAGE } : null;
}

function classifyCall({ retryable, definite }: CallOutcome, { isIdempotent, hasWritten }: Attempt): Failure {
  if (definite && !retryable) return { exitCode: REFUSED };
  if (definite && !hasWritten)
    return { exitCode: EXIT_TEMPORARY_FAILURE, advice: 'Nothing was changed. Try again later.' };
  const state = definite ? 'The command may be partly done.' : 'The outcome is unknown.';
  if (!isIdempotent)
    return { exitCode: EXIT_UNKNOWN_OUTCOME, advice: `${state} Check the result before you try again.` };
  return {
    exitCode: retryable ? EXIT_TEMPORARY_FAILURE : REFUSED,
    advice: `${state} It is safe to repeat the command.`,
  };
}

function messageOf(error: Error): string {
  if (error instanceof GatewayRefused) return escapeControls(`${error.code}: ${error.message}`);
  if (SINGLE_LINE.some((type) => error instanceof type)) return escapeControls(error.message);
  return describeFileError(error) ?? error.message;
}
