import { expect } from 'chai';
import { quantile } from '../../../core/kernel/quantile.ts';
import { Distribution } from '../../../sim/base/distribution.ts';
import { drawKeyed } from '../../../sim/engine/seeds.ts';

const SHARES = [0, 0.07, 0.5, 0.95, 0.99, 1];

/** Values from 1 to 2^36, spread evenly over the orders of magnitude. */
const sample = (length: number): number[] =>
  Array.from({ length }, (_, i) => Math.floor(2 ** ((36 * drawKeyed(1, i, 0)) / 2 ** 32)));

function distributionOf(values: readonly number[]): Distribution {
  const distribution = new Distribution();
  for (const value of values) distribution.add(value);
  return distribution;
}

describe('a distribution', () => {
  it('has no percentile when it is empty', () => {
    expect(new Distribution().quantile(0.5)).to.equal(null);
  });

  for (const [length, error] of [
    [20_000, 0],
    [20_001, 0.0005],
    [60_000, 0.0005],
  ]) {
    it(`has a relative error of at most ${error} with ${length} values, whether added or merged`, () => {
      const values = sample(length);
      const whole = distributionOf(values);
      const merged = distributionOf(values.slice(-5_000));
      merged.merge(distributionOf(values.slice(0, -5_000)));
      for (const share of SHARES) {
        const exact = quantile(values, share);
        expect(whole.quantile(share)).to.be.closeTo(exact, exact * error);
        expect(merged.quantile(share)).to.equal(whole.quantile(share));
      }
    });
  }
});
