/** The orders, documents and queries that people send to a chosen node, each with its last reply. */
import { KEY_SPEND, KEY_SUBMIT } from '../../../core/economy/api-keys/api-keys.ts';
import { LEDGER_SUBMIT } from '../../../core/economy/ledger.ts';
import { RECEIPT } from '../../../core/economy/usage/metering.ts';
import { GOVERNANCE_QUERY } from '../../../core/governance/catch-up.ts';
import { GOVERNANCE_SUBMIT } from '../../../core/governance/governance.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import { nameOfKind } from '../../../core/node/protocol.ts';
import { PENDING, REFUSED } from '../../../core/schema/kinds.ts';
import { ERROR_CODES } from '../../../core/schema/outcomes.ts';
import type { Reason } from '../../../core/wording/reason.ts';
import type { Identities } from '../../base/identities.ts';
import { LedgerSubjects, type Subject } from './ledger-subjects.ts';

/** Programs send these without a person doing anything: polls of the decision log, and the tokens that an API key has used. */
const AUTOMATIC: readonly number[] = [GOVERNANCE_QUERY, KEY_SPEND];

/** `name` is the message's, such as `leave` or `uses-query`, or the kind of a submitted document, such as `payment`. */
export interface Exchange extends Subject {
  readonly person: Peer;
  readonly node: Peer;
  readonly sentUs: number;
  /** Null until a reply arrives. */
  reply: ExchangeReply | null;
}

interface ExchangeReply {
  readonly atUs: number;
  readonly outcome: string;
  /** The encoded reason for a refusal or rejection, or ''. */
  readonly reason: Reason;
}

export class ExchangeLog {
  readonly all: Exchange[] = [];
  /** The exchanges of each message that awaits a reply. A message with several documents has one for each. */
  private readonly open = new Map<string, Exchange[]>();
  private readonly ledger: LedgerSubjects;

  constructor(identities: Identities) {
    this.ledger = new LedgerSubjects(identities);
  }

  onSent(envelope: Envelope, nowUs: number): void {
    if (AUTOMATIC.includes(envelope.kind)) return;
    const { origin: person, to: node } = envelope;
    const exchanges = this.subjectsOf(envelope).map((subject) => ({
      ...subject,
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

  private subjectsOf({ kind, body }: Envelope): Subject[] {
    if (kind === LEDGER_SUBMIT) return body.documents.map((document) => this.ledger.describe(document));
    if (kind === GOVERNANCE_SUBMIT)
      return body.documents.map((document) => ({ name: nameOfDocument(document), account: null }));
    if (kind === KEY_SUBMIT)
      return [{ name: body.revocation ? 'api-key-revoke' : 'api-key-create', account: body.grant.owner }];
    const [type, name] = nameOfKind(kind).split('/');
    return [{ name: type === 'DISCOVER' ? `${name}-query` : name, account: null }];
  }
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

function readReply({ kind, body }: Envelope, place: number): Omit<ExchangeReply, 'atUs'> {
  if (kind === REFUSED) return { outcome: ERROR_CODES[body.code], reason: body.detail };
  if (kind === PENDING) return { outcome: 'pending', reason: '' };
  const reason = 'faults' in body ? body.faults[place] : 'fault' in body ? body.fault : '';
  return { outcome: reason === '' ? 'OK' : 'REJECTED', reason };
}
