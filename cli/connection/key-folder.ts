/** Keeps an operator's key folder and its cluster up to date with each other (R6.1-14). It never makes a command fail. */
import type { LedgerDocument } from '../../core/economy/ledger/documents.ts';
import type { Remittance } from '../../core/economy/ledger/settlement-documents.ts';
import { genesisHash } from '../../core/trust/genesis.ts';
import { CallError } from '../../live/base/call-outcome.ts';
import { hasIdentity, LiveIds, readIdentity } from '../../live/base/identity.ts';
import { DecisionLog } from '../../live/client/decision-log.ts';
import { describeUnwritable, FolderSync, type OperatorFolder } from '../../live/client/kept/folder-sync.ts';
import { keptLedgerOf, namedEntryOf } from '../../live/client/kept/kept-ledger.ts';
import { keepRemittance, resubmitPayments } from '../../live/client/kept/kept-payments.ts';
import { syncWithNode } from '../../live/client/kept/resubmitting.ts';
import { callAdmin } from '../../live/folder/admin-socket.ts';
import { afterWrites, isFirstInCommand } from '../terminal/follow-ups.ts';
import { escapeControls, printError, printNote } from '../terminal/lines.ts';

function warn(text: string): void {
  if (isFirstInCommand(text)) printError(`warning: ${escapeControls(text)}.`);
}

function note(text: string): void {
  printNote(`${escapeControls(text)}.`);
}

/**
 * Returns true if the node got decisions, so that an earlier answer of it is outdated. It runs again after the command,
 * to keep what the command has caused, such as a decision or an entry that the node completed.
 */
export function syncKeyFolder(folder: string | null, url: string): Promise<boolean> {
  const sync = (): Promise<boolean> => attempt(folder, (operator) => syncWithNode(operator, url));
  afterWrites(String(folder), sync);
  return sync();
}

/** Resubmits the payments between clusters that the bridges have lost. */
export async function syncPayments(
  folder: string | null,
  genesis: string,
  bridges: readonly string[],
): Promise<void> {
  await attempt(folder, (operator) => resubmitPayments(operator, genesis, bridges).then(() => false));
}

/** Stores a payment that a bridge has accepted. */
export function keepPayment(folder: string, genesis: string, ids: LiveIds, remittance: Remittance): void {
  try {
    keepRemittance(folder, genesis, ids, remittance);
  } catch (error) {
    warn(describeUnwritable(folder, error));
  }
}

/** Fills a key folder from a node on this machine. Resubmitting needs a gateway, which authenticates the operator. */
export async function fillKeyFolder(folder: string | null, nodeFolder: string): Promise<void> {
  const read = (path: string): Promise<Record<string, unknown>> => callAdmin(nodeFolder, 'GET', path);
  await attempt(folder, async (operator) => {
    const ids = new LiveIds([]);
    const log = new DecisionLog((await read('/v1/cluster'))['decisions'], ids, nodeFolder);
    if (!log.authority.operators.includes(ids.peerOf(operator.identity.id))) return false;
    const sync = new FolderSync(operator, genesisHash(ids, log.genesis), ids);
    const difference = await sync.compare(read);
    sync.keepLog(log);
    sync.keepEntries(difference);
    sync.trust.merge(difference.trust);
    return false;
  });
}

async function attempt(
  folder: string | null,
  sync: (operator: OperatorFolder) => Promise<boolean>,
): Promise<boolean> {
  if (folder === null || !hasIdentity(folder)) return false;
  return sync({ folder, identity: readIdentity(folder), warn, note }).catch((error: unknown) => {
    // The command itself reports a node that does not answer, or a key that is not an operator's.
    if (!(error instanceof CallError))
      warn(`${folder} was not compared with the cluster: ${(error as Error).message}`);
    return false;
  });
}

/** Returns a function that stores entries which a node has accepted. */
export function entryKeeperOf(
  folder: string,
  genesis: string,
  ids: LiveIds,
): (documents: readonly LedgerDocument[]) => void {
  let hasFailed = false;
  return (documents) => {
    try {
      if (!hasFailed) keptLedgerOf(folder, genesis).add(documents.map((one) => namedEntryOf(ids, one)));
    } catch (error) {
      hasFailed = true;
      warn(describeUnwritable(folder, error));
    }
  };
}
