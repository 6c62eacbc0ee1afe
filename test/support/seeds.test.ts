import { expect } from 'chai';
import fc from 'fast-check';
import { checkProperty } from './property.ts';
import { testSeed } from './seeds.ts';

describe('the variable TEST_SEED', () => {
  const original = process.env['TEST_SEED'];
  afterEach(() => setVariable(original));

  function setVariable(value: string | undefined): void {
    if (value === undefined) delete process.env['TEST_SEED'];
    else process.env['TEST_SEED'] = value;
  }

  function drawCases(value: string | undefined): number[] {
    setVariable(value);
    const cases: number[] = [];
    checkProperty(fc.integer(), (drawn) => cases.push(drawn) > 0, { seed: 1, runs: 5 });
    return cases;
  }

  it('leaves the fixed seeds if it is unset', () => {
    setVariable(undefined);
    expect(testSeed(7)).to.equal(7);
  });

  it('gives a property other cases, which the same value reproduces', () => {
    expect(drawCases('1')).to.deep.equal(drawCases('1'));
    expect(drawCases('1')).not.to.deep.equal(drawCases(undefined));
    expect(drawCases('1')).not.to.deep.equal(drawCases('2'));
  });

  it('is rejected unless it is a whole number in range', () => {
    for (const value of ['', 'new', '-1', '1.5', '1000001']) {
      setVariable(value);
      expect(() => testSeed(1), value).to.throw(/TEST_SEED/);
    }
  });
});
