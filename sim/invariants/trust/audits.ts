import type { Envelope } from '../../../core/kernel/envelope.ts';
import type { Ruling } from '../../../core/rulings/ruling.ts';
import { FOUND, kindOf, STORE } from '../../../core/schema/kinds.ts';
import type { Parameters } from '../../../core/schema/parameters.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { findInForce, NAMED_AUDITOR, REQUIRED_AUDITS } from '../governance/decision-logs.ts';
import { COMMUNITY, VERIFIED } from '../support/constants.ts';
import { Guarantee, type Handled, type Sent } from '../support/invariant.ts';
import { isHonest, ownPeerOf } from '../support/node-conditions.ts';
import { termAt } from '../support/written-membership.ts';
import { writtenBy } from '../support/written-records.ts';
import { wasVerified } from './attested-trust.ts';
import { ceilingKnownTo, presentTimes, writtenRulings } from '../fault-model/written-rulings.ts';

const RULE = kindOf('REQUEST', 29);
const AUDIT_KEY = 'rulings/audit/';

/** Checks the levels that index nodes report against the audits, rulings and decisions that they have written (R8.1-4). */
export class AuditCheck extends Guarantee {
  readonly name = 'audits-honoured';
  readonly holds = ALWAYS;
  readonly promise =
    'nodes store audits only from accredited auditors; a community node is offered as verified exactly while a valid audit is in force, or an attestation that predates its cluster’s audit requirement';
  readonly watches = { handled: [RULE], sent: [FOUND, STORE] } as const;
  /** The signatures of the audits that have been checked. */
  private readonly judged = new Set<string>();

  /** Each submitted audit is an opportunity for a violation, including those that a node must reject. */
  override onHandled(_: World, { body }: Handled<AuditCheck>): void {
    if (body.ruling.audit) this.checked++;
  }

  override onSent(world: World, envelope: Sent<AuditCheck>): void {
    if (envelope.kind === FOUND) this.checkOffers(world, envelope);
    else if (envelope.body.writes.some(({ key }) => key.startsWith(AUDIT_KEY)))
      this.checkAudits(world, world.machines[envelope.from]);
  }

  /** Judges an audit when it is first written, because a fork may later roll back its auditor's accreditation. */
  private checkAudits(world: World, machine: Machine): void {
    if (!isHonest(machine)) return;
    for (const { audit, issuer, subject, signature } of writtenRulings(machine)) {
      if (!audit || this.judged.has(signature)) continue;
      this.judged.add(signature);
      const id = machine.node.pure.idOf(issuer);
      const { own } = world.writtenDecisions.heardBy(machine, 0);
      if (issuer === subject || !own.some(({ what, whom }) => what === NAMED_AUDITOR && whom === id))
        this.violate(world, `${machine.spec.name} stores an audit that no accredited third party has signed`);
    }
  }

  private checkOffers(world: World, { from, body }: Envelope<typeof FOUND>): void {
    const index = world.machines[from];
    if (index.adversary !== null || !writtenBy(index)?.rulings.size) return;
    for (const { peer, trust } of body.candidates) {
      const subject = world.machines[peer];
      if (!wasVerified(world, subject) || !hasOnlyRulings(world, subject)) continue;
      this.checked++;
      const isVerified = trust === VERIFIED;
      // With boards, the index node may lack the subject's attestation, and a renewal may have lowered it.
      if (world.boards !== null && !isVerified) continue;
      if (presentTimes(world, index).every((at) => hasEarned(world, index, subject, at) !== isVerified))
        this.violate(
          world,
          `${index.spec.name} wrongly offers ${subject.spec.name} as ${isVerified ? '' : 'not '}verified`,
        );
    }
  }
}

/** Returns true if a ruling is an audit that is in force and meets the cluster's rules. Its issuer is not checked. */
function isAudit(ruling: Ruling, { auditPledgePpm, auditUs }: Parameters, atWallUs: number): boolean {
  const { audit, issuer, subject, wallUs, untilWallUs } = ruling;
  const isValid = (audit?.promisedPpm ?? -1) >= auditPledgePpm && untilWallUs - wallUs <= auditUs;
  return isValid && issuer !== subject && wallUs <= atWallUs && atWallUs < untilWallUs;
}

/** Returns true for an honest node that claims to be verified, and that has no vouch or scenario audit. */
function hasOnlyRulings({ scenario }: World, { spec, adversary }: Machine): boolean {
  const { vouches = [], audits = [] } = scenario;
  const isSpokenFor = [...vouches, ...audits].some(({ subject }) => subject === spec.name);
  return adversary === null && spec.claimedTrust === VERIFIED && !isSpokenFor;
}

/** Returns true if `reader` has written an audit of the subject that is in force, by an auditor that is still accredited. */
function hasAudit(world: World, reader: Machine, subject: Machine, wallUs: number): boolean {
  const { own } = world.writtenDecisions.heardBy(reader, wallUs);
  const peer = ownPeerOf(world, reader, subject.peer);
  return writtenRulings(reader).some(
    (one) =>
      one.subject === peer &&
      isAudit(one, world.scenario.parameters, wallUs) &&
      findInForce(own, NAMED_AUDITOR, reader.node.pure.idOf(one.issuer), wallUs)?.value === 1,
  );
}

/** Returns true if a node's cluster requires audits, and the node has neither one nor an attestation from before that. */
export function lacksRequiredAudit(world: World, machine: Machine): boolean {
  // Without boards, attestations are never renewed.
  if (world.boards === null) return false;
  const { wallUs } = world.stepper.clockOf(machine);
  const { own } = world.writtenDecisions.heardBy(machine, wallUs);
  const required = findInForce(own, REQUIRED_AUDITS, '', wallUs);
  if (required?.value !== 1) return false;
  const isExempt = world.boards.replicas[machine.index].attestations.some(
    ({ fromWallUs, untilWallUs }) => fromWallUs < required.fromWallUs && wallUs < untilWallUs,
  );
  return !isExempt && !hasAudit(world, machine, machine, wallUs);
}

function hasEarned(world: World, index: Machine, subject: Machine, wallUs: number): boolean {
  const { pure } = index.node;
  const { own } = world.writtenDecisions.heardBy(index, wallUs);
  const peer = ownPeerOf(world, index, subject.peer);
  const rulings = writtenRulings(index).filter((one) => one.subject === peer);
  const isAudited = hasAudit(world, index, subject, wallUs);
  const { operators } = termAt(world, index, wallUs);
  const [latest] = rulings
    .filter(({ audit, issuer }) => !audit && operators.includes(pure.idOf(issuer)))
    .sort((left, right) => right.wallUs - left.wallUs);
  const required = findInForce(own, REQUIRED_AUDITS, '', wallUs);
  const isExempt = latest?.wallUs < (required?.value === 1 ? required.fromWallUs : Infinity);
  const isGranted = latest?.level === VERIFIED && wallUs < latest.untilWallUs && (isExempt || isAudited);
  // The scenario's attestations predate every decision.
  const isAttested = subject.spec.attestedTrust >= (isAudited ? COMMUNITY : VERIFIED);
  // A renewal turns a promotion into an attestation.
  const isRenewed = (world.boards?.replicas[subject.index].written.batches ?? []).some(
    ({ isComplete, terms }) =>
      isComplete &&
      (required?.value !== 1 || terms.fromWallUs < required.fromWallUs) &&
      terms.admissions.some((one) => one.subject === subject.node.self && one.trust === VERIFIED),
  );
  const isEarned = isGranted || isAttested || isRenewed;
  return isEarned && ceilingKnownTo(world, index, subject.peer, wallUs) === VERIFIED;
}
