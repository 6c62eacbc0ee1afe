/** Asks all gateways and pod hosts what the waiting ledger entries affect, as the first signer's command did. */
import { resolve } from 'node:path';
import { jsonOf } from '../../core/board/shapes.ts';
import { ledgerDocumentShape } from '../../core/economy/ledger/documents.ts';
import { subscriberOf } from '../../core/economy/ledger/records.ts';
import { CallFailed } from '../../live/client/caller.ts';
import { readLedgerDocument } from '../../live/client/ledger-client.ts';
import { readFacts } from '../billing/acts.ts';
import { ALL_CHARGES, withLedger, type Session } from '../billing/ledger-entry.ts';
import { escapeControls, printError } from '../terminal/lines.ts';
import type { AccessOptions, BoardView } from './board-access.ts';

/** Without a gateway, the view keeps the facts that its node supplied. */
export async function completeFacts(view: BoardView, { gateway, folder, key }: AccessOptions): Promise<void> {
  const { ids } = view.board;
  const drafts = view.drafts.filter(
    ({ fault: error, terms: { entry } }) => error === '' && entry !== null && subscriberOf(entry) !== null,
  );
  if (drafts.length === 0 || gateway === undefined || folder !== undefined) return;
  const complete = async (session: Session): Promise<void> => {
    for (const { hash, terms } of drafts) {
      // The session has its own table of ids.
      const entry = readLedgerDocument(jsonOf(ledgerDocumentShape, terms.entry!, ids), session.ids, 'draft');
      const facts = await readFacts(session, entry);
      const names = facts.names.map(({ account, name }) => ({
        account: ids.peerOf(session.ids.idOf(account)),
        name,
      }));
      view.facts.set(hash, { ...facts, names });
    }
  };
  try {
    await withLedger({ federation: gateway, key: resolve(key!) }, complete, ALL_CHARGES);
  } catch (error) {
    if (!(error instanceof CallFailed)) throw error;
    printError(escapeControls(`warning: could not read the members' accounts: ${error.message}`));
  }
}
