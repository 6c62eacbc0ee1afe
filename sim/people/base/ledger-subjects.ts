/** Names ledger documents as operators know them. The ledger itself stores most of their acts as reversals. */
import type { LedgerDocument, Reversal } from '../../../core/economy/ledger/documents.ts';
import { readMeasure, type Action } from '../../../core/economy/ledger/measures.ts';
import { isMemo } from '../../../core/economy/ledger/memos.ts';
import { isAccountClosure, nameOfDocument } from '../../../core/economy/ledger/records.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import type { Identities } from '../../base/identities.ts';

export interface Subject {
  readonly name: string;
  /** The member whose account the document concerns, or null. */
  readonly account: Peer | null;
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
  /** The name of each submitted document, by its hash, so that its reversal can be named after it. */
  private readonly names = new Map<string, string>();

  constructor(identities: Identities) {
    this.identities = identities;
  }

  describe(document: LedgerDocument): Subject {
    const { subscription, payment, spending, reversal } = document;
    const name = this.nameOf(document);
    this.names.set(nameOfDocument(this.identities, document), name);
    return { name, account: (subscription ?? payment ?? spending ?? reversal)?.subscriber ?? null };
  }

  private nameOf({ tariff, subscription, payment, reversal }: LedgerDocument): string {
    if (tariff) return 'tariff';
    if (subscription) return isAccountClosure(subscription) ? 'close' : 'subscription';
    if (payment) return 'payment';
    return reversal ? this.nameOfReversal(reversal) : 'spending';
  }

  private nameOfReversal(reversal: Reversal): string {
    if (isMemo(reversal)) return 'memo';
    const measure = readMeasure(reversal);
    if (measure?.kind === 'refund' && measure.to !== null) return 'transfer';
    if (measure !== null) return MEASURES[measure.kind];
    const reversed = this.names.get(reversal.entry);
    return reversed === undefined ? 'reversal' : (REVERSALS[reversed] ?? `${reversed}-reversal`);
  }
}
