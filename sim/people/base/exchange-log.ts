/** The orders, documents and queries that people send to a chosen node, each with its last reply. */
import { KEY_RESERVE, KEY_SPEND, KEY_SUBMIT } from '../../../core/economy/api-keys/api-keys.ts';
import { LEDGER_SUBMIT } from '../../../core/economy/ledger.ts';
import type { LedgerDocument } from '../../../core/economy/ledger/documents.ts';
import { RECEIPT } from '../../../core/economy/usage/metering.ts';
import { GOVERNANCE_QUERY } from '../../../core/governance/catch-up.ts';
import { GOVERNANCE_SUBMIT } from '../../../core/governance/governance.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import { nameOfKind } from '../../../core/node/protocol.ts';
import { PENDING, POD_DELETE, POD_RULE, POD_WRITE } from '../../../core/schema/kinds.ts';
import type { Identities } from '../../base/identities.ts';
import { LedgerSubjects, type Subject } from './ledger-subjects.ts';
import { readReply, type Result } from './replies.ts';

/** Programs send these without a person doing anything: polls of the decision log, and the tokens that an API key reserves and uses. */
const AUTOMATIC: readonly number[] = [GOVERNANCE_QUERY, KEY_RESERVE, KEY_SPEND];

interface Exchange {
  /** A ledger document is described later, because the entry that it refers to may be submitted after it. */
  readonly about: Subject | LedgerDocument;
  readonly person: Peer;
  readonly node: Peer;
  readonly sentUs: number;
  /** Null until a reply arrives. */
  reply: (Result & { readonly atUs: number }) | null;
}

export class ExchangeLog {
  private readonly all: Exchange[] = [];
  /** The exchanges of each message that awaits a reply. A message with several documents has one for each. */
  private readonly open = new Map<string, Exchange[]>();
  private readonly ledger: LedgerSubjects;

  constructor(identities: Identities) {
    this.ledger = new LedgerSubjects(identities);
  }

  list(): (Subject & Omit<Exchange, 'about'>)[] {
    return this.all.map(({ about, ...exchange }) => ({
      ...exchange,
      ...('kind' in about ? this.ledger.describe(about) : about),
    }));
  }

  onSent(envelope: Envelope, nowUs: number): void {
    if (AUTOMATIC.includes(envelope.kind)) return;
    const { origin: person, to: node } = envelope;
    if (envelope.kind === LEDGER_SUBMIT)
      for (const document of envelope.body.documents) this.ledger.add(document);
    const exchanges = subjectsOf(envelope).map((about) => ({
      about,
      person,
      node,
      sentUs: nowUs,
      reply: null,
    }));
    this.all.push(...exchanges);
    this.open.set(keyOf(envelope), exchanges);
  }

  onReceived(envelope: Envelope, nowUs: number): void {
    // A receipt follows an answer, and replies to no message.
    if (envelope.kind === RECEIPT) return;
    const key = keyOf(envelope);
    this.open.get(key)?.forEach((exchange, place) => {
      exchange.reply = { atUs: nowUs, ...readReply(envelope, place) };
    });
    if (envelope.kind !== PENDING) this.open.delete(key);
  }
}

function subjectsOf(envelope: Envelope): readonly Exchange['about'][] {
  const { kind, body } = envelope;
  if (kind === LEDGER_SUBMIT) return body.documents;
  if (kind === GOVERNANCE_SUBMIT)
    return body.documents.map((document) => ({ name: nameOfDocument(document), account: null, pod: null }));
  if (kind === KEY_SUBMIT)
    return [
      { name: body.revocation ? 'api-key-revoke' : 'api-key-create', account: body.grant.owner, pod: null },
    ];
  const [type, name] = nameOfKind(kind).split('/');
  const pod = findPod(envelope);
  const account = pod?.owner ?? ('subscriber' in body ? body.subscriber : null);
  return [{ name: type === 'DISCOVER' ? `${name}-query` : name, account, pod: pod?.number ?? null }];
}

function findPod({ kind, body }: Envelope): { readonly owner: Peer; readonly number: number } | null {
  if (kind === POD_WRITE || kind === POD_RULE) return body.policy.terms;
  if (kind === POD_DELETE) return body.deletion;
  return 'owner' in body && 'number' in body ? body : null;
}

function keyOf({ origin, originBoot, n }: Envelope): string {
  return `${origin}/${originBoot}/${n}`;
}

/** A document is a record in which exactly one field is set. */
function nameOfDocument(document: object): string {
  return (
    Object.entries(document).find(([, value]) => value !== null && value !== undefined)?.[0] ?? 'document'
  );
}
