import type { Agenda, AdmissionChoices } from '../../../core/board/agenda.ts';
import { batchHash, endorse } from '../../../core/board/batches.ts';
import type { Board } from '../../../core/board/board.ts';
import { relationsOf } from '../../../core/board/relations.ts';
import { signReport } from '../../../core/board/report-writer.ts';
import { reportShape, type Admission, type BatchTerms, type Report } from '../../../core/board/shapes.ts';
import { isListedBridge } from '../../../core/board/supply.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import { peer } from '../../../core/kernel/shape.ts';
import { SECOND_US } from '../../../core/kernel/time.ts';
import { peeringHash } from '../../../core/peering/peering.ts';
import type { Genesis } from '../../../core/schema/admission-documents.ts';
import type { PeeringTerms } from '../../../core/schema/border-documents.ts';
import { presentSinceWallUs, termAt, termsOf } from '../../../core/trust/genesis.ts';
import { mintPeering, registrarOf } from '../../base/agreements.ts';
import { isRenewal, type SignedPeering } from '../../base/peerings.ts';
import { hadLinkFault, hadNodeFault } from '../../invariants/fault-model/history.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import type { Actor } from '../population.ts';
import { signerOf, type Replica } from './replica.ts';
import { draftHash, endorseDraft } from '../../../core/board/drafts.ts';
import { isStarted } from '../../../core/membership/members.ts';
import { agendaAt, type RenewalAgenda } from '../../../core/board/renewal.ts';
import { commissionAudit } from '../operators/rulings.ts';

/** One visit in this many also brings a batch that no node may complete. */
const ROGUE_ODDS = 32;
/** The version of the peering offers that lack a quorum. A scenario's own versions start at 1. */
const ROGUE_VERSION = 0;
/** Operators draft a ledger entry once in this many visits, until a board has `DRAFTS` of them. */
const DRAFT_TURNS = 32;
const DRAFTS = 4;

/** An operator's action at a node. `fromWallUs` is the date of its document. */
interface Action {
  readonly machine: Machine;
  readonly fromWallUs: number;
  readonly atUs: number;
}

/** A signature that a member has accepted from an operator. */
interface GivenSignature extends Action {
  readonly signature: string;
  readonly hash: string;
}

export function admissionOf({ spec }: Machine): AdmissionChoices {
  return { trust: spec.attestedTrust, runBy: spec.runBy ?? '' };
}

/**
 * Simulates operators who run `watershed cluster sign`. Every second, one operator of each cluster visits a random node
 * and signs the items that the scenario calls for, once unless something has visibly failed. Minorities and
 * removed operators also try to act on their own.
 */
export class Signers implements Actor {
  /** The ids of the operators who have signed, by batch or draft hash and by `offerKeyOf`. Invariants treat them as ground truth. */
  readonly batchSigners = new Map<string, Set<string>>();
  readonly offerSigners = new Map<string, Set<string>>();
  readonly given: GivenSignature[] = [];
  /** The extensions of peerings that operators have signed, each with the original. The guarantee `boards-signed` removes them. */
  readonly extensions: { readonly renewed: PeeringTerms; readonly agreed: PeeringTerms }[] = [];
  /** The scenario's peering that a drafted ending withdraws, by each hash that the ending revokes. */
  readonly endings = new Map<string, SignedPeering>();
  /** The latest signature by operator and batch, and by cluster and topic. */
  private readonly latest = new Map<string, GivenSignature>();
  /** The signatures of drafts by operator and draft, and the introductions by pair of clusters. */
  private readonly done = new Map<string, readonly Action[]>();
  private readonly world: World;
  /** Every change of a board costs all nodes CPU time, so drafts and rogue batches occur only where admissions have a term. */
  private readonly isBusy: boolean;

  constructor(world: World) {
    this.world = world;
    this.isBusy = world.scenario.clusters.some(({ operators }) => operators?.termUs !== undefined);
  }

  start(): void {
    this.world.schedulePlan(this, 0, this.world.operators.firstPeer, 0);
  }

  act(turn: number): void {
    const { world } = this;
    const open = world.boards!.replicas.filter(
      (one) => one.isRunning && !one.hasLeft && one.board.batches.size > 0,
    );
    world.scenario.clusters.forEach((_, cluster) => {
      const own = open.filter(({ machine }) => machine.cluster === cluster);
      if (own.length > 0) this.visit(own[own[0].pick(own.length)], turn, open);
    });
    world.schedulePlan(this, world.nowUs + SECOND_US, world.operators.firstPeer, turn + 1);
  }

