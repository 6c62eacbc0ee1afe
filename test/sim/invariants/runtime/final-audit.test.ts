import { expect } from 'chai';
import { OK } from '../../../../core/schema/outcomes.ts';
import { planRecoveryPhase } from '../../../../sim/generators/base/recovery-phase.ts';
import { simulate } from '../../../../sim/run/simulate.ts';
import type { ResolvedFault, ResolvedScenario } from '../../../../sim/scenario/resolved.ts';
import { Client } from '../../../../sim/people/client.ts';
import type { World } from '../../../../sim/world/world.ts';
import { podScenario } from '../../support/pod-scenario.ts';
import { load, TOWN } from '../../support/scenario-text.ts';
import { tinyNode } from '../../support/tiny-scenario.ts';

const SECOND_US = 1_000_000;

const town = (more = ''): ResolvedScenario =>
  load(`
scenario: audit
duration: 30s
${TOWN}users: [{ in: france, people: 2, rate: 30/min, until: 20s, deadline: 5s, demand: steady, asks: [{ model: lifeos/a-v1 }] }]
${more}`);

/** Heals every node after 5 s. */
function healed(scenario: ResolvedScenario): ResolvedScenario {
  const recovery = { fromUs: 5 * SECOND_US, withinUs: 20 * SECOND_US, clusters: null, settled: null };
  return planRecoveryPhase({ ...scenario, calm: { ...recovery, isWhole: true } });
}

/** The recovery phase does not know of `hidden`, so those faults act like protocol bugs. */
function audit(scenario: ResolvedScenario, ...hidden: ResolvedFault[]) {
  const planned = healed(scenario);
  const simulation = simulate({ ...planned, faults: [...planned.faults, ...hidden] });
  const { checked, breaches } = simulation.checker.invariants.find(({ name }) => name === 'final-audit')!;
  return { world: simulation.world, checked, faults: breaches.map(({ what }) => what) };
}

function lose(only: string[], fromS: number, untilS: number | null = null): ResolvedFault {
  const times = { atUs: fromS * SECOND_US, untilUs: untilS === null ? null : untilS * SECOND_US };
  return { kind: 'cut', from: ['france'], to: ['france'], bothWays: true, only, ...times };
}

