import type { Ruling } from '../../../core/rulings/ruling.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { COMMUNITY, VERIFIED } from '../support/constants.ts';
import { WhiteBoxGuarantee } from '../support/invariant.ts';
import { isHonest, ownPeerOf, worldPeerOf } from '../support/node-conditions.ts';
import { ceilingKnownTo, wasVerified } from './attested-trust.ts';
import { rulingsAt } from './demotions.ts';

/** Checks each member's view of a node against the rulings that it stores, whose signatures `DemotionCheck` checks (R8.1-4). */
export class AuditCheck extends WhiteBoxGuarantee {
  readonly name = 'audits-honoured';
  readonly promise =
    'a node counts as audited exactly while an accredited auditor’s valid audit is in force, and once its cluster requires audits, no new attestation makes it verified without one';
  readonly watches = { ticks: true } as const;

  override onTick(world: World): void {
    if (world.scenario.orders?.some(({ kind }) => kind === 'verify') !== true) return;
    for (const subject of world.own.filter((one) => wasVerified(world, one)))
      for (const member of world.own)
        if (member.cluster === subject.cluster && isHonest(member)) this.check(world, member, subject);
  }

  private check(world: World, member: Machine, subject: Machine): void {
    const peer = ownPeerOf(world, member, subject.peer);
    const rulings = rulingsAt(member)?.rulings.get(peer);
    if (rulings === undefined) return;
    this.checked++;
    const { decided, parameters, genesis, ruled } = member.node.config;
    const { wallUs } = world.stepper.clockOf(member);
    const compare = (what: string, found: boolean, expected: boolean): void => {
      if (found !== expected)
        this.violate(
          world,
          `${member.spec.name} wrongly treats ${subject.spec.name} as ${found ? '' : 'not '}${what}`,
        );
    };
    const counts = ({ audit, issuer, wallUs: fromWallUs, untilWallUs }: Ruling): boolean =>
      (audit?.promisedPpm ?? -1) >= parameters.auditPledgePpm &&
      decided?.auditors?.get(issuer) === true &&
      issuer !== peer &&
      untilWallUs - fromWallUs <= parameters.auditUs &&
      fromWallUs <= wallUs &&
      wallUs < untilWallUs;
    const isAudited = rulings.some(counts);
    const shown = ruled?.get(peer)?.audits ?? [];
    compare(
      'audited',
      shown.some((one) => one.fromWallUs <= wallUs && wallUs < one.untilWallUs),
      isAudited,
    );
    const [latest] = rulings
      .filter(({ audit, issuer }) => !audit && genesis.operators.includes(issuer))
      .sort((left, right) => right.wallUs - left.wallUs);
    const attestors = [...member.node.config.attestors, ...genesis.operators];
    const attested = subject.node.config.attestations.filter(
      ({ issuer, fromWallUs }) =>
        fromWallUs <= wallUs &&
        attestors.includes(ownPeerOf(world, member, worldPeerOf(world, subject, issuer))),
    );
    const isEarned = [...attested, ...(latest ? [{ ...latest, fromWallUs: latest.wallUs }] : [])].some(
      ({ level, fromWallUs, untilWallUs }) =>
        wallUs < untilWallUs &&
        (isAudited
          ? level >= COMMUNITY
          : level === VERIFIED && fromWallUs < (decided?.auditsSinceWallUs ?? Infinity)),
    );
    const isAllowed = ceilingKnownTo(world, member, subject.peer) === VERIFIED;
    compare('verified', world.operators.isVerifiedAt(member, subject), isEarned && isAllowed);
  }
}
