import { expect } from 'chai';
import { loadScenarioText } from '../../../sim/run/load.ts';
import { simulate } from '../../../sim/run/simulate.ts';

const SCENARIO = `
scenario: key-hosts
duration: 10s
boards: true
include: [regions.yaml]
templates:
  gateway: { types: [gateway] }
  index: { types: [index] }
  compute: { types: [compute], gpuMemory: 8GB }
clusters:
  lyon: { region: eu/fr, nodes: { gateway: 1, index: 1, compute: 1 } }
`;

describe('a cluster’s board', () => {
  it('tells every node which admitted nodes store API keys', () => {
    const { machines } = simulate(loadScenarioText(SCENARIO, 'key-hosts.yaml')).world;
    for (const { node } of machines) {
      const names = node.config.keyHosts!.map((host) => machines[host].spec.name);
      expect(names).to.have.members(['lyon/gateway-1', 'lyon/index-1']);
    }
  });
});
