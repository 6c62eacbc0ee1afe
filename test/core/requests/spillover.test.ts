import { expect } from 'chai';
import * as kinds from '../../../core/schema/kinds.ts';
import { FEDERATION, Rig, SECOND_US } from '../../support/rig.ts';
import { setServiceTime } from '../../support/service-time.ts';

/** Starts two clusters with one slot each. Requests overflow if the expected wait exceeds `leaveAfterUs`. */
function twoClusters(leaveAfterUs = SECOND_US): Rig {
  const parameters = { leaveAfterUs };
  const rig = new Rig(
    FEDERATION.filter(({ name }) => name !== 'compute-2').map((spec) => ({ ...spec, slots: 1, parameters })),
  ).start();
  rig.isInferring = false;
  return rig;
}

/** Sends `count` requests two seconds apart, and returns the compute nodes that received them. */
function askTimes(rig: Rig, count: number, gateway = 'front', from = 1, changes = {}): string[] {
  for (let n = from; n < from + count; n++) {
    rig.ask('ann', gateway, n, changes);
    rig.pump();
    rig.advance(2 * SECOND_US);
  }
  const runs = rig.sent.filter(({ kind, n }) => kind === kinds.RUN && n >= from && n < from + count);
  return runs.map(({ to }) => rig.cast.nameOf(to));
}

function runsOf(rig: Rig, n: number): string[] {
  return rig.sent.filter((one) => one.kind === kinds.RUN && one.n === n).map(({ to }) => rig.cast.nameOf(to));
}

describe('overflow to another cluster', () => {
  it('starts when the expected local wait exceeds leaveAfterUs', () => {
    expect(askTimes(twoClusters(), 3)).to.deep.equal(['compute-1', 'compute-1', 'brazil-compute']);
  });

  it('R3-6: starts by default before the local queue is full, but not with a threshold of a day', () => {
    const rig = new Rig(FEDERATION.filter(({ name }) => name !== 'compute-2')).start();
    rig.isInferring = false;
    expect(askTimes(rig, 6)).to.include('brazil-compute');
    expect(new Set(askTimes(twoClusters(86_400 * SECOND_US), 3))).to.deep.equal(new Set(['compute-1']));
  });

  it('falls back to the home cluster if the other cluster is no faster', () => {
    const rig = twoClusters();
    askTimes(rig, 4, 'brazil-front', 11, { allowedRegions: ['americas'] });
    expect(askTimes(rig, 4)).to.deep.equal(['compute-1', 'compute-1', 'compute-1', 'compute-1']);
    expect(rig.sent.some(({ kind, n }) => kind === kinds.CROSS && n === 4)).to.equal(true);
    expect(rig.mail.filter(({ kind }) => kind === kinds.REFUSED)).to.deep.equal([]);
  });

  it('respects the request’s allowed regions', () => {
    const asked = askTimes(twoClusters(), 4, 'front', 1, { allowedRegions: ['eu'] });
    expect(asked).to.deep.equal(['compute-1', 'compute-1', 'compute-1', 'compute-1']);
  });

  it('accepts any wait if only the other cluster has the model', () => {
    const rig = twoClusters(0);
    expect(new Set(askTimes(rig, 4, 'front', 1, { model: 'b' }))).to.deep.equal(new Set(['brazil-compute']));
  });

  describe('when the only compute node is also the bridge', () => {
    function start(): Rig {
      const parameters = { leaveAfterUs: 0 };
      const home = { cluster: 'france', region: 'eu/fr', slots: 1, parameters };
      const rig = new Rig([
        { ...home, name: 'front', types: ['gateway', 'index'] },
        { ...home, name: 'both', types: ['compute', 'bridge'], models: ['a'], peered: ['brazil-front'] },
        { ...FEDERATION[3], parameters, peered: ['both'] },
        { ...FEDERATION[4], slots: 1, parameters },
      ]).start();
      rig.isInferring = false;
      return rig;
    }

    it('the node runs a request that it could not forward', () => {
      expect(askTimes(start(), 2, 'front', 1, { allowedRegions: ['eu'] })).to.deep.equal(['both', 'both']);
    });

    it('the node forwards a request that it failed to run', () => {
      const rig = start();
      askTimes(rig, 1);
      rig.infer('both', 'broken');
      rig.pump();
      expect(runsOf(rig, 1)).to.deep.equal(['both', 'brazil-compute']);
    });
  });

  it('counts a failed compute node that is also a bridge as one attempt', () => {
    const parameters = { leaveAfterUs: 0, retries: 1 };
    const home = { cluster: 'france', region: 'eu/fr', slots: 1, parameters };
    const computer = { ...home, types: ['compute'], models: ['a'] };
    const peered = ['brazil-front'];
    const rig = new Rig([
      { ...home, name: 'front', types: ['gateway', 'index'] },
      { ...home, name: 'bridge', types: ['bridge'], peered },
      { ...computer, name: 'both', types: ['compute', 'bridge'], peered },
      { ...computer, name: 'one' },
      { ...computer, name: 'two' },
      { ...FEDERATION[3], parameters, peered: ['bridge', 'both'] },
      { ...FEDERATION[4], slots: 1, parameters },
    ]).start();
    rig.isInferring = false;
    askTimes(rig, 1, 'brazil-front', 21, { allowedRegions: ['americas'] });
    expect(askTimes(rig, 3, 'front', 1, { allowedRegions: ['eu'] }).sort()).to.deep.equal([
      'both',
      'one',
      'two',
    ]);
    rig.infer('both');
    rig.pump();
    rig.advance(2 * SECOND_US);
    setServiceTime(rig, 'brazil-compute', 60 * SECOND_US);
    rig.advance(2 * SECOND_US);
    expect(askTimes(rig, 1, 'front', 9)).to.deep.equal(['both']);
    rig.infer('both', 'broken');
    rig.pump();
    expect(rig.sent.some(({ kind, n }) => kind === kinds.CROSS && n === 9)).to.equal(true);
    const triedNext = runsOf(rig, 9)[1];
    // Complete the node's earlier job, then fail this one.
    for (const error of ['', 'broken']) {
      rig.infer(triedNext, error);
      rig.pump();
    }
    expect(runsOf(rig, 9)).to.deep.equal(['both', triedNext]);
    expect(rig.outcomes('ann', 9).map(({ kind }) => kind)).to.deep.equal([kinds.REFUSED]);
  });
});
