import type { Ruling } from '../../../core/rulings/ruling.ts';
import { FOUND, kindOf } from '../../../core/schema/kinds.ts';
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

/** Checks the levels that index nodes report against the audits, rulings and decisions that they have written (R8.1-4). */
export class AuditCheck extends Guarantee {
  readonly name = 'audits-honoured';
  readonly holds = ALWAYS;
  readonly promise =
    'nodes store audits only from accredited auditors; a community node is offered as verified exactly while a valid audit is in force, or an attestation that predates its cluster’s audit requirement';
  readonly watches = { handled: [RULE], sent: [FOUND], ticks: true } as const;
  /** The signatures of the audits that have been checked. */
  private readonly judged = new Set<string>();

  /** Each submitted audit is an opportunity for a violation, including those that a node must reject. */
  override onHandled(_: World, { body }: Handled<AuditCheck>): void {
    if (body.ruling.audit) this.checked++;
  }

  override onTick(world: World): void {
    if (world.scenario.orders?.some(({ kind }) => kind === 'verify') !== true) return;
    for (const machine of world.own.filter(isHonest))
      for (const { audit, issuer, subject, signature } of writtenRulings(machine)) {
        if (!audit || this.judged.has(signature)) continue;
        this.judged.add(signature);
        const id = machine.node.pure.idOf(issuer);
        const { own } = world.writtenDecisions.heardBy(machine, 0);
        if (issuer === subject || !own.some(({ what, whom }) => what === NAMED_AUDITOR && whom === id))
          this.violate(
            world,
            `${machine.spec.name} stores an audit that no accredited third party has signed`,
          );
      }
  }

  override onSent(world: World, { from, body }: Sent<AuditCheck>): void {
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

function hasEarned(world: World, index: Machine, subject: Machine, wallUs: number): boolean {
  const { pure } = index.node;
  const { own } = world.writtenDecisions.heardBy(index, wallUs);
  const peer = ownPeerOf(world, index, subject.peer);
  const rulings = writtenRulings(index).filter((one) => one.subject === peer);
  const isAudited = rulings.some(
    (one) =>
      isAudit(one, world.scenario.parameters, wallUs) &&
      findInForce(own, NAMED_AUDITOR, pure.idOf(one.issuer), wallUs)?.value === 1,
  );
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
