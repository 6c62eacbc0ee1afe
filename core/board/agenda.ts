/** Lists the items that need operators' signatures, and drafts their batches. It runs on the operator's machine. */
import { MAX_ADMITTED, MAX_PARTNERS } from '../documents/documents.ts';
import type { Peer } from '../kernel/peers.ts';
import { peeringHash } from '../peering/peering.ts';
import type { Genesis } from '../schema/admission-documents.ts';
import type { ClusterTerms, PeeringTerms } from '../schema/border-documents.ts';
import { WALL_SKEW_BOUND_US } from '../schema/request-spec.ts';
import { isRemoved, presentSinceWallUs } from '../trust/genesis.ts';
import { compareVersions } from '../schema/manifest.ts';
import { batchHash } from './batches.ts';
import type { Board } from './board.ts';
import { relationsOf, type Relation } from './relations.ts';
import {
  ClusterError,
  fingerprintOf,
  MAX_PEERINGS,
  type Admission,
  type BatchTerms,
  type Card,
} from './shapes.ts';
import { hasAddress, memberCardsOf, nodeNamesOf } from './supply.ts';
import { compareTexts } from '../kernel/texts.ts';
import type { Reason } from '../wording/reason.ts';
import { essenceOf, findBatchConflict } from './conflicts.ts';

export interface AgendaItem {
  readonly kind: 'admission' | 'renewal' | 'record' | 'peering' | 'ending' | 'other';
  /** The word that selects the item: a fingerprint, `renewal` or `record`. */
  readonly code: string;
  readonly terms: BatchTerms;
  /** The operators who have signed. It is empty for a draft. */
  readonly signers: readonly Peer[];
}

export interface AdmissionChoices {
  readonly trust: number;
  readonly runBy: string;
}

export class Agenda {
  readonly board: Board;
  private readonly founding: Genesis;
  private readonly admissionUs: number;

  /** @param founding the genesis record without the later decisions */
  constructor(board: Board, founding: Genesis, admissionUs: number) {
    this.board = board;
    this.founding = founding;
    this.admissionUs = admissionUs;
  }

  /** Lists the partly signed batches, and a draft for everything else that is due. */
  list(choices: AdmissionChoices, forcesRenewal = false): AgendaItem[] {
    const { board } = this;
    // A record that lists an applicant is signed together with the admissions; see `combine`.
    const begun = this.begun.filter(
      ({ terms }) =>
        !isRecordOnly(terms) ||
        !board.applications.some(({ node }) => terms.record!.bridges.some(({ peer }) => peer === node)),
    );
    const isRenewed = forcesRenewal || this.renewalReason !== null;
    const offers = relationsOf(board).flatMap(({ open }) => (open?.isOurs === false ? [open.terms] : []));
    const drafts = [
      ...board.applications.map((card) => this.draftAdmission(card, choices)),
      ...(isRenewed ? [this.draftRenewal()] : this.isRecordStale ? [this.draftRecord()] : []),
      ...offers.map((terms) => this.draft({ peerings: [terms] })),
    ].map((terms) => this.itemOf(terms, []));
    // Two operators may have drafted different batches for one item. The batch hash then distinguishes them.
    const distinct = begun.map((item) =>
      begun.find(({ code }) => code === item.code) === item
        ? item
        : { ...item, code: this.codeOf(item.terms) },
    );
    return [...distinct, ...drafts.filter((draft) => !begun.some(({ code }) => code === draft.code))];
  }

  private get begun(): AgendaItem[] {
    return this.board.pending
      .filter(({ terms }) => this.hasEffect(terms))
      .map(({ terms, endorsements }) =>
        this.itemOf(
          terms,
          endorsements.map(({ operator }) => operator),
        ),
      );
  }

  /** The partly signed batches that `list` omits, because they would undo a later change. */
  get conflicts(): { readonly code: string; readonly reason: Reason }[] {
    return this.board.pending.flatMap(({ terms }) => {
      const reason = this.isNeeded(terms) ? this.findConflict(terms) : null;
      return reason === null ? [] : [{ code: this.itemOf(terms, []).code, reason }];
    });
  }

