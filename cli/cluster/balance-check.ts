/** Keeps co-signers from paying out credit that an unreachable gateway has already paid out. */
import { TEMPORARY_REFUSAL } from '../../live/base/call-outcome.ts';
import { CallFailed } from '../../live/client/caller.ts';
import { printError } from '../terminal/lines.ts';
import type { AccessOptions, BoardView, DraftItem } from './board-access.ts';

/** Throws if the gateways could not establish the balance for a refund or transfer. Without a gateway, it only warns. */
export function checkBalance(
  { facts }: BoardView,
  draft: DraftItem,
  { gateway, folder }: AccessOptions,
): void {
  if (gateway === undefined || folder !== undefined) warnOfUncheckedBalance(draft);
  else if (movesCredit(draft) && (facts.get(draft.hash)?.balanceMicros ?? null) === null)
    throw new CallFailed(
      `the balance may be incomplete, so no credit was moved and nothing was signed; retry when all gateways run, or leave out ${draft.code}`,
      TEMPORARY_REFUSAL,
    );
}

export function warnOfUncheckedBalance(draft: DraftItem): void {
  if (!movesCredit(draft)) return;
  printError(
    `warning: the balance is unchecked for ${draft.code}, so another gateway may already have moved this credit. Before you pay it out, check \`watershed ledger accounts\` while all gateways run.`,
  );
}

function movesCredit({ terms }: DraftItem): boolean {
  return terms.entry?.kind === 'refund';
}
