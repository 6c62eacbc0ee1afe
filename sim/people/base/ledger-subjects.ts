/** Names ledger documents as operators know them. */
import type { LedgerDocument, Reversal, Subscription } from '../../../core/economy/ledger/documents.ts';
import { isMeasure, type MeasureKind } from '../../../core/economy/ledger/measures.ts';
import { isMemo } from '../../../core/economy/ledger/memos.ts';
import { isAccountClosure, subscriberOf } from '../../../core/economy/ledger/records.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import type { Identities } from '../../base/identities.ts';
import { nameOfDocument } from '../../../core/economy/ledger/names.ts';

export interface Subject {
  /** The message's name, such as `leave` or `uses-query`, or the kind of a submitted document, such as `payment`. */
  readonly name: string;
  /** The member whose account the document concerns, or null. */
  readonly account: Peer | null;
  /** The number of that member's pod that it concerns, or null. */
  readonly pod: number | null;
}

const MEASURES: Readonly<Record<MeasureKind, string>> = {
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
    if (document.kind !== 'subscription') return;
    const earlier = this.subscriptions.get(document.subscriber) ?? [];
    const all = [...earlier, document].sort((left, right) => left.fromWallUs - right.fromWallUs);
    this.subscriptions.set(document.subscriber, all);
  }

  describe(document: LedgerDocument): Subject {
    if (document.kind === 'reversal') return this.describeReversal(document);
    return {
      name: this.nameOf(document),
      account: subscriberOf(document),
      pod: 'pod' in document ? document.pod : null,
    };
  }

  private nameOf(document: LedgerDocument): string {
    if (isMemo(document)) return 'memo';
    if (document.kind === 'refund' && document.to !== null) return 'transfer';
    if (isMeasure(document)) return MEASURES[document.kind];
    return document.kind === 'subscription' ? this.nameOfSubscription(document) : document.kind;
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
    const entry = this.documents.get(reversal.entry);
    if (entry === undefined) return { name: 'void-reversal', account, pod: null };
    const reversed = this.describe(entry);
    // A reversal that states the wrong account or kind of entry is stored, but cancels nothing.
    if (reversal.entryKind !== entry.kind || account !== reversed.account)
      return { ...reversed, name: 'void-reversal' };
    return { ...reversed, name: REVERSALS[reversed.name] ?? `${reversed.name}-reversal` };
  }
}
