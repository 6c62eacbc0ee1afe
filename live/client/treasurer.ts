/** Signs an operator's ledger documents locally and submits them to a node, which distributes them. */
import { takesOneSignature } from '../../core/economy/ledger/validation.ts';
import { LEDGER_SUBMIT, LEDGER_SUBMITTED } from '../../core/economy/ledger.ts';
import type {
  LedgerDocument,
  EntryKind,
  EntryTerms,
  LedgerEntry,
} from '../../core/economy/ledger/documents.ts';
import type { MemoKind } from '../../core/economy/ledger/memos.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import { countSigners } from '../../core/trust/signatures.ts';
import { signHash } from '../base/identity.ts';
import { CallFailed, rejection, type Caller } from './caller.ts';
import type { DecisionLog } from './decision-log.ts';
import { nameOfDocument } from '../../core/economy/ledger/names.ts';

/** Receives the documents that a node has stored, before the caller learns of it. */
type OnEntered = (documents: readonly LedgerDocument[]) => void;

export class Treasurer {
  private readonly caller: Caller;
  private readonly log: DecisionLog;
  private readonly genesis: string;
  private readonly onEntered: OnEntered | undefined;

  /** @param log must have been parsed with the id table of `caller` */
  constructor(caller: Caller, log: DecisionLog, genesis: string, onEntered?: OnEntered) {
    this.caller = caller;
    this.log = log;
    this.genesis = genesis;
    this.onEntered = onEntered;
  }

  draft<Kind extends EntryKind>(terms: EntryTerms<Kind> & { readonly kind: Kind }): LedgerEntry<Kind> {
    return { genesis: this.genesis, ...terms, signatures: [] } as unknown as LedgerEntry<Kind>;
  }

  /** Throws if the key does not belong to a current operator. */
  get operator(): Peer {
    const { ids, identity } = this.caller;
    const { operators, cluster } = this.log.authority;
    const operator = ids.peerOf(identity.id);
    if (operators.includes(operator)) return operator;
    const names = operators.map((one) => this.log.callOperator(one)).join(', ');
    throw new CallFailed(`this key does not belong to an operator of ${cluster}: operators are ${names}`);
  }

  sign<Entry extends LedgerDocument>(document: Entry): Entry {
    const { operator } = this;
    const { ids, identity } = this.caller;
    const others = document.signatures.filter((one) => one.operator !== operator);
    const signature = signHash(identity, nameOfDocument(ids, document));
    return { ...document, signatures: [...others, { operator, signature }] };
  }

  signMemo(terms: EntryTerms<MemoKind>): LedgerDocument {
    return this.sign(this.draft(terms));
  }

  /** Returns the number of missing signatures. Incoming payments and tariffs that go to a vote need only one. */
  lacking(document: LedgerDocument): number {
    const { authority, archive } = this.log;
    const { kind, signatures } = document;
    const isEntry = takesOneSignature(document) || (kind === 'tariff' && archive !== null);
    const name = nameOfDocument(this.caller.ids, document);
    const signers = countSigners(this.caller.ids, authority, name, signatures);
    return Math.max(0, (isEntry ? 1 : authority.threshold) - signers);
  }

  /** Submits documents. Rejects with the node's reason if one is invalid. A duplicate is not an error. */
  async bring(...documents: LedgerDocument[]): Promise<void> {
    const { faults: errors } = await this.caller.ask(LEDGER_SUBMIT, { documents }, LEDGER_SUBMITTED);
    this.onEntered?.(documents.filter((_, i) => errors[i] === ''));
    const error = errors.find((one) => one !== '');
    if (error !== undefined) throw rejection(`${this.caller.card.name} rejected the document`, error);
  }
}
