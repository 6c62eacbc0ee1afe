import { expect } from 'chai';
import { runSeed } from '../../sim/fuzz/fuzz.ts';
import { loadScenario } from '../../sim/run/load.ts';
import { PINNED } from '../scenarios/pinned-scenarios.ts';
import { describeLong } from '../support/long.ts';
import { testSeed } from '../support/seeds.ts';

describeLong('the first five seeds of each bundled scenario', function () {
  this.timeout(900_000);

  for (const file of Object.keys(PINNED))
    it(`${file} passes`, () => {
      const scenario = loadScenario(`scenarios/${file}`);
      const failed = [1, 2, 3, 4, 5]
        .map((seed) => runSeed(scenario, testSeed(seed)))
        .filter(({ failure }) => failure !== null);
      expect(failed.map(({ seed, reasons }) => `seed ${seed}: ${reasons[0]}`)).to.deep.equal([]);
    });
});
