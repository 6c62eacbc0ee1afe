import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { loadScenario } from '../../sim/explore/load.ts';
import { simulate } from '../../sim/explore/simulate.ts';

describe('minimal scenarios that once violated an invariant', () => {
  for (const name of ['level-zero', 'agent-host-demoted'])
    it(`pass: ${name}`, () => {
      const simulation = simulate(loadScenario(fileURLToPath(new URL(`./${name}.yaml`, import.meta.url))));
      expect(simulation.verdict()).to.deep.equal({ verdict: 'pass', reasons: [] });
    });
});
