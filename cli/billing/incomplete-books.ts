/**
 * Pauses the bookkeeping while a restore may have lost entries that only a missing operator has (R6.1-14). Without them,
 * a treasurer would enter a payment again, or pay out a refund twice. `watershed ledger resume` ends the pause.
 */
import type { LedgerDocument } from '../../core/economy/ledger/documents.ts';
import { genesisHash } from '../../core/trust/genesis.ts';
import { readIdentity } from '../../live/base/identity.ts';
import { Caller, CallFailed, readFrom } from '../../live/client/caller.ts';
import { readKeptState, updateKeptState } from '../../live/client/kept/completeness.ts';
import { isMoneyEntry } from '../../live/client/kept/kept-repeats.ts';
import { checkResubmission } from '../../live/client/resubmission.ts';
import { callAdmin } from '../../live/folder/admin-socket.ts';
import type { RollbackReport } from '../../live/ops/rollback-checks.ts';
import type { ClusterOptions } from '../connection/cluster-client.ts';
import { confirmDestruction, type YesOption } from '../terminal/confirm.ts';
import { printLine } from '../terminal/lines.ts';
import { withLedger, type Session } from './ledger-entry.ts';

interface Pause {
  readonly rollbackWallUs: number;
  /** The names of the operators who have not resubmitted. */
  readonly missing: string;
}

/** A cluster's books, as one operator reaches them through the node at `url`. */
interface OperatorsBooks extends Pick<Session, 'log' | 'ids' | 'folder'> {
  readonly url: string;
}

/** Returns null unless the books are paused for this key folder. A closed cluster refuses entries by itself. */
export async function findPause({ url, log, ids, folder }: OperatorsBooks): Promise<Pause | null> {
  if (!(await readFrom(url, '/v1/node'))['rollback']) return null;
  const caller = await Caller.open(url, readIdentity(folder), ids);
  const { rollback, missing } = await checkResubmission(caller, []).finally(() => caller.close());
  if (rollback?.state !== 'open' || missing.length === 0) return null;
  if (readKeptState(folder, genesisHash(ids, log.genesis)).resumedWallUs === rollback.wallUs) return null;
  const names = missing.map((id) => log.callOperator(ids.peerOf(id)));
  return { rollbackWallUs: rollback.wallUs, missing: names.join(', ') };
}

/** Throws if the books are paused. */
export async function requireUnpausedBooks(books: OperatorsBooks): Promise<void> {
  const pause = await findPause(books);
  if (pause !== null) throw refusal(pause.missing, 'watershed ledger resume');
}

/** Throws if an entry of this kind moves money, and the books are paused. */
export async function requireCompleteBooks(
  session: Session,
  entry: Pick<LedgerDocument, 'kind'>,
): Promise<void> {
  if (isMoneyEntry(entry)) await requireUnpausedBooks({ ...session, url: session.caller.url });
}

/** Like `requireCompleteBooks`, for a command that reaches a node through its folder. */
export async function requireCompleteBooksAt(nodeFolder: string, entry: LedgerDocument): Promise<void> {
  if (!isMoneyEntry(entry)) return;
  const { rollback } = await callAdmin<{ rollback: RollbackReport | null }>(nodeFolder, 'GET', '/rollback');
  if (rollback !== null && rollback.missing.length > 0)
    throw refusal(rollback.missing.join(', '), 'run `watershed ledger resume`, and sign with --gateway');
}

function refusal(missing: string, remedy: string): CallFailed {
  return new CallFailed(
    `nothing was entered, because the restored books may lack payments and refunds that only ${missing} can resubmit. Ask them to run \`watershed ledger accounts\`. If they cannot: ${remedy}`,
  );
}

export function resumeBooks(options: ClusterOptions & YesOption): Promise<number> {
  return withLedger(options, async (session) => {
    const pause = await findPause({ ...session, url: session.caller.url });
    if (pause === null) return printLine('The books are not paused, so nothing has changed.');
    const description = [
      `The books lack the entries that only ${pause.missing} can resubmit, so balances may be wrong.`,
      'Check the bank statement before you pay out a refund, because it may already have been paid.',
      'If you enter a lost payment again, their next command asks whether the original counts too.',
    ];
    await confirmDestruction({ description, yes: options.yes });
    updateKeptState(session.folder, session.ledger.genesis, { resumedWallUs: pause.rollbackWallUs });
    printLine('You can enter payments, expenses, refunds and transfers again with this key folder.');
  });
}
