/** Looks up what a ledger entry affects, and has the operator confirm it. */
import type { LedgerDocument } from '../../core/economy/ledger/documents.ts';
import { subscriberOf } from '../../core/economy/ledger/records.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import {
  namesIn,
  podScopeOf,
  sumPods,
  type EntryFacts,
  type PodTotals,
} from '../../live/client/entry-facts.ts';
import { confirmDestruction, requireConfirmation, type YesOption } from '../terminal/confirm.ts';
import { describeAct } from './act-text.ts';
import { readInventory } from './inventory.ts';
import { findBalance } from './balances.ts';
import type { OutOptions, Session } from './ledger-entry.ts';
import { signAndSubmit } from './sign-entry.ts';
import { ignoreFailedCall } from './measure-delivery.ts';

/** Returns null if no pod host answers, which must not prevent the act. */
export async function readPodTotals(
  session: Session,
  account: Peer,
  scope: number | 'all',
): Promise<PodTotals | null> {
  const inventory = await readInventory(session, account).catch(ignoreFailedCall);
  if (inventory === null) return null;
  const isPartial = inventory.missing.length > 0;
  return isPartial && inventory.hosts.length === 0 ? null : sumPods(inventory.pods, scope, isPartial);
}

export async function readFacts(session: Session, document: LedgerDocument): Promise<EntryFacts> {
  const { ledger, ids } = session;
  const account = subscriberOf(document);
  const scope = podScopeOf(document);
  const reversed = document.kind === 'reversal' ? ledger.documents.get(document.entry) : undefined;
  return {
    names: namesIn(reversed ?? document, ledger, ids),
    balanceMicros: account === null ? null : findBalance(session, account),
    pods: scope === null ? null : await readPodTotals(session, account!, scope),
  };
}

export async function confirmAct(
  session: Session,
  document: LedgerDocument,
  { yes }: YesOption,
  heading = 'You are about to sign:',
): Promise<void> {
  const lines = describeAct(session, document, await readFacts(session, document));
  const description = [heading, ...lines.map((line) => `  ${line}`)];
  await (document.kind === 'order' ? confirmDestruction : requireConfirmation)({ description, yes });
}

/** Like `signAndSubmit`, for an entry that is hard to undo. */
export function signAct(
  session: Session,
  drafted: LedgerDocument,
  options: OutOptions & YesOption,
): Promise<LedgerDocument | null> {
  return signAndSubmit(session, drafted, {
    ...options,
    confirm: (document) => confirmAct(session, document, options),
  });
}
