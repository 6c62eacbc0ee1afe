import { expect } from 'chai';
import { recordsOf } from '../../../../core/economy/ledger/accounts.ts';
import type { Node } from '../../../../core/node/node-state.ts';
import { ORDERED } from '../../../../core/schema/pod-terms.ts';
import type { SanctionKind } from '../../../../sim/people/operators/sanctions.ts';
import { simulate } from '../../../../sim/run/simulate.ts';
import { podScenario } from '../../support/pod-scenario.ts';
import { policiesOn } from '../../../../sim/invariants/support/stored-data.ts';

/** Runs sanctions against three pods. `mutate` changes every node ten times a second. */
function run(kind: SanctionKind, mutate: (node: Node) => void = () => undefined) {
  const scenario = podScenario({ people: 3 }, { orders: [{ kind, atUs: 20e6, pods: ['p1', 'p2', 'p3'] }] });
  const { world, checker } = simulate(scenario, { untilUs: 20e6 });
  for (let atUs = 20e6; atUs < 40e6; atUs += 1e5) {
    for (const { node } of world.machines) mutate(node);
    world.run(atUs);
  }
  const erased = world.podOwners.pods.filter(({ id }) =>
    world.machines.some((host) => policiesOn(host, id)?.deletion?.signature.startsWith(ORDERED)),
  );
  return {
    erased: erased.length,
    violations: checker
      .breaches()
      .map(({ what }) => what)
      .join('\n'),
  };
}

function setLifting(liftedWallUs: number | null): (node: Node) => void {
  return (node) => {
    for (const measure of [...(recordsOf(node).measures?.values() ?? [])].flat())
      Object.assign(measure, { liftedWallUs });
  };
}

describe('erasure-noticed', () => {
  it('accepts an erasure after notice, and detects one before the period has ended', () => {
    expect(run('erasePods')).to.deep.equal({ erased: 3, violations: '' });
    const { violations } = run('erasePods', ({ features }) => {
      for (const timer of features.erasure?.timers.values() ?? []) timer.elapsedUs = 1e9;
    });
    expect(violations).to.contain('have had the notice for its period');
  });

  it('detects hosts that ignore an unblocking, or the reversal of a notice', () => {
    expect(run('sparePods')).to.deep.equal({ erased: 0, violations: '' });
    const { erased, violations } = run('sparePods', setLifting(null));
    // One notice is void because its account was reopened, which this mutation leaves alone.
    expect(erased).to.equal(2);
    expect(violations).to.contain('under a void notice');
  });
});

describe('locks-enforced', () => {
  it('detects a gateway that ignores a lock, or its lifting', () => {
    expect(run('lockOwners').violations).to.equal('');
    expect(run('lockOwners', setLifting(0)).violations).to.contain('despite a lock');
    expect(run('lockOwners', setLifting(null)).violations).to.contain(
      'refuses an account that is not locked',
    );
  });
});