  sign(board: Board, terms: BatchTerms, operator: Peer): void {
    const { ids } = board;
    addTo(this.batchSigners, batchHash(terms, ids), ids.idOf(operator));
    for (const one of terms.peerings) addTo(this.offerSigners, offerKeyOf(one), ids.idOf(operator));
    for (const renewed of terms.peerings.filter(isRenewal)) {
      const agreed = this.world.peerings.termsOf(
        renewed.left.cluster,
        renewed.right.cluster,
        renewed.version,
      )!;
      this.extensions.push({ renewed, agreed: mintPeering(agreed, registrarOf(this.world)) });
    }
    board.mergeBatch(endorse(terms, signerOf(this.world, ids, operator)));
  }

  /** Returns the hash under which `batchSigners` lists a batch on a node's board. */
  hashOf(machine: Machine, terms: BatchTerms): string {
    return batchHash(terms, machine.node.pure);
  }

  /** Adds an offer that lacks a quorum to about a quarter of a bridge's reports. */
  withRogueOffer({ board: { ids, authority }, signer }: Replica, report: Report): Report {
    if (report.offers.length === 0 || report.signature.charCodeAt(0) % 4 > 0) return report;
    const terms = { ...report.offers[0].terms, version: ROGUE_VERSION };
    const hash = peeringHash(ids, terms);
    const rogues = roguesOf(authority);
    for (const one of rogues) addTo(this.offerSigners, offerKeyOf(terms), ids.idOf(one));
    const signatures = rogues.map((operator) => ({
      operator,
      signature: signerOf(this.world, ids, operator).sign(hash),
    }));
    return signReport({ ...report, offers: [...report.offers, { terms, signatures }] }, signer);
  }

  private visit(replica: Replica, turn: number, open: readonly Replica[]): void {
    const { board, machine } = replica;
    const { operators, threshold } = board.authority;
    const operator = operators[turn % operators.length];
    const agenda = agendaAt(machine.node, board);
    const isHonest = ({ admissions }: BatchTerms): boolean =>
      admissions.every((one) => this.replicaOf(replica, one.subject) !== undefined);
    const begun = board.pending
      .map(({ terms }) => terms)
      .filter((terms) => isHonest(terms) && agenda.hasEffect(terms));
    const drafts = [
      ...this.draftAdmissions(replica, agenda),
      ...this.draftRenewal(replica, agenda),
      ...this.draftPeerings(replica, agenda, open),
      ...(agenda.isRecordStale ? [agenda.draftRecord()] : []),
    ].filter((draft) => !begun.some((terms) => topicOf(terms) === topicOf(draft)));
    for (const terms of [...begun, ...drafts]) {
      const hash = batchHash(terms, board.ids);
      const own = `${board.ids.idOf(operator)} ${hash}`;
      const topic = `${machine.cluster} ${topicOf(terms)}`;
      const isDraft = drafts.includes(terms);
      const earlier = this.latest.get(isDraft ? topic : own);
      // If this node shows the earlier batch, a draft on the same topic is a new item, such as the next renewal.
      const isRepeat = earlier !== undefined && !(isDraft && board.batches.has(earlier.hash));
      if (isRepeat && !this.mayHaveFailed(earlier, board)) continue;
      if (!this.heedAuditWarning(replica, agenda, terms)) continue;
      this.sign(board, terms, operator);
      const signature = board.batches.get(hash)?.endorsements.find((one) => one.operator === operator)
        ?.signatures[0];
      if (signature !== undefined && isStarted(machine.node)) {
        const given = { machine, signature, hash, fromWallUs: terms.fromWallUs, atUs: this.world.nowUs };
        this.given.push(given);
        this.latest.set(own, given).set(topic, given);
      }
      if (this.batchSigners.get(hash)!.size < threshold) continue;
      for (const { subject } of terms.admissions)
        this.world.operators.admitUntil(this.replicaOf(replica, subject)!.machine, terms.untilWallUs);
    }
    if (this.isBusy) {
      this.signDrafts(replica, operator, turn);
      if (replica.pick(ROGUE_ODDS) === 0) this.signAsRogues(replica, agenda);
    }
    replica.apply();
  }

  /**
   * Reacts to the warning that pod hosts would lose their level, and returns true if the operator signs now. A renewal
   * waits until an admission is in its last quarter or has no signer in office. The operators then order the audits.
   */
  private heedAuditWarning(at: Replica, agenda: RenewalAgenda, terms: BatchTerms): boolean {
    const hosts = agenda.findAuditGap(terms)?.hosts ?? [];
    if (hosts.length === 0) return true;
    const { members, wallUs } = at.board;
    const marginUs = (terms.untilWallUs - terms.fromWallUs) / 4;
    const canWait = members.every(
      ({ grant }) => agenda.hasCurrentSigner(grant) && wallUs + marginUs < grant.certificate.untilWallUs,
    );
    if (canWait) return false;
    for (const { subject } of hosts) {
      const auditor = agenda.auditors.find((one) => one !== subject);
      if (auditor !== undefined)
        commissionAudit(this.world, this.replicaOf(at, subject)!.machine, at.translate(peer, auditor));
    }
    return true;
  }