  /**
   * Returns the items that an operator signs for the chosen ones. A bridge's admission normally carries a cluster record,
   * but the records of concurrent batches would each omit the other's bridge. Such admissions share a separate record,
   * which lists only the applicants that this operator has approved.
   */
  combine(chosen: readonly AgendaItem[], operator: Peer): AgendaItem[] {
    const { begun, board } = this;
    const earlier = begun.filter(
      ({ kind, code, signers }) =>
        kind === 'admission' && signers.includes(operator) && chosen.every((one) => one.code !== code),
    );
    const isConcurrent = earlier.length + chosen.length > 1;
    const items = chosen.map((item) =>
      isConcurrent && item.kind === 'admission' && item.signers.length === 0
        ? { ...item, terms: { ...item.terms, record: null } }
        : item,
    );
    if (items.every(({ kind }) => kind !== 'admission')) return items;

    const signed = [...earlier, ...items].map(({ terms }) => terms);
    const subjects = signed.flatMap(({ admissions }) => admissions.map(({ subject }) => subject));
    const wanted = this.recordWith(board.applications.filter(({ node }) => subjects.includes(node)));
    const records = [board, ...signed].flatMap(({ record }) => record ?? []);
    const latest = Math.max(0, ...records.map(({ version }) => version.version));
    const isWanted = (record: ClusterTerms): boolean => keysOf(record) === keysOf(wanted);
    if (records.length > 0 && records.every((one) => one.version.version < latest || isWanted(one)))
      return items;

    const shared = begun.find(
      ({ terms }) => isRecordOnly(terms) && isWanted(terms.record!) && terms.record!.version.version > latest,
    );
    const version = { ...wanted.version, version: Math.max(wanted.version.version, latest + 1) };
    const { terms, signers } = shared ?? {
      terms: this.draft({ record: { ...wanted, version } }),
      signers: [],
    };
    return [...items, { kind: 'record', code: 'record', terms, signers }];
  }

  /** Why the operators should renew the cluster's documents now, or null. */
  get renewalReason(): string | null {
    const { board } = this;
    const grants = board.members.map(({ grant }) => grant);
    if (Object.values(this.inherited).some(({ length }) => length > 0)) return 'the operators have changed';
    const isOld = grants.some(({ certificate, attestations }) =>
      [certificate, ...attestations].some((one) => isDue(one, board.wallUs)),
    );
    return isOld || this.duePeerings.length > 0 ? 'documents are past half their lifetime' : null;
  }

  /**
   * The documents in effect that the present operators have not signed in their term. A renewal signs them again, because
   * a node or a partner that has missed one of them no longer accepts its signatures.
   */
  get inherited(): Pick<BatchTerms, 'admissions' | 'peerings' | 'revocations'> {
    const { ids, authority, complete, members } = this.board;
    const sinceWallUs = presentSinceWallUs(authority);
    // A node that had not yet heard of the change may have accepted a later signature of a former operator.
    const isCurrent = (fromWallUs: number, signatures: readonly { readonly operator: Peer }[]): boolean =>
      fromWallUs >= sinceWallUs &&
      signatures.filter(({ operator }) => authority.operators.includes(operator)).length >=
        authority.threshold;
    const current = complete
      .filter(({ terms, endorsements }) => isCurrent(terms.fromWallUs, endorsements))
      .map(({ terms }) => terms);
    const offered = current.flatMap(({ peerings }) => peerings.map((one) => peeringHash(ids, one)));
    const relations = relationsOf(this.board);
    const offers = relations.flatMap(({ ownOffers, peering }) =>
      [ownOffers.find(({ terms }) => terms.version === peering?.version), ownOffers.at(-1)].flatMap(
        (one) => one?.terms ?? [],
      ),
    );
    const revoked = relations.flatMap(({ ownRevocations }) => ownRevocations.map(({ peering }) => peering));
    return {
      admissions: members
        .map(({ grant }) => grant)
        .filter(({ certificate }) => !isCurrent(certificate.fromWallUs, certificate.signatures)),
      peerings: [...new Map(offers.map((one) => [peeringHash(ids, one), one]))].flatMap(([hash, one]) =>
        offered.includes(hash) ? [] : [one],
      ),
      revocations: [...new Set(revoked)].filter(
        (hash) => !current.some(({ revocations }) => revocations.includes(hash)),
      ),
    };
  }

  draftAdmission(card: Card, { trust, runBy }: AdmissionChoices): BatchTerms {
    const admission: Admission = { subject: card.node, name: card.name, trust, runBy };
    const needsRecord = isBridge(card) || this.board.record === null;
    return this.draft({ admissions: [admission], record: needsRecord ? this.recordWith([card]) : null });
  }

  /** Drafts a peering, which replaces any earlier one with that cluster once both sides have signed it. */
  draftPeering(
    relation: Relation,
    terms: Omit<PeeringTerms, 'version' | 'fromWallUs' | 'untilWallUs'>,
    forUs: number,
  ): BatchTerms {
    return this.draft({ peerings: [dated(terms, relation, this.board.wallUs, forUs)] });
  }

