/**
 * Makes a renewal carry the trust levels that rulings have set.
 *
 * The levels go into the batch's ordinary attestations, which every release accepts. A renewal signs no ruling, so it
 * cannot lift a ceiling, even that of a demotion that its signers have not seen.
 */
import { Agenda, type AgendaItem } from '../../core/board/agenda.ts';
import { grantsOf, type Grant } from '../../core/board/batches.ts';
import type { Board } from '../../core/board/board.ts';
import { essenceOf } from '../../core/board/conflicts.ts';
import { relationsOf, type Relation } from '../../core/board/relations.ts';
import type { Admission, BatchTerms } from '../../core/board/shapes.ts';
import { CHANGES } from '../../core/governance/documents/changes.ts';
import type { Archive } from '../../core/governance/log/archive.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import { peeringHash } from '../../core/peering/peering.ts';
import { resolveRulings, type Ruling } from '../../core/rulings/ruling.ts';
import type { Genesis } from '../../core/schema/admission-documents.ts';
import { EXPERIMENTAL } from '../../core/trust/attestation.ts';
import type { Reason } from '../../core/wording/reason.ts';
import { appointedAttestors, effectsAt, type Validity } from '../client/expiry.ts';

export interface RenewedLevel extends Pick<Admission, 'trust' | 'runBy'> {
  /** The ruling that raises the node above its admission. It may have expired. */
  readonly promotion: (Validity & { readonly issuer: Peer }) | null;
}

export class RenewalAgenda extends Agenda {
  /** The time since which audits are required, or null. */
  readonly auditsSinceWallUs: number | null;
  private readonly rulings: ReadonlyMap<Peer, readonly Ruling[]>;
  /** Omits attestors from unconfirmed emergency decisions, whose levels would otherwise outlast those decisions. */
  private readonly attestors: readonly Peer[];

  /** @param rulings verified rulings, by subject */
  constructor(
    board: Board,
    log: { readonly genesis: Genesis; readonly archive: Archive | null },
    admissionUs: number,
    rulings: ReadonlyMap<Peer, readonly Ruling[]>,
  ) {
    super(board, log.genesis, admissionUs);
    const effects = effectsAt(log.archive, board.wallUs);
    this.rulings = rulings;
    this.attestors = [...board.authority.operators, ...appointedAttestors(effects, 'permanent')];
    this.auditsSinceWallUs =
      effects.find(({ change }) => CHANGES[change.what] === 'audits' && change.value === 1)?.fromWallUs ??
      null;
  }

  /** Returns the level that a renewal gives an admitted node. */
  levelOf(subject: Peer): RenewedLevel {
    const { grants, authority } = this.board;
    const held = grants.get(subject)!;
    const { ceiling, grant, grantedWallUs } = resolveRulings(
      { genesis: { ...authority, operators: [...this.attestors] }, attestors: [] },
      subject,
      this.rulings.get(subject) ?? [],
    );
    const admitted = Math.min(this.admittedLevelOf(held), ceiling);
    const ruled = Math.min(grant?.level ?? EXPERIMENTAL, ceiling);
    if (grant === null || ruled === EXPERIMENTAL || ruled < admitted)
      return { trust: admitted, runBy: held.runBy, promotion: null };
    const promotion = ruled > admitted ? { ...grant, fromWallUs: grantedWallUs! } : null;
    return { trust: ruled, runBy: grant.runBy || held.runBy, promotion };
  }

  hasCurrentSigner({ certificate }: Grant): boolean {
    return certificate.signatures.some(({ operator }) => this.attestors.includes(operator));
  }

  /** Ignores a rise in renewals that only former operators signed. */
  private admittedLevelOf(held: Grant): number {
    if (this.hasCurrentSigner(held)) return held.trust;
    const history = this.board.complete.flatMap(grantsOf).filter(({ subject }) => subject === held.subject);
    return Math.min(held.trust, (history.findLast((one) => this.hasCurrentSigner(one)) ?? history[0]!).trust);
  }

  override get renewalReason(): string | null {
    const { members, wallUs } = this.board;
    const isDue = members
      .flatMap(({ grant }) => this.levelOf(grant.subject).promotion ?? [])
      .some(({ fromWallUs, untilWallUs }) => wallUs >= (fromWallUs + untilWallUs) / 2);
    return super.renewalReason ?? (isDue ? 'a promotion is past half its lifetime' : null);
  }

  override draftRenewal(): BatchTerms {
    const terms = super.draftRenewal();
    const admissions = terms.admissions.map((one) => {
      const { trust, runBy } = this.levelOf(one.subject);
      return { ...one, trust, runBy };
    });
    // A batch that is backdated to before the audit requirement would be exempt from it.
    return { ...terms, admissions, fromWallUs: Math.max(terms.fromWallUs, this.auditsSinceWallUs ?? 0) };
  }

  /** A renewal may omit a promotion, because the ruling then stays in force. */
  protected override keepsLevel({ subject, trust, runBy }: Admission): boolean {
    const held = this.board.grants.get(subject)!;
    const due = this.levelOf(subject);
    return (
      Math.min(held.trust, due.trust) <= trust &&
      trust <= due.trust &&
      [held.runBy, due.runBy].includes(runBy)
    );
  }

  override findConflict(terms: BatchTerms): Reason | null {
    const renewed = terms.admissions.filter(({ subject }) => this.board.grants.has(subject));
    const changed = renewed.find((one) => !this.keepsLevel(one));
    if (changed !== undefined) return `the trust level of ${changed.name} has changed`;
    if (renewed.length > 0 && terms.fromWallUs < (this.auditsSinceWallUs ?? 0))
      return 'the cluster now requires audits';
    return super.findConflict(terms);
  }

  /** Returns true if the item accepts a partner's renewal of a peering. */
  isPeeringRenewal({ kind, terms }: AgendaItem): boolean {
    const { ids } = this.board;
    const isOffered = (one: Relation): boolean =>
      offersSameTerms(this.board, one) &&
      peeringHash(ids, one.open!.terms) === peeringHash(ids, terms.peerings[0]!);
    return kind === 'peering' && relationsOf(this.board).some(isOffered);
  }
}

/** Returns true if the partner offers to extend the peering without changing it. */
export function offersSameTerms({ ids, wallUs }: Board, { peering, revocation, open }: Relation): boolean {
  if (peering === null || revocation !== null || open?.isOurs !== false) return false;
  return (
    open.terms.untilWallUs > peering.untilWallUs &&
    open.terms.fromWallUs <= wallUs &&
    essenceOf(open.terms, ids) === essenceOf(peering, ids)
  );
}
