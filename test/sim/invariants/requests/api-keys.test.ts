import { expect } from 'chai';
import { apiKeysIn } from '../../../../core/economy/api-keys/key-status.ts';
import { Simulation } from '../../../../sim/explore/simulate.ts';
import { tinyNode, tinyScenario } from '../../support/tiny-scenario.ts';

const gateways = ['a', 'b', 'c'].map((name) =>
  tinyNode(`france/${name}`, 'france', 'eu/fr', ['gateway', 'index']),
);

/** Revokes a key while gateway `a` is partitioned. With `keepsLease`, that gateway's lease never ends. */
function run(keepsLease: boolean) {
  const base = tinyScenario();
  const simulation = new Simulation({
    ...base,
    clusters: base.clusters.slice(0, 1),
    nodes: gateways,
    peerings: [],
    workloads: [],
    faults: [{ kind: 'cut', atUs: 18e6, untilUs: 58e6, from: ['france/a'], to: ['france'], bothWays: true }],
    orders: [
      { kind: 'createApiKey', atUs: 8e6, clusters: ['france'] },
      { kind: 'revokeApiKeys', atUs: 19e6, clusters: ['france'] },
    ],
    expectations: { okAtLeastPpm: 0, sometimes: [], never: [] },
  });
  const { world } = simulation;
  while (!simulation.isDone) {
    for (const { synced } of apiKeysIn(world.machines[0]!.node)?.links.values() ?? [])
      if (keepsLease && synced !== null) synced.askedUs = world.nowUs;
    simulation.advance();
  }
  return {
    revokedUs: world.orders.keyOwners.keys[0]!.revokedUs,
    reasons: simulation.verdict().reasons.join('\n'),
  };
}

describe('api-key-revocation', () => {
  it('detects a partitioned gateway that keeps accepting a revoked key', () => {
    const { revokedUs, reasons } = run(false);
    expect(revokedUs).to.be.within(19e6, 27e6);
    expect(reasons).to.equal('');
    expect(run(true).reasons).to.match(/france\/a still accepts the revoked API key/);
  });
});
