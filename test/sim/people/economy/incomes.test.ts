import { expect } from 'chai';
import { giniOf, incomesOf } from '../../../../sim/people/economy/incomes.ts';

/**
 * Computes the Gini coefficient by its definition: half the mean absolute difference, divided by the mean.
 */
function giniByPairs(incomes: readonly number[]): number {
  const mean = incomes.reduce((sum, income) => sum + income, 0) / incomes.length;
  const differences = incomes.flatMap((one) => incomes.map((other) => Math.abs(one - other)));
  return differences.reduce((sum, one) => sum + one, 0) / incomes.length ** 2 / mean / 2;
}

describe('incomes', () => {
  for (const [count, ppm] of [
    [10, 350_000],
    [150, 0],
    [150, 250_000],
    [150, 350_000],
    [150, 630_000],
    [150, 900_000],
  ] as const)
    it(`have the stated mean and Gini coefficient: ${count} people, ${ppm / 10_000}%`, () => {
      const incomes = incomesOf(count, 2_000_000_000, ppm);
      const mean = incomes.reduce((sum, income) => sum + income, 0) / count;
      expect(mean).to.be.closeTo(2_000_000_000, 1);
      expect(giniByPairs(incomes)).to.be.closeTo(ppm / 1_000_000, 0.002);
      expect(giniOf(incomes)).to.be.closeTo(giniByPairs(incomes), 1e-9);
    });

  it('approach the highest possible inequality for one or two people', () => {
    expect(incomesOf(1, 5_000, 500_000)).to.deep.equal([5_000]);
    expect(incomesOf(2, 5_000, 1_000_000)[1]).to.be.above(9_990);
  });
});
