import { expect } from 'chai';
import fc from 'fast-check';
import { balanceAfter } from '../../../../core/economy/billing/bill.ts';
import { recordsOf } from '../../../../core/economy/ledger/accounts.ts';
import type { LedgerDocument } from '../../../../core/economy/ledger/documents.ts';
import { LEDGER_GOSSIP } from '../../../../core/economy/ledger/gossip.ts';
import { collectRecords, reversalOf } from '../../../../core/economy/ledger/records.ts';
import { itProperty } from '../../../support/property.ts';
import { SECOND_US } from '../../../support/rig.ts';
import { HOSTS, MeasuredCluster, OPERATORS } from '../measured-cluster.ts';

describe('refunds of the same credit', () => {
  function draft(
    rig: MeasuredCluster,
    micros: number,
    limit: number | null,
    to: string | null = null,
    serial = 0,
  ) {
    const signed = limit === null ? null : { micros: limit, salt: `${serial} ${micros}` };
    return rig.draft({ kind: 'refund', serial, micros, to, limit: signed });
  }

  /** Enters each document at a separate node during a network partition, and returns Ann's balance on every node afterwards. */
  function enterApart(rig: MeasuredCluster, documents: readonly LedgerDocument[]): (number | null)[] {
    rig.drops = ({ kind }) => kind === LEDGER_GOSSIP;
    for (const [i, document] of documents.entries()) expect(rig.submit(document, HOSTS[i])).to.equal('ok');
    rig.drops = () => false;
    rig.advance(120 * SECOND_US);
    return ['front', ...HOSTS].map((name) =>
      balanceAfter([], recordsOf(rig.node(name)), rig.ann.peer, rig.wallUs),
    );
  }

  it('count once if two nodes have each accepted one', () => {
    const rig = new MeasuredCluster();
    const first = draft(rig, 50, 50);
    rig.advance(SECOND_US);
    expect(enterApart(rig, [first, draft(rig, 50, 50)])).to.deep.equal([-50, -50, -50, -50]);
  });

  it('both count if the credit covers both', () => {
    const rig = new MeasuredCluster();
    expect(enterApart(rig, [draft(rig, 10, 50), draft(rig, 5, 50)])).to.deep.equal([-15, -15, -15, -15]);
  });

  it('are refused by a node that knows the other, even with a later serial number', () => {
    const rig = new MeasuredCluster();
    rig.enter(draft(rig, 40, 50));
    expect(rig.submit(draft(rig, 20, 50, null, 1))).to.equal('refund-outdated');
  });

  it('cannot arise from reversing a transfer whose recipient has been paid out', () => {
    const rig = new MeasuredCluster();
    const ben = rig.peer('ben');
    const transfer = rig.enter(draft(rig, 50, 50, rig.cast.idOf(ben)));
    const payOut = (micros: number, serial: number): LedgerDocument => {
      const terms = { serial, micros, to: null, limit: { micros: 70, salt: '' } };
      return rig.enter(rig.draft({ kind: 'refund', ...terms }, OPERATORS, rig.wallUs, ben));
    };
    const reverse = (document: LedgerDocument): unknown =>
      rig.submit(rig.sign(reversalOf(rig.cast, document, rig.wallUs, ''), OPERATORS));
    // Ben has 20 of his own.
    payOut(20, 0);
    const excess = payOut(1, 1);
    expect(reverse(transfer)).to.equal('transfer-passed-on');
    expect([excess, transfer].map(reverse)).to.deep.equal(['ok', 'ok']);
  });

  describe('in a ledger', () => {
    let rig: MeasuredCluster;
    before(() => (rig = new MeasuredCluster()));
    const refundsIn = (documents: readonly LedgerDocument[]) => collectRecords(rig.cast, documents).refunds!;
    const totalOf = (documents: readonly LedgerDocument[]): number =>
      refundsIn(documents).reduce((sum, { micros }) => sum + micros, 0);

    it('cut a transfer before a payout', () => {
      const transfer = draft(rig, 50, 50, rig.cast.idOf(rig.peer('front')));
      expect(
        refundsIn([transfer, draft(rig, 30, 50)]).map(({ to, micros }) => [to === null, micros]),
      ).to.have.deep.members([
        [true, 30],
        [false, 20],
      ]);
    });

    it('leave the other in force if either is reversed', () => {
      const both = [draft(rig, 50, 50), draft(rig, 50, 50, null, 1)];
      for (const one of both) {
        const reversal = {
          ...reversalOf(rig.cast, one, rig.wallUs, ''),
          genesis: one.genesis,
          signatures: [],
        };
        expect(totalOf([...both, reversal])).to.equal(50);
      }
    });

    it('count in full if they were stored without a limit, and leave no room for a new one', () => {
      expect(totalOf([draft(rig, 50, 50), draft(rig, 50, null), draft(rig, 49, null)])).to.equal(99);
    });

    /** The account's payments less its charges, the share of the balance to refund, and the earlier refunds that the signers miss. */
    const steps = fc.array(
      fc.record({
        credit: fc.integer({ min: 1, max: 100 }),
        percent: fc.integer({ min: 1, max: 100 }),
        missed: fc.nat(255),
      }),
      { maxLength: 8 },
    );

    itProperty(
      'never exceed the credit, and never give any back by arriving late',
      steps,
      (all) => {
        const ledger: LedgerDocument[] = [];
        for (const [serial, { credit, percent, missed }] of all.entries()) {
          const known = ledger.filter((_, i) => (missed & (1 << i)) === 0);
          const micros = Math.floor(((credit - totalOf(known)) * percent) / 100);
          if (micros <= 0) continue;
          const before = totalOf(ledger);
          ledger.push(draft(rig, micros, credit, null, serial));
          expect(totalOf(ledger)).to.be.within(
            before,
            Math.max(...all.slice(0, serial + 1).map((one) => one.credit)),
          );
        }
        expect(refundsIn(ledger.toReversed())).to.deep.equal(refundsIn(ledger));
        return true;
      },
      { seed: 2141, runs: 400 },
    );

    itProperty(
      'count in full if each knew the earlier ones, however the credit changed',
      steps,
      (all) => {
        const ledger: LedgerDocument[] = [];
        let paid = 0;
        for (const [serial, { credit, percent }] of all.entries()) {
          const micros = Math.floor(((credit - paid) * percent) / 100);
          if (micros <= 0) continue;
          ledger.push(draft(rig, micros, credit, null, serial));
          paid += micros;
        }
        expect(totalOf(ledger)).to.equal(paid);
        return true;
      },
      { seed: 2142, runs: 400 },
    );
  });
});
