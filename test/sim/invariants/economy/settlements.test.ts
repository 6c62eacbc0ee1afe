import { expect } from 'chai';
import type { Remittance, StatementItem } from '../../../../core/economy/ledger/settlement-documents.ts';
import { ANSWER, CROSS, NOTED, REFUSED } from '../../../../core/schema/kinds.ts';
import { LIFELINE, PAID } from '../../../../core/schema/priority.ts';
import { divergentAccounts } from '../../../../sim/checks/unmet-money.ts';
import { tradesOf } from '../../../../sim/invariants/economy/settlement/crossings.ts';
import { RemittancesCheck } from '../../../../sim/invariants/economy/settlement/remittances.ts';
import { DebtNoticeCheck } from '../../../../sim/invariants/economy/settlement/debt-notice.ts';
import { StatementAgreementCheck } from '../../../../sim/invariants/economy/settlement/statement-agreement.ts';
import { writtenAccounts } from '../../../../sim/invariants/economy/settlement/written-accounts.ts';
import { writtenBy } from '../../../../sim/invariants/support/written-records.ts';
import { Lineage } from '../../../../sim/checks/lineage.ts';
import { simulate } from '../../../../sim/run/simulate.ts';
import type { World } from '../../../../sim/world/world.ts';
import { testEnvelope } from '../../../support/test-envelope.ts';
import { pricedClusters } from '../../support/priced-clusters.ts';
import { sent } from '../stage.ts';
import { because } from '../../../../core/wording/reason.ts';

describe('settlement invariants', () => {
  let world: World;
  before(() => {
    // Run until one month is settled.
    ({ world } = simulate(pricedClusters({ durationUs: 45e6 })));
  });

  it('debtors-warned detects a rejection for debt with nothing owed, before the due date or of a lifeline', () => {
    const invariant = new DebtNoticeCheck(new Lineage());
    const [request] = world.users.requests;
    const bridgeOf = (cluster: string) =>
      world.machines.find(({ spec }) => spec.name === `${cluster}/bridge-1`)!;
    const france = bridgeOf('france').peer;
    const brazil = bridgeOf('brazil').peer;
    const say = (kind: number, from: number, body: object): number => {
      const to = from === france ? brazil : france;
      invariant.onSent(world, sent(request!, { kind, from, to, body }));
      return invariant.violated;
    };
    const refusal = { detail: because('unpaid-bills') };
    invariant.onNoted(world, sent(request!, { kind: NOTED, from: brazil, body: { model: 'france' } }));
    expect(say(REFUSED, brazil, refusal), 'nothing was served').to.equal(1);
    say(ANSWER, brazil, {});
    expect(say(REFUSED, brazil, refusal), 'payment is not due yet').to.equal(2);
    const { nowUs, scenario } = world;
    world.nowUs += scenario.parameters.debtDueUs + scenario.parameters.debtNoticeUs;
    say(CROSS, france, { priority: PAID });
    expect(say(REFUSED, brazil, refusal), 'payment is overdue').to.equal(2);
    say(CROSS, france, { priority: LIFELINE });
    expect(say(REFUSED, brazil, refusal)).to.equal(3);
    expect(invariant.checked).to.equal(4);
    const serve = (): number => {
      invariant.onHandled(
        world,
        sent(request!, { kind: CROSS, from: france, to: brazil, body: { priority: PAID } }),
      );
      return say(ANSWER, brazil, {});
    };
    expect(serve(), 'the limit is in force').to.equal(4);
    writtenBy(bridgeOf('brazil'))!.settlementWrites++;
    expect(serve(), 'a payment may have lifted the limit').to.equal(4);
    say(REFUSED, france, refusal);
    expect(invariant.breaches.at(-1)!.what).to.match(/of brazil, which is not in arrears$/);
    world.nowUs = nowUs;
  });

  it('settlements-true detects invented, mispriced and doubled items', () => {
    const [trade] = tradesOf(world);
    const { statements } = trade.disks.accountOn(trade.bridges[0]);
    const items = statements[0].listed as StatementItem[];
    const judge = (added: StatementItem[]): string => {
      const invariant = new StatementAgreementCheck(new Lineage());
      items.unshift(...added);
      invariant.onTick(world);
      items.splice(0, added.length);
      return invariant.breaches[0]?.what ?? 'none';
    };
    expect(judge([])).to.equal('none');
    expect(judge([{ ...items[0], id: 'invented' }])).to.match(/no priced answer crossed the border$/);
    expect(judge([{ ...items[0], micros: 1 }])).to.match(/at a price that its request did not name$/);
    expect(judge([items[0]])).to.match(/settles an answer twice$/);
  });

  it('remittances-merged detects a payment that is invented, counted twice or dropped', () => {
    const invariant = new RemittancesCheck(new Lineage());
    const bridge = world.machines.find(({ spec }) => spec.name === 'brazil/bridge-1')!;
    const { remittances } = writtenAccounts(bridge)[0];
    const [genuine] = remittances;
    invariant.onHandled(world, testEnvelope({ from: genuine.operator, to: bridge.peer, body: genuine }));
    const judge = (...stored: Remittance[]): string | undefined => {
      const others = remittances.splice(0, Infinity, ...stored);
      const before = invariant.breaches.length;
      invariant.onTick({ ...world, own: [bridge] } as unknown as World);
      remittances.splice(0, Infinity, ...others);
      return invariant.breaches[before]?.what;
    };
    expect(judge(genuine)).to.equal(undefined);
    expect(judge(genuine, { ...genuine, wallUs: 1 })).to.match(/counts a payment twice$/);
    expect(judge()).to.match(/drops a payment$/);
    expect(judge(genuine, { ...genuine, micros: 1 })).to.match(/that the creditor has not entered$/);
  });

  it('the recovery checks report a bridge that lacks a statement', () => {
    expect(divergentAccounts(world, world.machines)).to.deep.equal([]);
    const [held] = world.machines[1].node.features.settlement!.accounts.values();
    const { statements } = held;
    held.statements = statements.slice(1);
    expect(divergentAccounts(world, world.machines).join()).to.match(/lacks a statement of \w+ and \w+$/);
    held.statements = statements;
  });
});
