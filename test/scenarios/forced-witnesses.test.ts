import { expect } from 'chai';
import { loadScenario } from '../../sim/run/load.ts';
import { simulate } from '../../sim/run/simulate.ts';
import { itLong } from '../support/long.ts';

/** For each scenario, a seed under which its ordinary load alone misses a required event. */
const UNLUCKY_SEEDS = {
  'slow-bridge': 2,
  streaming: 3,
  'index-lost': 4,
  'gpu-shortage': 5,
  'two-customers': 20,
};
const SEEDS = 25;

describe('a shipped scenario that forces a rare event', function () {
  this.timeout(600_000);

  function expectPass(name: string, seed: number): void {
    const scenario = loadScenario(`scenarios/${name}.yaml`, { seed });
    const { verdict, reasons } = simulate(scenario, { checks: 'guarantees' }).verdict();
    expect(verdict, `seed ${seed}: ${reasons.join('; ')}`).to.equal('pass');
  }

  for (const [name, unlucky] of Object.entries(UNLUCKY_SEEDS)) {
    it(`${name} passes with seed ${unlucky}`, () => expectPass(name, unlucky));

    itLong(`${name} passes with ${SEEDS} seeds`, () => {
      for (let seed = 1; seed <= SEEDS; seed++) expectPass(name, seed);
    });
  }
});
