import { expect } from 'chai';
import { CROSS, REFUSED } from '../../../../core/schema/kinds.ts';
import { because } from '../../../../core/wording/reason.ts';
import { Lineage } from '../../../../sim/checks/lineage.ts';
import { SettlementCompletenessCheck } from '../../../../sim/invariants/economy/settlement/completeness.ts';
import { CrossingRecordsCheck } from '../../../../sim/invariants/economy/settlement/crossing-records.ts';
import { tradesOf, type Trade } from '../../../../sim/invariants/economy/settlement/crossings.ts';
import { DebtEnforcementCheck } from '../../../../sim/invariants/economy/settlement/debt-enforcement.ts';
import { NamedPricesCheck } from '../../../../sim/invariants/economy/settlement/named-prices.ts';
import { simulate } from '../../../../sim/run/simulate.ts';
import type { Machine } from '../../../../sim/world/machine.ts';
import type { World } from '../../../../sim/world/world.ts';
import { pricedClusters } from '../../support/priced-clusters.ts';
import { sent } from '../stage.ts';

describe('the checks of answers between clusters', () => {
  let world: World;
  let trade: Trade;
  let server: Machine, consumer: Machine;

  beforeEach(() => {
    // Run until one month is settled.
    ({ world } = simulate(pricedClusters({ durationUs: 45e6 })));
    [trade] = tradesOf(world);
    const bridgeOf = (cluster: string) => trade.bridges.find(({ spec }) => spec.cluster === cluster)!;
    server = bridgeOf('brazil');
    consumer = bridgeOf('france');
  });

  const message = (kind: number, from: Machine, to: Machine, body: object) =>
    sent(world.users.requests[0]!, { kind, from: from.peer, to: to.peer, body });

  /** Adds a delivered answer that no bridge has recorded. */
  function deliverUnrecorded(atUs: number): void {
    const delivery = { by: consumer, atUs, event: world.events };
    trade.delivered.push({ ...trade.delivered[0]!, id: 'unrecorded', delivery });
  }

  it('prices-agreed detects a request at a price that nobody has signed', () => {
    const invariant = new NamedPricesCheck(new Lineage());
    invariant.onSent(world, message(CROSS, consumer, server, { price: { currency: 'EUR', micros: 7 } }));
    expect(invariant.breaches[0]!.what).to.match(/names a price that brazil has not agreed/);
  });

  it('crossings-entered detects an answer that is passed on before its entry is on a disk', () => {
    const invariant = new CrossingRecordsCheck(new Lineage());
    deliverUnrecorded(world.nowUs);
    invariant.onSent(world);
    expect(invariant.breaches[0]!.what).to.match(/entry is on no disk/);
  });

  it('debt-enforcement detects the refusal of a cluster that has nothing overdue', () => {
    const invariant = new DebtEnforcementCheck(new Lineage());
    invariant.onSent(world, message(REFUSED, server, consumer, { detail: because('unpaid-bills') }));
    expect(invariant.breaches[0]!.what).to.match(/refuses france, which has paid each statement in time/);
  });

  it('settlements-whole detects a delivered answer that reaches no statement', () => {
    const invariant = new SettlementCompletenessCheck(new Lineage());
    invariant.onTick(world);
    expect(invariant.breaches).to.deep.equal([]);
    deliverUnrecorded(1e6);
    for (let i = 0; i < 300 && invariant.breaches.length === 0; i++) {
      world.nowUs += 1e6;
      invariant.onTick(world);
    }
    expect(invariant.breaches[0]!.what).to.match(/\b1 answer\b/);
  });
});
