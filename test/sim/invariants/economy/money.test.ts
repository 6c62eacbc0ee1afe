import { expect } from 'chai';
import {
  type LedgerDocument,
  type Spending,
  type Tariff,
  type UsageRecord,
  entriesOf,
} from '../../../../core/economy/ledger/documents.ts';
import {
  LEDGER_QUERY,
  LEDGER_SUBMIT,
  LEDGER_PAGE,
  LEDGER_SUBMITTED,
} from '../../../../core/economy/ledger.ts';
import type { Ledger } from '../../../../core/economy/ledger/state.ts';
import { RECEIPT } from '../../../../core/economy/usage/metering.ts';
import type { Usage } from '../../../../core/economy/usage/state.ts';
import { hasKind } from '../../../../core/kernel/payload.ts';
import { UsageTotalsCheck } from '../../../../sim/checks/usage-totals.ts';
import { archiveOf } from '../../../../sim/devices/archive.ts';
import { usesAt } from '../../../../sim/invariants/economy/support/accounts.ts';
import { USES_ACK } from '../../../../core/economy/usage/replication.ts';
import { copyEnvelope, Envelope } from '../../../../core/kernel/envelope.ts';
import { ASK, REFUSED, RUN } from '../../../../core/schema/kinds.ts';
import { ARREARS, LIFELINE, NO_ACCOUNT, PAID } from '../../../../core/schema/priority.ts';
import { Lineage } from '../../../../sim/checks/lineage.ts';
import { missingLedgerEntries } from '../../../../sim/checks/unmet-money.ts';
import { simulate } from '../../../../sim/run/simulate.ts';
import type { Invariant } from '../../../../sim/invariants/support/invariant.ts';
import { LedgerVisibilityCheck } from '../../../../sim/invariants/economy/ledger/visibility.ts';
import { LedgerReplicationCheck } from '../../../../sim/invariants/economy/ledger/replication.ts';
import { LedgerDocumentValidationCheck } from '../../../../sim/invariants/economy/ledger/document-validation.ts';
import { LedgerPersistenceCheck } from '../../../../sim/invariants/economy/ledger/persistence.ts';
import { PriorityAssignmentCheck } from '../../../../sim/invariants/economy/usage/priority-assignment.ts';
import type { Machine } from '../../../../sim/world/machine.ts';
import type { World } from '../../../../sim/world/world.ts';
import { testEnvelope, type TestEnvelope } from '../../../support/test-envelope.ts';
import { load, TOWN } from '../../support/scenario-text.ts';
import { sent } from '../stage.ts';
import { because } from '../../../../core/wording/reason.ts';
import { documentOf, type NamedEntry } from '../../../core/economy/fixtures.ts';

const SCENARIO = `
scenario: money
duration: 30s
${TOWN.replace('count: 3, gpu', 'count: 2, gpu').replace('count: 3, threshold: 2', 'count: 2, threshold: 2')}
users: [{ in: france, people: 3, rate: 3/s, until: 20s, deadline: 5s, demand: steady, asks: [{ model: lifeos/a-v1 }] }]
economy: { lifeline: 2, people: { never: 100% }, spending: [{ at: 1s, for: infrastructure, amount: 1EUR }] }
parameters: { lifelineRequests: 2, billingDay: 5s, billingMonth: 10s, arrearsNotice: 0s }
`;

/** Receipts and ledger submissions recorded during the run. */
const received: TestEnvelope[] = [];

function run(): World {
  const onSent = (_: World, envelope: Envelope): void => {
    if (hasKind(envelope, [RECEIPT, LEDGER_SUBMIT, LEDGER_SUBMITTED]))
      received.push(copyEnvelope(envelope, new Envelope()));
  };
  const simulation = simulate(load(SCENARIO), { watchers: [{ onSent }] });
  expect(simulation.verdict()).to.deep.equal({ verdict: 'pass', reasons: [] });
  for (const name of [
    'ledger-shown',
    'ledgers-compared',
    'ledger-validation',
    'ledger-persistence',
    'priority-assignment',
  ])
    expect(simulation.checker.counts()[name]!.checked, name).to.be.above(3);
  return simulation.world;
}
const world = run();
const [first, second] = world.machines as [Machine, Machine];
const ledgerOf = ({ node }: Machine): Ledger => node.features.ledger!;
const usageOf = ({ node }: Machine): Usage => node.features.usage!;

function expectToSee(invariant: Invariant, what: RegExp): void {
  expect(invariant.breaches.at(-1)?.what).to.match(what);
}

