import { expect } from 'chai';
import type { LedgerDocument, Payment, Tariff } from '../../../../core/economy/ledger/documents.ts';
import { LEDGER_SUBMITTED } from '../../../../core/economy/ledger.ts';
import { LEDGER_SYNC, LEDGER_GOSSIP } from '../../../../core/economy/ledger/gossip.ts';
import {
  recordsOf,
  subscriptionOf as accountOf,
  tariffAt,
} from '../../../../core/economy/ledger/accounts.ts';
import { collectRecords } from '../../../../core/economy/ledger/records.ts';
import { MAX_PER_MESSAGE } from '../../../../core/economy/ledger/state.ts';
import { HOUR_US } from '../../../../core/kernel/time.ts';
import { DISK_FULL } from '../../../../core/schema/disk-conditions.ts';
import { MAX_DISK_PAGE } from '../../../../core/schema/disk-records.ts';
import { Assembly, change } from '../../governance/assembly.ts';
import { Rig, SECOND_US, type NodeSpec } from '../../../support/rig.ts';
import { paymentOf, spendingOf, subscriptionOf, tariffOf } from '../fixtures.ts';
import { Treasury } from '../treasury.ts';
import { nameOfDocument } from '../../../../core/economy/ledger/names.ts';

const MONTH_US = 30 * 24 * HOUR_US;
const NODES = ['n1', 'n2', 'n3', 'n4'];

/** Starts four nodes. Documents that need several signatures need those of all operators. */
function open(operators = 2, parameters: NodeSpec['parameters'] = {}): Treasury {
  const specs = NODES.map((name, i): NodeSpec => ({
    name,
    cluster: 'home',
    region: 'eu/fr',
    operators,
    parameters,
    types: i === 0 ? ['gateway', 'index'] : ['compute'],
  }));
  return new Treasury(new Rig(specs).start());
}

const payments = (treasury: Treasury, count: number, changes: Partial<Payment> = {}): LedgerDocument[] =>
  Array.from({ length: count }, (_, i) =>
    treasury.sign({ payment: paymentOf(treasury.rig.peer('ann'), i + 1, changes) }, 1),
  );

