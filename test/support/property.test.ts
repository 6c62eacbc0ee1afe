import { expect } from 'chai';
import fc from 'fast-check';
import { checkProperty } from './property.ts';

describe('checkProperty', () => {
  const cases = fc.integer({ min: 0, max: 9 });

  it('passes when the property holds and most cases meet its premise', () => {
    checkProperty(cases, (value) => value < 8, { seed: 1, runs: 200 });
  });

  it('fails when the premise held in fewer than half of the cases', () => {
    expect(() => checkProperty(cases, (value) => value === 3, { seed: 1, runs: 200 })).to.throw(
      /hardly been tested/,
    );
  });

  it('fails with the smallest counterexample when the property does not hold', () => {
    const check = (value: number): boolean => {
      if (value >= 5) throw new Error('too large');
      return true;
    };
    expect(() => checkProperty(cases, check, { seed: 1, runs: 200 })).to.throw(/Counterexample: \[5\]/);
  });
});
