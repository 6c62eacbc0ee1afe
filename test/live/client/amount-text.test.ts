import { expect } from 'chai';
import fc from 'fast-check';
import { readAmount, formatAmount } from '../../../live/client/amount-text.ts';
import { testSeed } from '../../support/seeds.ts';

describe('amounts of money on the command line', () => {
  it('are parsed in common notations', () => {
    for (const [text, micros] of [
      ['3.50EUR', 3_500_000],
      ['3,50 EUR', 3_500_000],
      ['€ 3.50', 3_500_000],
      ['0,002 EUR', 2_000],
      ['.5', 500_000],
      ['1 200', 1_200_000_000],
      ['1\u202f200,05 eur', 1_200_050_000],
      ["1'200.00", 1_200_000_000],
      ['1.234,56', 1_234_560_000],
      ['1,234,567', 1_234_567_000_000],
      ['１２', 12_000_000],
      ['0.0000010', 1],
    ] as const)
      expect(readAmount(text, 'EUR'), text).to.equal(micros);
  });

  it('are rejected with the reason if they are ambiguous or invalid', () => {
    for (const [text, reason] of [
      ['1,200', /1200 or 1\.20:/],
      ['1,234', /1234 or 1\.2340:/],
      ['1.200 EUR', /1200EUR or 1\.20EUR/],
      ['3.50 USD', /currency is EUR/],
      ['$3', /currency is EUR/],
      ['-3', /expected an amount/],
      ['1e3', /expected an amount/],
      ['', /expected an amount/],
      ['EUR 3 EUR', /expected an amount/],
      ['12 34', /in threes/],
      ['1.2.3', /in threes/],
      ['1,234.567,8', /in threes/],
      ['0.0000001', /six decimal places/],
      ['99999999999', /too large to store exactly/],
    ] as const)
      expect(() => readAmount(text, 'EUR'), text).to.throw(RangeError, reason);
  });

  it('survive formatting and parsing', () => {
    fc.assert(
      fc.property(fc.nat({ max: Number.MAX_SAFE_INTEGER }), (micros) => {
        expect(readAmount(formatAmount(micros, 'EUR'), 'EUR')).to.equal(micros);
      }),
      { seed: testSeed(1) },
    );
  });
});
