import { expect } from 'chai';
import fc from 'fast-check';
import { CANCEL, WORKING, type Working } from '../../../core/schema/kinds.ts';
import { itProperty } from '../../support/property.ts';
import { FEDERATION, OpenRig as Rig, SECOND_US } from '../../support/rig.ts';

/** Starts a gateway, and a compute node with `count` jobs that never end. */
function startBusy(count: number): Rig {
  const rig = new Rig([FEDERATION[0], { ...FEDERATION[1], slots: 300 }]).start();
  rig.isInferring = false;
  for (let n = 1; n <= count; n++) {
    rig.ask('ann', 'front', n, { isStreamed: true });
    rig.pump();
  }
  expect(rig.node('compute-1').compute!.jobs).to.have.length(count);
  return rig;
}

const keepAlivesTo = (rig: Rig, name: string) =>
  rig.sent.filter(({ kind, to }) => kind === WORKING && to === rig.peer(name));

describe('keep-alives', () => {
  for (const [count, messages] of [
    [1, 1],
    [128, 1],
    [129, 2],
  ])
    it(`for ${count} jobs take ${messages} a second between nodes, and one per request to the user`, () => {
      const rig = startBusy(count);
      rig.sent.length = 0;
      rig.advance(5 * SECOND_US);
      expect(keepAlivesTo(rig, 'front')).to.have.length(5 * messages);
      expect(keepAlivesTo(rig, 'ann').map(({ body }) => (body as Working).others)).to.deep.equal(
        Array(5 * count).fill(null),
      );
      expect(rig.node('front').gateway!.searcher.searches.size).to.equal(count);
    });

  itProperty(
    'let the gateway time out exactly the jobs that the compute node has lost',
    fc.array(fc.boolean(), { minLength: 2, maxLength: 8 }),
    (isLost) => {
      const rig = startBusy(isLost.length);
      const compute = rig.node('compute-1').compute!;
      compute.jobs = compute.jobs.filter(({ n }) => !isLost[n - 1]);
      compute.running = compute.jobs.length;
      rig.advance(5 * SECOND_US);
      expect(isLost.map((_, i) => rig.outcomes('ann', i + 1).length > 0)).to.deep.equal(isLost);
      return isLost.includes(true) && isLost.includes(false);
    },
    { seed: 71, runs: 40 },
  );

  it('make a restarted gateway cancel every listed job', () => {
    const rig = startBusy(3);
    rig.crash('front');
    rig.boot('front');
    rig.advance(1.1 * SECOND_US);
    const cancels = rig.sent.filter(({ kind, to }) => kind === CANCEL && to === rig.peer('compute-1'));
    expect(cancels.map(({ n }) => n)).to.deep.equal([1, 2, 3]);
  });
});
