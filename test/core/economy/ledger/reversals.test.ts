import { expect } from 'chai';
import fc from 'fast-check';
import { recordsOf } from '../../../../core/economy/ledger/accounts.ts';
import { deriveBooks, reversedTransactions } from '../../../../core/economy/billing/bookkeeping.ts';
import type { LedgerDocument, Reversal } from '../../../../core/economy/ledger/documents.ts';
import { collectRecords, subscriberOf } from '../../../../core/economy/ledger/records.ts';
import { HOUR_US, NEVER_US } from '../../../../core/kernel/time.ts';
import { DEFAULT_PARAMETERS } from '../../../../core/schema/parameters.ts';
import { Rig, SECOND_US } from '../../../support/rig.ts';
import { documentOf, paymentOf, spendingOf, subscriptionOf, tariffOf } from '../fixtures.ts';
import { Treasury } from '../treasury.ts';
import { testSeed } from '../../../support/seeds.ts';
import { nameOfDocument } from '../../../../core/economy/ledger/names.ts';

const MONTH_US = 30 * 24 * HOUR_US;

/** Two nodes, and two operators who must both sign tariffs and spendings. */
function open(): Treasury {
  const specs = ['n1', 'n2'].map((name) => ({
    name,
    cluster: 'home',
    region: 'eu/fr',
    operators: 2,
    types: ['gateway', 'index'],
  }));
  return new Treasury(new Rig(specs).start());
}

function reversalOf(
  treasury: Treasury,
  entry: LedgerDocument,
  by: number[],
  changes: Partial<Reversal> = {},
): LedgerDocument {
  const about = {
    entry: nameOfDocument(treasury.rig.cast, entry),
    entryKind: entry.kind,
    subscriber: subscriberOf(entry),
  };
  const reversal = { ...about, genesis: '', wallUs: treasury.wallUs, reason: '', signatures: [], ...changes };
  return treasury.sign({ reversal }, ...by);
}

describe('the reversal of a ledger entry', () => {
  it('R2-10: takes effect in any order of arrival, however often it is entered, and after a restart', () => {
    fc.assert(
      fc.property(fc.shuffledSubarray([0, 1, 2, 3, 4, 5, 6, 7], { minLength: 8 }), (order) => {
        const treasury = open();
        const { rig } = treasury;
        const ann = rig.peer('ann');
        const wrong = [
          treasury.sign({ payment: paymentOf(ann, 350_000_000) }, 1),
          treasury.sign({ spending: spendingOf('jobs', 9) }, 1, 2),
          treasury.sign({ subscription: subscriptionOf(ann) }, 1),
        ];
        const documents = [
          ...wrong,
          ...wrong.map((entry) => reversalOf(treasury, entry, [1, 2])),
          reversalOf(treasury, wrong[0], [2], { reason: 'again' }),
          treasury.sign({ payment: paymentOf(ann, 3_500_000) }, 1),
        ];
        for (const i of order) expect(treasury.bring([documents[i]])).to.deep.equal(['']);
        rig.advance(2 * SECOND_US);
        rig.crash('n2');
        rig.boot('n2');
        rig.advance(SECOND_US);
        for (const node of ['n1', 'n2']) {
          const records = recordsOf(rig.node(node));
          expect([records.subscriptions.size, records.reversed!.size], node).to.deep.equal([0, 3]);
          const journal = reversedTransactions(rig.cast, records);
          const { balances, transactions } = deriveBooks(
            rig.cast,
            records,
            DEFAULT_PARAMETERS,
            NEVER_US,
            journal,
          )!;
          expect([balances.get('cash'), balances.get('jobs'), transactions.length]).to.deep.equal([
            3_500_000, 0, 5,
          ]);
        }
      }),
      { seed: testSeed(1), numRuns: 25 },
    );
  });

  it('needs the signatures that its entry needed, and cannot avoid them by misstating the entry', () => {
    const treasury = open();
    const spending = treasury.sign({ spending: spendingOf('jobs', 9) }, 1, 2);
    const payment = treasury.sign({ payment: paymentOf(treasury.rig.peer('ann'), 5) }, 1);
    treasury.bring([spending, payment]);
    expect(
      treasury.bring([reversalOf(treasury, spending, [1]), reversalOf(treasury, payment, [])]),
    ).to.deep.equal(Array(2).fill('too few operators have signed it'));
    const misstated = [
      reversalOf(treasury, spending, [1], { entryKind: payment.kind }),
      reversalOf(treasury, payment, [1], { subscriber: null }),
    ];
    expect(treasury.bring(misstated)).to.deep.equal(['', '']);
    expect(recordsOf(treasury.rig.node('n1')).reversed!.size).to.equal(0);
  });

  it('is shown to its subscriber, and not to others', () => {
    const treasury = open();
    const payment = treasury.sign({ payment: paymentOf(treasury.rig.peer('ann'), 5) }, 1);
    treasury.bring([payment, reversalOf(treasury, payment, [1])]);
    expect(['ann', 'ben'].map((reader) => treasury.page('', reader).documents.length)).to.deep.equal([2, 0]);
  });

  it('R2-8: withdraws a tariff only while no subscriber can have relied on it', () => {
    const treasury = open();
    const bring = (document: LedgerDocument): string => treasury.bring([document])![0];
    const tariffFrom = (inUs: number, fixedMicros: number): LedgerDocument =>
      treasury.sign(
        { tariff: tariffOf({ fromWallUs: treasury.wallUs + 2 * inUs, noticeUs: inUs, fixedMicros }) },
        1,
        2,
      );
    const mistyped = tariffFrom(0, 35);
    const first = tariffFrom(0, 3_500);
    const later = tariffFrom(MONTH_US, 3_600);
    const account = treasury.sign({ subscription: subscriptionOf(treasury.rig.peer('ann')) }, 1);
    const accepted = [mistyped, reversalOf(treasury, mistyped, [1, 2]), first, account, later];
    expect(accepted.map(bring)).to.deep.equal(['', '', '', '', '']);
    expect(bring(reversalOf(treasury, first, [1, 2]))).to.contain('only the latest');
    expect(bring(reversalOf(treasury, later, [1, 2]))).to.equal('');
    expect(bring(reversalOf(treasury, account, [1]))).to.equal('');
    expect(bring(reversalOf(treasury, first, [1, 2]))).to.contain('accounts have been opened');
    expect(recordsOf(treasury.rig.node('n1')).tariffs.map(({ tariff }) => tariff.fixedMicros)).to.deep.equal([
      3_500,
    ]);
  });

  it('has no effect on a tariff that operators voted for', () => {
    const treasury = open();
    const { cast } = treasury.rig;
    const tariff = documentOf({ tariff: tariffOf() });
    const documents = [tariff, reversalOf(treasury, tariff, [1, 2])];
    const decided = { sinceWallUs: 0, fromWallUs: new Map([[nameOfDocument(cast, tariff), 0]]) };
    expect(
      [null, decided].map((one) => collectRecords(cast, documents, [], one).tariffs.length),
    ).to.deep.equal([0, 1]);
  });
});
