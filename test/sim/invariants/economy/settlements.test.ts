import { expect } from 'chai';
import { SETTLEMENT_QUERY, SETTLEMENT_PAGE } from '../../../../core/economy/settlement/messages.ts';
import type { StatementItem, Remittance } from '../../../../core/economy/ledger/settlement-documents.ts';
import { ANSWER, CROSS, JOIN, LEFT, NOTED, REFUSED } from '../../../../core/schema/kinds.ts';
import { LIFELINE, PAID } from '../../../../core/schema/priority.ts';
import { unsettledMonths, unsignedMonths } from '../../../../sim/checks/unmet-money.ts';
import { accountsAt } from '../../../../sim/invariants/economy/settlement/agreed-prices.ts';
import { CrossingRecordsCheck } from '../../../../sim/invariants/economy/settlement/crossing-records.ts';
import { DebtEnforcementCheck } from '../../../../sim/invariants/economy/settlement/debt-enforcement.ts';
import { SettlementCompletenessCheck } from '../../../../sim/invariants/economy/settlement/completeness.ts';
import { DebtNoticeCheck } from '../../../../sim/invariants/economy/settlement/debt-notice.ts';
import { RemittancesCheck } from '../../../../sim/invariants/economy/settlement/remittances.ts';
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

  it('remittances-merged detects a bridge that lowers a total without a new revision', () => {
    const invariant = new RemittancesCheck(new Lineage());
    const bridge = world.machines.find(({ spec }) => spec.name === 'brazil/bridge-1')!;
    const { remittances } = accountsAt(bridge)[0]!;
    const record = (micros: number, revision: number | null): number => {
      remittances.set(9, { micros, revision } as Remittance);
      invariant.onNoted(world, testEnvelope({ from: bridge.peer }));
      remittances.delete(9);
      return invariant.violated;
    };
    expect([record(5, null), record(9, null), record(4, 1), record(3, 1), record(9, null)]).to.deep.equal([
      0, 0, 0, 1, 2,
    ]);
  });

  it('remittances-merged judges the reply to a remittance, but not a replayed one', () => {
    const invariant = new RemittancesCheck(new Lineage());
    const bridge = world.machines.find(({ spec }) => spec.name === 'brazil/bridge-1')!;
    const overpayment = { ...accountsAt(bridge)[0]!.account, number: 1, micros: 1e12, signature: 'x' };
    const reply = (fault: unknown): number => {
      invariant.onSent(world, testEnvelope({ from: bridge.peer, body: { fault } }));
      return invariant.violated;
    };
    invariant.onHandled(world, testEnvelope({ body: overpayment }));
    expect([reply(because('total-corrected')), reply('')]).to.deep.equal([0, 0]);
    invariant.onHandled(world, testEnvelope({ body: overpayment }));
    expect(reply('')).to.equal(1);
  });

  it('crossings-entered detects an unrecorded cross-cluster answer', () => {
    const invariant = new CrossingRecordsCheck(new Lineage());
    const [france, brazil] = ['france', 'brazil'].map(
      (cluster) => world.machines.find(({ spec }) => spec.name === `${cluster}/bridge-1`)!.peer,
    );
    const [request] = world.users.requests;
    const body = { contextTokens: 400, generatedTokens: 100 };
    invariant.onHandled(world, sent(request!, { kind: ANSWER, from: brazil, to: france, body }));
    invariant.onSent(world, sent(request!, { kind: ANSWER, from: france, to: request!.user, body }));
    expect(invariant.breaches.map(({ what }) => what)).to.deep.equal([
      'france/bridge-1 does not record that brazil served an answer for 1000 micros',
    ]);
  });

  it('crossings-entered detects records that a clean stop would lose', () => {
    const invariant = new CrossingRecordsCheck(new Lineage());
    const { node } = world.machines.find(({ spec }) => spec.name === 'france/bridge-1')!;
    const [account] = node.features.settlement!.accounts.values();
    account.unwritten.push({ id: 'buffered', isLeft: true, micros: 1, wallUs: 0 });
    invariant.onTick(world);
    expect(invariant.violated, 'while it runs').to.equal(0);
    const { affiliation } = node;
    node.affiliation = { ...affiliation!, isStopping: true };
    invariant.onTick(world);
    node.affiliation = affiliation;
    account.unwritten.pop();
    expect(invariant.breaches.map(({ what }) => what)).to.deep.equal([
      'france/bridge-1 would lose records of usage at a clean stop',
    ]);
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

  it('settlements-whole detects duplicate, mispriced and omitted items', () => {
    const bridges = world.machines.flatMap(({ spec }, i) => (spec.types.includes('bridge') ? [i] : []));
    const heldBy = (place: number) => writtenAccounts(world.machines[place]!)[0]!;
    const { statements, account } = heldBy(bridges[0]!);
    const statement = statements.at(-1)!;
    const signer = bridges.find((i) => world.machines[i]!.peer === statement.signatures[0]!.bridge)!;
    const held = heldBy(signer);
    const pages = [held.settled.get(statement.number)!];
    const judge = (changed: StatementItem[][], sources: number[] = []): string[] => {
      const invariant = new SettlementCompletenessCheck(new Lineage());
      Object.assign(held, { statements: [] });
      invariant.onTick({ ...world, nowUs: world.nowUs } as World);
      const asked = { account, number: 0, untilWallUs: statement.wallUs, after: '' };
      const ask = { kind: SETTLEMENT_QUERY, from: signer, to: signer, origin: signer, body: asked };
      const later = { ...world, nowUs: world.nowUs + 1e6 } as World;
      invariant.onSent(later, testEnvelope(ask));
      const page = { ...ask, kind: SETTLEMENT_PAGE, body: { account, number: 0, items: [] } };
      for (const from of sources) invariant.onSent(later, testEnvelope({ ...page, from }));
      held.statements.push({ ...statement, count: changed.flat().length });
      held.settled.set(statement.number, changed.flat());
      invariant.onTick(later);
      expect(invariant.checked).to.equal(1);
      return invariant.breaches.map(({ what }) => what);
    };
    expect(judge(pages)).to.deep.equal([]);
    const [first, ...others] = pages.flat();
    expect(judge([others]).join()).to.match(/lacks an item that both bridges recorded$/);
    held.settled.set(statement.number - 1, [first!]);
    expect(judge([others]), 'a signer that crashed settled the item earlier').to.deep.equal([]);
    held.settled.delete(statement.number - 1);
    const countersigner = statement.signatures[1]!.bridge;
    const uninformed = world.machines.findIndex((one) => writtenAccounts(one).length === 0);
    expect(judge([others], [countersigner]).join()).to.match(/lacks an item that both bridges recorded$/);
    expect(judge([others], [uninformed]), 'an earlier signer lacked the item').to.deep.equal([]);
    expect(judge([[first!, first!, ...others]]).join()).to.match(/is already in statement \d+$/);
    expect(judge([[{ ...first!, micros: 1 }, ...others]]).join()).to.match(/at a different price/);
    expect(judge([[...others, first!, { ...first!, id: 'x' }]]).join()).to.match(/did not record$/);
    Object.assign(held, { statements });
    held.settled.set(statement.number, pages[0]!);
  });

  it('settlements-whole detects a bridge that reports items from after the end of the period', () => {
    const bridges = world.machines.flatMap(({ spec }, i) => (spec.types.includes('bridge') ? [i] : []));
    const asker = bridges[0]!;
    const validator = bridges.at(-1)!;
    const held = [...world.machines[validator]!.node.features.settlement!.accounts.values()][0]!;
    const { account } = held;
    const items = [...held.batches.values()].flat();
    const tellOf = (untilWallUs: number): string[] => {
      const invariant = new SettlementCompletenessCheck(new Lineage());
      const say = (kind: number, from: number, body: object): void =>
        invariant.onSent(world, testEnvelope({ kind, from, origin: asker, n: 1, body }));
      say(SETTLEMENT_QUERY, asker, { account, number: 0, untilWallUs, after: '' });
      say(SETTLEMENT_PAGE, validator, { account, number: 0, items });
      expect(invariant.checked).to.equal(1);
      return invariant.breaches.map(({ what }) => what);
    };
    expect(tellOf(Math.max(...items.map(({ wallUs }) => wallUs)))).to.deep.equal([]);
    expect(tellOf(items[0]!.wallUs).join()).to.match(/reports entries from after the end of the period$/);
  });

  it('debt-enforcement detects arrears or limited service when nothing is owed', () => {
    const judge = (): string[] => {
      const invariant = new DebtEnforcementCheck(new Lineage());
      for (let s = 0; s < 32; s++) invariant.onTick({ ...world, nowUs: world.nowUs + s * 1e6 } as World);
      expect(invariant.checked).to.be.above(0);
      return invariant.breaches.map(({ what }) => what);
    };
    expect(judge()).to.deep.equal([]);
    const { accounts } = world.machines[1]!.node.features.settlement!;
    const [held] = accounts.values();
    const { arrears } = held!;
    held!.arrears = { micros: 1, limitedWallUs: 1 };
    expect(judge().join()).to.match(/miscalculates the debts of another cluster: nothing is owed$/);
    held!.arrears = arrears;
    held!.isLimited = true;
    expect(judge().join()).to.match(/limits service although nothing is owed$/);
    held!.isLimited = false;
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
