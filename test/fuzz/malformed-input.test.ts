import { expectThorough } from './malformed-input-report.ts';
import { stormBorders } from './malformed-input.ts';

describe('node input validation', function () {
  this.timeout(60_000);

  it('withstands 30,000 random and corrupted inputs', () => {
    expectThorough(stormBorders(1, 30_000));
  });
});
