import type { LedgerDocument } from '../../../core/economy/ledger/documents.ts';
import {
  LEDGER_QUERY,
  LEDGER_SUBMIT,
  LEDGER_PAGE,
  LEDGER_SUBMITTED,
  type Page,
  type LedgerSubmitted,
} from '../../../core/economy/ledger.ts';
import { LEDGER_GOSSIP } from '../../../core/economy/ledger/gossip.ts';
import { genesisHash } from '../../../core/trust/genesis.ts';
import { envelopeOf, type Rig } from '../../support/rig.ts';
import { documentOf, type NamedEntry } from './fixtures.ts';
import { inEnglish } from '../../support/reasons.ts';
import { nameOfDocument } from '../../../core/economy/ledger/names.ts';

/** Last request number. It is shared so that no sender reuses a number. */
let sent = 1_000;

/** Signs and submits ledger documents as a cluster's operators, by default at one node. */
export class Treasury {
  readonly rig: Rig;
  private readonly node: string;

  constructor(rig: Rig, node = 'n1') {
    this.rig = rig;
    this.node = node;
  }

  get wallUs(): number {
    return this.rig.nowUs + this.rig.wallOffsetUs;
  }

  /** Signs a document as the operators with the given numbers. */
  sign(one: NamedEntry, ...by: number[]): LedgerDocument {
    const { cast } = this.rig;
    const founding = this.rig.node(this.node).given.genesis;
    const genesis = genesisHash(cast, founding);
    const document = { ...documentOf(one), genesis };
    const name = nameOfDocument(cast, document);
    const signatures = by.map((number) => {
      const operator = this.rig.peer(`operator ${number} of ${founding.cluster}`);
      return { operator, signature: cast.sign(operator, name) };
    });
    return { ...document, signatures };
  }

  /** Submits documents. Returns an error or '' for each, or null if the node has not replied yet. */
  bring(documents: readonly LedgerDocument[], node = this.node): readonly string[] | null {
    const answer = this.say(LEDGER_SUBMIT, { documents }, node, LEDGER_SUBMITTED) as LedgerSubmitted | null;
    return inEnglish(answer?.faults ?? null);
  }

  page(after: string, reader = 'operator 1 of home', node = this.node): Page {
    return this.say(LEDGER_QUERY, { after }, node, LEDGER_PAGE, reader) as Page;
  }

  /** Gossips documents from one member to another, bypassing the sender's validation. */
  tell(from: string, to: string, documents: readonly LedgerDocument[]): void {
    const { rig } = this;
    rig.deliver(envelopeOf(LEDGER_GOSSIP, rig.peer(from), rig.peer(to), { documents, isNews: true }));
    rig.pump();
  }

  heldBy(node: string): string[] {
    const ledger = this.rig.node(node).features.ledger;
    return [...(ledger?.documents.keys() ?? [])].sort();
  }

  private say(kind: number, body: unknown, node: string, answer: number, by = 'ann'): unknown {
    const { rig } = this;
    const n = ++sent;
    rig.deliver(envelopeOf(kind, rig.peer(by), rig.peer(node), body, { n }));
    rig.pump();
    return rig.mail.find((one) => one.kind === answer && one.n === n)?.body ?? null;
  }
}
