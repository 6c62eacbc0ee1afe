import { expect } from 'chai';
import {
  calibrate,
  simulateLatencyUs,
  type Load,
  type Measurement,
} from '../../../../sim/scenario/estimate/calibration.ts';
import { kvCapacityOf } from '../../../../sim/scenario/estimate/memory.ts';
import { estimateTimings, type Factors } from '../../../../sim/scenario/estimate/roofline.ts';
import { serverOn } from './timed-servers.ts';

const SERVER = serverOn('h100');
const LIGHT = { concurrency: 1, promptTokens: 500, outputTokens: 200 };
const HEAVY = { concurrency: 64, promptTokens: 2_000, outputTokens: 200 };

function measure(load: Load, factors: Factors): Measurement {
  return {
    ...load,
    latencyUs: simulateLatencyUs(estimateTimings(SERVER, factors), kvCapacityOf(SERVER), load),
  };
}

describe('a calibration', () => {
  it('scales all times alike with one measurement', () => {
    const { basis, base, load } = calibrate(SERVER, [measure(HEAVY, { base: 1.5, load: 1.5 })]);
    expect(basis).to.equal('one');
    expect(base).to.equal(load).and.be.closeTo(1.5, 0.01);
  });

  it('finds both factors from a light and a heavy measurement, in either order', () => {
    const measurements = [LIGHT, HEAVY].map((load) => measure(load, { base: 0.7, load: 1.8 }));
    const found = calibrate(SERVER, measurements);
    expect(found.basis).to.equal('two');
    expect(found.base).to.be.closeTo(0.7, 0.02);
    expect(found.load).to.be.closeTo(1.8, 0.04);
    expect(calibrate(SERVER, measurements.toReversed())).to.deep.equal(found);
  });

  it('uses the mean of two measurements at a similar load', () => {
    const { basis, base, load } = calibrate(SERVER, [
      measure(LIGHT, { base: 1, load: 1 }),
      measure({ ...LIGHT, concurrency: 2 }, { base: 1.21, load: 1.21 }),
    ]);
    expect(basis).to.equal('alike');
    expect(base).to.equal(load).and.be.closeTo(1.1, 0.01);
  });

  for (const [name, other] of [
    ['a similar', LIGHT],
    ['a heavier', HEAVY],
  ] as const)
    it(`refuses a second measurement at ${name} load that contradicts the first`, () => {
      const measurements = [measure(LIGHT, { base: 3, load: 3 }), measure(other, { base: 0.5, load: 0.5 })];
      expect(() => calibrate(SERVER, measurements)).to.throw('contradict each other');
    });
});
