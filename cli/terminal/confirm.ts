/** The confirmation that every command uses before an act that is hard to undo. */
import { createInterface } from 'node:readline';
import { escapeControls, printError, printLine } from './lines.ts';
import { CommandFailed, UsageError } from './usage.ts';

export interface YesOption {
  readonly yes?: boolean | undefined;
}

export interface Confirmation extends YesOption {
  /** What the act affects. The lines are escaped, wrapped and printed, even if no question follows. */
  readonly description?: readonly string[];
  /** Default: `Continue`. */
  readonly question?: string;
  /** Whether a person can answer. Default: standard input and output are both terminals. */
  readonly canAsk?: boolean;
  /** Declines if there is neither --yes nor a person to ask. By default, a script proceeds. */
  readonly needsYes?: boolean;
  readonly signal?: AbortSignal;
}

export function isInteractive(): boolean {
  return process.stdin.isTTY === true && process.stdout.isTTY === true;
}

/** Describes an act on standard error, and returns whether to carry it out. Only `y` and `yes` agree. */
export async function confirm({
  description = [],
  question = 'Continue',
  yes = false,
  canAsk = isInteractive(),
  needsYes = false,
  signal,
}: Confirmation): Promise<boolean> {
  const isAsking = canAsk && !yes;
  // The question must stay visible if standard error is redirected.
  const output = isAsking && !process.stderr.isTTY && process.stdout.isTTY ? process.stdout : process.stderr;
  const print = output === process.stdout ? printLine : printError;
  for (const line of description) print(escapeControls(line));
  if (!isAsking) return yes || !needsYes;
  output.write(`${escapeControls(question)}? [y/N] `);
  const answer = await readLine(signal);
  if (answer === null) output.write('\n');
  signal?.throwIfAborted();
  return /^\s*y(es)?\s*$/i.test(answer ?? '');
}

/** Like `confirm`, but a refusal ends the command with exit code 1. Call it before the first change. */
export async function requireConfirmation(confirmation: Confirmation): Promise<void> {
  if (!(await confirm(confirmation))) throw new CommandFailed('Nothing was changed.');
}

/** Like `requireConfirmation`, for an act that can lose data or money, or undoes a deletion. Without --yes, a script exits with 64. */
export async function confirmDestruction(
  confirmation: Omit<Confirmation, 'needsYes' | 'canAsk'>,
): Promise<void> {
  const canAsk = process.stdin.isTTY === true;
  if (await confirm({ ...confirmation, canAsk, needsYes: true })) return;
  if (canAsk) throw new CommandFailed('Nothing was changed.');
  throw new UsageError('Nothing was changed. To confirm, add --yes.');
}

/** Returns null at the end of the input. */
async function readLine(signal: AbortSignal | undefined): Promise<string | null> {
  if (process.stdin.readableEnded) return null;
  // With `terminal: false`, Ctrl-C stays an ordinary SIGINT.
  const lines = createInterface({ input: process.stdin, terminal: false, signal });
  try {
    for await (const line of lines) return line;
    return null;
  } finally {
    lines.close();
  }
}
