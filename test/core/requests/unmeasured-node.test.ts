import { expect } from 'chai';
import { loadScenarioText } from '../../../sim/run/load.ts';
import { simulate } from '../../../sim/run/simulate.ts';

const SCENARIO = `
scenario: restart
duration: 2min
include: [regions.yaml, llm-demand.yaml]
models: { a/quick: { memory: 1MB, reads: 1000000, writes: 100000 } }
templates:
  front: { types: [gateway, index, bridge], trust: verified }
  compute: { types: [compute], gpuMemory: 1GB, trust: verified, models: [a/quick] }
clusters:
  france: { region: eu/fr, nodes: { front: 1, compute: 1 } }
  germany: { region: eu/de, exports: all, nodes: { front: 1, compute: 1 } }
peerings: full-mesh
users:
  - { in: france, people: 2, rate: 120/min, demand: azure-conversation-2023, asks: [{ model: a/quick, regions: [eu] }] }
faults: [{ at: 15s, for: 20s, crash: france/compute-1 }]
`;

describe('a restarted compute node', () => {
  it('gets its requests back from a peered cluster that answers quickly', () => {
    const { requests } = simulate(loadScenarioText(SCENARIO, 'restart.yaml')).world.users;
    const clustersAfter = (us: number) => [
      ...new Set(requests.filter(({ askedUs }) => askedUs > us).map(({ answer }) => answer?.cluster)),
    ];
    expect(clustersAfter(0)).to.include('germany');
    expect(clustersAfter(60e6)).to.deep.equal(['france']);
  });
});
