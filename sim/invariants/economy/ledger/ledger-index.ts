import type { LedgerDocument, Subscription, Tariff } from '../../../../core/economy/ledger/documents.ts';
import type { Ledger } from '../../../../core/economy/ledger/state.ts';
import type { Peer } from '../../../../core/kernel/peers.ts';
import type { Machine } from '../../../world/machine.ts';

/** What judges look up in the ledger of a node. */
export interface LedgerIndex {
  /** By name. */
  readonly tariffs: Map<string, Tariff>;
  /** By subscriber, in order of time. */
  readonly subscriptions: Map<Peer, Subscription[]>;
  /** Of all documents, by `signatureOf`. */
  readonly names: Map<string | undefined, string>;
}

interface Reading extends LedgerIndex {
  readonly read: Set<string>;
  /** As long as it has not come to its end, it goes on with what is added later. */
  readonly unread: Iterator<[string, LedgerDocument]>;
}

const readings = new WeakMap<Ledger['documents'], Reading>();

/** Null: it has no ledger. Ledgers grow to thousands of documents, and each is read once. */
export function indexOfLedger({ node }: Machine): LedgerIndex | null {
  const ledger = node.features['ledger'] as Ledger | null;
  if (ledger === null) return null;
  const { documents } = ledger;
  let reading = readings.get(documents);
  if (reading === undefined || reading.read.size > documents.size) {
    reading = {
      tariffs: new Map(),
      subscriptions: new Map(),
      names: new Map(),
      read: new Set(),
      unread: documents.entries(),
    };
    readings.set(documents, reading);
  }
  while (reading.read.size < documents.size) {
    const [name, document] = reading.unread.next().value as [string, LedgerDocument];
    // With `isChecking` maps are refilled in reverse, so a name may come again.
    if (!reading.read.has(name)) addDocument(reading, document, name);
    reading.read.add(name);
  }
  return reading;
}

function addDocument(
  { tariffs, subscriptions, names }: LedgerIndex,
  document: LedgerDocument,
  name: string,
): void {
  const { tariff, subscription } = document;
  names.set(signatureOf(document), name);
  if (tariff !== null) tariffs.set(name, tariff);
  if (subscription === null) return;
  const all = [...(subscriptions.get(subscription.subscriber) ?? []), subscription];
  subscriptions.set(
    subscription.subscriber,
    all.sort((left, right) => left.fromWallUs - right.fromWallUs),
  );
}

/** The first signature of a document, which is of nothing else. */
export function signatureOf({
  tariff,
  subscription,
  payment,
  spending,
  reversal,
}: LedgerDocument): string | undefined {
  return (tariff ?? subscription ?? payment ?? spending ?? reversal)!.signatures[0]?.signature;
}
