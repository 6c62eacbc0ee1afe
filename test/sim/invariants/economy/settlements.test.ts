import { expect } from 'chai';
import { ANSWER, CROSS, JOIN, LEFT, NOTED, REFUSED } from '../../../../core/schema/kinds.ts';
import { LIFELINE, PAID } from '../../../../core/schema/priority.ts';
import { unsettledMonths, unsignedMonths } from '../../../../sim/checks/unmet-money.ts';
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

  it('settlements-true detects a settlement above the cost of the work, and conflicting statements', () => {
    const invariant = new StatementAgreementCheck(new Lineage());
    invariant.onTick(world);
    expect(invariant.checked, 'no crossings were observed').to.equal(0);
    const { judged } = invariant as unknown as { judged: Map<string, number> };
    (invariant as unknown as { served: Map<string, number> }).served.set('france brazil EUR', 0);
    invariant.onTick(world);
    const reported = invariant.breaches.map(({ what }) => what);
    expect(reported).to.have.length(4);
    for (const what of reported) expect(what).to.match(/are settled for work by brazil that cost 0$/);
    const { statements } = writtenAccounts(world.machines[1]!)[0]!;
    const [genuine] = statements;
    statements[0] = { ...genuine!, items: 'others' };
    judged.clear();
    invariant.onTick(world);
    statements[0] = genuine!;
    const contradictions = invariant.breaches.filter(({ what }) =>
      what.includes('hold different statements'),
    );
    expect(contradictions).not.to.deep.equal([]);
  });

  it('settlements-true does not compare the statements of a bridge that has left, until it rejoins', () => {
    // A full disk can delay a statement's write until its signer has left, and a successor has signed another.
    const invariant = new StatementAgreementCheck(new Lineage());
    const [france, brazil] = ['france', 'brazil'].map((cluster) =>
      world.machines.find(({ spec }) => spec.name === `${cluster}/bridge-1`)!,
    );
    const operator = world.operators.operatorOf(france!);
    const body = { contextTokens: 1e9, generatedTokens: 0 };
    invariant.onSent(world, testEnvelope({ kind: ANSWER, from: brazil!.peer, to: france!.peer, body }));
    const { statements } = writtenAccounts(france!)[0]!;
    const [genuine] = statements;
    const judge = (): string[] => {
      statements[0] = { ...genuine!, items: 'others' };
      invariant.onTick(world);
      statements[0] = genuine!;
      return invariant.breaches.map(({ what }) => what);
    };
    invariant.onSent(world, testEnvelope({ kind: LEFT, from: france!.peer, to: operator }));
    expect(judge()).to.deep.equal([]);
    invariant.onHandled(world, testEnvelope({ kind: JOIN, from: operator, to: france!.peer }));
    expect(judge().join()).to.match(/^france\/bridge-1 and .* hold different statements/);
  });

  it('the recovery checks report missing statements and unsettled months', () => {
    expect(unsettledMonths(world, world.machines).join()).not.to.include('lacks');
    const { accounts } = world.machines[1]!.node.features.settlement!;
    const [held] = accounts.values();
    const { statements } = held!;
    held!.statements = statements.slice(1);
    expect(unsettledMonths(world, world.machines).join()).to.match(/lacks a statement of france and brazil/);
    held!.statements = statements;
    expect(unsignedMonths(world, world.machines)).to.deep.equal([]);
    for (const { node } of world.machines)
      for (const one of node.features.settlement?.accounts.values() ?? []) {
        one.statements = [];
        one.settled = new Map();
      }
    expect(unsignedMonths(world, world.machines).join()).to.match(/have no statement for the month/);
  });
});