describe('ledger invariants', () => {
  const receipt = received.findLast(({ kind }) => kind === RECEIPT)!;

  it('ledger-validation detects a document that is wrongly accepted, wrongly rejected or not persisted', () => {
    const documents = [...ledgerOf(first).documents.values()];
    const [tariff] = entriesOf(documents, 'tariff');
    let n = 0;
    const bring = (document: NamedEntry, error: string): Invariant => {
      const invariant = new LedgerDocumentValidationCheck(new Lineage());
      const fields = { origin: 99, n: ++n, from: 99, to: first.peer };
      const say = (kind: number, body: object, way: object): TestEnvelope =>
        testEnvelope(fields, { kind, body }, way);
      invariant.onHandled(world, say(LEDGER_SUBMIT, { documents: [documentOf(document)] }, {}));
      invariant.onSent(world, say(LEDGER_SUBMITTED, { faults: [error] }, { from: first.peer, to: 99 }));
      return invariant;
    };
    expect(bring({ tariff }, '').violated).to.equal(0);
    const later = (changes: Partial<Tariff>): { tariff: Tariff } => {
      const signatures = tariff.signatures.map((one) => ({ ...one, signature: `other ${++n}` }));
      const fromWallUs = tariff.fromWallUs + 1e12;
      return { tariff: { ...tariff, noticeUs: 1e11, fromWallUs, signatures, ...changes } };
    };
    expect(bring(later({ fixedMicros: 9e9 }), 'too dear').violated).to.equal(0);
    expectToSee(bring(later({}), 'why not'), /rejects a valid tariff: why not$/);
    expectToSee(bring(later({}), ''), /acknowledges a tariff that is not on its disk$/);
    const broken: [Partial<Tariff>, RegExp][] = [
      [{ fixedMicros: 9e9 }, /fixed charge rises too much/],
      [{ lifelineRequests: 1 }, /too few free requests/],
      [{ blocks: [{ upToTokens: 9, microsPerThousand: 9e6 }] }, /price rises too much/],
      [{ noticeUs: 0 }, /too little notice/],
      [{ currency: 'USD' }, /different currency/],
      [{ signatures: tariff.signatures.slice(1) }, /too few operators/],
    ];
    for (const [changes, why] of broken) {
      const invariant = bring(later(changes), '');
      expect(invariant.breaches.map(({ what }) => what).join()).to.match(why);
    }
    const [spending] = entriesOf(documents, 'spending');
    const signatures = [
      { ...spending.signatures[0]!, signature: 'x' },
      { ...spending.signatures[1]!, signature: 'y' },
    ];
    const spend = (changes: Partial<Spending>): string | undefined =>
      bring({ spending: { ...spending, signatures, ...changes } }, '').breaches[0]?.what;
    expect(spend({ purpose: 2, isImport: true })).to.match(/must stay in the region/);
    expect(spend({ purpose: 4 })).to.match(/only rebates, must name a subscriber/);
  });

  it('ledger-shown detects a page that exposes other subscribers’ documents or omits documents', () => {
    const request = world.users.requests[0]!;
    const { user } = request;
    const all = [...ledgerOf(first).documents.values()];
    const own = all.filter(
      (one) => one.kind === 'tariff' || (one.kind === 'subscription' && one.subscriber === user),
    );
    const show = (reader: number, documents: LedgerDocument[]): Invariant => {
      const invariant = new LedgerVisibilityCheck(new Lineage());
      invariant.onHandled(world, sent(request, { kind: LEDGER_QUERY, to: first.peer, body: { after: '' } }));
      invariant.onSent(
        world,
        sent(request, { kind: LEDGER_PAGE, from: first.peer, to: reader, body: { documents, next: null } }),
      );
      return invariant;
    };
    const { speaker } = world.treasurers.list[0]!;
    expect([show(user, own).violated, show(speaker, all).violated]).to.deep.equal([0, 0]);
    expectToSee(show(user, all), /shows a subscriber the documents of others$/);
    expectToSee(show(user, own.slice(1)), /omits 1 documents/);
    expectToSee(show(speaker, own), /omits \d+ documents/);
  });

  it('ledger-persistence detects records that are missing from disk or change after a restart', () => {
    const judge = (invariant: Invariant = new LedgerPersistenceCheck(new Lineage())): Invariant => {
      for (let i = 0; i < 60; i++) invariant.onTick!({ ...world, nowUs: i * 1e6 } as World);
      return invariant;
    };
    expect(judge().violated).to.equal(0);
    const { records } = first.disk;
    const [name] = [...ledgerOf(first).documents.keys()];
    const record = records.get(`ledger/${name}`)!;
    records.delete(`ledger/${name}`);
    expectToSee(judge(), /has \d+ ledger records in memory but \d+ on its disk$/);
    records.set(`ledger/${name}`, record);
    const invariant = judge();
    const uses = [...archiveOf(first.node)!.uses.values()].find(({ size }) => size > 0)!;
    const [[id, use]] = [...uses] as [[string, UsageRecord]];
    uses.set(id, { ...use, contextTokens: 1e6 });
    first.startCount++;
    expectToSee(judge(invariant), /records more tokens for a request after a restart$/);
    first.startCount--;
    uses.set(id, use);
  });

  it('totals-true reports receipts and bills that differ from the records on disk', () => {
    const { uses } = archiveOf(first.node)!;
    const judge = (change: Partial<UsageRecord>): Invariant => {
      const invariant = new UsageTotalsCheck(new Lineage());
      const before = [...uses];
      for (const [user, own] of before)
        uses.set(user, new Map([...own].map(([id, use]) => [id, { ...use, ...change }])));
      for (let i = 0; i < 10 * uses.size; i++) invariant.onTick(world);
      for (const [user, own] of before) uses.set(user, own);
      return invariant;
    };
    expect(judge({}).violated).to.equal(0);
    expectToSee(judge({ signature: 'another' }), /receipts of an account, which differ/);
    expectToSee(judge({ contextTokens: 1e6 }), /from an account's totals, but/);
  });

  it('usage-replication detects a usage record that is on one disk and is not being replicated', () => {
    const by = world.machines[receipt.from]!;
    const other = by === first ? second : first;
    const { id } = receipt.body as UsageRecord;
    const judge = (): Invariant => {
      const invariant = new LedgerReplicationCheck(new Lineage());
      invariant.onSent(world, receipt);
      invariant.onTick(world);
      return invariant;
    };
    expect(judge().violated).to.equal(0);
    const record = other.disk.records.get(`usage/${id}`)!;
    other.disk.records.delete(`usage/${id}`);
    expectToSee(judge(), /does not replicate to .* a usage record that is on only one disk$/);
    usageOf(by).fresh.set(id, {
      use: receipt.body as UsageRecord,
      heldBy: [],
      isResent: false,
      queuedUs: 0,
      sentUs: 0,
    });
    expect(judge().violated).to.equal(0);
    usageOf(by).fresh.delete(id);
    const reported = new LedgerReplicationCheck(new Lineage());
    reported.onSent(world, { kind: USES_ACK, from: other.peer, body: { uses: [{ id }] } } as never);
    expectToSee(reported, /acknowledges a usage record that is not on its disk$/);
    other.disk.records.set(`usage/${id}`, record);
    const { features } = by.node;
    const refused = { n: 1, feature: 'usage', key: `usage/${id}`, document: null, hasFailed: true };
    by.node.features = { ...features, writes: new Map([[1, refused]]) };
    usageOf(by).pending.set(id, { use: receipt.body as UsageRecord, originBoot: 0, n: 1, isNew: true });
    expectToSee(judge(), /withholds an answer .* that its disk rejected$/);
    usageOf(by).pending.delete(id);
    by.node.features = features;
  });

  it('priority-assignment detects a priority that does not match the user’s account', () => {
    const dayOf = ({ wallUs }: UsageRecord): number => Math.floor(wallUs / 5e6);
    const isBeyond = ({ from, to, body }: Envelope): boolean => {
      const day = dayOf(body as UsageRecord);
      const ofDay = [...usesAt(world.machines[from]!.node, to).values()].filter((use) => dayOf(use) === day);
      return ofDay.length > 2;
    };
    const { from, to, ...asked } = received.find((one) => one.kind === RECEIPT && isBeyond(one))!;
    const request = world.users.requestOf(asked)!;
    const machine = world.machines[from]!;
    const account = usageOf(machine).accounts.get(to)!;
    const judge = (priority: number): Invariant => {
      const invariant = new PriorityAssignmentCheck(new Lineage());
      const fields = { from: machine.peer, to: machine.peer };
      const stepper = { clockOf: () => ({ wallUs: (asked.body as UsageRecord).wallUs }) };
      invariant.onHandled(
        { ...world, stepper } as unknown as World,
        sent(request, { ...fields, kind: ASK, body: request.want }),
      );
      invariant.onSent(world, sent(request, { ...fields, kind: RUN, body: { ...request.want, priority } }));
      return invariant;
    };
    const { isInArrears } = account;
    expectToSee(judge(LIFELINE), /“lifeline” although it knows of \d+ other requests that day$/);
    expectToSee(judge(NO_ACCOUNT), /./);
    account.isInArrears = false;
    expect(judge(PAID).violated).to.equal(0);
    expectToSee(judge(ARREARS), /the user is not in arrears$/);
    account.isInArrears = true;
    expectToSee(judge(PAID), /the user is in arrears$/);
    account.isInArrears = isInArrears;
    const refusal = { kind: REFUSED, from: machine.peer, body: { detail: because('guest-quota') } };
    const invariant = judge(PAID);
    invariant.onSent!(world, sent(request, refusal));
    expectToSee(invariant, /quota for users without an account/);
  });

  it('the recovery check reports a member that lacks a signed ledger document', () => {
    expect(missingLedgerEntries(world, world.machines)).to.deep.equal([]);
    const { documents } = ledgerOf(second);
    const [[name, document]] = [...documents] as [[string, LedgerDocument]];
    documents.delete(name);
    expect(missingLedgerEntries(world, world.machines)).to.deep.equal([
      `${second.spec.name} lacks ledger document ${name.slice(0, 12)}`,
    ]);
    documents.set(name, document);
  });
});
