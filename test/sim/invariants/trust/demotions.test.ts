import { expect } from 'chai';
import { RUN } from '../../../../core/schema/kinds.ts';
import { Lineage } from '../../../../sim/checks/lineage.ts';
import { missingRulings } from '../../../../sim/checks/unmet-trust.ts';
import { simulate } from '../../../../sim/run/simulate.ts';
import { writtenBy } from '../../../../sim/invariants/support/written-records.ts';
import { DemotionCheck } from '../../../../sim/invariants/trust/demotions.ts';
import { envelopeOf } from '../../../support/rig.ts';
import { tinyScenario } from '../../support/tiny-scenario.ts';

describe('demotion-honoured', () => {
  it('reports a personal request to a node that its sender knows to be demoted', () => {
    const scenario = tinyScenario();
    const { name } = scenario.nodes.find(
      ({ cluster, types }) => cluster === 'france' && types.includes('compute'),
    )!;
    const orders = [{ kind: 'demote', atUs: 10_000_000, nodes: [name], level: 1 }] as const;
    const { world } = simulate({ ...scenario, orders }, { untilUs: 20_000_000 });
    const [from, to] = ['france/front', name].map(
      (one) => world.machines.find(({ spec }) => spec.name === one)!.peer,
    );
    const invariant = new DemotionCheck(new Lineage());
    const violations = [1, 3].map((minTrust) => {
      invariant.onSent(world, envelopeOf(RUN, from, to, { minTrust, pods: [] }));
      return invariant.violated;
    });
    expect(violations).to.deep.equal([0, 1]);
  });

  it('reports a node that forgets a ruling that it received', () => {
    const orders = [{ kind: 'demote', atUs: 10_000_000, nodes: ['france/front'], level: 1 }] as const;
    const { world, checker } = simulate(tinyScenario({ faults: [], orders }), { untilUs: 15_000_000 });
    expect(missingRulings(world, world.machines)).to.deep.equal([]);
    const [front] = world.machines;
    front!.node.features.rulings!.rulings.clear();
    front!.node.config = { ...front!.node.config, ruled: new Map() };
    writtenBy(front!)!.rulings.clear();
    checker.onTick(world);
    expect(checker.breaches().map(({ what }) => what)).to.include(
      'france/front limits france/front to trust level 4, but its latest ruling says 1',
    );
    expect(missingRulings(world, world.machines)).to.include(
      'france/front lacks a ruling that another member has',
    );
  });
});