  /**
   * Drafts the revocation of the peering with a cluster, and of every later peering offer by either side. It covers earlier
   * versions too, because one of them returns if a restore loses the later ones.
   */
  draftEnding({ peering, revocation, ownOffers, ownRevocations, partner, open, name }: Relation): BatchTerms {
    if ((peering === null || revocation !== null) && open === null)
      throw new ClusterError(`there is no peering with ${name}, and no offer of one`);
    const { ids, wallUs } = this.board;
    const mayReturn = (terms: PeeringTerms): boolean =>
      terms.untilWallUs > wallUs && ownRevocations.every((one) => one.peering !== peeringHash(ids, terms));
    const offers = [...ownOffers, ...partner.offers].map(({ terms }) => terms);
    const hashes = [
      ...offers.filter(({ version }) => version >= (peering?.version ?? 0)),
      ...ownOffers
        .map(({ terms }) => terms)
        .filter(mayReturn)
        .reverse(),
    ].map((terms) => peeringHash(ids, terms));
    return this.draft({ revocations: [...new Set(hashes)].slice(0, MAX_PEERINGS) });
  }

  itemOf(terms: BatchTerms, signers: readonly Peer[]): AgendaItem {
    const { ids } = this.board;
    const kind = this.kindOf(terms);
    const item = { kind, terms, signers };
    if (kind === 'admission') return { ...item, code: fingerprintOf(ids.idOf(terms.admissions[0]!.subject)) };
    if (kind === 'peering') return { ...item, code: fingerprintOf(peeringHash(ids, terms.peerings[0]!)) };
    return { ...item, code: kind === 'renewal' || kind === 'record' ? kind : this.codeOf(terms) };
  }

  private codeOf(terms: BatchTerms): string {
    return fingerprintOf(batchHash(terms, this.board.ids));
  }

  /** Classifies a batch by its contents, so that a short code never selects a batch that does more than the code says. */
  private kindOf(terms: BatchTerms): AgendaItem['kind'] {
    const { admissions, record, peerings, revocations } = terms;
    const { ids, complete, grants, cards } = this.board;
    const count = admissions.length + peerings.length + revocations.length + (record === null ? 0 : 1);
    if (revocations.length === count) return 'ending';
    if (peerings.length === 1 && count === 1) return 'peering';

    const applicants = admissions.filter(({ subject }) => !grants.has(subject));
    const known = [
      ...memberCardsOf(this.board),
      ...applicants.flatMap(({ subject }) => cards.get(subject) ?? []),
    ];
    const isRecordPlain = (record?.bridges ?? []).every(({ peer, address }) =>
      known.some((card) => card.node === peer && card.address === address && isBridge(card)),
    );
    const isTooLong = terms.untilWallUs - terms.fromWallUs > this.admissionUs + WALL_SKEW_BOUND_US;
    if (!isRecordPlain || isTooLong) return 'other';

    const isLocal = peerings.length + revocations.length === 0;
    if (applicants.length > 0) return admissions.length === 1 && isLocal ? 'admission' : 'other';
    if (admissions.length === 0) return isLocal ? 'record' : 'other';

    const current = relationsOf(this.board).flatMap(({ peering, revocation }) =>
      peering === null || revocation !== null ? [] : [essenceOf(peering, ids)],
    );
    const offered = complete.flatMap((one) => one.terms.peerings).map((one) => peeringHash(ids, one));
    const isRenewal =
      admissions.every((one) => this.keepsLevel(one)) &&
      peerings.every(
        (one) => current.includes(essenceOf(one, ids)) || offered.includes(peeringHash(ids, one)),
      ) &&
      revocations.every((hash) => complete.some((one) => one.terms.revocations.includes(hash)));
    return isRenewal ? 'renewal' : 'other';
  }

  /** Returns true if a renewal may contain this admission of a member. */
  protected keepsLevel({ subject, trust, runBy }: Admission): boolean {
    const held = this.board.grants.get(subject)!;
    return held.trust === trust && held.runBy === runBy;
  }

  findConflict(terms: BatchTerms): Reason | null {
    return findBatchConflict(this.board, terms);
  }

  /** Returns false for a batch that is pointless by now, or that would undo a later change. */
  hasEffect(terms: BatchTerms): boolean {
    return this.isNeeded(terms) && this.findConflict(terms) === null;
  }

  /** Returns false for a batch that later batches or decisions have made pointless. */
  private isNeeded({ admissions, record, peerings, revocations, fromWallUs }: BatchTerms): boolean {
    const { grants, members, authority, record: current } = this.board;
    const relations = relationsOf(this.board);
    const offers = relations.flatMap(({ ownOffers }) => ownOffers.map(({ terms }) => terms));
    const ended = relations.flatMap((one) => [...one.ownRevocations, ...one.partner.revocations]);
    const isEnded = (hash: string): boolean => ended.some(({ peering }) => peering === hash);
    const isSuperseded = (terms: PeeringTerms): boolean =>
      offers.some((one) => one.version >= terms.version && partiesOf(one) === partiesOf(terms));
    const isNew = ({ subject }: Admission): boolean => {
      const held = grants.get(subject)?.certificate.fromWallUs ?? -1;
      return (
        !isRemoved(authority, subject) &&
        held < fromWallUs &&
        (admissions.length > 1 || held < 0 || members.length === 1)
      );
    };
    if (admissions.length > 0) return admissions.some(isNew);
    return (
      peerings.some((one) => !isSuperseded(one) && !isEnded(peeringHash(this.board.ids, one))) ||
      revocations.some((hash) => !isEnded(hash)) ||
      (record !== null && (current === null || compareVersions(record.version, current.version) > 0))
    );
  }

