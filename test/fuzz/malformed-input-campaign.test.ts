import { expect } from 'chai';
import { expectFullCoverage } from './malformed-input-report.ts';
import { fuzzMalformedInput } from './malformed-input.ts';
import { describeLong } from '../support/long.ts';
import { testSeed } from '../support/seeds.ts';

const SCHEDULES = 10;
const INPUTS = 100_000;

describeLong('node input validation (long)', function () {
  this.timeout(600_000);
  let brought = 0;

  for (let seed = testSeed(1); seed <= testSeed(SCHEDULES); seed++) {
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