  /** Operators notice a change of operators, and that the node they used has had a fault, has left or was removed. */
  private mayHaveFailed({ machine, fromWallUs, atUs }: Action, { authority }: Board): boolean {
    const { world } = this;
    if (fromWallUs < presentSinceWallUs(authority) || !isStarted(machine.node)) return true;
    // A removed node may not know of its removal, and then accepts signatures that it cannot pass on.
    if (world.settlements.wasRemoved(machine, world.nowUs)) return true;
    const wasCutOff = (other: Machine): boolean =>
      hadLinkFault(world, machine, other, atUs) || hadLinkFault(world, other, machine, atUs);
    return (
      hadNodeFault(world, machine.spec.name, undefined, atUs) ||
      world.machines.some((other) => other.cluster === machine.cluster && wasCutOff(other))
    );
  }

  private isDone(key: string, board: Board): boolean {
    return this.done.get(key)?.every((action) => !this.mayHaveFailed(action, board)) === true;
  }

  /** Signs the drafts on a board, and also claims the other operators' signatures. The entries are never submitted. */
  private signDrafts({ board, machine }: Replica, operator: Peer, turn: number): void {
    const { ids, genesis, wallUs, drafts, authority } = board;
    const unsigned = [...drafts.values()]
      .filter(({ endorsements }) => endorsements.every((one) => one.operator !== operator))
      .map(({ terms }) => terms);
    if (turn % DRAFT_TURNS === 0 && drafts.size < DRAFTS) {
      const reversal = {
        genesis,
        entry: '',
        entryKind: 'tariff',
        subscriber: null,
        wallUs,
        reason: '',
        signatures: [],
      };
      const entry = { kind: 'reversal' as const, ...reversal };
      unsigned.push({ draftedWallUs: wallUs, basis: '', charter: null, entry });
    }
    for (const terms of unsigned) {
      const hash = draftHash(terms, ids);
      const key = `${ids.idOf(operator)} ${hash}`;
      if (this.isDone(key, board)) continue;
      this.done.set(key, [{ machine, fromWallUs: terms.draftedWallUs, atUs: this.world.nowUs }]);
      addTo(this.batchSigners, hash, ids.idOf(operator));
      const [{ signatures }] = endorseDraft(terms, signerOf(this.world, ids, operator)).endorsements;
      board.mergeDraft({
        terms,
        endorsements: authority.operators.map((one) => ({ operator: one, signatures })),
      });
    }
  }

  private replicaOf(at: Replica, node: Peer): Replica | undefined {
    return this.world.boards!.replicas[at.translate(peer, node)];
  }

  private draftAdmissions(at: Replica, agenda: Agenda): BatchTerms[] {
    return at.board.applications.flatMap((card) => {
      const { machine, wantedUs } = this.replicaOf(at, card.node)!;
      const waitUs = machine.spec.approvedAfterUs ?? (machine.spec.isAdmitted === false ? Infinity : 0);
      return this.world.nowUs >= (wantedUs ?? Infinity) + waitUs
        ? [agenda.draftAdmission(card, admissionOf(machine))]
        : [];
    });
  }

  /** Returns the agenda's renewal at the scenario's times. It omits only the documents that the scenario overrides. */
  private draftRenewal(at: Replica, agenda: Agenda): BatchTerms[] {
    const { board, machine } = at;
    const beforeUs = this.world.scenario.clusters[machine.cluster].operators?.renewBeforeUs ?? 0;
    const isRenewed = ({ subject }: Admission): boolean => {
      const spec = this.replicaOf(at, subject)?.machine.spec;
      return spec !== undefined && spec.isRenewed !== false;
    };
    const { admissions, peerings, revocations } = agenda.inherited;
    const due = board.members
      .map(({ grant }) => grant)
      .filter(({ certificate }) => certificate.untilWallUs - beforeUs <= board.wallUs);
    if (![...due, ...admissions].some(isRenewed) && peerings.length + revocations.length === 0) return [];
    const draft = agenda.draftRenewal();
    return [
      {
        ...draft,
        admissions: draft.admissions.filter(isRenewed),
        peerings: draft.peerings.filter((one) => peerings.includes(one) || this.isRenewable(board, one)),
      },
    ];
  }

  /** Operators extend a peering once it has the scenario's final terms, unless the scenario sets when it ends. */
  private isRenewable(board: Board, { left, right }: PeeringTerms): boolean {
    const final = this.world.peerings.latestOf(left.cluster, Infinity).get(right.cluster)!;
    const { peering } = relationsOf(board).find(({ name }) => final.between.includes(name))!;
    return final.untilUs === null && final.withdrawnUs === Infinity && peering!.version >= final.version;
  }

