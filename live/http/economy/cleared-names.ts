/** Keeps the names that operators have cleared out of responses. The signed documents on the disks still have them. */
import type { LedgerDocument, Reversal, Subscription } from '../../../core/economy/ledger/documents.ts';
import { aggregateMap } from '../../../core/kernel/growing-map.ts';
import type { Node } from '../../../core/node/node-state.ts';

function documentsOf({ features }: Node): ReadonlyMap<string, LedgerDocument> {
  return features.ledger?.documents ?? new Map();
}

function addClearing(dates: Map<string, number>, { reversal: memo }: LedgerDocument): void {
  if (memo?.entry.startsWith('name ') && memo.reason === '')
    dates.set(memo.entry, Math.max(memo.wallUs, dates.get(memo.entry) ?? 0));
}

/** Returns when an account's name was last cleared, or -1. `entry` is that of the account's name memos. */
function clearedWallUs(node: Node, entry: string): number {
  return aggregateMap(documentsOf(node), () => new Map<string, number>(), addClearing).get(entry) ?? -1;
}

function entryOf({ pure }: Node, { subscriber }: Subscription): string {
  return `name ${pure.idOf(subscriber)}`;
}

export function shownSubscription(node: Node, subscription: Subscription): Subscription {
  const { redemption } = subscription;
  if (!redemption || clearedWallUs(node, entryOf(node, subscription)) < 0) return subscription;
  return { ...subscription, redemption: { ...redemption, voucher: { ...redemption.voucher, invitee: '' } } };
}

/** Returns the ledger's documents by hash. A cleared name is blank, also in earlier invitations that were never used. */
export function shownDocumentsOf(node: Node): Map<string, LedgerDocument> {
  const shown = new Map(documentsOf(node));
  const clearings = new Map<string, number>();
  const note = (name: string, entry: string): void =>
    void clearings.set(name, Math.max(clearedWallUs(node, entry), clearings.get(name) ?? -1));
  for (const { subscription, reversal } of shown.values()) {
    if (subscription?.redemption) note(subscription.redemption.voucher.invitee, entryOf(node, subscription));
    if (reversal && reversal.wallUs < clearedWallUs(node, reversal.entry))
      note(reversal.reason, reversal.entry);
  }
  const isCleared = ({ entry, reason, wallUs }: Reversal): boolean =>
    wallUs < (entry.startsWith('invitation ') ? (clearings.get(reason) ?? -1) : clearedWallUs(node, entry));
  for (const [hash, document] of shown) {
    const { subscription, reversal } = document;
    if (subscription) shown.set(hash, { ...document, subscription: shownSubscription(node, subscription) });
    if (reversal && isCleared(reversal))
      shown.set(hash, { ...document, reversal: { ...reversal, reason: '' } });
  }
  return shown;
}
