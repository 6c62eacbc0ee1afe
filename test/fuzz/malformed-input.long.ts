import { expect } from 'chai';
import { expectFullCoverage } from './malformed-input-report.ts';
import { fuzzMalformedInput } from './malformed-input.ts';

const SCHEDULES = 10;
const INPUTS = 100_000;

describe('node input validation (long)', function () {
  this.timeout(600_000);
  let brought = 0;

  for (let seed = 1; seed <= SCHEDULES; seed++) {
    it(`withstands ${INPUTS} inputs with seed ${seed}`, () => {
      const report = fuzzMalformedInput(seed, INPUTS);
      expectFullCoverage(report);
      brought += report.inputs;
    });
  }

  it('has been tested with a million inputs in total', () => {
    expect(brought).to.be.at.least(1_000_000);
  });
});
