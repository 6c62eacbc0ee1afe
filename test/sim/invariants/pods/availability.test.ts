import { expect } from 'chai';
import { withChecks } from '../../../../sim/checks/suspensions.ts';
import { simulate } from '../../../../sim/run/simulate.ts';
import type { ResolvedFault, ResolvedScenario } from '../../../../sim/scenario/resolved.ts';
import type { Watcher } from '../../../../sim/world/world.ts';
import { podScenario } from '../../support/pod-scenario.ts';

const SECOND_US = 1_000_000;

function run(scenario: ResolvedScenario, ...watchers: Watcher[]) {
  const { world, checker } = simulate(withChecks(scenario, 'guarantees'), { watchers });
  const { checked, breaches } = checker.invariants.find(({ name }) => name === 'pods-served')!;
  return { requests: world.podOwners.requests, checked, faults: breaches.map(({ what }) => what).join() };
}

describe('pods-served', () => {
  it('judges each upload and download once, and accepts abandoned uploads', () => {
    const {
      requests,
      checked,
      faults: errors,
    } = run(podScenario({ chunkBytes: 300, abandonedPpm: 300_000, fromUs: 20 * SECOND_US }));
    expect([checked, errors]).to.deep.equal([requests.length, '']);
  });

  it('detects an upload that never completes, although every call succeeds', () => {
    const forgetUploads: Watcher = {
      onStep(_, { node }) {
        for (const { staged } of node.pods?.entries.values() ?? []) if (staged !== null) staged.uploads = [];
      },
    };
    expect(run(podScenario({ chunkBytes: 300 }), forgetUploads).faults).to.contain('ends a write with error');
  });

  it('detects writes that wait for chunk pulls, unless those may still back off after a fault', () => {
    const cut: ResolvedFault = {
      kind: 'cut',
      from: ['france'],
      to: ['france'],
      bothWays: false,
      only: ['REPLICATE/pod-chunk'],
      atUs: 12 * SECOND_US,
      untilUs: 20 * SECOND_US,
    };
    // Unanswered requests for chunks fill the window in the same way.
    const fillWindow: Watcher = {
      onStep({ nowUs }, { node: { pods } }) {
        if (pods !== null && nowUs > 25 * SECOND_US) pods.unstoredBytes = 1e9;
      },
    };
    const after = (...faults: ResolvedFault[]): string =>
      run(podScenario({ chunkBytes: 300 }, { faults }), fillWindow).faults;
    expect(after()).to.contain('a write');
    expect(after(cut)).to.equal('');
  });
});
