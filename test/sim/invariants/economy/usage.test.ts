import { expect } from 'chai';
import type { UsageRecord } from '../../../../core/economy/ledger/documents.ts';
import { RECEIPT } from '../../../../core/economy/usage/metering.ts';
import { Envelope, copyEnvelope } from '../../../../core/kernel/envelope.ts';
import { ANSWER, ASK, INFER, REFUSED, RUN, WORKING } from '../../../../core/schema/kinds.ts';
import { OK, OVERLOADED } from '../../../../core/schema/outcomes.ts';
import { LIFELINE, PAID } from '../../../../core/schema/priority.ts';
import { Lineage } from '../../../../sim/checks/lineage.ts';
import { simulate } from '../../../../sim/run/simulate.ts';
import type { Invariant } from '../../../../sim/invariants/support/invariant.ts';
import { BillCompletenessCheck } from '../../../../sim/invariants/economy/usage/bill-completeness.ts';
import { BillAmountsCheck } from '../../../../sim/invariants/economy/usage/bills.ts';
import { LedgerDoubleEntryCheck } from '../../../../sim/invariants/economy/ledger/double-entry.ts';
import { PriorityOrderCheck } from '../../../../sim/invariants/economy/usage/priority-order.ts';
import { AnswerMeteringCheck } from '../../../../sim/invariants/economy/usage/answer-metering.ts';
import { UsageDurabilityCheck } from '../../../../sim/invariants/economy/usage/usage-durability.ts';
import type { UserRequest } from '../../../../sim/people/users/user-request.ts';
import type { World } from '../../../../sim/world/world.ts';
import { testEnvelope, type TestEnvelope } from '../../../support/test-envelope.ts';
import { load, TOWN } from '../../support/scenario-text.ts';
import { sent } from '../stage.ts';
import { because } from '../../../../core/wording/reason.ts';
import { LifelineAllowanceCheck } from '../../../../sim/invariants/economy/usage/lifeline-allowance.ts';

const SCENARIO = `
scenario: money
duration: 30s
${TOWN}users: [{ in: france, people: 3, rate: 60/min, until: 20s, deadline: 5s, demand: steady, asks: [{ model: lifeos/a-v1 }] }]
economy: { lifeline: 2 }
parameters: { lifelineRequests: 2, billingDay: 5s, billingMonth: 10s }
`;

/** Runs a scenario with metered requests, and returns the world and its first receipt. */
function setStage(): { world: World; receipt: TestEnvelope; request: UserRequest; gateway: number } {
  const receipts: Envelope[] = [];
  const onSent = (_: World, envelope: Envelope): void => {
    if (envelope.kind === RECEIPT) receipts.push(copyEnvelope(envelope, new Envelope()));
  };
  const simulation = simulate(load(SCENARIO), { watchers: [{ onSent }] });
  const { world } = simulation;
  expect(simulation.verdict().verdict).to.equal('pass');
  for (const name of ['uses-counted', 'uses-kept', 'lifelines-first', 'bills-true'])
    expect(simulation.checker.counts()[name]!.checked, name).to.be.above(5);
  const receipt = receipts[0]!;
  return { world, receipt, request: world.users.requestOf(receipt)!, gateway: receipt.from };
}
const { world, receipt, request, gateway } = setStage();

function expectToSee(invariant: Invariant, what: RegExp): void {
  expect(invariant.breaches.at(-1)?.what).to.match(what);
}

