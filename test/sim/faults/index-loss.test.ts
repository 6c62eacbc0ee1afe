import { expect } from 'chai';
import { load } from '../support/scenario-text.ts';
import { OK } from '../../../core/schema/outcomes.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import { tinyNode, tinyScenario } from '../support/tiny-scenario.ts';

const SECOND_US = 1_000_000;

describe('a cluster that loses all its index nodes (R3-1)', () => {
  const base = tinyScenario();
  const nodes = [
    tinyNode('france/door', 'france', 'eu/fr', ['gateway', 'bridge']),
    tinyNode('france/index-1', 'france', 'eu/fr', ['index']),
    tinyNode('france/index-2', 'france', 'eu/fr', ['index']),
    ...base.nodes.slice(1),
  ];
  const gone = { kind: 'crash', atUs: 15 * SECOND_US, nodes: ['france/index-1', 'france/index-2'] } as const;
  const demand = { ...base.workloads[0], meanGapUs: 200_000 };
  const scenario = (untilUs: number | null) =>
    tinyScenario({
      nodes,
      workloads: [{ ...demand, asks: demand.asks.slice(0, 2) }],
      faults: [{ ...gone, untilUs }],
      expectations: {
        ...base.expectations,
        sometimes: [],
        eventually: [{ goal: 'directories-converge', withinUs: 3 * SECOND_US }],
      },
    });

  it('still serves 99% of local and cross-cluster requests from cached lookups', () => {
    const { users } = simulate(scenario(null)).world;
    const after = users.requests.filter(({ askedUs }) => askedUs > 17 * SECOND_US);
    expect(after.length).to.be.greaterThan(80);
    const served = after.filter(({ code }) => code === OK).length;
    expect(served / after.length).to.be.at.least(0.99);
  });

  it('has full directories again within three seconds of their return', () => {
    const simulation = simulate(scenario(30 * SECOND_US));
    expect(simulation.verdict()).to.deep.include({ verdict: 'pass', reasons: [] });
    const [first, second] = [1, 2].map(
      (place) => simulation.world.machines[place].node.index!.directory.size,
    );
    expect([first, second]).to.deep.equal([4, 4]);
  });
});

describe('index nodes that start together', () => {
  it('do not report a model as unavailable before learning which models are installed', () => {
    const scenario = load(`
scenario: index-restarts
duration: 90s
regions: { eu/fr: { label: France, latitude: 49, longitude: 2 } }
models: { lifeos/a-v1: { memory: 2GB, reads: 40000, writes: 5000 } }
demands: { steady: { gaps: [0%, 200%], contextTokens: [10, 100], generatedTokens: [5, 50] } }
clusters:
  france:
    region: eu/fr
    nodes:
      gateway: { types: [gateway], trust: verified }
      index: { types: [index], trust: verified, count: 2 }
      compute: { types: [compute], gpuMemory: 8GB, models: [lifeos/a-v1], trust: verified }
users: [{ in: france, people: 10, rate: 600/min, demand: steady, asks: [{ model: lifeos/a-v1 }] }]
faults: [{ at: 10s, for: 4s, every: 9300ms, crash: france/index }]
expect: { never: [NO_CAPABLE_NODE] }
`);
    expect(simulate(scenario).verdict()).to.deep.equal({ verdict: 'pass', reasons: [] });
  });
});
