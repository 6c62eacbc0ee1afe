import { expect } from 'chai';
import { SECOND_US } from '../../../../core/kernel/time.ts';
import { Lineage } from '../../../../sim/checks/lineage.ts';
import { missingDecisions } from '../../../../sim/checks/unmet-decisions.ts';
import { decisionsOf } from '../../../../sim/invariants/governance/decision-logs.ts';
import { ForkReportCheck } from '../../../../sim/invariants/governance/fork-reports.ts';
import { writtenBy } from '../../../../sim/invariants/support/written-records.ts';
import { loadScenario } from '../../../../sim/run/load.ts';
import { simulate } from '../../../../sim/run/simulate.ts';
import { DECISIONS } from '../../support/governance-scenario.ts';
import { load } from '../../support/scenario-text.ts';

describe('R8.2-12: lost validators in a simulation', () => {
  it('clusters of one, two and three operators count votes again, also after a fork', () => {
    const { world, checker } = simulate(loadScenario('test/fuzz/validators-lost.yaml'));
    expect(checker.breaches()).to.deep.equal([]);
    expect(checker.witnesses(world)['decision-contested']).to.be.greaterThan(0);
    for (const { node, spec } of world.machines.filter(({ isUp }) => isUp))
      expect(node.config.parameters.retries, spec.name).to.equal(4);
  });

  it('a recovery keeps a decision that a signer has read, and a member without it fails the run', () => {
    const { world } = simulate(
      load(`
scenario: kept-decision
duration: 100s
include: [regions.yaml]
governance:
  ballot: 8s
  recovers: 5s
  proposals: [{ at: 15s, parameters: { retries: 5 } }, { at: 32s, parameters: { retries: 4 } }]
clusters:
  france: { region: eu/fr, operators: { count: 3 }, nodes: { node: { types: [gateway, index], count: 5 } } }
faults:
  - cut: { between: [[france/node-1, france/node-2], [france/node-3, france/node-4, france/node-5]] }
    at: 14s
    for: 22s
  - { crash: [france/node-1, france/node-2], at: 36s }
`),
    );
    const members = world.machines.slice(2);
    const { archive } = decisionsOf(members[0]!)!;
    expect(archive.decisions.map(({ entry }) => entry.continuedWallUs !== null).slice(0, 2)).to.deep.equal([
      false,
      true,
    ]);
    expect(missingDecisions(world, members)).to.deep.equal([]);
    archive.chain = { ...archive.chain, names: archive.chain.names.with(1, 'another') };
    expect(missingDecisions(world, members.slice(0, 1)).join()).to.contain('does not apply decision 1');
  });

  it('operators do not continue the log on a node that the recovery phase leaves faulty', () => {
    const scenario = load(`
scenario: deaf-validator
duration: 2min
include: [regions.yaml]
governance: { ballot: 8s, recovers: 5s, proposals: [{ at: 30s, parameters: { retries: 4 } }] }
clusters:
  france: { region: eu/fr, operators: { count: 3 }, nodes: { node: { types: [gateway, index], count: 5 } } }
faults:
  - { crash: [france/node-2, france/node-3], at: 15s }
  - { hold: { from: france, to: france/node-1, only: [REPLICATE/governance] }, at: 15s }
`);
    const settled = { core: ['france/node-4', 'france/node-5'], probes: [] };
    const calm = { fromUs: 20 * SECOND_US, withinUs: 60 * SECOND_US, clusters: ['france'], settled };
    const { world } = simulate({ ...scenario, calm });
    expect(world.machines[4]!.node.config.parameters.retries).to.equal(4);
  });

  it('an uncounted vote is a failure only if the operators are meant to recover', () => {
    const [without, withRecovery] = ['', 'governance: { recovers: 1h }'].map((line) => {
      const faults = 'faults: [{ crash: france/node-1, at: 15s }]';
      const { world } = simulate(load(`${DECISIONS.replace('count: 4', 'count: 2')}${faults}\n${line}`));
      return missingDecisions(world, world.machines.slice(1)).join();
    });
    expect(without).to.equal('');
    expect(withRecovery).to.contain('still waiting for the count');
  });

  it('forks-reported detects a second history until both sides report it', () => {
    const { world } = simulate(load(DECISIONS));
    const [first, second] = world.machines;
    const { logs } = writtenBy(second!)!;
    const log = logs.get('cluster')!;
    logs.set('cluster', { ...log, chain: { names: [log.chain.names[0]!, 'other'] } });
    const countSilentSides = (): number => {
      const invariant = new ForkReportCheck(new Lineage());
      invariant.onTick(world);
      world.nowUs += 40 * SECOND_US;
      invariant.onTick(world);
      return invariant.violated;
    };
    expect(countSilentSides()).to.equal(2);
    decisionsOf(first!)!.conflicts.set(second!.peer, true);
    expect(countSilentSides()).to.equal(1);
    decisionsOf(second!)!.conflicts.set(first!.peer, true);
    expect(countSilentSides()).to.equal(0);
  });
});
