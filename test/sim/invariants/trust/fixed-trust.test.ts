import { expect } from 'chai';
import { loadScenarioText } from '../../../../sim/run/load.ts';
import { simulate } from '../../../../sim/run/simulate.ts';
import { hasFixedTrust } from '../../../../sim/invariants/trust/attested-trust.ts';

function fixedAfter(hasBoards: boolean, requiresAudits: boolean): boolean[] {
  const text = `
scenario: audited
duration: 20s
boards: ${hasBoards}
include: [regions.yaml, models.yaml, machines.yaml]
clusters:
  france:
    region: eu/fr
    nodes: { index: 1, helper: 1 }
    governance: { ballot: 2s, proposals: [{ at: 12s, name: audits, requireAudits: ${requiresAudits} }] }
`;
  const { world } = simulate(loadScenarioText(text, 'audited.yaml'));
  return world.machines.map(({ peer }) => hasFixedTrust(world, peer));
}

function fixedAfterRemoval(hasBoards: boolean): boolean[] {
  const text = `
scenario: removed
duration: 20s
boards: ${hasBoards}
include: [regions.yaml, models.yaml, machines.yaml]
clusters:
  france:
    region: eu/fr
    nodes: { index: 2 }
    governance:
      ballot: 2s
      tracks: { membership: { timelock: 2s } }
      proposals: [{ at: 6s, name: out, track: membership, nodes: { france/index-2: false } }]
`;
  const { world } = simulate(loadScenarioText(text, 'removed.yaml'));
  return world.machines.map(({ peer }) => hasFixedTrust(world, peer));
}

describe('the checks of trust levels', () => {
  it('let a verified node lose its level only if its board renews it while audits are required', () => {
    expect(fixedAfter(true, true)).to.deep.equal([false, true]);
    expect(fixedAfter(true, false)).to.deep.equal([true, true]);
    expect(fixedAfter(false, true)).to.deep.equal([true, true]);
  }).timeout(30_000);

  it('expect no fixed level of a node that a vote has removed, because its board supplies no attestations', () => {
    expect(fixedAfterRemoval(true)).to.deep.equal([true, false]);
    expect(fixedAfterRemoval(false)).to.deep.equal([true, true]);
  }).timeout(30_000);
});
