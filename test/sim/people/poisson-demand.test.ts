import { expect } from 'chai';
import { deviation, mean, pairs } from 'd3-array';
import { simulate } from '../../../sim/index.ts';
import { group, oneServer } from '../study/study-support.ts';

function withDemand(demand: object) {
  return oneServer(
    { demands: { steady: demand }, users: [group({ rate: '100/s', deadline: '5s' })] },
    { slots: 64 },
  );
}

describe('a demand', () => {
  it('has exponential gaps, including their tail, if it gives none', () => {
    const { requests } = simulate(withDemand({ contextTokens: 10, generatedTokens: 1 }), { fast: true }).world
      .users;
    const gaps = pairs(requests, (a, b) => (b.askedUs - a.askedUs) / 10_000);
    expect(gaps.length).to.be.above(8_000);
    expect(mean(gaps)).to.be.closeTo(1, 0.04);
    expect(deviation(gaps)).to.be.closeTo(1, 0.05);
    for (const limit of [0.1, 0.5, 1, 2, 4]) {
      const share = Math.exp(-limit);
      const error = Math.sqrt((share * (1 - share)) / gaps.length);
      expect(mean(gaps, (gap) => Number(gap > limit))).to.be.closeTo(share, 4 * error);
    }
    // The simulator's table of exponential quantiles ends at 6.24.
    expect(Math.max(...gaps)).to.be.above(7);
  });

  it('reads a plain length as a list of two equal quantiles', () => {
    expect(withDemand({ contextTokens: 1024, generatedTokens: 0 })).to.deep.equal(
      withDemand({ contextTokens: [1024, 1024], generatedTokens: [0, 0] }),
    );
  });

  it('refuses a fractional length, and a list that falls', () => {
    expect(() => withDemand({ contextTokens: 1.5, generatedTokens: 1 })).to.throw(/whole number/);
    expect(() => withDemand({ contextTokens: [9, 3], generatedTokens: 1 })).to.throw(/contextTokens/);
  });
});
