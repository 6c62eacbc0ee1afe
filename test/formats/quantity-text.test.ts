import { expect } from 'chai';
import fc from 'fast-check';
import { formatFigure, formatLatency, formatPercent } from '../../formats/quantity-text.ts';
import { itProperty } from '../support/property.ts';

describe('the formats of figures', () => {
  it('round a share to the nearest tenth of a percent', () => {
    expect([formatPercent(7_517, 10_000), formatPercent(7_514, 10_000)]).to.deep.equal(['75.2 %', '75.1 %']);
    expect([formatPercent(0, 7), formatPercent(7, 7)]).to.deep.equal(['0.0 %', '100.0 %']);
    expect([formatPercent(3, 7_193), formatPercent(7_190, 7_193)]).to.deep.equal(['0.04 %', '99.96 %']);
  });

  itProperty(
    'never show a few failures as none',
    fc.tuple(fc.integer({ min: 1, max: 20 }), fc.integer({ min: 21, max: 1e9 })),
    ([failed, all]) => {
      expect(parseFloat(formatPercent(failed, all))).to.be.above(0);
      expect(parseFloat(formatPercent(all - failed, all))).to.be.below(100);
      expect(parseFloat(formatFigure((100 * (all - failed)) / all))).to.be.below(100);
      return true;
    },
    { seed: 1, runs: 200 },
  );

  it('hide the errors of floating-point arithmetic', () => {
    expect([0.1 + 0.2 - 0.3, 100 - 1e-13].map(formatFigure)).to.deep.equal(['0', '100']);
  });

  it('give a latency in seconds', () => {
    expect([43.2, 99.7, 1_934, 9_999, 125_400].map(formatLatency)).to.deep.equal([
      '0.043',
      '0.10',
      '1.93',
      '10.0',
      '125',
    ]);
  });
});
