import { expect } from 'chai';
import fc from 'fast-check';
import { DEFAULT_PARAMETERS } from '../../../core/schema/parameters.ts';
import {
  ejectionUs,
  findEjected,
  isEjected,
  recordAttempt,
  noteFailure,
  noteRoundTrip,
  noteSuccess,
  type Targets,
} from '../../../core/requests/breaker.ts';
import { testSeed } from '../../support/seeds.ts';

const PARAMETERS = DEFAULT_PARAMETERS;
const { breakerFailures, breakerLeastUs, breakerMostUs, silenceUs } = PARAMETERS;
const ONE = 7;

/** Records `times` failed attempts on a peer. */
function fail(targets: Targets, peer: number, times: number, monoUs: number): void {
  for (let i = 0; i < times; i++) {
    recordAttempt(targets, peer, monoUs, PARAMETERS);
    noteFailure(targets, peer, monoUs, PARAMETERS);
  }
}

describe('circuit breakers', () => {
  const isOut = (targets: Targets, monoUs: number): boolean => isEjected(targets.get(ONE), monoUs);

  it('eject a peer only after breakerFailures consecutive failures', () => {
    const targets: Targets = new Map();
    fail(targets, ONE, breakerFailures - 1, 5);
    noteSuccess(targets, ONE);
    fail(targets, ONE, breakerFailures - 1, 5);
    expect(isOut(targets, 5)).to.equal(false);
    fail(targets, ONE, 1, 5);
    expect([5, 4 + breakerLeastUs, 5 + breakerLeastUs].map((us) => isOut(targets, us))).to.deep.equal([
      true,
      true,
      false,
    ]);
  });

  it('allow one trial after an ejection, then close on success or double the ejection on failure', () => {
    const targets: Targets = new Map();
    fail(targets, ONE, breakerFailures, 0);
    const backUs = breakerLeastUs;
    recordAttempt(targets, ONE, backUs, PARAMETERS);
    expect(isOut(targets, backUs), 'one trial at a time').to.equal(true);
    noteFailure(targets, ONE, backUs + 1, PARAMETERS);
    expect(isOut(targets, backUs + 2 * breakerLeastUs)).to.equal(true);
    const againUs = backUs + 1 + 2 * breakerLeastUs;
    expect(isOut(targets, againUs)).to.equal(false);
    recordAttempt(targets, ONE, againUs, PARAMETERS);
    noteSuccess(targets, ONE);
    expect(isOut(targets, againUs)).to.equal(false);
    fail(targets, ONE, breakerFailures, againUs);
    expect(isOut(targets, againUs + breakerLeastUs), 'a success resets the backoff').to.equal(false);
  });

  it('time out a trial that gets no reply', () => {
    const targets: Targets = new Map();
    fail(targets, ONE, breakerFailures, 0);
    recordAttempt(targets, ONE, breakerLeastUs, PARAMETERS);
    expect(isOut(targets, breakerLeastUs + silenceUs - 1)).to.equal(true);
    expect(isOut(targets, breakerLeastUs + silenceUs)).to.equal(false);
  });

  it('do not extend an ejection for requests that were already in flight', () => {
    const targets: Targets = new Map();
    for (let i = 0; i < 40; i++) recordAttempt(targets, ONE, 0, PARAMETERS);
    for (let i = 0; i < 40; i++) noteFailure(targets, ONE, 1, PARAMETERS);
    expect(isOut(targets, 1 + breakerLeastUs)).to.equal(false);
  });

  it('eject for a time that doubles up to a bound', () => {
    const times = Array.from({ length: 12 }, (_, i) => ejectionUs(i, PARAMETERS));
    expect(times.slice(0, 3)).to.deep.equal([breakerLeastUs, 2 * breakerLeastUs, 4 * breakerLeastUs]);
    expect(times.at(-1)).to.equal(breakerMostUs);
  });

  it('keep a smoothed round-trip time', () => {
    const targets: Targets = new Map();
    recordAttempt(targets, ONE, 0, PARAMETERS);
    noteRoundTrip(targets, ONE, 80_000);
    noteRoundTrip(targets, ONE, 160_000);
    expect(targets.get(ONE)!.rttUs).to.equal(90_000);
  });

  it('track at most maxTargets peers, and evict only idle ones', () => {
    const few = { ...PARAMETERS, maxTargets: 2 };
    const targets: Targets = new Map();
    recordAttempt(targets, 1, 0, few);
    recordAttempt(targets, 2, 5, few);
    recordAttempt(targets, 3, 6, few);
    noteFailure(targets, 3, 6, few);
    expect([...targets.keys()]).to.deep.equal([1, 2]);
    recordAttempt(targets, 3, few.targetForgetUs, few);
    expect([...targets.keys()]).to.deep.equal([2, 3]);
  });

  describe('of a pool', () => {
    /**
     * Fails the first `ejected` peers of a pool, with increasing ejection end times. Returns the peers that
     * are excluded.
     */
    function ejectedOf(size: number, ejected: number): number[] {
      const pool = Array.from({ length: size }, (_, i) => ({ peer: i + 1 }));
      const targets: Targets = new Map();
      for (const { peer } of pool.slice(0, ejected)) fail(targets, peer, breakerFailures, peer);
      return findEjected(pool, targets, 100, PARAMETERS).map(({ peer }) => peer);
    }

    for (const [size, failing, ejected] of [
      [1, 1, 0],
      [2, 1, 1],
      [2, 2, 0],
      [3, 2, 1],
      [9, 3, 3],
      [9, 8, 4],
      [9, 9, 0],
      [10, 9, 9],
      [10, 10, 0],
      [30, 29, 29],
    ]) {
      it(`eject ${ejected} of ${size} peers when ${failing} fail`, () =>
        expect(ejectedOf(size, failing)).to.have.length(ejected));
    }

    it('exclude the peers whose ejections end last', () => expect(ejectedOf(5, 4)).to.deep.equal([4, 3]));

    it('always leave one peer, and at least half of a small pool', () => {
      fc.assert(
        fc.property(fc.integer({ min: 1, max: 40 }), fc.integer({ min: 0, max: 40 }), (size, failing) => {
          const { length } = ejectedOf(size, Math.min(size, failing));
          expect(length).to.be.below(size);
          if (size < 10) expect(length).to.be.at.most(size / 2);
          expect(length).to.be.at.most(failing);
        }),
        { seed: testSeed(1) },
      );
    });
  });
});
