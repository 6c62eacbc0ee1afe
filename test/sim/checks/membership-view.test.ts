import { expect } from 'chai';
import { findLostSessions, MembershipViews } from '../../../sim/checks/membership-view.ts';
import type { ResolvedFault } from '../../../sim/scenario/resolved.ts';
import { World } from '../../../sim/world/world.ts';
import { at, COMPUTE, withFaults } from '../support/faulty-world.ts';

/** Samples the membership views once a second for `seconds`. */
function watch(seconds: number, isChecking: boolean, ...faults: ResolvedFault[]) {
  const world = new World(withFaults(...faults), null, isChecking);
  const views = new MembershipViews();
  world.start();
  const seen: { regard: string | undefined; changes: string[]; silent: [number, number][] }[] = [];
  for (let second = 1; second <= seconds; second++) {
    world.run(second * 1_000_000);
    const { regards: now, changes } = views.take(world);
    seen[second] = {
      regard: new Map(now).get(COMPUTE),
      changes: changes.map(({ node, what }) => `${node} ${what}`),
      silent: findLostSessions(world),
    };
  }
  return seen;
}

describe('a cluster’s view of its members', () => {
  for (const isChecking of [false, true])
    it(`reports the majority state and its changes${isChecking ? ', in checking mode' : ''}`, () => {
      const seen = watch(40, isChecking, { kind: 'crash', ...at(12, 28) });
      const reported = seen.map(({ regard }) => regard);
      const suspectAt = reported.indexOf('suspect');
      const deadAt = reported.indexOf('dead');
      expect(suspectAt).to.be.within(13, 16);
      expect(deadAt).to.be.within(suspectAt + 3, suspectAt + 6);
      expect(new Set(reported.slice(deadAt, 28))).to.deep.equal(new Set(['dead']));
      expect(reported[35]).to.equal(undefined);
      expect(seen.flatMap(({ changes }) => changes)).to.deep.equal([`${COMPUTE} dead`, `${COMPUTE} back`]);
    });

  it('does not report initial members as joining', () => {
    expect(watch(20, false).flatMap(({ changes }) => changes)).to.deep.equal([]);
  });
});

describe('lost sessions between peered clusters', () => {
  it('are reported per direction while no session is up', () => {
    const cut = { kind: 'cut', from: ['france'], to: ['us-east'], bothWays: false } as const;
    const silent = watch(35, false, { ...cut, atUs: 12e6, untilUs: 22e6 }).map((second) => second.silent);
    expect(silent[11]).to.deep.equal([]);
    expect(silent[18], 'us-east receives nothing from france').to.deep.equal([[1, 0]]);
    expect(silent[30]).to.deep.equal([]);
  });
});
