import { GOVERNANCE_PAGE, GOVERNANCE_QUERY } from '../../../core/governance/catch-up.ts';
import { GOVERNANCE_SUBMIT, GOVERNANCE_SUBMITTED } from '../../../core/governance/governance.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import type { Payload } from '../../../core/kernel/payload.ts';
import { SECOND_US } from '../../../core/kernel/time.ts';
import type { Machine } from '../../world/machine.ts';
import { isStanding, receiptFrom, type Receipt } from '../base/receipt.ts';
import type { DecisionReader } from './decision-reader.ts';
import type { SignedDocument } from './signed-governance.ts';
import { codeOf } from '../../../core/wording/reason.ts';
import { WALL_EPOCH_US } from '../../base/clocks.ts';

/** Timeout after which an operator tries another node. */
const FAILOVER_US = 5 * SECOND_US;

/** A document that an operator submits. It is submitted again only after an error, a timeout or a crash of the node. */
export interface Delivery {
  readonly paper: SignedDocument;
  /** When to submit the document next, and when to give up. */
  dueUs: number;
  readonly untilUs: number;
  /** Offset from the operator's current node. A key thief submits forgeries to a different node. */
  readonly aside: number;
  /** Request number of the last submission, or 0. */
  n: number;
}

/** A message to a node. `place` is that node's offset from the operator's own. */
export type OutgoingMessage = Payload<typeof GOVERNANCE_SUBMIT | typeof GOVERNANCE_QUERY> & {
  readonly n: number;
  readonly place: number;
};

/** An operator's governance client. It polls the decision log and submits documents, with retries and failover. */
export class Messenger {
  private readonly read: DecisionReader;
  /** The log to read. Null means the cluster's own. */
  private readonly chain: string | null;
  private readonly everyUs: number;
  private deliveries: Delivery[] = [];
  /** The accepted submissions, by document name. */
  private readonly receipts = new Map<string, Receipt>();
  private lookUs: number;
  private n = 0;
  private place = 0;
  private askedN = 0;
  /** When the oldest unanswered request was sent, or null. */
  private waitsSinceUs: number | null = null;

  constructor(read: DecisionReader, chain: string | null, firstUs: number, everyUs: number) {
    this.read = read;
    this.chain = chain;
    this.lookUs = firstUs;
    this.everyUs = everyUs;
  }

  bring(paper: SignedDocument, dueUs: number, untilUs: number, aside = 0): void {
    this.deliveries.push({ paper, dueUs, untilUs, aside, n: 0 });
  }

  /** Returns true if the last read lacked a document, it is not being submitted, and no running node has accepted it. */
  isMissing(document: SignedDocument): boolean {
    if (this.isIn(document) || this.isAccepted(document.name)) return false;
    return this.deliveries.every(({ paper }) => paper.name !== document.name);
  }

  /** Returns true if a node has accepted the document, and has not crashed since. */
  isAccepted(name: string): boolean {
    return isStanding(this.receipts.get(name));
  }

  /** The time at which `speak` should be called next. */
  get nextUs(): number {
    let nextUs = this.lookUs;
    if (this.waitsSinceUs !== null) nextUs = Math.min(nextUs, this.waitsSinceUs + FAILOVER_US);
    for (const { dueUs } of this.deliveries) nextUs = Math.min(nextUs, dueUs);
    return nextUs;
  }

  speak(nowUs: number): OutgoingMessage[] {
    if (this.waitsSinceUs !== null && nowUs >= this.waitsSinceUs + FAILOVER_US) this.turnToNext(nowUs);
    this.deliveries = this.deliveries.filter(({ untilUs }) => nowUs < untilUs);
    const messages: OutgoingMessage[] = [];
    for (const delivery of this.deliveries) {
      if (nowUs < delivery.dueUs) continue;
      delivery.dueUs = nowUs + this.everyUs + FAILOVER_US;
      if (this.isAccepted(delivery.paper.name)) continue;
      delivery.n = ++this.n;
      const body = { documents: [delivery.paper.document] };
      messages.push({ kind: GOVERNANCE_SUBMIT, n: delivery.n, place: this.place + delivery.aside, body });
    }
    if (nowUs >= this.lookUs) {
      this.lookUs = nowUs + this.everyUs;
      this.read.begin();
      messages.push(this.askFrom(0));
    }
    if (messages.length > 0) this.waitsSinceUs ??= nowUs;
    return messages;
  }

  private askFrom(from: number): OutgoingMessage {
    this.askedN = ++this.n;
    return { kind: GOVERNANCE_QUERY, n: this.n, place: this.place, body: { from, chain: this.chain } };
  }

  /** Handles a reply. Returns the next page request, true if the log has been read to the end, or otherwise false. */
  hear({ kind, n, body }: Envelope, from: Machine, nowUs: number): OutgoingMessage | boolean {
    if (kind === GOVERNANCE_SUBMITTED) {
      this.waitsSinceUs = null;
      const [error] = body.faults;
      const delivery = this.deliveries.find((one) => one.n === n);
      if (delivery === undefined) return false;
      if (error === '' || codeOf(error) === 'already-recorded')
        this.receipts.set(delivery.paper.name, receiptFrom(from));
      // The node may lack a document that this one depends on, so try another node.
      else this.turnToNext(nowUs);
      return false;
    }
    if (kind !== GOVERNANCE_PAGE || n !== this.askedN) return false;
    this.waitsSinceUs = null;
    this.read.take(body, WALL_EPOCH_US + nowUs);
    if (body.next !== null) {
      // The next poll must not interrupt a long read.
      this.lookUs = nowUs + this.everyUs;
      return this.askFrom(body.next);
    }
    this.deliveries = this.deliveries.filter(({ paper }) => !this.isIn(paper));
    return true;
  }

  /** Returns true if the cluster has a document or no longer needs it. */
  private isIn({ name, document }: SignedDocument): boolean {
    const { chain, open } = this.read;
    if (open.names.has(name) || chain?.id === name) return true;
    const { ballot, appointment } = document;
    const about = ballot?.proposal ?? name;
    if (appointment !== null)
      return (chain?.appointed.get(appointment.operator)?.version ?? 0) >= appointment.version;
    return this.read.isDecided(about);
  }

  /** Fails over to the next node, and resubmits the unconfirmed documents soon. */
  turnToNext(nowUs: number): void {
    this.place++;
    this.waitsSinceUs = null;
    this.receipts.clear();
    for (const delivery of this.deliveries)
      if (delivery.n > 0) delivery.dueUs = Math.min(delivery.dueUs, nowUs + SECOND_US);
  }
}
