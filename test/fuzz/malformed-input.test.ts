import { expectFullCoverage } from './malformed-input-report.ts';
import { fuzzMalformedInput } from './malformed-input.ts';
import { testSeed } from '../support/seeds.ts';

describe('node input validation', function () {
  this.timeout(60_000);

  it('withstands 30,000 random and corrupted inputs', () => {
    expectFullCoverage(fuzzMalformedInput(testSeed(1), 30_000));
  });
});
