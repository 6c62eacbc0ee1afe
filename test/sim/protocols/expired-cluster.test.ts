import { expect } from 'chai';
import { loadScenarioText } from '../../../sim/run/load.ts';
import { simulate } from '../../../sim/run/simulate.ts';

const SCENARIO = `
scenario: expired-cluster
duration: 75s
regions:
  eu: { label: Europe, latitude: 51, longitude: 4 }
clusters:
  north:
    region: eu
    operators: { count: 1, threshold: 1, term: 40s, renewBefore: 10s }
    nodes:
      hub: { count: 3, types: [gateway, index] }
faults:
  - { at: 20s, crash: north, for: 25s }
`;

describe('a cluster without boards that is down until every admission has expired', () => {
  it('forms again when the operator renews the admissions', () => {
    const simulation = simulate(loadScenarioText(SCENARIO, 'expired-cluster.yaml'));
    const known = simulation.world.machines.map(({ node }) => node.membership?.table.liveCount);
    expect(known, 'the live members that each node knows').to.deep.equal([3, 3, 3]);
    expect(simulation.verdict().verdict).to.not.equal('violated');
  });
});
