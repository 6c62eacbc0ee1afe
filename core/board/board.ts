/**
 * A cluster's board: the cards of its nodes, the batches and drafts that its operators sign, and the reports of its partners.
 *
 * Boards merge in any order. A merge verifies every signature, and takes an operator's signature only while that
 * operator is in office. A batch that was complete stays complete when its signers leave office, and a node that
 * has missed it accepts it once the current operators confirm it (missed-batches.ts).
 */
import { MAX_ADMITTED } from '../documents/documents.ts';
import type { Peer, Pure } from '../kernel/peers.ts';
import type { Genesis } from '../schema/admission-documents.ts';
import type { ClusterRecord } from '../schema/border-documents.ts';
import { compareVersions } from '../schema/manifest.ts';
import { genesisHash, isRemoved, presentSinceWallUs, termAt } from '../trust/genesis.ts';
import { batchHash, grantsOf, isEnding, isEndorsed, recordOf, type Grant } from './batches.ts';
import { mergeReport } from './reports.ts';
import { mergeRevocationList, revocationListIn, standingKeyOf } from './revocation-lists.ts';
import {
  boardShape,
  cardTermsShape,
  ClusterError,
  DAY_US,
  hashOf,
  hashText,
  jsonOf,
  MAX_AHEAD_US,
  MAX_BATCHES,
  MAX_CARDS,
  MAX_DRAFTS,
  PENDING_US,
  type Batch,
  type BoardContents,
  type Card,
  type CardTerms,
  type Draft,
  type DraftTerms,
  type Partner,
  type Report,
  type RevocationList,
  type Signer,
} from './shapes.ts';
import { because, type Reason } from '../wording/reason.ts';
import { draftHash, isDraftEndorsed, isDraftFor, signersOf } from './drafts.ts';
import type { ValidatorSeat } from '../governance/known-seats.ts';
import { verifyMissedBatch } from './missed-batches.ts';

/** An expired admission can be renewed for this long. After that the node needs a new invitation. */
const RENEWABLE_US = 365 * DAY_US;

function cardHash(terms: CardTerms, ids: Pure): string {
  return hashOf('card', cardTermsShape, terms, ids);
}

export function signCard(terms: CardTerms, { ids, sign }: Signer): Card {
  return { ...terms, signature: sign(cardHash(terms, ids)) };
}

/** The inputs that a driver provides to a board. */
export interface BoardContext {
  /** Returns the genesis record as amended by the decisions so far. */
  authority(): Genesis;
  wallUs(): number;
  /** Returns the current operators' validators. Only a running node needs them. */
  seats?(): readonly ValidatorSeat[];
  /** Returns the earlier terms from which a closed node accepts the ends of peerings (R6.1-14). */
  lostTerms?(): readonly Pick<Genesis, 'operators' | 'threshold'>[];
}

/** Values that are computed from a board on first use. They hold for one revision and one set of operators. */
interface Derived {
  readonly revision: number;
  readonly authority: Genesis;
  complete?: Batch[];
  grants?: Map<Peer, Grant>;
  contents?: BoardContents;
  digest?: string;
}

export class Board<Ids extends Pure = Pure> {
  readonly ids: Ids;
  /** The cluster's genesis hash. */
  readonly genesis: string;
  readonly cards = new Map<Peer, Card>();
  /** By batch hash. */
  readonly batches = new Map<string, Batch>();
  /** By draft hash. */
  readonly drafts = new Map<string, Draft>();
  /** By genesis hash. */
  readonly partners = new Map<string, Partner>();
  /** Incremented on every change. */
  revision = 0;
  private readonly context: BoardContext;
  /** By validator: the hashes of the missed batches that it last showed as complete. */
  private readonly witnessed = new Map<Peer, ReadonlySet<string>>();
  private cache: Derived | null = null;

  constructor(ids: Ids, context: BoardContext) {
    this.ids = ids;
    this.context = context;
    this.genesis = genesisHash(ids, context.authority());
  }

  get authority(): Genesis {
    return this.context.authority();
  }

  get wallUs(): number {
    return this.context.wallUs();
  }

  /** Merges data without verifying it. The data must come from the node's own disk or from its invitation's sponsor. */
  adopt({ cards, batches, partners, drafts }: BoardContents): this {
    for (const draft of drafts ?? []) this.drafts.set(draftHash(draft.terms, this.ids), draft);
    for (const card of cards) this.cards.set(card.node, card);
    for (const batch of batches) this.batches.set(batchHash(batch.terms, this.ids), batch);
    for (const one of partners) this.partners.set(genesisHash(this.ids, one.report.record.genesis), one);
    this.revision++;
    return this;
  }

