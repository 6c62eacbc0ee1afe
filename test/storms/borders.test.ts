import { expectThorough } from './border-report.ts';
import { stormBorders } from './borders.ts';

describe('node input validation', function () {
  this.timeout(60_000);

  it('withstands 30,000 random and corrupted inputs', () => {
    expectThorough(stormBorders(1, 30_000));
  });
});
