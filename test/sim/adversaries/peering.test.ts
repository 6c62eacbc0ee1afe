import { expect } from 'chai';
import { ERROR_CODES, OK } from '../../../core/schema/outcomes.ts';
import type { MaliciousRole } from '../../../sim/scenario/adversaries/resolved-adversaries.ts';
import type { ResolvedScenario } from '../../../sim/scenario/resolved.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import type { Machine } from '../../../sim/world/machine.ts';
import type { World } from '../../../sim/world/world.ts';
import { peeringOf, tinyNode, tinyScenario } from '../support/tiny-scenario.ts';
import { countRefusals } from '../../support/rig.ts';

const FRONT = ['gateway', 'index', 'bridge'];

/** France, us-east and a third cluster with a malicious bridge. If `peered`, the third peers with France. */
function withAdversary(as: MaliciousRole | null, peered: boolean): ResolvedScenario {
  const base = tinyScenario({ faults: [] });
  const [workload] = base.workloads;
  const japan = { name: 'japan', label: 'Japan', region: 'americas/us-east', exports: ['*'] };
  return {
    ...base,
    parameters: { ...base.parameters, maxClusters: 16 },
    clusters: [...base.clusters, { ...japan, seedClusters: ['france'] }],
    nodes: [...base.nodes, tinyNode('japan/front', 'japan', 'americas/us-east', FRONT)],
    peerings: [...base.peerings, ...(peered ? [peeringOf('france', 'japan')] : [])],
    workloads: [workload, { ...workload, cluster: 'japan', users: 5 }],
    malice:
      as === null
        ? []
        : [{ node: 'japan/front', as, fromUs: 0, untilUs: null, sharePpm: 500_000, region: '' }],
    expectations: { okAtLeastPpm: 0, sometimes: [], never: [] },
  };
}

const machineOf = (world: World, name: string): Machine =>
  world.machines.find(({ spec }) => spec.name === name)!;
const outcomesOf = ({ users, scenario }: World, cluster: string): string[] =>
  users.requests
    .filter((request) => scenario.clusters[request.cluster].name === cluster)
    .map(({ code }) => ERROR_CODES[code]);

describe('a cluster record forger', () => {
  for (const peered of [true, false]) {
    it(`${peered ? 'with' : 'without'} a peering gains no session, overflows no directory and fails no request`, () => {
      const simulation = simulate(withAdversary('record-forger', peered));
      const { world } = simulation;
      expect(simulation.verdict()).to.deep.equal({ verdict: 'pass', reasons: [] });
      expect(world.adversaries[0].affected).to.be.greaterThan(50);
      for (const name of ['france/front', 'us-east/front']) {
        const { directory, sessions } = machineOf(world, name).node.bridge!;
        expect(directory.entries.size, name).to.be.at.most(16);
        const partners = sessions.sessions.map(({ peer }) => world.identities.names[peer]);
        const own =
          name === 'france/front' ? ['us-east/front', ...(peered ? ['japan/front'] : [])] : ['france/front'];
        expect(partners).to.have.members(own);
      }
      const { node } = machineOf(world, 'france/front');
      for (const why of ['forged', 'no room'] as const)
        expect(countRefusals(node, why), why).to.be.greaterThan(20);
      const honest = simulate(withAdversary(null, peered)).world;
      for (const cluster of ['france', 'us-east'])
        expect(outcomesOf(world, cluster)).to.deep.equal(outcomesOf(honest, cluster));
    });
  }
});

describe('a peering forger', () => {
  it('gets no session or answer, and its attempts are counted as rejections', () => {
    const simulation = simulate(withAdversary('peering-forger', false));
    const { world } = simulation;
    expect(simulation.verdict()).to.deep.equal({ verdict: 'pass', reasons: [] });
    const { node } = machineOf(world, 'france/front');
    expect(countRefusals(node, 'forged')).to.be.greaterThan(20);
    expect(countRefusals(node, 'no peering')).to.be.greaterThan(5);
    expect(node.bridge!.sessions.sessions).to.have.length(1);
    expect(outcomesOf(world, 'japan')).to.have.length.greaterThan(5).and.not.include('OK');
    const served = world.users.requests.filter(({ code }) => code === OK);
    expect(served.length).to.be.greaterThan(5);
    const honest = simulate(withAdversary(null, false)).world;
    expect(outcomesOf(world, 'france')).to.deep.equal(outcomesOf(honest, 'france'));
  });

  it('is served only on the terms of its genuine peering', () => {
    const simulation = simulate(withAdversary('peering-forger', true));
    expect(simulation.verdict()).to.deep.equal({ verdict: 'pass', reasons: [] });
    expect(outcomesOf(simulation.world, 'japan')).to.include('OK');
    const held = [...machineOf(simulation.world, 'france/front').node.bridge!.agreements.held.values()];
    expect(held.map(({ peering }) => peering.version)).to.deep.equal([1, 1]);
  });

  it('is refused if it names no price, which is not a lack of capacity', () => {
    const scenario = withAdversary('peering-forger', true);
    const price = { currency: 'EUR', micros: [1_000, 1_000] as const };
    const peerings = scenario.peerings.map((peering) => ({ ...peering, price }));
    expect(simulate({ ...scenario, peerings }).verdict()).to.deep.equal({ verdict: 'pass', reasons: [] });
  });
});