  /** Merges the board that a node shows to an operator. Complete batches are verified against the operators at their date. */
  review({ cards, batches, partners, drafts }: BoardContents): this {
    const signed = batches.filter((one) => this.wasCompleted(one));
    this.adopt({ cards: [], batches: signed, partners, drafts: null });
    this.merge({ cards, batches, partners: [], drafts });
    return this;
  }

  /** Returns true if enough of the operators at its date have signed a batch. */
  private wasCompleted({ terms, endorsements, isComplete }: Batch): boolean {
    const { operators, threshold } = termAt(this.authority, terms.fromWallUs);
    const valid = endorsements.filter((one) => isComplete && isEndorsed(terms, one, this.ids));
    const signers = operators.filter((operator) => valid.some((one) => one.operator === operator));
    return terms.genesis === this.genesis && signers.length >= threshold;
  }

  /** Merges another copy of the board, and skips whatever in it is invalid. `sender` must be authenticated. */
  merge({ cards, batches, partners, drafts }: BoardContents, sender: Peer | null = null): void {
    for (const draft of drafts ?? []) this.mergeDraft(draft);
    for (const batch of batches) this.mergeBatch(batch);
    if (sender !== null) this.mergeMissed(batches, sender);
    for (const card of cards) this.mergeCard(card);
    for (const partner of partners) this.mergePartner(partner);
  }

  private mergePartner(partner: Partner): void {
    const { ids } = this;
    this.tryReport(partner.report);
    const list = revocationListIn(partner, ids);
    const held = this.partners.get(list.from);
    if (held !== undefined && standingKeyOf(held, ids) !== standingKeyOf(partner, ids))
      isAccepted(() => this.mergeRevocationList(list));
  }

  private mergeMissed(batches: readonly Batch[], sender: Peer): void {
    const { ids, authority, witnessed } = this;
    const missed = batches.filter(
      ({ terms, isComplete }) =>
        isComplete &&
        terms.genesis === this.genesis &&
        terms.fromWallUs < presentSinceWallUs(authority) &&
        this.batches.get(batchHash(terms, ids))?.isComplete !== true,
    );
    if (missed.length === 0) return;
    const seats = this.context.seats?.() ?? [];
    if (seats.some(({ validator }) => validator === sender))
      witnessed.set(sender, new Set(missed.map(({ terms }) => batchHash(terms, ids))));
    for (const batch of missed) {
      const hash = batchHash(batch.terms, ids);
      const witnesses = seats.flatMap(({ operator, validator }) =>
        witnessed.get(validator)?.has(hash) ? operator : [],
      );
      const verified = verifyMissedBatch(batch, authority, witnesses, ids);
      if (verified === null || this.isObsolete(verified) || this.batches.size >= MAX_BATCHES) continue;
      this.batches.set(hash, verified);
      this.revision++;
    }
  }

  /** Merges a report, and returns false if it is invalid. */
  tryReport(report: Report): boolean {
    return isAccepted(() => this.mergeReport(report));
  }

  /**
   * Merges the board that comes with a node's admission. Returns false if it was taken unverified: a new node has no
   * decision log yet, so it relies on the sponsor that its invitation pins.
   */
  mergeFromSponsor(contents: BoardContents, sponsor: Peer): boolean {
    const hasHistory = this.complete.length > 0;
    if (hasHistory) this.merge(contents, sponsor);
    else this.adopt(contents);
    return hasHistory;
  }

  /** Signs a new card for this node, unless the board already has one with these contents. */
  updateCard(own: Omit<CardTerms, 'genesis' | 'node' | 'issuedWallUs'>, signer: Signer): void {
    const held = this.cards.get(signer.peer);
    const terms = { ...own, genesis: this.genesis, node: signer.peer, issuedWallUs: held?.issuedWallUs ?? 0 };
    if (held !== undefined && cardHash(held, this.ids) === cardHash(terms, this.ids)) return;
    this.mergeCard(
      signCard({ ...terms, issuedWallUs: Math.max(this.wallUs, terms.issuedWallUs + 1) }, signer),
    );
  }

  /** Returns true if the card is now on the board. */
  mergeCard(card: Card): boolean {
    const { node, issuedWallUs } = card;
    const held = this.cards.get(node);
    if (held !== undefined && held.issuedWallUs >= issuedWallUs) return held.signature === card.signature;
    if (card.genesis !== this.genesis || issuedWallUs > this.wallUs + MAX_AHEAD_US) return false;
    if (held === undefined && (this.cards.size >= MAX_CARDS || this.isStale(card))) return false;
    if (!this.ids.verify(node, cardHash(card, this.ids), card.signature)) return false;
    this.cards.set(node, card);
    this.revision++;
    return true;
  }

