import { expect } from 'chai';
import { EXPERIMENTAL, ownTrust, VERIFIED } from '../../../../core/trust/attestation.ts';
import { ownLevelOf } from '../../../../sim/invariants/trust/attested-trust.ts';
import { loadScenarioText } from '../../../../sim/run/load.ts';
import { Simulation } from '../../../../sim/run/simulate.ts';

/** The proposal to require audits fails, so the checks allow for audits while the node knows of none. */
const SCENARIO = `
scenario: unattested
duration: 30s
boards: true
include: [regions.yaml, models.yaml, machines.yaml]
clusters:
  france:
    region: eu/fr
    operators: { count: 2, threshold: 1 }
    nodes: { index: 2 }
    governance:
      ballot: 2s
      tracks: { membership: { timelock: 2s } }
      proposals:
        - { at: 6s, name: audits, requireAudits: true, against: [1, 2] }
        - { at: 12s, by: 2, name: out, remove: 1, for: [1, 2] }
`;

describe('the trust level that the checks expect a node to assume', () => {
  it('falls when the only operator who attested the node is removed', () => {
    const simulation = new Simulation(loadScenarioText(SCENARIO, 'unattested.yaml'));
    const { world } = simulation;
    const [machine] = world.machines;
    const advanceUntilLevel = (level: number): void => {
      while (ownTrust(machine.node, world.stepper.clockOf(machine)) !== level) {
        expect(simulation.isDone, `the run ended before the node had level ${level}`).to.equal(false);
        simulation.advance(1);
      }
    };
    while (world.nowUs < 10_000_000) simulation.advance();
    expect(ownLevelOf(world, machine)).to.equal(VERIFIED);

    advanceUntilLevel(EXPERIMENTAL);
    expect(machine.node.config.genesis.operators).to.have.length(1);
    expect(ownLevelOf(world, machine)).to.equal(EXPERIMENTAL);

    // The remaining operator attests the node again.
    advanceUntilLevel(VERIFIED);
    expect(ownLevelOf(world, machine)).to.equal(VERIFIED);
  });
});
