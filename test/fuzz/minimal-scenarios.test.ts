import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { loadScenario } from '../../sim/run/load.ts';
import { simulate } from '../../sim/run/simulate.ts';

describe('minimal scenarios that once violated an invariant', () => {
  for (const name of ['level-zero', 'agent-host-demoted', 'pod-nodes-demoted'])
    it(`pass: ${name}`, () => {
      const simulation = simulate(loadScenario(fileURLToPath(new URL(`./${name}.yaml`, import.meta.url))));
      expect(simulation.verdict()).to.deep.equal({ verdict: 'pass', reasons: [] });
    });

  it('a policy takes effect while deletions wait for a host that is down', () => {
    const simulation = simulate(
      loadScenario(fileURLToPath(new URL('./deletions-crowd-out.yaml', import.meta.url))),
    );
    expect(simulation.verdict()).to.deep.equal({ verdict: 'pass', reasons: [] });
    expect(simulation.world.podOwners.pods[9].policies[1].inForceUs).to.be.below(Infinity);
  });
});