  /** Returns null if the batch is now on the board, and otherwise the reason. */
  mergeBatch(received: Batch): Reason | null {
    const { terms, endorsements } = received;
    const { ids, authority } = this;
    const hash = batchHash(terms, ids);
    const held = this.batches.get(hash);
    if (terms.genesis !== this.genesis) return because('batch-other-cluster');
    if (terms.fromWallUs > this.wallUs + MAX_AHEAD_US) return because('dated-in-future');
    if (terms.fromWallUs < presentSinceWallUs(authority))
      return held?.isComplete === true ? null : this.mergeLostEnding(hash, received);
    const wasComplete = held?.isComplete === true;
    // An operator may have signed ahead of its removal, or at a node that did not know of the removal yet.
    const kept = (held?.endorsements ?? []).filter(
      (one) => wasComplete || authority.operators.includes(one.operator),
    );
    const all = [...kept];
    for (const one of endorsements) {
      const isNew = !all.some(({ operator }) => operator === one.operator);
      if (isNew && authority.operators.includes(one.operator) && isEndorsed(terms, one, ids)) all.push(one);
    }
    if (all.length === 0) return because('batch-unsigned');
    const isComplete = wasComplete || all.length >= authority.threshold;
    if (all.length === kept.length && isComplete === wasComplete) return null;
    all.sort((left, right) => (ids.idOf(left.operator) < ids.idOf(right.operator) ? -1 : 1));
    const batch = { terms, endorsements: all, isComplete };
    if (this.isObsolete(batch)) return because('batch-expired');
    if (held === undefined && this.batches.size >= MAX_BATCHES) return because('board-full');
    this.batches.set(hash, batch);
    this.revision++;
    return null;
  }

  /** Merges a batch of an earlier term, if it ends peerings and a rollback may have lost it. */
  private mergeLostEnding(hash: string, batch: Batch): Reason | null {
    const { terms } = batch;
    const isLost = this.context.lostTerms?.().includes(termAt(this.authority, terms.fromWallUs)) === true;
    if (!isLost || !isEnding(terms) || !this.wasCompleted(batch)) return because('batch-outdated');
    if (this.isObsolete(batch)) return because('batch-expired');
    if (this.batches.size >= MAX_BATCHES) return because('board-full');
    this.batches.set(hash, batch);
    this.revision++;
    return null;
  }

  /** Returns null if the draft is now on the board, and otherwise the reason. */
  mergeDraft({ terms, endorsements }: Draft): Reason | null {
    const { ids, authority } = this;
    if (!isDraftFor(terms, this.genesis, authority)) return because('batch-other-cluster');
    if (terms.draftedWallUs > this.wallUs + MAX_AHEAD_US) return because('dated-in-future');
    if (this.hasLapsed(terms)) return because('batch-expired');
    const hash = draftHash(terms, ids);
    const held = this.drafts.get(hash)?.endorsements ?? [];
    const valid = signersOf(terms, authority).flatMap(
      (operator) =>
        held.find((one) => one.operator === operator) ??
        endorsements.find((one) => one.operator === operator && isDraftEndorsed(terms, one, ids)) ??
        [],
    );
    if (valid.length === 0) return because('batch-unsigned');
    if (valid.length === held.length && valid.every((one) => held.includes(one))) return null;
    if (held.length === 0 && this.drafts.size >= MAX_DRAFTS) return because('board-full');
    this.drafts.set(hash, { terms, endorsements: valid });
    this.revision++;
    return null;
  }

  /** Throws ClusterError if the report is invalid. An outdated report changes nothing. */
  mergeReport(report: Report): void {
    this.setPartner(genesisHash(this.ids, report.record.genesis), mergeReport(this, report));
  }

  /** Throws ClusterError if the list is not from a partner, or its decision log is invalid. */
  mergeRevocationList(list: RevocationList): void {
    this.setPartner(list.from, mergeRevocationList(this, list));
  }

  private setPartner(key: string, partner: Partner): void {
    if (partner === this.partners.get(key)) return;
    this.partners.set(key, partner);
    this.revision++;
  }

  /** Drops the batches, drafts and applications that can no longer have an effect. */
  prune(): void {
    const before = this.batches.size + this.cards.size + this.drafts.size;
    for (const [hash, { terms }] of this.drafts) if (this.hasLapsed(terms)) this.drafts.delete(hash);
    for (const [hash, batch] of this.batches) if (this.isObsolete(batch)) this.batches.delete(hash);
    for (const [node, card] of this.cards) if (this.isStale(card)) this.cards.delete(node);
    if (this.batches.size + this.cards.size + this.drafts.size < before) this.revision++;
  }

