import fc from 'fast-check';
import { consensusSchedules, runSchedule } from './consensus-model.ts';
import { describeLong } from '../../../support/long.ts';
import { testSeed } from '../../../support/seeds.ts';

describeLong('validators agree on one entry over 5,000 random schedules (R8.2-5)', function () {
  this.timeout(10 * 60_000);

  for (const [operators, length] of [
    [2, 200],
    [3, 200],
    [4, 150],
    [5, 150],
    [7, 150],
  ]) {
    it(`with ${operators} operators`, () => {
      fc.assert(fc.property(consensusSchedules([operators], length), runSchedule), {
        seed: testSeed(1),
        numRuns: 5_000,
      });
    });
  }
});
