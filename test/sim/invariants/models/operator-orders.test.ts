import { expect } from 'chai';
import { because } from '../../../../core/wording/reason.ts';
import { affiliationOf, type Joining } from '../../../../core/membership/affiliation.ts';
import {
  APPROVE,
  CROSS,
  EXPORTS,
  JOIN,
  JOINED,
  LEAVE,
  MEMBERS,
  NOTE_EXPIRED,
  NOTED,
  OFFERED,
  PEERING,
  PENDING,
  REFUSED,
  RUN,
  SESSION,
  WORKING,
} from '../../../../core/schema/kinds.ts';
import type { Node } from '../../../../core/node/node-state.ts';
import { WALL_EPOCH_US } from '../../../../sim/base/clocks.ts';
import { MemberAdmissionCheck } from '../../../../sim/invariants/membership/admission.ts';
import { AdmissionProtocolCheck } from '../../../../sim/invariants/membership/admission-protocol.ts';
import type { Invariant } from '../../../../sim/invariants/support/invariant.ts';
import { GracefulLeaveCheck } from '../../../../sim/invariants/membership/graceful-leave.ts';
import { PeeringUpdatesCheck } from '../../../../sim/invariants/federation/peering-updates.ts';
import { RateLimitsCheck } from '../../../../sim/invariants/runtime/rate-limits.ts';
import { missingExports } from '../../../../sim/checks/unmet-exports.ts';
import { envelopeOf } from '../../../support/rig.ts';
import { tinyScenario } from '../../support/tiny-scenario.ts';
import { FRANCE_COMPUTE, FRANCE_FRONT, sent, createStage, US_FRONT } from '../stage.ts';

const reported = ({ breaches }: Invariant): string[] => breaches.map(({ what }) => what);

