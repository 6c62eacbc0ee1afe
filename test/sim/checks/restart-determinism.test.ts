import { expect } from 'chai';
import { GONE } from '../../../core/membership/affiliation.ts';
import { RestartConsistency } from '../../../sim/checks/restart-determinism.ts';
import { FRANCE_COMPUTE, createStage } from '../invariants/stage.ts';

describe('restarts-alike', () => {
  /** Applies `change`, then ticks the invariant until it has checked every node. */
  function look(change: (stage: ReturnType<typeof createStage>) => void): RestartConsistency {
    const stage = createStage();
    const { world, lineage } = stage;
    change(stage);
    const invariant = new RestartConsistency(lineage);
    for (let tick = 0; tick < 10 * world.machines.length; tick++) invariant.onTick(world);
    return invariant;
  }

  it('reports no violation if each node’s state is on its disk', () => {
    const { checked, violated } = look(() => undefined);
    expect(checked).to.be.greaterThan(0);
    expect(violated).to.equal(0);
  });

  it('detects state that a crash would lose', () => {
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
