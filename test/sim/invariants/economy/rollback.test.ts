import { expect } from 'chai';
import { SECOND_US } from '../../../../core/kernel/time.ts';
import { markWriteOf } from '../../../../core/rollback/mark.ts';
import { drawSoleHostRestore } from '../../../../sim/generators/pods/sole-host-restores.ts';
import { KeptTrust } from '../../../../sim/people/operators/kept-trust.ts';
import { loadScenario } from '../../../../sim/run/load.ts';
import { simulate, Simulation } from '../../../../sim/run/simulate.ts';
import { Campaign, runSeed } from '../../../../sim/fuzz/fuzz.ts';
import { itLong } from '../../../support/long.ts';
import { testSeed } from '../../../support/seeds.ts';

const base = loadScenario('test/fuzz/sole-host.yaml');

/** Restores the only host after withdrawals, a deletion and a lock. Unless `isMarked`, the host is not told of that. */
function runRestore({ isMarked, seed }: { readonly isMarked: boolean; readonly seed: number }): Simulation {
  const nodes = [base.nodes[0].name];
  const at = (seconds: number): number => seconds * SECOND_US;
  const simulation = new Simulation(
    {
      ...base,
      seed,
      orders: [
        { kind: 'lockOwners', atUs: at(20), pods: ['p1'] },
        { kind: 'deletePods', atUs: at(30), pods: ['p8'] },
        { kind: 'withdrawConsents', atUs: at(35), pods: ['p3', 'p4', 'p5', 'p6'] },
      ],
      faults: [
        { kind: 'restore', atUs: at(15), untilUs: at(45), nodes },
        { kind: 'crash', atUs: at(44), untilUs: at(49), nodes },
      ],
    },
    {},
  );
  const { world } = simulation;
  while (world.nowUs < at(46)) simulation.advance();
  if (!isMarked) world.machines[0].disk.records.delete(markWriteOf(world.identities).key);
  while (world.nowUs < at(110)) simulation.advance();
  return simulation;
}

function violatedIn({ checker }: Simulation): string[] {
  return [...new Set(checker.breaches().map(({ invariant }) => invariant))];
}

describe('a simulated restore of a sole host', () => {
  for (const [seed, who] of [
    [1, 'both operators'],
    [3, 'one operator and an order'],
  ] as const)
    it(`violates no invariant, is opened by ${who}, and deletes the pod again`, () => {
      const simulation = runRestore({ isMarked: true, seed });
      expect(simulation.world.machines[0].node.features.rollback!.rollback!.waived).to.have.length(
        seed === 3 ? 1 : 0,
      );
      const { machines, podOwners, nowUs } = simulation.world;
      expect(violatedIn(simulation)).to.deep.equal([]);
      expect(machines[0].disk.records.has(`pod/${podOwners.pods[7].id}`)).to.equal(false);
      const recent = podOwners.requests.filter(({ askedUs }) => askedUs > nowUs - 40 * SECOND_US);
      expect(recent.some(({ act, code }) => act === 'write' && code === 0)).to.equal(true);
    });

  it('violates a guarantee if the host does not close its cluster', () => {
    expect(violatedIn(runRestore({ isMarked: false, seed: 1 }))).to.include('signed-entries-survive');
  });

  it('is drawn by fuzz for a sole pod host, and not for several', () => {
    const countRestores = (scenario: typeof base): number =>
      Array.from({ length: 20 }, (_, seed) => drawSoleHostRestore(scenario, seed).faults).flat().length;
    expect(countRestores(base)).to.be.within(3, 15);
    expect(countRestores(loadScenario('scenarios/own-data.yaml'))).to.equal(0);
  });
});

describe('a simulated restore of a cluster that had demoted a node and ended a peering', () => {
  const scenario = loadScenario('test/fuzz/cluster-restored.yaml');

  it('R6.1-14: violates no invariant, and serves the cluster’s own members again', () => {
    const simulation = simulate(scenario);
    expect(violatedIn(simulation)).to.deep.equal([]);
    expect(simulation.summary().requests.servedBy.cluster).to.be.above(10);
  });

  itLong('R6.1-14: keeps them in force under random faults', () => {
    const campaign = new Campaign(scenario.name);
    for (let seed = 1; seed <= 60; seed++) campaign.add(runSeed(scenario, testSeed(seed)));
    expect(campaign.findings).to.deep.equal([]);
    expect(campaign.guarantees['signed-entries-survive']).to.be.above(0);
  });

  it('violates a guarantee for each of the two, if the operators do not resubmit them', () => {
    const { resubmit } = KeptTrust.prototype;
    KeptTrust.prototype.resubmit = () => [];
    try {
      expect(simulate(scenario).verdict().reasons.join('\n'))
        .to.match(/signed-entries-survive.* sends a prompt to the demoted lab\/gpu-1/)
        .and.match(/signed-entries-survive.* serves the former partner town/);
    } finally {
      KeptTrust.prototype.resubmit = resubmit;
    }
  });
});
