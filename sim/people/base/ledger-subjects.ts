/** Names ledger documents as operators know them. The ledger itself stores most of their acts as reversals. */
import type { LedgerDocument, Reversal, Subscription } from '../../../core/economy/ledger/documents.ts';
import { readMeasure, type Action } from '../../../core/economy/ledger/measures.ts';
import { isMemo } from '../../../core/economy/ledger/memos.ts';
import { entryKindOf, isAccountClosure, nameOfDocument } from '../../../core/economy/ledger/records.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import type { Identities } from '../../base/identities.ts';

export interface Subject {
  /** The message's name, such as `leave` or `uses-query`, or the kind of a submitted document, such as `payment`. */
  readonly name: string;
  /** The member whose account the document concerns, or null. */
  readonly account: Peer | null;
  /** The number of that member's pod that it concerns, or null. */
  readonly pod: number | null;
}

const MEASURES: Readonly<Record<Action['kind'], string>> = {
  lock: 'lock',
  block: 'block',
  revocation: 'api-key-revoke',
  refund: 'refund',
  notice: 'erasure-notice',
  order: 'erasure-order',
};

const REVERSALS: Readonly<Record<string, string>> = { lock: 'unlock', block: 'unblock', close: 'reopen' };

export class LedgerSubjects {
  private readonly identities: Identities;
  /** The submitted documents by hash, so that a reversal can be named after its entry. */
  private readonly documents = new Map<string, LedgerDocument>();
  private readonly subscriptions = new Map<Peer, Subscription[]>();

  constructor(identities: Identities) {
    this.identities = identities;
  }

  add(document: LedgerDocument): void {
    const hash = nameOfDocument(this.identities, document);
    if (this.documents.has(hash)) return;
    this.documents.set(hash, document);
    const { subscription } = document;
    if (!subscription) return;
    const earlier = this.subscriptions.get(subscription.subscriber) ?? [];
    const all = [...earlier, subscription].sort((left, right) => left.fromWallUs - right.fromWallUs);
    this.subscriptions.set(subscription.subscriber, all);
  }

  describe({ subscription, payment, spending, reversal }: LedgerDocument): Subject {
    if (reversal) return this.describeReversal(reversal);
    const account = (subscription ?? payment ?? spending)?.subscriber ?? null;
    if (subscription) return { name: this.nameOfSubscription(subscription), account, pod: null };
    return { name: payment ? 'payment' : spending ? 'spending' : 'tariff', account, pod: null };
  }

  private nameOfSubscription(subscription: Subscription): string {
    if (isAccountClosure(subscription)) return 'close';
    const previous = this.subscriptions
      .get(subscription.subscriber)!
      .findLast(({ fromWallUs }) => fromWallUs < subscription.fromWallUs);
    return previous !== undefined && isAccountClosure(previous) ? 'reopen' : 'subscription';
  }

  private describeReversal(reversal: Reversal): Subject {
    const account = reversal.subscriber;
    if (isMemo(reversal)) return { name: 'memo', account, pod: null };
    const measure = readMeasure(reversal);
    if (measure !== null) {
      const name = measure.kind === 'refund' && measure.to !== null ? 'transfer' : MEASURES[measure.kind];
      return { name, account, pod: 'pod' in measure ? measure.pod : null };
    }
    const entry = this.documents.get(reversal.entry);
    if (entry === undefined) return { name: 'void-reversal', account, pod: null };
    const reversed = this.describe(entry);
    // A reversal that states the wrong account or kind of entry is stored, but cancels nothing.
    if (reversal.sort !== entryKindOf(entry) || account !== reversed.account)
      return { ...reversed, name: 'void-reversal' };
    return { ...reversed, name: REVERSALS[reversed.name] ?? `${reversed.name}-reversal` };
  }
}
