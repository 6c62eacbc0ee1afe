import { expect } from 'chai';
import { adjustByHolm, chooseMethods, estimate, estimateDifference } from '../../../sim/study/statistics.ts';

const PERCENT = [0, 100] as const;
const repeat = (value: number, length: number): number[] => Array.from({ length }, () => value);

describe("Student's t", () => {
  // Student's own data, 1908: hours of sleep that two drugs gave ten patients.
  const one = [0.7, -1.6, -0.2, -1.2, -0.1, 3.4, 3.7, 0.8, 0, 2];
  const two = [1.9, 0.8, 1.1, 0.1, -0.1, 4.4, 5.5, 1.6, 4.6, 3.4];

  it('gives the intervals that R prints', () => {
    const [low, high] = estimate([1, 2, 3, 4, 5, 6, 7, 8, 9, 10])!.interval!;
    expect(low).to.be.closeTo(3.334149, 1e-6);
    expect(high).to.be.closeTo(7.665851, 1e-6);
    expect(estimate([1, 2, 3])!.margin!).to.be.closeTo(2.484138, 1e-6);
    expect(estimate([0, 2])!.margin!).to.be.closeTo(12.706205, 1e-6);
  });

  it('gives the paired test of scipy.stats.ttest_rel, and skips incomplete pairs', () => {
    const { interval, p } = estimateDifference(one, two)!;
    expect(interval![0]).to.be.closeTo(0.7001142, 1e-6);
    expect(interval![1]).to.be.closeTo(2.4598858, 1e-6);
    expect(p).to.be.closeTo(0.002832890197, 1e-11);
    expect(estimateDifference([1, null, 3], [2, 5, null])).to.include({
      count: 1,
      mean: 1,
      margin: null,
      p: null,
    });
    expect(estimate([])).to.equal(null);
  });

  it('has no interval if all runs are equal, and clamps intervals to the possible range', () => {
    expect(estimate([0.1, 0.1, 0.1])).to.include({ isAlike: true, margin: 0, interval: null });
    const [low, high] = estimate([100, 100, 200 / 3], PERCENT, 't')!.interval!;
    expect([low.toFixed(2), high]).to.deep.equal(['41.08', 100]);
    expect(estimateDifference([0, 0], [100, 50], PERCENT, 't')!.interval).to.deep.equal([-100, 100]);
  });

  it('is replaced by a sign test if all differences are equal', () => {
    expect(estimateDifference(repeat(0, 6), repeat(3, 6))!.p).to.equal(0.03125);
    expect(estimateDifference(repeat(3, 6), repeat(3, 6))!.p).to.equal(null);
  });

  it('copes with more values than a function can take arguments', () => {
    expect(estimate(Array.from({ length: 200_000 }, (_, i) => i))).to.include({ least: 0, most: 199_999 });
  });
});

describe('the interval for a bounded mean', () => {
  // statsmodels.stats.proportion.proportion_confint(k, n, method='beta'). Above 100 runs, ours is approximated.
  for (const [k, n, low, high, tolerance] of [
    [0, 10, 0, 30.849711, 1e-5],
    [1, 9, 0.280914, 48.249651, 1e-5],
    [10, 10, 69.150289, 100, 1e-5],
    [17, 60, 17.450528, 41.443607, 1e-5],
    [0, 1000, 0, 0.368208, 0.002],
    [3, 1000, 0.06191, 0.874202, 0.002],
    [400, 1000, 36.946899, 43.112155, 0.002],
  ])
    it(`is that of Clopper and Pearson if ${k} of ${n} runs give 100 % and the others 0`, () => {
      const { interval } = estimate([...repeat(100, k), ...repeat(0, n - k)], PERCENT)!;
      expect(interval![0]).to.be.closeTo(low, tolerance);
      expect(interval![1]).to.be.closeTo(high, tolerance);
    });

  it('has the quantiles of four million Dirichlet averages from NumPy', () => {
    const small = estimate([0, 0, 25, 0, 50, 0, 0, 25, 0], PERCENT)!.interval!;
    expect(small[0]).to.be.closeTo(2.371, 0.01);
    expect(small[1]).to.be.closeTo(42.348, 0.05);
    const before = [...repeat(0, 146), ...repeat(50, 3), 0];
    const after = [...repeat(0, 140), ...repeat(25, 6), ...repeat(0, 3), 100];
    const large = estimateDifference(before, after, PERCENT)!.interval!;
    expect(large[0]).to.be.closeTo(-2.416, 0.03);
    expect(large[1]).to.be.closeTo(3.925, 0.03);
  });

  it('excludes 0 exactly when the p-value is below 0.05', () => {
    const outcomes = new Set<boolean>();
    for (const n of [12, 150])
      for (let k = 0; k <= 12; k++)
        for (const sign of [1, -1]) {
          const changed = [...repeat(50 + 50 * sign, k), ...repeat(50, n - k)];
          const { interval, p } = estimateDifference(repeat(50, n), changed, PERCENT, 'bounded')!;
          expect(p! < 0.05, `${k} of ${n}`).to.equal(interval![0] > 0 || interval![1] < 0);
          outcomes.add(p! < 0.05);
        }
    expect(outcomes.size).to.equal(2);
  });
});

describe('the default methods', () => {
  const around = (centre: number) => Array.from({ length: 10 }, (_, i) => centre + i / 10);
  const methodsOf = (...variants: number[][]) => Object.values(chooseMethods(variants, PERCENT)).join();

  it("are Student's t away from the bounds, even with ties", () => {
    expect(methodsOf(around(94), around(96), repeat(50, 10))).to.equal('t,t');
    const { interval, p } = estimateDifference(repeat(95, 6), [98.5, 98.5, 98.7, 98.7, 98.9, 99.2], PERCENT)!;
    expect(interval!.map((limit) => limit.toFixed(2))).to.deep.equal(['3.47', '4.03']);
    expect(p).to.be.below(1e-6);
  });

  it('are distribution-free for all means if one is near a bound, and for differences in rare events', () => {
    expect(methodsOf(around(70), repeat(100, 10))).to.equal('bounded,t');
    expect(methodsOf(around(70), [...around(70), 0])).to.equal('bounded,t');
    expect(methodsOf(repeat(0, 10), [...repeat(0, 9), 25])).to.equal('bounded,bounded');
  });

  it('can be overridden for a metric with two bounds', () => {
    expect(estimate(around(70), PERCENT, 'bounded')!.method).to.equal('bounded');
    expect(estimate(around(1), [0, null], 'bounded')!.method).to.equal('t');
  });
});

describe("Holm's correction", () => {
  it('equals statsmodels.stats.multitest.multipletests', () => {
    const adjusted = adjustByHolm([0.01, 0.04, 0.03, 0.005, 0.6, 0.7]);
    expect(adjusted.map((p) => Number(p.toFixed(12)))).to.deep.equal([0.05, 0.12, 0.12, 0.03, 1, 1]);
  });
});
