import { expect } from 'chai';
import { SECOND_US } from '../../../core/kernel/time.ts';
import { loadScenario } from '../../../sim/run/load.ts';
import { Simulation } from '../../../sim/run/simulate.ts';
import type { ResolvedScenario } from '../../../sim/scenario/resolved.ts';

const SALVAGE_US = 20 * SECOND_US;

/** Runs a cluster with consents and API keys, whose first host is salvaged or only believed to be. */
function violatedAfter({ isSalvaged }: { readonly isSalvaged: boolean }): string[] {
  const base = loadScenario('scenarios/own-data.yaml');
  const nodes = [base.nodes[0].name];
  const scenario: ResolvedScenario = {
    ...base,
    orders: [10, 11, 12].map((s) => ({ kind: 'createApiKey', atUs: s * SECOND_US, clusters: ['europe'] })),
    faults: isSalvaged
      ? [{ kind: 'restore', atUs: 15 * SECOND_US, untilUs: SALVAGE_US, nodes, isSalvage: true }]
      : [],
  };
  const simulation = new Simulation(scenario, {});
  const { world, checker } = simulation;
  while (world.nowUs < SALVAGE_US) simulation.advance();
  const { wallUs } = world.stepper.clockOf(world.machines[0]);
  if (!isSalvaged) world.faults.salvages.push({ machine: 0, atUs: SALVAGE_US, wallUs });
  while (world.nowUs < 2 * SALVAGE_US) simulation.advance();
  expect(world.faults.salvages).to.have.length(1);
  return [...new Set(checker.breaches().map(({ invariant }) => invariant))];
}

describe('a simulated salvage', () => {
  it('violates no invariant', () => {
    expect(violatedAfter({ isSalvaged: true })).to.deep.equal([]);
  });

  it('violates two guarantees if earlier consents and API keys still work', () => {
    expect(violatedAfter({ isSalvaged: false })).to.have.members(['access-consented', 'api-key-revocation']);
  });
});