  /** The first cluster of a peering offers it, and the second signs once the offer has arrived. */
  private draftPeerings(at: Replica, agenda: Agenda, open: readonly Replica[]): BatchTerms[] {
    const { world } = this;
    const own = at.machine.spec.cluster;
    const relations = relationsOf(at.board);
    return [...world.peerings.latestOf(own, world.nowUs)].flatMap(([other, wanted]) => {
      const relation = relations.find(({ name }) => name === other);
      if (relation === undefined) {
        const key = `${own} ${other}`;
        const bridges = this.isDone(key, at.board) ? [] : introduce(at, other, open);
        const when = { fromWallUs: at.board.wallUs, atUs: world.nowUs };
        if (bridges.length > 0)
          this.done.set(
            key,
            bridges.map(({ machine }) => ({ machine, ...when })),
          );
        return [];
      }
      if (world.nowUs >= wanted.withdrawnUs) {
        const isOn = relation.open !== null || (relation.peering !== null && relation.revocation === null);
        if (!isOn || wanted.withdrawnBy !== own) return [];
        const ending = agenda.draftEnding(relation);
        for (const hash of ending.revocations) if (!this.endings.has(hash)) this.endings.set(hash, wanted);
        return world.orders.resubmissions.bringsEnding(at.machine, ending.revocations) ? [] : [ending];
      }
      const { peering, open: offer } = relation;
      if (offer?.isOurs === false && isRenewal(offer.terms))
        return [agenda.draft({ peerings: [offer.terms] })];
      if (peering !== null && isRenewal(peering)) return [];
      const [ours, theirs] = [relation.ownOffers, relation.partner.offers].map((offers) =>
        offers.find(({ terms }) => terms.version === wanted.version),
      );
      if (ours !== undefined || (theirs === undefined && wanted.between[0] !== own)) return [];
      return [
        agenda.draft({
          peerings: [theirs?.terms ?? mintPeering(wanted, registrarOf(world), wanted.version)],
        }),
      ];
    });
  }

  /** Tries to admit a key that runs no node: with too few signatures, with forged ones, or dated in the previous term. */
  private signAsRogues(at: Replica, agenda: Agenda): void {
    const { board } = at;
    const { authority, ids } = board;
    const [subject] = at.machine.node.given.attestors;
    const terms = agenda.draft({ admissions: [{ subject, name: 'rogue', trust: 0, runBy: '' }] });
    for (const operator of roguesOf(authority)) this.sign(board, terms, operator);
    const [{ signatures }] = endorse(terms, signerOf(this.world, ids, subject)).endorsements;
    board.mergeBatch({
      terms,
      endorsements: authority.operators.map((operator) => ({ operator, signatures })),
      isComplete: true,
    });
    const backdated = { ...terms, fromWallUs: presentSinceWallUs(authority) - 1 };
    if (backdated.fromWallUs < 0) return;
    for (const operator of termAt(authority, backdated.fromWallUs).operators)
      this.sign(board, backdated, operator);
  }
}

function addTo(sets: Map<string, Set<string>>, key: string, id: string): void {
  sets.set(key, (sets.get(key) ?? new Set<string>()).add(id));
}

function offerKeyOf({ left, right, version }: PeeringTerms): string {
  return `${left.cluster} ${right.cluster} ${version}`;
}

/** Returns all former operators, and one fewer of the current operators than the threshold. */
function roguesOf(authority: Genesis): Peer[] {
  const former = termsOf(authority).flatMap(({ operators }) =>
    operators.filter((one) => !authority.operators.includes(one)),
  );
  return [...new Set(former), ...authority.operators.slice(0, authority.threshold - 1)];
}

/** Returns a key that is equal for two drafts of the same item. */
function topicOf({ admissions, peerings, revocations }: BatchTerms): string {
  // Each draft of a renewal gives the peerings that it extends another version.
  const offers = peerings.filter((one) => admissions.length === 0 || !isRenewal(one));
  return [admissions.map(({ name }) => name), offers.map(offerKeyOf), revocations].join(' ');
}

/** Exchanges the first reports between a bridge of each cluster, as an invitation to peer does. Returns the bridges. */
function introduce(at: Replica, other: string, open: readonly Replica[]): Replica[] {
  const pair = [at.machine.spec.cluster, other].flatMap((name) => {
    const bridges = open.filter(
      ({ board, machine }) => machine.spec.cluster === name && isListedBridge(board, machine.node.self),
    );
    return bridges.length === 0 ? [] : [bridges[at.pick(bridges.length)]];
  });
  if (pair.length < 2) return [];
  for (const [from, to] of [pair, pair.toReversed()]) {
    to.board.tryReport(
      to.translate(reportShape, from.translate(reportShape, from.reportFor(to.board.genesis))),
    );
    to.apply();
  }
  return pair;
}
