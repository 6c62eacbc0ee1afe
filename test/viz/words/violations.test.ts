import { expect } from 'chai';
import { describeViolation } from '../../../viz/words/violations.ts';

describe('describeViolation', () => {
  it('rewords the residency violations of every release', () => {
    for (const how of ['came with REQUEST/run', 'but a REQUEST/run message carried its content'])
      expect(describeViolation(`request r1: allowed in eu, ${how} to us/compute-1 in us`)).to.equal(
        'request r1 had to be computed in eu, but was given to us/compute-1 in us',
      );
  });
});
