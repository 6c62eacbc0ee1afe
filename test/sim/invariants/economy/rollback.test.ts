import { expect } from 'chai';
import { SECOND_US } from '../../../../core/kernel/time.ts';
import { markWriteOf } from '../../../../core/rollback/mark.ts';
import { drawSoleHostRestore } from '../../../../sim/generators/pods/sole-host-restores.ts';
import { loadScenario } from '../../../../sim/run/load.ts';
import { Simulation } from '../../../../sim/run/simulate.ts';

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
