import { expect } from 'chai';
import { effectiveTrust, EXPERIMENTAL, VERIFIED } from '../../../../core/trust/attestation.ts';
import { mayLackAttestations } from '../../../../sim/invariants/fault-model/attestations.ts';
import { hasFixedTrust, hasOnlyAttestedTrust } from '../../../../sim/invariants/trust/attested-trust.ts';
import { loadScenarioText } from '../../../../sim/run/load.ts';
import { Simulation } from '../../../../sim/run/simulate.ts';

function start(france: string, clock: string): Simulation {
  const text = `
scenario: wrong-clock
duration: 4min
boards: true
include: [regions.yaml, models.yaml, machines.yaml]
clusters:
  france: { region: eu/fr, nodes: { index: 2 }, ${france} }
  germany: { region: eu/de, nodes: { index: 1 } }
faults: [${clock}]
`;
  return new Simulation(loadScenarioText(text, 'wrong-clock.yaml'));
}

function runUntil(simulation: Simulation, atUs: number): void {
  while (simulation.world.nowUs < atUs) simulation.advance();
}

describe('the checks of trust levels under a wrong clock', () => {
  const SHORT_TERM = 'operators: { term: 40s, renewBefore: 10s }';

  it('accept a low level from the moment at which a fast clock passes the end of an attestation', () => {
    const simulation = start(
      SHORT_TERM,
      '{ at: 20.5s, for: 2s, clock: { nodes: france/index-1, offset: 25s } }',
    );
    const { world } = simulation;
    const [fast, other, foreign] = world.machines;
    runUntil(simulation, 20e6);
    expect(hasFixedTrust(world, fast.peer)).to.equal(true);

    // The fault model has not sampled the new clock yet.
    world.run(20.6e6);
    const { manifest, attestations } = fast.node.config;
    expect(effectiveTrust(world.stepper.clockOf(fast), manifest, attestations)).to.equal(EXPERIMENTAL);
    expect([fast, other, foreign].map(({ peer }) => hasFixedTrust(world, peer))).to.deep.equal([
      false,
      false,
      true,
    ]);
    expect(hasOnlyAttestedTrust(world, other.peer), 'the upper bound still applies').to.equal(true);
    expect(mayLackAttestations(world, other), 'the cluster settles no later').to.equal(false);
  });

  it('accept a low level as soon as a node has a renewal that a fast clock has dated in the future', () => {
    const simulation = start(
      `operators: { count: 2, threshold: 1 }, governance: {
        ballot: 2s, tracks: { membership: { timelock: 40s } },
        proposals: [{ at: 12s, name: out, remove: 2, for: [1, 2] }] }`,
      '{ at: 25s, for: 200s, clock: { nodes: france/index-1, offset: 20s } }',
    );
    const { world } = simulation;
    const [, correct] = world.machines;
    const level = (): number =>
      effectiveTrust(
        world.stepper.clockOf(correct),
        correct.node.config.manifest,
        correct.node.config.attestations,
      );
    while (level() !== EXPERIMENTAL) {
      expect(world.nowUs, 'no renewal was dated in the future').to.be.below(60e6);
      simulation.advance(1);
    }
    expect(hasFixedTrust(world, correct.peer)).to.equal(false);
  });

  it('demand the attested level if a wrong clock stays within the period of the attestation', () => {
    const simulation = start(
      'operators: { count: 1 }',
      '{ at: 20s, for: 20s, clock: { nodes: france/index-1, offset: 25s } }',
    );
    runUntil(simulation, 30e6);
    for (const { peer } of simulation.world.machines)
      expect(hasFixedTrust(simulation.world, peer)).to.equal(true);
  });

  it('accept a low level for a minute after a slow clock reaches a renewal that follows a change of operators', () => {
    const simulation = start(
      `operators: { count: 2, threshold: 2 }, governance: {
        ballot: 2s, tracks: { membership: { timelock: 2s } },
        proposals: [{ at: 12s, name: out, remove: 2, for: [1, 2] }] }`,
      '{ at: 1s, for: 200s, clock: { nodes: france/index-1, offset: -20s } }',
    );
    const { world } = simulation;
    const [slow, renewed] = world.machines;
    const levelBySlowClock = (): number =>
      effectiveTrust(
        world.stepper.clockOf(slow),
        renewed.node.config.manifest,
        renewed.node.config.attestations,
      );
    while (levelBySlowClock() !== EXPERIMENTAL) {
      expect(world.nowUs, 'the slow clock never lowered the level').to.be.below(60e6);
      simulation.advance();
    }
    expect(mayLackAttestations(world, renewed)).to.equal(false);
    expect(hasFixedTrust(world, renewed.peer)).to.equal(false);

    runUntil(simulation, 60e6);
    expect(levelBySlowClock()).to.equal(VERIFIED);
    expect(hasFixedTrust(world, renewed.peer), 'the low level may be cached').to.equal(false);
    runUntil(simulation, 120e6);
    expect(hasFixedTrust(world, renewed.peer), 'the clock is still slow').to.equal(true);
  });
});
