import { expect } from 'chai';
import { median, quantile, quantileOfSorted } from '../../../core/kernel/quantile.ts';

describe('a quantile', () => {
  it('has the nearest rank for every whole percentage of up to 200 values', () => {
    for (let count = 1; count <= 200; count++) {
      const ranks = Array.from({ length: count }, (_, i) => i + 1);
      const percents = Array.from({ length: 101 }, (_, i) => i);
      expect(percents.map((percent) => quantileOfSorted(ranks, percent / 100))).to.deep.equal(
        percents.map((percent) => ranks.find((rank) => rank * 100 >= percent * count)),
      );
    }
  });

  it('sorts by value, and leaves its input unchanged', () => {
    const values = [100, 9, 20, 3];
    expect([quantile(values, 0.5), median(values), median([5, 1, 2])]).to.deep.equal([9, 14.5, 2]);
    expect(values).to.deep.equal([100, 9, 20, 3]);
  });

  it('does not exist without values', () => {
    expect([quantileOfSorted([], 0.5), median([])]).to.deep.equal([null, NaN]);
  });
});