  private isObsolete({ terms, isComplete }: Batch): boolean {
    const { fromWallUs, untilWallUs, peerings } = terms;
    if (!isComplete)
      return fromWallUs < Math.max(this.wallUs - PENDING_US, presentSinceWallUs(this.authority));
    return Math.max(untilWallUs, ...peerings.map((one) => one.untilWallUs)) < this.wallUs - RENEWABLE_US;
  }

  private hasLapsed({ draftedWallUs, charter }: DraftTerms): boolean {
    if (charter?.council) return draftedWallUs < this.wallUs - PENDING_US;
    return draftedWallUs < Math.max(this.wallUs - PENDING_US, presentSinceWallUs(this.authority));
  }

  private isStale({ node, issuedWallUs }: Card): boolean {
    const isNamed = ({ terms }: Batch): boolean => terms.admissions.some(({ subject }) => subject === node);
    return issuedWallUs < this.wallUs - PENDING_US && ![...this.batches.values()].some(isNamed);
  }

  private get derived(): Derived {
    const { revision, authority } = this;
    if (this.cache?.revision !== revision || this.cache.authority !== authority)
      this.cache = { revision, authority };
    return this.cache;
  }

  /** The complete batches, oldest first. */
  get complete(): readonly Batch[] {
    return (this.derived.complete ??= sortedByKey(this.batches)
      .filter(({ isComplete }) => isComplete)
      .sort((left, right) => left.terms.fromWallUs - right.terms.fromWallUs));
  }

  /** The batches that wait for more signatures, oldest first. */
  get pending(): Batch[] {
    return sortedByKey(this.batches)
      .filter((batch) => !batch.isComplete && !this.isObsolete(batch))
      .sort((left, right) => left.terms.fromWallUs - right.terms.fromWallUs);
  }

  /** The latest admission of every node that has not been removed, in the order of their first admissions. */
  get grants(): ReadonlyMap<Peer, Grant> {
    const { authority } = this;
    return (this.derived.grants ??= new Map(
      this.complete
        .flatMap(grantsOf)
        .filter(({ subject }) => !isRemoved(authority, subject))
        .map((grant) => [grant.subject, grant]),
    ));
  }

  /** The admitted nodes that have not left. Their admissions may have expired. */
  get members(): { readonly grant: Grant; readonly card: Card | undefined }[] {
    return [...this.grants.values()]
      .map((grant) => ({ grant, card: this.cards.get(grant.subject) }))
      .filter(({ card }) => card?.hasLeft !== true)
      .slice(0, MAX_ADMITTED);
  }

  /** The cards of the nodes that wait for their first admission. */
  get applications(): Card[] {
    const { grants, authority } = this;
    return [...this.cards.values()]
      .filter(({ node, hasLeft }) => !hasLeft && !grants.has(node) && !isRemoved(authority, node))
      .filter((card) => !this.isStale(card))
      .sort((left, right) => left.issuedWallUs - right.issuedWallUs);
  }

  get record(): ClusterRecord | null {
    const records = this.complete.flatMap((batch) => recordOf(batch) ?? []);
    return records.sort((left, right) => compareVersions(left.version, right.version)).at(-1) ?? null;
  }

  get contents(): BoardContents {
    return (this.derived.contents ??= {
      cards: sortedByKey(new Map([...this.cards].map(([node, card]) => [this.ids.idOf(node), card]))),
      batches: sortedByKey(this.batches),
      partners: sortedByKey(this.partners),
      drafts: this.drafts.size === 0 ? null : sortedByKey(this.drafts),
    });
  }

  /** A checksum for anti-entropy: it is equal on two nodes if they have nothing to exchange. */
  get digest(): string {
    if (this.derived.digest !== undefined) return this.derived.digest;
    const { cards, batches, partners, drafts } = this.contents;
    const signatures = [
      ...cards.map(({ signature }) => signature),
      ...batches.flatMap(({ endorsements }) => endorsements.map((one) => one.signatures[0])),
      ...partners.map((one) => one.report.signature + standingKeyOf(one, this.ids)),
      ...(drafts ?? []).flatMap((draft) => draft.endorsements.map((one) => one.signatures[0])),
    ];
    return (this.derived.digest = hashText(signatures.join('\n'), this.ids));
  }

  toJson(): unknown {
    return jsonOf(boardShape, this.contents, this.ids);
  }
}

function isAccepted(merge: () => void): boolean {
  try {
    merge();
    return true;
  } catch (error) {
    if (error instanceof ClusterError) return false;
    throw error;
  }
}

function sortedByKey<T>(map: ReadonlyMap<string, T>): T[] {
  return [...map].sort(([left], [right]) => (left < right ? -1 : 1)).map(([, value]) => value);
}