  private get duePeerings(): Relation[] {
    return relationsOf(this.board).filter(
      ({ peering, revocation, open }) =>
        peering !== null && revocation === null && open === null && isDue(peering, this.board.wallUs),
    );
  }

  draftRenewal(): BatchTerms {
    const names = nodeNamesOf(this.board);
    const { peerings, revocations } = this.inherited;
    const extended = this.duePeerings.map((relation) => {
      const { peering } = relation;
      return dated(
        peering!,
        relation,
        this.board.wallUs,
        peering!.untilWallUs - peering!.fromWallUs - WALL_SKEW_BOUND_US,
      );
    });
    return this.draft({
      admissions: this.board.members
        .map(({ grant: { subject, trust, runBy } }) => ({ subject, name: names.get(subject)!, trust, runBy }))
        .slice(0, MAX_ADMITTED),
      record: this.recordWith([]),
      peerings: [...peerings, ...extended].slice(0, MAX_PARTNERS),
      revocations: revocations.slice(0, MAX_PEERINGS),
    });
  }

  get isRecordStale(): boolean {
    const { record } = this.board;
    return record === null ? this.board.grants.size > 0 : keysOf(record) !== keysOf(this.recordWith([]));
  }

  draftRecord(): BatchTerms {
    return this.draft({ record: this.recordWith([]) });
  }

  /** Drafts the cluster record with the current bridges, and those among the given applicants. */
  private recordWith(applicants: readonly Card[]): ClusterTerms {
    const bridges = [...memberCardsOf(this.board), ...applicants].filter(isBridge);
    const version = Math.max(
      Math.floor(this.board.wallUs / 1_000),
      (this.board.record?.version.version ?? 0) + 1,
    );
    return {
      genesis: this.founding,
      region: this.founding.region,
      bridges: bridges.map(({ node, region, address }) => ({ peer: node, region, address })),
      exports: ['*'],
      version: { epoch: this.board.record?.version.epoch ?? 1, version },
    };
  }

  draft(parts: Partial<BatchTerms>): BatchTerms {
    const { genesis, authority, complete } = this.board;
    // The start is backdated by the clock skew, but stays within the current term and after every earlier batch.
    const fromWallUs = Math.max(
      this.board.wallUs - WALL_SKEW_BOUND_US,
      presentSinceWallUs(authority),
      (complete.at(-1)?.terms.fromWallUs ?? 0) + 1,
    );
    const untilWallUs = Math.min(this.board.wallUs, fromWallUs + WALL_SKEW_BOUND_US) + this.admissionUs;
    return {
      genesis,
      fromWallUs,
      untilWallUs,
      admissions: [],
      record: null,
      peerings: [],
      revocations: [],
      ...parts,
    };
  }
}

/** A document is due for renewal from half its lifetime. */
function isDue(
  { fromWallUs, untilWallUs }: Pick<BatchTerms, 'fromWallUs' | 'untilWallUs'>,
  nowUs: number,
): boolean {
  return nowUs >= (fromWallUs + untilWallUs) / 2;
}

function isRecordOnly({ admissions, record, peerings, revocations }: BatchTerms): boolean {
  return record !== null && admissions.length + peerings.length + revocations.length === 0;
}

/** Returns a key that is equal for two records with the same bridges. */
function keysOf({ bridges }: ClusterTerms): string {
  return bridges
    .map(({ peer, region, address }) => `${peer} ${region} ${address}`)
    .sort(compareTexts)
    .join();
}

function isBridge(card: Card): boolean {
  return card.roles.includes('bridge') && hasAddress(card);
}

function partiesOf({ left, right }: PeeringTerms): string {
  return [left.genesis, right.genesis].sort(compareTexts).join();
}

function dated(
  { left, right, maxInFlight, price }: Omit<PeeringTerms, 'version' | 'fromWallUs' | 'untilWallUs'>,
  { ownOffers, partner }: Relation,
  nowUs: number,
  forUs: number,
): PeeringTerms {
  const versions = [...ownOffers, ...partner.offers].map(({ terms }) => terms.version + 1);
  const version = Math.max(Math.floor(nowUs / 1_000), ...versions);
  return {
    left,
    right,
    maxInFlight,
    price,
    version,
    fromWallUs: nowUs - WALL_SKEW_BOUND_US,
    untilWallUs: nowUs + forUs,
  };
}
