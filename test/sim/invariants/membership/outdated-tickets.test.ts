import { expect } from 'chai';
import { loadScenarioText } from '../../../../sim/run/load.ts';
import { simulate } from '../../../../sim/run/simulate.ts';

/** The first sponsor crashes. The second issues a ticket after the vote, but before it according to its own clock. */
const SCENARIO = `
scenario: slow-sponsor
duration: 27s
include: [regions.yaml]
clusters:
  north:
    region: eu/fr
    operators: { count: 4 }
    nodes:
      gateway: { types: [gateway] }
      index: { types: [index] }
      worker: { types: [compute], gpuMemory: 12GB }
      bridge: { types: [bridge] }
      newcomer: { types: [compute], gpuMemory: 12GB, joins: 6s, approvedAfter: 9s }
    governance: { tracks: { membership: { ballot: 4s } }, proposals: [{ at: 6s, remove: 2 }] }
faults:
  - { at: 1s, clock: { nodes: north/index-1, offset: -12.6s } }
  - { at: 11s, crash: north/gateway-1 }
parameters: { pollTicket: 1.1s, joinWait: 1.6s }
`;

describe('admission-protocol', () => {
  it('lets a sponsor drop a ticket once its own clock reaches a change of operators', () => {
    const scenario = loadScenarioText(SCENARIO, 'slow-sponsor.yaml');
    for (const seed of [1, 2, 3, 4]) {
      const { verdict, reasons } = simulate({ ...scenario, seed }).verdict();
      expect(verdict, reasons.join('; ')).to.equal('pass');
    }
  }).timeout(30_000);
});
