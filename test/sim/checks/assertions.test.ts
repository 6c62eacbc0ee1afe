import { expect } from 'chai';
import { check } from '../../../core/kernel/check.ts';
import { Simulation, simulate } from '../../../sim/run/simulate.ts';
import type { InvariantName } from '../../../sim/invariants/all.ts';
import { tinyScenario } from '../support/tiny-scenario.ts';

/** A table of pending device calls that claims to contain every number. */
class CorruptCalls extends Map<number, never> {
  override has(): boolean {
    return true;
  }
}

function runWithCorruptNode(suspends: InvariantName[] = []): Simulation {
  const scenario = tinyScenario();
  const simulation = new Simulation({ ...scenario, expectations: { ...scenario.expectations, suspends } });
  const calls = new CorruptCalls();
  Object.defineProperty(simulation.world.machines[0].node, 'askers', { get: () => calls, set: () => {} });
  while (!simulation.isDone) simulation.advance();
  return simulation;
}

describe('assertions in the core', () => {
  it('are counted during simulated steps and disabled outside them', () => {
    const { checked, violated } = simulate(tinyScenario()).checker.counts()['state-consistent'];
    expect(checked).to.be.greaterThan(0);
    expect(violated).to.equal(0);
    expect(check).to.equal(null);
  });

  it('fail the run with the node and time, without changing its events', () => {
    const simulation = runWithCorruptNode();
    const { verdict, reasons } = simulation.verdict();
    expect(verdict).to.equal('violated');
    expect(reasons[0]).to.match(
      /^state-consistent: assertion failed at france\/\w+: two pending device calls .* \(at \d+ µs, event \d+\)$/,
    );
    expect(simulation.world.events).to.equal(simulate(tinyScenario()).world.events);
  });

  it('can be suspended by name', () => {
    expect(runWithCorruptNode(['state-consistent']).verdict().verdict).to.equal('pass');
  });
});