describe('usage invariants', () => {
  it('uses-counted detects an unmetered or wrongly metered answer', () => {
    const invariant = new AnswerMeteringCheck(new Lineage());
    const answer = sent(request, { kind: ANSWER, from: gateway, to: request.user, body: request.answer });
    const use = receipt.body as UsageRecord;
    const count = (changes: Partial<UsageRecord>): void =>
      invariant.onSent(world, testEnvelope(receipt, { body: { ...use, ...changes } }));
    const stepper = { clockOf: () => ({ wallUs: use.wallUs }) };
    invariant.onHandled({ ...world, stepper } as unknown as World, sent(request, { kind: ASK, to: gateway }));
    invariant.onSent(world, answer);
    count({});
    invariant.onTick(world);
    expect(invariant.violated).to.equal(0);
    count({ wallUs: use.wallUs + 1 });
    expectToSee(invariant, /wrong user or time$/);
    count({ id: 'another' });
    expectToSee(invariant, /before the usage record was on any disk$/);
    expect(invariant.breaches.at(-2)!.what).to.match(/under a second id/);
    const careless = new AnswerMeteringCheck(new Lineage());
    careless.onSent(world, answer);
    careless.onTick(world);
    expectToSee(careless, /answered without metering the request$/);
    const other = new AnswerMeteringCheck(new Lineage());
    other.onSent(world, answer);
    other.onSent(world, testEnvelope(receipt, { body: { ...use, contextTokens: 1e6 } }));
    expect(other.breaches[0]!.what).to.match(/tokens for an answer of/);
  });

  it('uses-counted accepts a second usage record at another gateway only for a stream', () => {
    const complaintsAbout = (isStreamed: true | null): string[] => {
      const invariant = new AnswerMeteringCheck(new Lineage());
      const repeated = { ...request, want: { ...request.want, isStreamed } };
      const stage = { ...world, users: { requestOf: () => repeated } } as unknown as World;
      invariant.onSent(stage, receipt);
      const body = { ...(receipt.body as UsageRecord), id: 'another' };
      invariant.onSent(stage, testEnvelope(receipt, { from: gateway + 1, body }));
      return invariant.breaches.map(({ what }) => what).filter((what) => what.includes('second id'));
    };
    expect(complaintsAbout(null)).to.have.length(1);
    expect(complaintsAbout(true)).to.deep.equal([]);
  });

  it('bills-complete detects an old receipt that is missing from an unmarked bill', () => {
    const countViolations = (isMarked: boolean, askedUs: number): number => {
      const invariant = new BillCompletenessCheck(new Lineage());
      const missing = new Map([[(receipt.body as UsageRecord).id, 0]]);
      const reading = { user: receipt.to, gateway: world.machines[gateway]!, askedUs, missing, isMarked };
      world.billReaders.finished.push(reading);
      invariant.onTick(world);
      return invariant.violated;
    };
    expect([
      countViolations(false, 30e6),
      countViolations(true, 30e6),
      countViolations(false, 5e6),
    ]).to.deep.equal([1, 0, 0]);
  });

  it('uses-kept detects a usage record that is lost, unreplicated or for a rejected request', () => {
    const lateUs = world.nowUs + 1e9;
    const judge = (): Invariant => {
      const invariant = new UsageDurabilityCheck(new Lineage());
      invariant.onSent(world, receipt);
      invariant.onTick({ ...world, nowUs: lateUs } as World);
      return invariant;
    };
    expect(judge().violated).to.equal(0);
    const { code } = request;
    expect(code).to.equal(OK);
    request.code = OVERLOADED;
    expectToSee(judge(), /was rejected, but .* has a usage record for it$/);
    request.code = code;
    const key = `usage/${(receipt.body as UsageRecord).id}`;
    const holders = world.machines.filter(({ disk }) => disk.records.has(key));
    expect(holders).to.have.length(2);
    const [first, second] = holders.map(({ disk }) => disk.records);
    const record = first!.get(key)!;
    first!.delete(key);
    expectToSee(judge(), /is still on only one disk$/);
    second!.delete(key);
    expectToSee(judge(), /has disappeared from all disks$/);
    for (const records of [first!, second!]) records.set(key, record);
  });

  it('lifelines-first detects a lifeline request that is served after paid ones or rejected before them', () => {
    const invariant = new PriorityOrderCheck(new Lineage());
    const call = (kind: number, attempt: number, body: object): TestEnvelope =>
      sent(request, { kind, from: gateway, to: gateway, attempt, body });
    const jobs = [PAID, PAID, LIFELINE].map((priority, i) => ({
      ...request.want,
      priority,
      prompt: { hash: `${i}` },
    }));
    for (const [attempt, job] of jobs.entries()) {
      invariant.onHandled(world, call(RUN, attempt, job));
      invariant.onSent(world, call(WORKING, attempt, {}));
    }
    invariant.onSent(world, call(INFER, 0, jobs[0]!));
    expectToSee(invariant, /begins paid before lifeline$/);
    invariant.onSent(world, call(REFUSED, 2, { code: OVERLOADED, detail: because('queue-outranked') }));
    expectToSee(invariant, /keeps paid before lifeline$/);
  });

  it('lifelines-granted detects a first request of the day that is ranked as paid or shed', () => {
    const countAfter = (kind: number, body: object): number => {
      const invariant = new LifelineAllowanceCheck(new Lineage());
      invariant.onHandled(world, sent(request, { kind: ASK, to: gateway }));
      invariant.onSent(world, sent(request, { kind, from: gateway, body }));
      return invariant.violated;
    };
    expect(countAfter(RUN, { priority: LIFELINE })).to.equal(0);
    expect(countAfter(RUN, { priority: PAID })).to.equal(1);
    expect(countAfter(REFUSED, { code: OVERLOADED, detail: because('load-shed') })).to.equal(1);
  });

  it('bills-true detects a wrong bill amount, and billed usage that differs from the receipts', () => {
    const judge = (reported: TestEnvelope): Invariant => {
      const invariant = new BillAmountsCheck(new Lineage());
      invariant.onSent({ ...world, nowUs: 0 } as World, reported);
      invariant.onTick(world);
      return invariant;
    };
    expect(judge(receipt).violated).to.equal(0);
    const account = world.treasurers.list[0]!.billing.accounts.find(
      ({ payer }) => payer.user === request.user,
    )!;
    const { bill } = account;
    const unknown = { ...(receipt.body as UsageRecord), id: 'unknown', wallUs: bill!.wallUs };
    expectToSee(judge(testEnvelope(receipt, { body: unknown })), /receipts for 1 answers/);
    account.bill = { ...bill!, micros: bill!.micros + 1 };
    expectToSee(judge(receipt), /micros but owes \d+$/);
    account.bill = bill;
    const { id } = account.uses.find(({ contextTokens }) => contextTokens > 0)!;
    const small = {
      ...(receipt.body as UsageRecord),
      id,
      wallUs: bill!.wallUs,
      contextTokens: 0,
      generatedTokens: 1,
    };
    expectToSee(judge(testEnvelope(receipt, { body: small })), /more tokens than a receipt shows$/);
  });

  it('books-balanced detects unbalanced transactions, payouts to owners and undeclared imports', () => {
    const [treasurer] = world.treasurers.list;
    const { books } = treasurer!;
    const judge = (...entries: readonly (readonly [account: string, micros: number])[]): Invariant => {
      const more = {
        wallUs: 0,
        about: 'more',
        entries: entries.map(([account, micros]) => ({ account, micros })),
      };
      treasurer!.books = { ...books!, transactions: [...books!.transactions, more] };
      const invariant = new LedgerDoubleEntryCheck(new Lineage());
      invariant.onTick(world);
      return invariant;
    };
    expect(books!.transactions).to.have.length.above(3);
    expect(judge(['cash', 7], ['jobs', -7]).violated).to.equal(0);
    expectToSee(judge(['cash', 7]), /transaction more sums to 7$/);
    expectToSee(judge(['cash', -7], ['owner', 7]), /there is no account owner$/);
    expectToSee(
      judge(['cash', -7], ['imports', 7]),
      /7 micros have left the region, but only 0 were declared$/,
    );
    const balances = new Map(books!.balances).set('rounding', 1);
    treasurer!.books = { ...books!, balances };
    const invariant = new LedgerDoubleEntryCheck(new Lineage());
    invariant.onTick(world);
    expectToSee(invariant, /rounding has 1 micros in the books instead of -?\d+$/);
    treasurer!.books = books;
  });
});
