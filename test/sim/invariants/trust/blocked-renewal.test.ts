import { expect } from 'chai';
import { TRUST_TOO_LOW } from '../../../../core/schema/outcomes.ts';
import { loadScenarioText } from '../../../../sim/run/load.ts';
import { simulate } from '../../../../sim/run/simulate.ts';

const SCENARIO = `
scenario: blocked-renewal
duration: 150s
boards: true
include: [regions.yaml, models.yaml, machines.yaml, llm-demand.yaml]
clusters:
  france:
    region: eu/fr
    nodes: { gateway: 1, index: 1, helper: 1 }
    operators: { count: 3, threshold: 1, term: 200s, renewBefore: 180s }
    governance:
      ballot: 2s
      tracks: { membership: { timelock: 2s } }
      proposals: [{ at: 50s, name: out, remove: 1, for: [1, 2, 3] }]
users:
  - { in: france, people: 3, rate: 1/s, demand: azure-conversation-2023, asks: [{ model: lifeos/memory-retriever-v1, minTrust: community }] }
faults:
  - { at: 10s, cut: { isolate: france/helper-1, only: [ANNOUNCE/manifest] } }
`;

describe('the check of lookups', () => {
  it('expects no trust level from a renewal that a link fault has kept from the index node', () => {
    const simulation = simulate(loadScenarioText(SCENARIO, 'blocked-renewal.yaml'));
    const codes = simulation.world.users.requests.map(({ code }) => code);
    expect(codes, 'the removal voids the attestation that the index node has').to.include(TRUST_TOO_LOW);
    expect(simulation.verdict().reasons.join('\n')).not.to.contain('lookup-results');
  });
});
