/** Keeps the names that operators have cleared out of responses. The signed documents on the disks still have them. */
import type { LedgerDocument, Subscription } from '../../../core/economy/ledger/documents.ts';
import { aggregateMap } from '../../../core/kernel/growing-map.ts';
import type { Node } from '../../../core/node/node-state.ts';

function documentsOf({ features }: Node): ReadonlyMap<string, LedgerDocument> {
  return features.ledger?.documents ?? new Map();
}

function addClearing(dates: Map<string, number>, memo: LedgerDocument): void {
  if (memo.kind === 'name' && memo.name === '')
    dates.set(memo.account, Math.max(memo.wallUs, dates.get(memo.account) ?? 0));
}

/** Returns when the name of the account with this id was last cleared, or -1. */
function clearedWallUs(node: Node, account: string): number {
  return aggregateMap(documentsOf(node), () => new Map<string, number>(), addClearing).get(account) ?? -1;
}

export function shownSubscription(node: Node, subscription: Subscription): Subscription {
  const { redemption } = subscription;
  if (!redemption || clearedWallUs(node, node.pure.idOf(subscription.subscriber)) < 0) return subscription;
  return { ...subscription, redemption: { ...redemption, voucher: { ...redemption.voucher, invitee: '' } } };
}

/** Returns the ledger's documents by hash. A cleared name is blank, also in earlier invitations that were never used. */
export function shownDocumentsOf(node: Node): Map<string, LedgerDocument> {
  const shown = new Map(documentsOf(node));
  const clearings = new Map<string, number>();
  const note = (name: string, account: string): void =>
    void clearings.set(name, Math.max(clearedWallUs(node, account), clearings.get(name) ?? -1));
  for (const [hash, document] of shown) {
    if (document.kind === 'subscription' && document.redemption) {
      note(document.redemption.voucher.invitee, node.pure.idOf(document.subscriber));
      shown.set(hash, { ...document, ...shownSubscription(node, document) });
    }
    if (document.kind === 'name' && document.wallUs < clearedWallUs(node, document.account)) {
      note(document.name, document.account);
      shown.set(hash, { ...document, name: '' });
    }
  }
  for (const [hash, document] of shown)
    if (document.kind === 'invitation' && document.wallUs < (clearings.get(document.invitee) ?? -1))
      shown.set(hash, { ...document, invitee: '' });
  return shown;
}
