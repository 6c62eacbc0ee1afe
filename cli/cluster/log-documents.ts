/** `cluster sign` for the waiting documents of the decision log: continuations and settlements. */
import { resolve } from 'node:path';
import { ClusterError, fingerprintOf } from '../../core/board/shapes.ts';
import { countMissing, fromContinuation, type WaitingDocument } from '../../core/board/waiting.ts';
import { waitingContinuationsOf } from '../../core/governance/log/continuation.ts';
import { Caller } from '../../live/client/caller.ts';
import type { DecisionLog } from '../../live/client/decision-log.ts';
import { waitingSettlementsOf } from '../../live/client/fork-choices.ts';
import { Operator } from '../../live/client/operator.ts';
import { describeContinuation } from '../governance/continuation-text.ts';
import { signContinuation } from '../governance/continuation.ts';
import { describeConflicts } from '../governance/fork-text.ts';
import { settleFork } from '../governance/settle.ts';
import type { YesOption } from '../terminal/confirm.ts';
import { escapeControls, printLine } from '../terminal/lines.ts';
import { openTrust } from '../trust/session.ts';
import type { AccessOptions } from './board-access.ts';

export type LogItem = WaitingDocument & { readonly code: string };

/** A fork must be settled before the log can be continued. */
export function listLogItems({ ids, archive, rivals }: DecisionLog): LogItem[] {
  if (archive === null) return [];
  const waiting =
    rivals.length > 0
      ? waitingSettlementsOf(ids, archive)
      : waitingContinuationsOf(archive).map((one) => fromContinuation(ids, one));
  return waiting.map((one) => ({ ...one, code: fingerprintOf(one.hash) }));
}

export function describeLogItem(log: DecisionLog, item: LogItem): string[] {
  if (item.kind === 'continuation') return describeContinuation(log, item.entry);
  return [
    ...describeConflicts(log),
    `Keep ${item.hash.slice(0, 8)}, and discard the other with every decision after it.`,
  ];
}

export function printLogItem(log: DecisionLog, item: LogItem): void {
  const { code, kind, signers } = item;
  const signed = signers.map((one) => log.callOperator(one)).join(', ');
  const count = `${signers.length} of ${signers.length + countMissing(item)} signatures${signed === '' ? '' : ` (${signed})`}`;
  printLine(`${code}  ${kind === 'continuation' ? 'Recover the validators' : 'Settle a fork'}`);
  for (const line of [...describeLogItem(log, item), count]) printLine(`    ${escapeControls(line)}`);
}

/** Throws unless the command reaches a gateway, through which the signer compares its key folder with the running nodes. */
export function requireGateway({ code }: LogItem, { gateway, folder }: AccessOptions): void {
  if (gateway === undefined || folder !== undefined)
    throw new ClusterError(`${code} can be signed only through a gateway; repeat the command with --gateway`);
}

/** Signs as `appoint --recover` or `settle` does. */
export async function signLogItem(
  { code, hash }: LogItem,
  options: AccessOptions & YesOption,
): Promise<void> {
  const where = { federation: options.gateway!, key: resolve(options.key!), yes: options.yes === true };
  const context = await openTrust(where);
  const { url, identity, log } = context;
  // The session has its own table of ids, and may have brought the node decisions from the key folder.
  const item = listLogItems(log).find((one) => one.hash === hash);
  if (item === undefined)
    throw new ClusterError(`${code} no longer waits for signatures; see \`watershed decisions\``);
  const caller = await Caller.open(url, identity, log.ids);
  try {
    const operator = new Operator(caller, log);
    if (item.kind === 'continuation') await signContinuation(context, operator, item.entry, where);
    else await settleFork(context, operator, hash, where);
  } finally {
    caller.close();
  }
}