describe('final-audit', () => {
  it('asks for each model and bill at every gateway, and ends the run within seconds if all succeed', () => {
    const { world, checked, faults: errors } = audit(town('economy: { lifeline: 20 }'));
    expect(errors).to.deep.equal([]);
    expect(world.finalAudit.models.map(({ last }) => world.users.gatewayOf(last!).index)).to.have.members([
      0, 1, 2,
    ]);
    expect(world.finalAudit.bills.length).to.be.at.least(6);
    expect(checked).to.equal(3 + world.finalAudit.bills.length);
    expect(world.nowUs).to.be.below(35 * SECOND_US);
  });

  it('accepts that an account is gone if every gateway has lost its disk', () => {
    const wipe = 'faults: [{ at: 3s, for: 1s, wipe: france }]';
    const { world, faults: errors } = audit(
      town(
        `economy: { tariffs: { later: { from: 20s } } }\nparameters: { strangerRequests: 0, tariffNotice: 5s }\n${wipe}`,
      ),
    );
    expect(world.finalAudit.models[0]!.last!.refused!.reason!.code).to.equal('guest-quota');
    expect(errors).to.deep.equal([]);
  });

  it('does not run unless every node has healed', () => {
    const { world, checker } = simulate(
      town('calm: { at: 5s, core: [france], within: 20s }\nmalice: [{ node: france/node-1, as: forger }]'),
    );
    expect([world.finalAudit.models, checker.counts()['final-audit']!.checked]).to.deep.equal([[], 0]);
  });

  it('detects a gateway that never serves a model again, and waits for one that recovers late', () => {
    const base = town();
    const [gateway, ...others] = base.nodes;
    const router = { ...gateway!, types: ['gateway' as const], compute: null, installedModels: [] };
    const scenario = { ...base, nodes: [router, ...others] };
    expect(audit(scenario, lose(['REQUEST/run'], 30, 200)).faults).to.deep.equal([]);
    expect(audit(scenario, lose(['REQUEST/run'], 30)).faults.join()).to.match(
      /node-1 does not serve model lifeos\/a-v1, although france\/node-2 can run it/,
    );
  });

  it('detects a pod that its owner cannot read', () => {
    const healthy = audit(podScenario());
    expect([healthy.checked, healthy.faults]).to.deep.equal([3, []]);
    expect(healthy.world.finalAudit.sharings.get(0)!.step).to.equal('done');
    const { faults: errors } = audit(podScenario(), lose(['REQUEST/pod-read'], 60));
    expect(errors).to.have.length(2);
    expect(errors[0]).to.match(/cannot be read through france\/front, although \S+ has its last write/);
  });

  describe('with stale reads', () => {
    /** An owner writes from two devices. A host refuses the second concurrent write, so the owner tries the other host. */
    function twoHosts(availableBytes: number): ResolvedScenario {
      const nodes = ['host-1', 'host-2'].map((name) => ({
        ...tinyNode(`france/${name}`, 'france', 'eu/fr', ['gateway', 'index', 'pod-host']),
        podStorage: { availableBytes, maxPodBytes: 1_000, encryption: true },
      }));
      const base = podScenario({ people: 1, secondDevicePpm: 500_000 });
      return { ...base, nodes: [...nodes, base.nodes.at(-1)!] };
    }
    const partition: ResolvedFault = {
      kind: 'cut',
      from: ['france/host-1'],
      to: ['france/host-2'],
      bothWays: true,
      atUs: 15 * SECOND_US,
      untilUs: 55 * SECOND_US,
    };
    const STALE = 'still marked as possibly stale';

    it('accepts the mark if both hosts are too full to merge their concurrent versions', () => {
      const { world, faults: errors } = audit(twoHosts(1_500), partition);
      expect(world.finalAudit.pods.map(({ last }) => last!.mayBeStale)).to.deep.equal([true, true]);
      expect(errors).to.deep.equal([]);
    });

    it('detects the mark if the hosts have room to merge their concurrent versions', () => {
      const planned = healed(twoHosts(1e6));
      const faults = [...planned.faults, partition, lose(['REPLICATE/pod'], 54)];
      // The audit must end before the overdue repair stops the run.
      const onStep = ({ finalAudit }: World): void => {
        Object.assign(finalAudit, { untilUs: finalAudit.fromUs + 15 * SECOND_US });
      };
      const { checker } = simulate({ ...planned, faults }, { watchers: [{ onStep }] });
      expect(
        checker
          .breaches()
          .map(({ what }) => what)
          .join(),
      ).to.contain(STALE);
    });

    it('detects the mark if full hosts have the same version', () => {
      const { faults: errors } = audit(twoHosts(1_500), lose(['ANNOUNCE/pod-versions'], 55));
      expect(errors.join()).to.contain(STALE);
    });
  });

  it('does not repeat the reads of lost pods, which would keep a small gateway full', () => {
    const base = podScenario();
    const lost = { ...base.pods![0], people: 12, untilUs: 30 * SECOND_US, meanGapUs: SECOND_US / 4 };
    const intact = { ...base.pods![0], fromUs: 45 * SECOND_US, untilUs: 55 * SECOND_US };
    const scenario = {
      ...base,
      nodes: [...base.nodes, tinyNode('france/side', 'france', 'eu/fr', ['gateway'])],
      pods: [lost, intact],
      parameters: { ...base.parameters, maxPodRequests: 2 },
    };
    const nodes = ['france/host-1', 'france/host-2', 'france/host-3'];
    const damage = { kind: 'damage', atUs: 35 * SECOND_US, nodes, chunksPpm: 1_000_000, keysPpm: 0 } as const;
    const { world, faults: errors } = audit(scenario, damage);
    expect(errors).to.deep.equal([]);
    const { pods, started } = world.finalAudit;
    const ofLost = pods.filter(({ pod }) => pod.group === 0);
    const reads = [...started].filter((one) => 'act' in one && one.pod.group === 0);
    expect([ofLost.length, reads.length]).to.deep.equal([24, 24]);
    expect(pods.filter(({ pod }) => pod.group === 1).map(({ last }) => last!.code)).to.deep.equal([
      OK,
      OK,
      OK,
      OK,
    ]);
  });

  for (const [step, error] of [
    ['write', 'cannot be written'],
    ['share', 'cannot be shared'],
    ['revoke', 'cannot be revoked'],
  ])
    it(`detects an owner who cannot ${step}`, () => {
      // A fault would excuse the failure, so the people's messages vanish without one during this step.
      const onStep = ({ finalAudit, client }: World): void => {
        if (finalAudit.sharings.size > 0) return;
        client['send'] = (...message) => {
          if (finalAudit.sharings.get(0)?.step !== step) Client.prototype['send'].apply(client, message);
        };
        // Five minutes of retries would only slow the test.
        Object.assign(finalAudit, { untilUs: finalAudit.fromUs + 15 * SECOND_US });
      };
      const { checker } = simulate(healed(podScenario()), { watchers: [{ onStep }] });
      expect(
        checker
          .breaches()
          .map(({ what }) => what)
          .join(),
      ).to.contain(error);
    });

  it('detects a keeper whose bill stays incomplete after it has lost its disk', () => {
    const scenario = town('economy: { lifeline: 20 }');
    const wipe: ResolvedFault = {
      kind: 'wipe',
      atUs: 25 * SECOND_US,
      untilUs: 26 * SECOND_US,
      nodes: ['france/node-1'],
    };
    expect(audit(scenario, wipe).faults).to.deep.equal([]);
    expect(audit(scenario, wipe, lose(['REPLICATE/uses'], 25)).faults.join()).to.match(
      /node-1 still marks the bill of user .* as possibly incomplete/,
    );
  });
});
