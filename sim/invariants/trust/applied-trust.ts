import type { Ruling } from '../../../core/rulings/ruling.ts';
import type { BridgeReport, Rulings } from '../../../core/rulings/state.ts';
import { kindOf, RUN } from '../../../core/schema/kinds.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { ALWAYS } from '../fault-model/limits.ts';
import { COMMUNITY, VERIFIED } from '../support/constants.ts';
import { InternalCheck, labelOf, type Sent } from '../support/invariant.ts';
import { isHonest, ownPeerOf, worldPeerOf } from '../support/node-conditions.ts';
import { ceilingAppliedBy, ownLevelOf, wasVerified } from './attested-trust.ts';
import { isAudit } from './audits.ts';
import { ceilingKnownTo, presentTimes, writtenRulings } from '../fault-model/written-rulings.ts';

const DEMOTED_BRIDGES = kindOf('ANNOUNCE', 13);

/** Compares the trust levels in each node's memory with the rulings that it has written (R8.1-4, R8.1-5). */
export class AppliedTrustCheck extends InternalCheck {
  readonly name = 'trust-applied';
  readonly holds = ALWAYS;
  readonly promise =
    'a node’s trust ceilings, audits and reports of demoted bridges follow the rulings that it has stored, and it applies its own level to the requests that it computes locally';
  readonly watches = { sent: [RUN, DEMOTED_BRIDGES], ticks: true } as const;

  override onSent(world: World, envelope: Sent<AppliedTrustCheck>): void {
    const { kind, from, to, attempt, body } = envelope;
    const machine = world.machines[from];
    if (machine.adversary !== null) return;
    if (kind === DEMOTED_BRIDGES) return this.checkReport(world, machine, body);
    const request = to === from && attempt === 1 ? world.users.requestOf(envelope) : null;
    if (request !== null && ownLevelOf(world, machine) < request.want.minTrust)
      this.violate(
        world,
        `${labelOf(request)}: ${machine.spec.name} computes it locally although it knows that its level is too low`,
      );
  }

  private checkReport(world: World, reporter: Machine, { demoted }: BridgeReport): void {
    const { directory, agreements } = reporter.node.bridge!;
    for (const { peer } of directory.entries.get(agreements.own)?.record.bridges ?? []) {
      const bridge = worldPeerOf(world, reporter, peer);
      if (demoted.includes(bridge) !== ceilingAppliedBy(world, reporter, bridge) < COMMUNITY)
        this.violate(
          world,
          `${reporter.spec.name} misreports whether ${world.identities.names[bridge]} is demoted`,
        );
    }
  }

  override onTick(world: World): void {
    if (!world.scenario.orders?.some(({ kind }) => kind === 'demote' || kind === 'verify')) return;
    for (const member of world.own) {
      const rulings = isHonest(member) ? writtenRulings(member) : [];
      for (const peer of new Set(rulings.map(({ subject }) => subject))) {
        const subject = world.machines[worldPeerOf(world, member, peer)];
        this.checked++;
        const applied = ceilingAppliedBy(world, member, subject.peer);
        if (
          presentTimes(world, member).every(
            (at) => ceilingKnownTo(world, member, subject.peer, at) !== applied,
          )
        )
          this.violate(
            world,
            `${member.spec.name} limits ${subject.spec.name} to trust level ${applied}, against its stored rulings`,
          );
        if (wasVerified(world, subject))
          this.checkAudits(
            world,
            member,
            subject,
            rulings.filter((one) => one.subject === peer),
          );
      }
    }
  }

  private checkAudits(world: World, member: Machine, subject: Machine, rulings: readonly Ruling[]): void {
    const { decided, parameters, genesis, ruled } = member.node.config;
    const { wallUs } = world.stepper.clockOf(member);
    const compare = (what: string, found: boolean, expected: boolean): void => {
      if (found !== expected)
        this.violate(
          world,
          `${member.spec.name} wrongly treats ${subject.spec.name} as ${found ? '' : 'not '}${what}`,
        );
    };
    const isAudited = rulings.some(
      (one) => isAudit(one, parameters, wallUs) && decided?.auditors?.get(one.issuer) === true,
    );
    const shown = ruled?.get(rulings[0].subject)?.audits ?? [];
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
    const isAllowed = ceilingAppliedBy(world, member, subject.peer) === VERIFIED;
    compare('verified', world.operators.isVerifiedAt(member, subject), isEarned && isAllowed);
  }
}

export function rulingsAt({ node }: Machine): Rulings | null {
  return node.features.rulings;
}
