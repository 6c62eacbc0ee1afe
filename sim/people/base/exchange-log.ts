/** The orders, documents and queries that people send to a chosen node, each with its last reply. */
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

export interface Exchange {
  /** The message's name, such as `leave` or `uses-query`, or the kind of a submitted document, such as `payment`. */
  readonly name: string;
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

  onSent(envelope: Envelope, nowUs: number): void {
    // A voter's client polls the decision log on its own, without the person doing anything.
    if (envelope.kind === GOVERNANCE_QUERY) return;
    const { origin: person, to: node } = envelope;
    const exchanges = namesOf(envelope).map((name) => ({ name, person, node, sentUs: nowUs, reply: null }));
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

function keyOf({ origin, originBoot, n }: Envelope): string {
  return `${origin}/${originBoot}/${n}`;
}

function namesOf({ kind, body }: Envelope): string[] {
  if (kind === LEDGER_SUBMIT || kind === GOVERNANCE_SUBMIT) return body.documents.map(nameOfDocument);
  const [type, name] = nameOfKind(kind).split('/');
  return [type === 'DISCOVER' ? `${name}-query` : name];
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
