import { REOPEN, RESUBMISSION_NOTED } from '../../core/rollback/messages.ts';
import { readIdentity } from '../../live/base/identity.ts';
import { rejection } from '../../live/client/caller.ts';
import { OwnNode } from '../../live/client/own-node.ts';
import { callAdmin, NodeNotRunning } from '../../live/folder/admin-socket.ts';
import { clearRestoreNote } from '../../live/host/restore-note.ts';
import type { RollbackReport } from '../../live/ops/rollback-checks.ts';
import { confirm } from '../terminal/confirm.ts';
import { printError, printLine, quoteForShell } from '../terminal/lines.ts';

const NOT_DONE = 1;

/** `watershed node acknowledge-restore`. Returns the exit code. Throws KeyError if the folder is not a node's. */
export async function acknowledgeRestore(folder: string, isConfirmed: boolean): Promise<number> {
  readIdentity(folder);
  const rollback = await readRollback(folder, isConfirmed);
  if (rollback?.state === 'waiting') {
    printError(
      `the node still waits for the records of its peers; follow: watershed node status ${quoteForShell(folder)}`,
    );
    return NOT_DONE;
  }
  if (rollback?.state === 'closed' && !(await reopen(folder, rollback, isConfirmed))) return NOT_DONE;
  if (clearRestoreNote(folder)) printLine('The note about the restore is removed from the status.');
  else if (rollback?.state !== 'closed')
    printLine('Nothing changed, because this node has no restore or reset to acknowledge.');
  return 0;
}

/** A stopped node's note can be removed, but only a running node can open its cluster. */
async function readRollback(folder: string, mustRun: boolean): Promise<RollbackReport | null> {
  try {
    return (await callAdmin<{ rollback: RollbackReport | null }>(folder, 'GET', '/rollback')).rollback;
  } catch (error) {
    if (error instanceof NodeNotRunning && !mustRun) return null;
    throw error;
  }
}

async function reopen(folder: string, { wallUs, missing }: RollbackReport, yes: boolean): Promise<boolean> {
  const description =
    missing.length === 0
      ? ['The cluster is closed, because the operators have resubmitted conflicting decisions.']
      : [
          `The cluster is closed, and waits for the resubmissions of ${missing.join(', ')}.`,
          'Warning: without them, whatever only their key folders have stays undone: decisions, locks, refunds, payments, trust levels and peering terms. It applies once these operators run any command. Until then, no payment, expense or refund can be entered without `watershed ledger resume`. A stolen key whose lock is lost can delete its files, so first lock such keys again.',
        ];
  if (!(await confirm({ description, yes, needsYes: true, canAsk: false }))) {
    printLine(
      'Nothing has changed yet. Ask each operator to run `watershed ledger accounts`, or run this command with --yes to open the cluster now.',
    );
    return false;
  }
  const { fault } = await new OwnNode(folder).ask(REOPEN, { wallUs }, RESUBMISSION_NOTED);
  if (fault !== '') throw rejection('the cluster stays closed', fault);
  printLine('The cluster is open, and the node has logged the order.');
  return true;
}
