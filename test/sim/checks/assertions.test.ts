import { expect } from 'chai';
import { check } from '../../../core/kernel/check.ts';
import { Simulation, simulate } from '../../../sim/run/simulate.ts';
import { INVARIANT_ALIASES } from '../../../sim/invariants/aliases.ts';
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

describe('a renamed check', () => {
  it('keeps its earlier name in scenarios, counts and violations', () => {
    const scenario = tinyScenario();
    const expectations = { ...scenario.expectations, always: ['clocks-steady' as const] };
    const simulation = simulate({ ...scenario, expectations });
    const { checker, world } = simulation;
    expect(simulation.verdict().verdict).to.equal('pass');
    const counts = checker.counts();
    expect(counts['clocks-steady']).to.deep.equal({
      ...counts['monotonic-clocks'],
      aliasOf: 'monotonic-clocks',
    });
    checker.invariants.find(({ name }) => name === 'monotonic-clocks')!['violate'](world, 'planted');
    expect(checker.breaches()[0]).to.include({ invariant: 'monotonic-clocks', formerName: 'clocks-steady' });
  });
});

describe('an invariant alias', () => {
  const alias = 'former-name' as InvariantName;
  const aliases: Record<string, string> = INVARIANT_ALIASES;
  afterEach(() => delete aliases[alias]);

  it('in expect.always requires the covering invariant to be checked', () => {
    aliases[alias] = 'pods-at-home';
    const scenario = tinyScenario();
    const simulation = simulate({ ...scenario, expectations: { ...scenario.expectations, always: [alias] } });
    expect(simulation.verdict().reasons).to.deep.equal([
      'the invariant pods-at-home (former-name) was never checked',
    ]);
  });

  it('in expect.suspends turns off an internal check, but not a guarantee', () => {
    aliases[alias] = 'state-consistent';
    expect(runWithCorruptNode([alias]).verdict().verdict).to.equal('pass');
    aliases[alias] = 'one-outcome';
    expect(runWithCorruptNode([alias]).checker.counts()).to.have.property('one-outcome');
  });
});
