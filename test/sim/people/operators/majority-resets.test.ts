import { expect } from 'chai';
import { planRecoveryPhase } from '../../../../sim/generators/base/recovery-phase.ts';
import { simulate } from '../../../../sim/run/simulate.ts';
import type { ResolvedOrder } from '../../../../sim/scenario/orders/resolved-orders.ts';
import { tinyNode, tinyScenario } from '../../support/tiny-scenario.ts';

const KEY_ORDERS: Record<string, ResolvedOrder> = {
  'an operator': { kind: 'createApiKey', atUs: 4e6, clusters: ['france'] },
  'a member': { kind: 'changeAccount', atUs: 4e6, cluster: 'france', member: 1, action: 'createKey' },
};

describe('operators in the recovery phase', () => {
  for (const [owner, order] of Object.entries(KEY_ORDERS))
    it(`reset the key hosts' lost majority if ${owner} has an API key`, () => {
      const base = tinyScenario();
      const scenario = planRecoveryPhase({
        ...base,
        clusters: base.clusters.slice(0, 1),
        nodes: ['a', 'b', 'c'].map((name) =>
          tinyNode(`france/${name}`, 'france', 'eu/fr', ['gateway', 'index']),
        ),
        peerings: [],
        workloads: base.workloads.filter(({ cluster }) => cluster === 'france'),
        faults: [{ kind: 'wipe', atUs: 15e6, untilUs: 16e6, nodes: ['france/b', 'france/c'] }],
        orders: [order],
        calm: { fromUs: 20e6, withinUs: 30e6, clusters: null, settled: null, isWhole: true },
        expectations: { okAtLeastPpm: 0, sometimes: [], never: [] },
      });
      const simulation = simulate(scenario);
      const { keyOwners, majorityResets } = simulation.world.orders;
      expect(simulation.verdict().reasons).to.deep.equal([]);
      expect([keyOwners.keys.length, majorityResets.clusters.size]).to.deep.equal([1, 1]);
    });
});
