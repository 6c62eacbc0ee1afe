import { expect } from 'chai';
import { findBaselines } from '../../../sim/study/variant.ts';

const variantsOf = (...all: Record<string, string>[]) =>
  all.map((settings) => ({ name: JSON.stringify(settings), settings }));

describe('the baselines of a sweep', () => {
  it('have the first value of the first setting, and match in the others', () => {
    const variants = variantsOf(
      { a: '1', b: '1' },
      { a: '1', b: '2' },
      { a: '2', b: '1' },
      { a: '2', b: '2' },
    );
    expect(findBaselines(variants)).to.deep.equal([0, 1, 0, 1]);
  });

  it('skip a setting that has only one value', () => {
    const variants = variantsOf({ fidelity: 'aggregate', b: '1' }, { fidelity: 'aggregate', b: '2' });
    expect(findBaselines(variants)).to.deep.equal([0, 0]);
  });
});