describe('the ledger of a cluster', () => {
  it('R2-10: replicates a submitted document to every disk, and restores it after a full restart', () => {
    const treasury = open();
    const { rig } = treasury;
    const ann = rig.peer('ann');
    const documents = [
      treasury.sign({ tariff: tariffOf({ fromWallUs: treasury.wallUs }) }, 1, 2),
      treasury.sign({ subscription: subscriptionOf(ann, { fromWallUs: treasury.wallUs }) }, 2),
      ...payments(treasury, 2),
      treasury.sign({ spending: spendingOf('jobs', 7) }, 1, 2),
    ];
    expect(treasury.bring(documents)).to.deep.equal(['', '', '', '', '']);
    rig.advance(SECOND_US);
    expect(recordsOf(rig.node('n1'))).to.deep.equal(collectRecords(rig.cast, documents));
    for (const name of NODES) rig.crash(name);
    for (const name of NODES) rig.boot(name);
    rig.pump();
    const names = documents.map((document) => nameOfDocument(rig.cast, document)).sort();
    for (const name of NODES) {
      expect(treasury.heldBy(name), name).to.deep.equal(names);
      const node = rig.node(name);
      expect(recordsOf(node)).to.deep.equal(collectRecords(rig.cast, documents));
      expect(tariffAt(node, treasury.wallUs)?.fixedMicros).to.equal(5_000_000);
      expect(accountOf(node, ann, treasury.wallUs)?.subscriber).to.equal(ann);
      expect(accountOf(node, rig.peer('ben'), treasury.wallUs)).to.equal(null);
    }
  });

  it('R2-10: is complete after loading, even if it was queried during the load', () => {
    const treasury = open();
    const { rig } = treasury;
    const documents = payments(treasury, 3 * MAX_DISK_PAGE);
    for (let i = 0; i < documents.length; i += MAX_PER_MESSAGE)
      treasury.bring(documents.slice(i, i + MAX_PER_MESSAGE));
    rig.crash('n1');
    rig.boot('n1');
    const counts = new Set<number>();
    while (rig.pumpOne()) counts.add(recordsOf(rig.node('n1')).payments.length);
    expect(counts.size).to.be.above(2);
    expect(recordsOf(rig.node('n1'))).to.deep.equal(collectRecords(rig.cast, documents));
  });

  it('R2-10: converges after a partition, even if the backlog spans many messages', () => {
    const treasury = open();
    const { rig } = treasury;
    rig.drops = ({ kind }) => kind === LEDGER_GOSSIP || kind === LEDGER_SYNC;
    const first = payments(treasury, 90);
    const second = payments(treasury, 50, { reference: 'second' });
    for (let i = 0; i < 90; i += 30) treasury.bring(first.slice(i, i + 30));
    for (let i = 0; i < 50; i += 25) treasury.bring(second.slice(i, i + 25), 'n2');
    rig.advance(5 * SECOND_US);
    expect(NODES.map((name) => treasury.heldBy(name).length)).to.deep.equal([90, 50, 0, 0]);
    rig.drops = () => false;
    rig.advance(30 * SECOND_US);
    const names = [...first, ...second].map((document) => nameOfDocument(rig.cast, document)).sort();
    for (const name of NODES) expect(treasury.heldBy(name), name).to.deep.equal(names);
    rig.sent.length = 0;
    rig.advance(10 * SECOND_US);
    const sent = rig.sent.filter(({ kind }) => kind === LEDGER_GOSSIP || kind === LEDGER_SYNC);
    expect(sent.length, 'converged nodes send one checksum per round').to.equal(NODES.length);
  });

  it('acknowledges a document only once it is on disk, even if it is resubmitted', () => {
    const treasury = open();
    const { rig } = treasury;
    const [payment] = payments(treasury, 1);
    rig.failsToStore = () => DISK_FULL;
    expect(treasury.bring([payment, payment])).to.deep.equal(new Array(2).fill('the disk write failed'));
    expect(treasury.bring([payment]), 'the reply waits for the write').to.equal(null);
    rig.failsToStore = () => null;
    rig.advance(10 * SECOND_US);
    const answers = rig.mail.filter(({ kind }) => kind === LEDGER_SUBMITTED).map(({ body }) => body);
    expect(answers.at(-1)).to.deep.equal({ faults: [''] });
    expect(treasury.bring([payment])).to.deep.equal(['']);
  });

  it('rejects documents with too few signatures or invalid contents', () => {
    const treasury = open();
    const { rig, wallUs } = treasury;
    const ann = rig.peer('ann');
    const tariff = tariffOf({ fromWallUs: wallUs });
    const payment = paymentOf(ann, 5);
    const foreign = treasury.sign({ payment }, 1);
    const rebate = spendingOf('rebate', 5, { subscriber: ann });
    const cases: [LedgerDocument, RegExp][] = [
      [treasury.sign({ payment }), /too few/],
      [treasury.sign({ payment }, 3), /too few/],
      [treasury.sign({ tariff }, 1), /too few/],
      [treasury.sign({ tariff }, 1, 1), /too few/],
      [treasury.sign({ spending: rebate }, 2), /too few/],
      [{ ...foreign, micros: 6 } as LedgerDocument, /too few/],
      [{ ...foreign, genesis: 'another' }, /another cluster/],
      [treasury.sign({ payment: paymentOf(-1, 5) }, 1), /not a valid user/],
      [treasury.sign({ subscription: subscriptionOf(ann, { untilWallUs: 0 }) }, 1), /ends before/],
      [treasury.sign({ spending: spendingOf('rebate', 5) }, 1, 2), /rebate must name/],
      [treasury.sign({ spending: spendingOf('jobs', 5, { subscriber: ann }) }, 1, 2), /rebate must name/],
      [treasury.sign({ spending: spendingOf('jobs', 5, { isImport: true }) }, 1, 2), /stays in the region/],
      [treasury.sign({ tariff: { ...tariff, lifelineRequests: 19 } }, 1, 2), /20 free requests a day/],
      [treasury.sign({ spending: rebate }, 1, 2), /^$/],
    ];
    const errors = cases.map(([document]) => treasury.bring([document])![0]);
    for (const [i, [, expected]] of cases.entries()) expect(errors[i], String(i)).to.match(expected);
    // Invalid documents are also rejected when another member gossips them.
    const reported = cases.slice(0, -2).map(([document]) => document);
    const before = treasury.heldBy('n2');
    treasury.tell('n1', 'n2', reported);
    expect(treasury.heldBy('n2')).to.deep.equal(before);
  });

  it('R2-8: rejects a tariff with too little notice or too large a price rise', () => {
    const treasury = open(1);
    const { rig } = treasury;
    const bring = (changes: Partial<Tariff>): string =>
      treasury.bring([treasury.sign({ tariff: tariffOf(changes) }, 1)])![0];
    const fromWallUs = treasury.wallUs;
    expect(bring({ fromWallUs: fromWallUs - 2 * HOUR_US })).to.include('notice period');
    expect(bring({ fromWallUs })).to.equal('');
    expect(bring({ fromWallUs }), 'resubmitting a stored tariff succeeds').to.equal('');
    const next = { fromWallUs: treasury.wallUs + MONTH_US + SECOND_US, noticeUs: MONTH_US };
    expect(bring({ ...next, noticeUs: 0 })).to.include('720 h');
    expect(bring({ ...next, fixedMicros: 5_750_001 })).to.include('5750000');
    rig.advance(2 * SECOND_US);
    expect(bring(next)).to.include('notice period');
    expect(bring({ ...next, fromWallUs: next.fromWallUs + 2 * SECOND_US, fixedMicros: 5_750_000 })).to.equal(
      '',
    );
    rig.advance(SECOND_US);
    const { tariffs } = recordsOf(rig.node('n3'));
    expect(tariffs.map(({ tariff }) => tariff.fixedMicros)).to.deep.equal([5_000_000, 5_750_000]);
  });

  it('serves all documents to operators, and only tariffs and their own documents to users', () => {
    const treasury = open();
    const { cast } = treasury.rig;
    expect(treasury.page('')).to.deep.equal({ documents: [], next: null });
    const ben = paymentOf(treasury.rig.peer('ben'), 3);
    const tariff = treasury.sign({ tariff: tariffOf({ fromWallUs: treasury.wallUs }) }, 1, 2);
    treasury.bring([...payments(treasury, 20), treasury.sign({ payment: ben }, 1), tariff]);
    const readBy = (reader: string): string[] => {
      const read: LedgerDocument[] = [];
      for (let after: string | null = ''; after !== null;) {
        const page = treasury.page(after, reader);
        read.push(...page.documents);
        after = page.next;
      }
      return read.map((document) => nameOfDocument(cast, document));
    };
    expect(readBy('operator 2 of home')).to.deep.equal(treasury.heldBy('n1'));
    expect(readBy('ann')).to.have.length(21);
    expect(readBy('ben')).to.have.length(2);
    expect(readBy('mallory')).to.deep.equal([nameOfDocument(cast, tariff)]);
  });

  it('R2-1: rejects documents when it is full or a total would overflow', () => {
    const treasury = open(1, { maxLedger: 3 });
    const { rig } = treasury;
    const most = paymentOf(rig.peer('ann'), Number.MAX_SAFE_INTEGER);
    expect(treasury.bring([...payments(treasury, 1), treasury.sign({ payment: most }, 1)])).to.deep.equal([
      '',
      'the total would overflow',
    ]);
    const more = payments(treasury, 4);
    expect(treasury.bring(more)).to.deep.equal(['', '', '', 'the ledger is full']);
    rig.advance(10 * SECOND_US);
    treasury.tell('n1', 'n2', more);
    expect(treasury.heldBy('n2')).to.deep.equal(treasury.heldBy('n1'));
  });

  it('R2-8: applies a tariff under a charter only after a vote and the notice period', () => {
    const assembly = new Assembly(3).found();
    const treasury = new Treasury(assembly.rig);
    const { rig } = treasury;
    const decide = (document: LedgerDocument): void => {
      const name = nameOfDocument(rig.cast, document);
      const proposal = assembly.propose(1, 'policy', [change('tariff', { name, value: 1 })]);
      for (const by of [1, 2]) expect(assembly.vote(by, proposal, true)).to.equal('');
      assembly.advance(80);
    };
    const priceAt = (wallUs: number): (number | undefined)[] =>
      assembly.nodes.map((name) => tariffAt(rig.node(name), wallUs)?.fixedMicros);
    const tariff = treasury.sign({ tariff: tariffOf({ fromWallUs: treasury.wallUs }) }, 2);
    expect(treasury.bring([tariff])).to.deep.equal(['']);
    assembly.advance(10);
    expect(priceAt(treasury.wallUs), 'before the vote').to.deep.equal([undefined, undefined, undefined]);
    decide(tariff);
    expect(priceAt(treasury.wallUs)).to.deep.equal([5_000_000, 5_000_000, 5_000_000]);
    const fromWallUs = treasury.wallUs + MONTH_US;
    const changes = { fromWallUs, noticeUs: MONTH_US, fixedMicros: 5_100_000 };
    const next = treasury.sign({ tariff: tariffOf(changes) }, 1);
    expect(treasury.bring([next])).to.deep.equal(['']);
    decide(next);
    const decidedUs = recordsOf(rig.node('n3')).tariffs.at(-1)!.fromWallUs - MONTH_US;
    expect(decidedUs).to.be.within(treasury.wallUs - 80 * SECOND_US, treasury.wallUs);
    expect(priceAt(fromWallUs), 'less than a month after the decision').to.deep.equal([5e6, 5e6, 5e6]);
    expect(priceAt(fromWallUs + 80 * SECOND_US)).to.deep.equal([5.1e6, 5.1e6, 5.1e6]);
  });
});
