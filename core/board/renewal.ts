/**
 * Makes a renewal carry the trust levels that rulings have set.
 *
 * The levels go into the batch's ordinary attestations, which every release accepts. A renewal signs no ruling, so it
 * cannot lift a ceiling, even that of a demotion that its signers have not seen.
 */
import { Agenda, type AgendaItem } from './agenda.ts';
import { grantsOf, type Grant } from './batches.ts';
import type { Board } from './board.ts';
import { essenceOf } from './conflicts.ts';
import { relationsOf, type Relation } from './relations.ts';
import type { Admission, BatchTerms } from './shapes.ts';
import { CHANGES } from '../governance/documents/changes.ts';
import type { Archive } from '../governance/log/archive.ts';
import { NOBODY, type Peer } from '../kernel/peers.ts';
import { peeringHash } from '../peering/peering.ts';
import { auditsIn, resolveRulings, type Ruling } from '../rulings/ruling.ts';
import type { Genesis } from '../schema/admission-documents.ts';
import { effectiveTrust, EXPERIMENTAL, VERIFIED } from '../trust/attestation.ts';
import { because, type Reason } from '../wording/reason.ts';
import { appointedAttestors, effectsAt } from '../governance/rules/effects.ts';
import type { Ruled } from '../schema/config.ts';
import type { Attestation } from '../schema/manifest.ts';
import { DEFAULT_PARAMETERS, type ParameterName, type Parameters } from '../schema/parameters.ts';
import { applyAudits } from '../trust/ruled-levels.ts';
import type { Node } from '../feature/node.ts';
import { clusterArchiveOf } from '../governance/state.ts';

export interface RenewedLevel extends Pick<Admission, 'trust' | 'runBy'> {
  /** The ruling that raises the node above its admission. It may have expired. */
  readonly promotion: Pick<Attestation, 'issuer' | 'fromWallUs' | 'untilWallUs'> | null;
}

/** The effect of required audits on a renewal. */
interface AuditGap {
  /** The nodes that the renewal lists as verified, but that will count as community. */
  readonly unaudited: readonly Admission[];
  /** The pod hosts among them. */
  readonly hosts: readonly Admission[];
  /** True if those are the last verified pod hosts. */
  readonly stopsWrites: boolean;
}

export class RenewalAgenda extends Agenda {
  /** The time since which audits are required, or null. */
  readonly auditsSinceWallUs: number | null;
  /** The accredited auditors. */
  readonly auditors: readonly Peer[];
  private readonly auditRules: Pick<Parameters, 'auditUs' | 'auditPledgePpm'>;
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
    const changes = effects.map(({ change }) => change);
    this.auditors = changes
      .flatMap(({ what, subject, value }) => (CHANGES[what] === 'auditor' && value === 1 ? [subject!] : []))
      .filter((key) => !board.authority.operators.includes(key));
    const valueOf = (parameter: ParameterName): number =>
      changes.find(({ what, name }) => CHANGES[what] === 'parameter' && name === parameter)?.value ??
      DEFAULT_PARAMETERS[parameter];
    this.auditRules = { auditUs: valueOf('auditUs'), auditPledgePpm: valueOf('auditPledgePpm') };
  }

  /** Returns null if the batch renews no verified node that lacks a required audit. */
  findAuditGap(terms: BatchTerms): AuditGap | null {
    if (this.auditsSinceWallUs === null) return null;
    const { grants, cards } = this.board;
    const renewed = terms.admissions.filter(({ subject }) => grants.has(subject));
    const verified = renewed.filter((one) => this.isVerifiedAfter(terms, one));
    const unaudited = renewed.filter((one) => one.trust === VERIFIED && !verified.includes(one));
    if (unaudited.length === 0) return null;
    const isHost = ({ subject }: Admission): boolean =>
      cards.get(subject)?.roles.includes('pod-host') === true;
    const hosts = unaudited.filter(isHost);
    return { unaudited, hosts, stopsWrites: hosts.length > 0 && !verified.some(isHost) };
  }

  private isVerifiedAfter(
    { fromWallUs, untilWallUs }: BatchTerms,
    { subject, trust, runBy }: Admission,
  ): boolean {
    const { wallUs } = this.board;
    const accredited = (this.rulings.get(subject) ?? []).filter(({ issuer }) =>
      this.auditors.includes(issuer),
    );
    const ruled = { ...this.rulingOn(subject), audits: auditsIn(accredited, this.auditRules) };
    const renewed = { subject, level: trust, issuer: NOBODY, fromWallUs, untilWallUs, runBy, signature: '' };
    const attestations = applyAudits(
      ruled.grant === null ? [renewed] : [renewed, ruled.grant],
      ruled,
      this.auditsSinceWallUs!,
    );
    const now = { monoUs: 0, wallUs: Math.max(wallUs, fromWallUs) };
    return effectiveTrust(now, { claimedTrust: ruled.ceiling }, attestations) === VERIFIED;
  }

  private rulingOn(subject: Peer): Ruled {
    const genesis = { ...this.board.authority, operators: [...this.attestors] };
    return resolveRulings({ genesis, attestors: [] }, subject, this.rulings.get(subject) ?? []);
  }

  /** Returns the level that a renewal gives an admitted node. */
  levelOf(subject: Peer): RenewedLevel {
    const held = this.board.grants.get(subject)!;
    const { ceiling, grant, grantedWallUs } = this.rulingOn(subject);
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
    if (changed !== undefined) return because('renews-other-level', changed.name);
    if (renewed.length > 0 && terms.fromWallUs < (this.auditsSinceWallUs ?? 0))
      return because('predates-audits');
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

export function rulingsOf({ features }: Node): ReadonlyMap<Peer, readonly Ruling[]> {
  return features.rulings?.rulings ?? new Map();
}

/** Returns the agenda that an operator gets from this node. */
export function agendaAt(node: Node, board: Board): RenewalAgenda {
  const log = { genesis: node.given.genesis, archive: clusterArchiveOf(node) };
  return new RenewalAgenda(board, log, node.config.parameters.admissionUs, rulingsOf(node));
}
