/** Asks all gateways and pod hosts what the waiting ledger entries affect, as the first signer's command did. */
import { resolve } from 'node:path';
import { subscriberOf } from '../../core/economy/ledger/records.ts';
import { CallFailed } from '../../live/client/caller.ts';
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
    for (const { hash, terms } of drafts) view.facts.set(hash, await readFacts(session, terms.entry!));
  };
  try {
    await withLedger({ federation: gateway, key: resolve(key!) }, complete, ALL_CHARGES, ids);
  } catch (error) {
    if (!(error instanceof CallFailed)) throw error;
    printError(escapeControls(`warning: could not read the members' accounts: ${error.message}`));
  }
}
