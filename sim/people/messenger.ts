import { KNOWN } from '../../core/governance/documents/archive.ts';
import {
  GOVERNANCE_ASKED,
  GOVERNANCE_BROUGHT,
  GOVERNANCE_PAGE,
  GOVERNANCE_TAKEN,
  type Page,
  type Taken,
} from '../../core/governance/governance.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import { SECOND_US } from '../../core/kernel/time.ts';
import type { DecisionsRead } from './decision-reader.ts';
import type { SignedDocument } from './signed-governance.ts';

/** Who has heard nothing for so long turns to another node. */
const PATIENCE_US = 5 * SECOND_US;

/** Something that an operator wants its cluster to have, and brings until it sees it there. */
export interface Delivery {
  readonly paper: SignedDocument;
  /** When it brings it next, and from when on that has no purpose. */
  dueUs: number;
  readonly untilUs: number;
  /** Which node it goes to besides the one that the operator speaks with: a thief brings what it forges elsewhere. */
  readonly aside: number;
  /** Under which number it was brought last; 0: never. */
  n: number;
}

/** What is said to a node; `place` says which one, counted from the operator's own. */
export interface Said {
  readonly kind: number;
  readonly n: number;
  readonly place: number;
  readonly body: unknown;
}

/** How an operator speaks with its cluster: it reads the decisions now and then, and brings documents, here or there, until they are in. */
export class Messenger {
  private readonly read: DecisionsRead;
  /** Which chain it reads; null: that of the cluster. */
  private readonly chain: string | null;
  private readonly everyUs: number;
  private deliveries: Delivery[] = [];
  private lookUs: number;
  private n = 0;
  private place = 0;
  private askedN = 0;
  private askedFrom = 0;
  /** Since when it has waited for any answer; null: it waits for none. */
  private waitsSinceUs: number | null = null;

  constructor(read: DecisionsRead, chain: string | null, firstUs: number, everyUs: number) {
    this.read = read;
    this.chain = chain;
    this.lookUs = firstUs;
    this.everyUs = everyUs;
  }

  bring(paper: SignedDocument, dueUs: number, untilUs: number, aside = 0): void {
    this.deliveries.push({ paper, dueUs, untilUs, aside, n: 0 });
  }

  /** When it has something to say next. */
  get nextUs(): number {
    let nextUs = this.lookUs;
    if (this.waitsSinceUs !== null) nextUs = Math.min(nextUs, this.waitsSinceUs + PATIENCE_US);
    for (const { dueUs } of this.deliveries) nextUs = Math.min(nextUs, dueUs);
    return nextUs;
  }

  /** All that it has to say now. */
  speak(nowUs: number): Said[] {
    if (this.waitsSinceUs !== null && nowUs >= this.waitsSinceUs + PATIENCE_US) this.turnToNext(nowUs);
    this.deliveries = this.deliveries.filter(({ untilUs }) => nowUs < untilUs);
    const said: Said[] = [];
    for (const delivery of this.deliveries) {
      if (nowUs < delivery.dueUs) continue;
      delivery.n = ++this.n;
      delivery.dueUs = nowUs + this.everyUs + PATIENCE_US;
      const body = { documents: [delivery.paper.document] };
      said.push({ kind: GOVERNANCE_BROUGHT, n: delivery.n, place: this.place + delivery.aside, body });
    }
    if (nowUs >= this.lookUs) {
      this.lookUs = nowUs + this.everyUs;
      said.push(this.askFrom(this.read.begin()));
    }
    if (said.length > 0) this.waitsSinceUs ??= nowUs;
    return said;
  }

  private askFrom(from: number): Said {
    this.askedFrom = from;
    this.askedN = ++this.n;
    return { kind: GOVERNANCE_ASKED, n: this.n, place: this.place, body: { from, chain: this.chain } };
  }

  /** Takes in an answer. Returns what it says to that, or whether it has read to the end. */
  hear({ kind, n, body }: Envelope, nowUs: number): Said | boolean {
    if (kind === GOVERNANCE_TAKEN) {
      this.waitsSinceUs = null;
      const [fault] = (body as Taken).faults;
      // A node may not have heard yet what a document is about: another may have.
      const isRefused =
        fault !== '' && fault !== KNOWN && this.deliveries.some((delivery) => delivery.n === n);
      if (isRefused) this.turnToNext(nowUs);
      return false;
    }
    if (kind !== GOVERNANCE_PAGE || n !== this.askedN) return false;
    this.waitsSinceUs = null;
    const next = this.read.take(this.askedFrom, body as Page);
    if (next !== null) return this.askFrom(next);
    this.deliveries = this.deliveries.filter(({ paper }) => !this.isIn(paper));
    return true;
  }

  /** Whether the cluster has a document, or has no use for it any more. */
  private isIn({ name, document }: SignedDocument): boolean {
    const { chain, open } = this.read;
    if (open.names.has(name) || chain?.id === name) return true;
    const { ballot, appointment } = document;
    const about = ballot?.proposal ?? name;
    if (appointment !== null)
      return (chain?.appointed.get(appointment.operator)?.version ?? 0) >= appointment.version;
    return this.read.isDecided(about);
  }

  /** The node that it speaks with is no help: what is not seen to be in is brought to the next. */
  turnToNext(nowUs: number): void {
    this.place++;
    this.waitsSinceUs = null;
    for (const delivery of this.deliveries)
      if (delivery.n > 0) delivery.dueUs = Math.min(delivery.dueUs, nowUs + SECOND_US);
  }
}
