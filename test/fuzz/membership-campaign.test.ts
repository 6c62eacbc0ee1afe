import { expect } from 'chai';
import { fuzzFlappingLinks, fuzzFlappingMember, fuzzMembership } from './membership.ts';
import { describeLong } from '../support/long.ts';

const BATCHES = 10;
const RUNS = 100;

describeLong('membership under random faults (long)', function () {
  this.timeout(600_000);

  for (let batch = 1; batch <= BATCHES; batch++) {
    it(`R5.2-2: members converge after each of ${RUNS} fault schedules in batch ${batch}`, () => {
      expect(fuzzMembership(1_000 + batch, RUNS).runs).to.equal(RUNS);
    });
  }

  it('R5.2-2: a flapping link causes no false death, and a flapping member always recovers', () => {
    expect(fuzzFlappingLinks(2_001, 300).runs).to.equal(300);
    expect(fuzzFlappingMember(2_002, 300).runs).to.equal(300);
  });
});
