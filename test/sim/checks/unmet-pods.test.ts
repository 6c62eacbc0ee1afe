import { expect } from 'chai';
import { SECOND_US } from '../../../core/kernel/time.ts';
import { misplacedReplicas } from '../../../sim/checks/unmet-pods.ts';
import { simulate } from '../../../sim/run/simulate.ts';
import { HOME, podScenario } from '../support/pod-scenario.ts';

describe('the recovery condition for the keys of pods', () => {
  it('expects keys on a trusted holder, but not on one that is still demoted', () => {
    const { world } = simulate(
      podScenario(
        { policies: [{ ...HOME, encryptionRequired: true }] },
        { orders: [{ kind: 'demote', atUs: 5 * SECOND_US, nodes: ['france/host-1'], level: 2 }] },
      ),
    );
    expect(misplacedReplicas(world, world.machines)).to.deep.equal([]);
    world.machines[2].disk.keys.clear();
    expect(misplacedReplicas(world, world.machines).join()).to.match(
      /host-2 holds .* but lacks some of its keys/,
    );
  });
});
