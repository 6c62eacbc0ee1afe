import { expect } from 'chai';
import { simulate } from '../../../sim/run/simulate.ts';
import { podScenario } from '../support/pod-scenario.ts';

describe('seed nodes', () => {
  function seedsOf(scenario: ReturnType<typeof podScenario>): string[] {
    const { world } = simulate(scenario, { untilUs: 1 });
    return world.machines[0].node.config.seeds.map(({ address }) => address);
  }

  it('include a second node if the only seed is a pod host, which needs one after a disk loss', () => {
    const scenario = podScenario();
    expect(seedsOf(scenario)).to.deep.equal(['france/front']);
    const [front, host] = scenario.nodes;
    const all = { ...front, types: [...front.types, 'pod-host' as const], podStorage: host.podStorage };
    expect(seedsOf({ ...scenario, nodes: scenario.nodes.with(0, all) })).to.deep.equal([
      'france/front',
      'france/host-1',
    ]);
  });
});