describe('invariants for operator orders', () => {
  it('rates-kept detects public requests served above the rate limit or rejected below it', () => {
    const nodes = tinyScenario().nodes.map((node) =>
      node.name === 'france/compute' ? { ...node, attestedTrust: 2 } : node,
    );
    const { world, lineage, unrestricted } = createStage({ nodes });
    const invariant = new RateLimitsCheck(lineage);
    const ask = (n: number, kind: number): void => {
      world.events++;
      const spec = { ...unrestricted.want, minTrust: 2 };
      const run = sent(unrestricted, { kind: RUN, from: FRANCE_FRONT, to: FRANCE_COMPUTE, body: spec });
      invariant.onHandled(world, Object.assign(run, { n }));
      invariant.onSent(
        world,
        Object.assign(
          sent(unrestricted, { kind, from: FRANCE_COMPUTE, to: FRANCE_FRONT, body: { code: 3 } }),
          {
            n,
          },
        ),
      );
    };
    ask(0, REFUSED);
    expect(reported(invariant)[0]).to.equal('france/compute rejects a public request below its rate limit');
    for (let n = 1; n <= 10; n++) ask(n, WORKING);
    ask(10, WORKING);
    ask(11, REFUSED);
    expect(invariant.violated).to.equal(1);
    ask(12, WORKING);
    expect(reported(invariant)[1]).to.match(
      /serves a public request 2000000 µs before its rate limit allows/,
    );
  });

  it('admission-protocol expects a ticket to be kept only while the applicant keeps its address', () => {
    const violationsAfter = (address: string): number => {
      const { world, lineage } = createStage({});
      const invariant = new AdmissionProtocolCheck(lineage);
      const sponsor = world.machines[FRANCE_FRONT];
      const operator = world.operators.operatorOf(sponsor);
      const apply = (from: string): void =>
        invariant.onHandled(
          world,
          envelopeOf(JOIN, FRANCE_COMPUTE, FRANCE_FRONT, {
            application: { address: from },
            certificate: null,
          }),
        );
      const untilWallUs = world.stepper.clockOf(sponsor).wallUs + sponsor.node.config.parameters.admissionUs;
      const body = { ticket: 't', sponsor: FRANCE_FRONT, terms: { subject: FRANCE_COMPUTE, untilWallUs } };
      apply('first');
      invariant.onSent(world, envelopeOf(PENDING, FRANCE_FRONT, FRANCE_COMPUTE, body));
      apply(address);
      world.events++;
      invariant.onHandled(world, envelopeOf(APPROVE, operator, FRANCE_FRONT, { ticket: 't', signature: '' }));
      invariant.onSent(world, envelopeOf(REFUSED, FRANCE_FRONT, operator, { code: 9 }));
      return invariant.violated;
    };
    expect(['first', 'second'].map(violationsAfter)).to.deep.equal([1, 0]);
  });

  it('admission-protocol detects a forgotten ticket and a member expired despite renewal', () => {
    const clusters = tinyScenario().clusters.map((cluster) => ({
      ...cluster,
      operators: { count: 1, threshold: 1, termUs: 600_000_000 },
    }));
    const { world, lineage } = createStage({ clusters });
    const invariant = new AdmissionProtocolCheck(lineage);
    const operator = world.operators.operatorOf(world.machines[FRANCE_FRONT]);
    const untilWallUs = world.stepper.clockOf(world.machines[FRANCE_FRONT]).wallUs + 600_000_000;
    const body = { ticket: 't', sponsor: FRANCE_FRONT, terms: { subject: FRANCE_COMPUTE, untilWallUs } };
    const refuse = (ticket: string): number => {
      invariant.onHandled(world, envelopeOf(APPROVE, operator, FRANCE_FRONT, { ticket, signature: '' }));
      invariant.onSent(world, envelopeOf(REFUSED, FRANCE_FRONT, operator, { code: 9 }));
      return invariant.violated;
    };
    invariant.onSent(world, envelopeOf(PENDING, FRANCE_FRONT, FRANCE_COMPUTE, body));
    const applicant = world.machines[FRANCE_COMPUTE];
    applicant.adversary = {} as never;
    expect(refuse('t'), 'a forger may have replaced its own application').to.equal(0);
    applicant.adversary = null as never;
    expect([refuse('another'), refuse('t')]).to.deep.equal([0, 1]);
    expect(reported(invariant)[0]).to.match(/has forgotten the ticket that it issued to france\/compute/);
    const expire = (): void =>
      invariant.onNoted(
        world,
        envelopeOf(NOTED, FRANCE_FRONT, -3, { note: NOTE_EXPIRED, chosen: FRANCE_COMPUTE }),
      );
    invariant.onTick(world);
    expire();
    expect(invariant.violated).to.equal(1);
    world.nowUs += 16_000_000;
    expire();
    expect(reported(invariant)[1]).to.match(/expires the membership of france\/compute/);
    const { peer, node } = world.machines[FRANCE_COMPUTE];
    const wait = (ticket: string): number => {
      affiliationOf(node).joining = { pending: { ticket } } as Joining;
      invariant.onTick(world);
      return invariant.violated;
    };
    invariant.onSent(world, envelopeOf(PENDING, peer, operator, body));
    expect([wait('t'), wait('later')]).to.deep.equal([2, 3]);
    expect(reported(invariant)[2]).to.match(/waits with a ticket that it has not shown to its operators/);
  });

  it('peerings-kept detects requests accepted under a withdrawn peering, and wrong offers or exports', () => {
    const { world, lineage, unrestricted } = createStage();
    const machine = world.machines[US_FRONT];
    const { agreements, sessions } = machine.node.bridge!;
    const invariant = new PeeringUpdatesCheck(lineage);
    const cross = (): number => {
      const body = { want: unrestricted.want, path: ['france'], waitUs: null };
      invariant.onHandled(world, sent(unrestricted, { kind: CROSS, from: FRANCE_FRONT, to: US_FRONT, body }));
      invariant.onSent(
        world,
        sent(unrestricted, { kind: WORKING, from: US_FRONT, to: FRANCE_FRONT, body: {} }),
      );
      return invariant.violated;
    };
    expect(cross()).to.equal(0);
    const [held] = agreements.held.values();
    held.revocation = { peering: '', signatures: [] };
    expect(cross()).to.equal(1);
    expect(reported(invariant)[0]).to.match(
      /accepts a request from france although their peering was withdrawn/,
    );
    const offer = (models: readonly string[]): number => {
      invariant.onHandled(world, envelopeOf(OFFERED, US_FRONT, US_FRONT, { models }));
      invariant.onStep(world, machine);
      return invariant.violated;
    };
    expect([offer(sessions.ownModels), offer(['other'])]).to.deep.equal([1, 2]);
    const tell = (version: number, models: readonly string[]): number => {
      invariant.onSent(world, envelopeOf(EXPORTS, US_FRONT, FRANCE_FRONT, { version, models }));
      return invariant.violated;
    };
    const { ownModels } = sessions;
    expect([tell(1, ownModels), tell(1, ownModels), tell(2, [])]).to.deep.equal([2, 2, 3]);
    sessions.ownModels = [];
    expect([tell(2, []), tell(3, [])]).to.deep.equal([3, 3]);
    sessions.ownModels = ownModels;
    expect(tell(3, ownModels)).to.equal(4);
    expect(reported(invariant)[3]).to.match(
      /sends france\/front a changed export list under the previous version/,
    );
    invariant.onHandled(world, envelopeOf(EXPORTS, FRANCE_FRONT, US_FRONT, { version: 7, models: [] }));
    for (const receivedVersion of [0, 7, 8])
      invariant.onSent(world, envelopeOf(SESSION, US_FRONT, FRANCE_FRONT, { heardVersion: receivedVersion }));
    expect(reported(invariant).slice(4)).to.deep.equal([
      'us-east/front acknowledges an export version other than the last one received',
    ]);
  });

  it('peerings-kept detects a bridge that reverts to an earlier peering version', () => {
    const { world, lineage } = createStage();
    const machine = world.machines[US_FRONT];
    const [held] = machine.node.bridge!.agreements.held.values();
    const invariant = new PeeringUpdatesCheck(lineage);
    const hold = (before: number, after: number): number => {
      const of = (version: number) => ({ ...held.peering, version });
      held.peering = of(before);
      const body = { peering: of(after), revocation: null };
      invariant.onHandled(world, envelopeOf(PEERING, FRANCE_FRONT, US_FRONT, body));
      held.peering = of(after);
      invariant.onStep(world, machine);
      return invariant.violated;
    };
    expect([hold(1, 2), hold(2, 1)]).to.deep.equal([0, 1]);
    expect(reported(invariant)[0]).to.equal('us-east/front reverts to an earlier peering with france');
  });

  it('admission-honoured detects admissions that start late or lack signatures, and wrongly rejected members', () => {
    const { world, lineage } = createStage();
    const invariant = new MemberAdmissionCheck(lineage);
    const send = (kind: number, body: object): number => {
      invariant.onSent(world, envelopeOf(kind, FRANCE_FRONT, FRANCE_COMPUTE, body));
      return invariant.violated;
    };
    const grant = (beforeUs: number, sponsor = FRANCE_FRONT): number =>
      send(PENDING, { sponsor, terms: { fromWallUs: WALL_EPOCH_US + world.nowUs - beforeUs } });
    expect(grant(0, FRANCE_COMPUTE), 'an applicant forwards its ticket').to.equal(0);
    expect([grant(30_000_000), grant(0)]).to.deep.equal([0, 1]);
    Object.assign(world.scenario.clusters[0], { operators: { count: 2, threshold: 2 } });
    const signBy = (...operators: number[]): number => {
      const signatures = operators.map((operator) => ({ operator }));
      send(JOINED, { certificate: { signatures } });
      return reported(invariant).filter((what) => what.includes('1 of 2 required signatures')).length;
    };
    expect([signBy(1, 2), signBy(1, 1)]).to.deep.equal([0, 1]);
    const turnAway = (): string[] => {
      send(REFUSED, { code: 9, detail: because('members-only') });
      return reported(invariant).filter((what) => what.includes('before it has received a member list'));
    };
    expect(turnAway()).to.have.length(1);
    invariant.onHandled(world, envelopeOf(MEMBERS, FRANCE_COMPUTE, FRANCE_FRONT, {}));
    expect(turnAway()).to.have.length(1);
    const { node } = world.machines[FRANCE_FRONT];
    const before = send(REFUSED, { code: 9 });
    Object.assign(node, { given: { ...node.given, certificate: { untilWallUs: 0 } } });
    expect(send(REFUSED, { code: 9 })).to.equal(before + 1);
    expect(reported(invariant).at(-1)).to.match(/has an expired admission but rejects/);
  });

  it('graceful-leave detects a node that leaves early with unfinished requests', () => {
    const { world, lineage } = createStage();
    const invariant = new GracefulLeaveCheck(lineage);
    const { node } = world.machines[FRANCE_COMPUTE];
    const leaveWith = (jobs: number, afterUs: number): string[] => {
      node.affiliation = null;
      invariant.onHandled(world, envelopeOf(LEAVE, 9, FRANCE_COMPUTE, {}));
      node.affiliation = { leaving: { stage: 1 } } as unknown as Node['affiliation'];
      Object.assign(node.compute!, { jobs: Array(jobs).fill({}) });
      world.nowUs += afterUs;
      invariant.onTick(world);
      return reported(invariant);
    };
    expect([leaveWith(0, 1), leaveWith(1, 60_000_000)]).to.deep.equal([[], []]);
    expect(leaveWith(1, 1)).to.deep.equal(['france/compute leaves with 1 unfinished requests']);
  });

  it('the recovery check reports a bridge that lacks a peer’s current exports', () => {
    const { world } = createStage();
    expect(missingExports(world, world.machines)).to.deep.equal([]);
    world.machines[US_FRONT].node.bridge!.sessions.ownVersion++;
    expect(missingExports(world, world.machines)).to.deep.equal([
      'france/front does not know the current exports of us-east/front',
    ]);
  });
});
