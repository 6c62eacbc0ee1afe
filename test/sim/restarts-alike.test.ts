import { expect } from 'chai';
import { GONE } from '../../core/membership/affiliation.ts';
import { RestartConsistency } from '../../sim/checks/restart-determinism.ts';
import { FRANCE_COMPUTE, setStage } from './invariants/stage.ts';

describe('restarts-alike', () => {
  /** Looks at each node of a storm once. */
  function look(change: (stage: ReturnType<typeof setStage>) => void): RestartConsistency {
    const stage = setStage();
    const { world, lineage } = stage;
    change(stage);
    const invariant = new RestartConsistency(lineage);
    for (let tick = 0; tick < 10 * world.machines.length; tick++) invariant.onTick(world);
    return invariant;
  }

  it('finds nothing at nodes whose disks have what they know', () => {
    const { checked, violated } = look(() => undefined);
    expect(checked).to.be.greaterThan(0);
    expect(violated).to.equal(0);
  });

  it('sees what a node would not know any more if it crashed now', () => {
    const { breaches } = look(({ world }) => {
      Object.assign(world.machines[FRANCE_COMPUTE].node, {
        affiliation: { certificate: null, leaving: { stage: GONE } },
      });
    });
    expect(breaches.map(({ what }) => what)).to.deep.equal([
      'after a restart of france/compute, whether it has left would change from true to false',
    ]);
  });
});
