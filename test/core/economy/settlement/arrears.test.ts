import { expect } from 'chai';
import type { Statement } from '../../../../core/economy/ledger/settlement-documents.ts';
import { ENTRIES } from '../../../../core/economy/settlement/copies.ts';
import { SETTLEMENT_PAGE, SETTLEMENT_STATUS } from '../../../../core/economy/settlement/messages.ts';
import { DISK_FULL } from '../../../../core/schema/disk-conditions.ts';
import { CROSS } from '../../../../core/schema/kinds.ts';
import { MONTH_US, REQUEST_MICROS, TradingClusters } from './trading-clusters.ts';

const ALL = ['france-1', 'france-2', 'spain-1', 'spain-2'];
const TERMS = { debtDueUs: MONTH_US, debtNoticeUs: MONTH_US };

describe('R2-9: debts between clusters', () => {
  let trade: TradingClusters;

  const serves = (priority: number | null = null): boolean => {
    const { rig, delivered } = trade;
    const { drops } = rig;
    rig.drops = (envelope) => {
      if (envelope.kind === CROSS && priority !== null) envelope.body = { ...envelope.body, priority };
      return drops(envelope);
    };
    trade.serve('france', 'spain');
    rig.drops = drops;
    return trade.delivered > delivered;
  };

  /** Returns the overdue amounts in requests: the creditor's own figure, or the notice held by the debtor. */
  const listDue = (): (number | null)[] =>
    ALL.map((node) => {
      const due = node.startsWith('spain')
        ? trade.held(node, 'france')!.arrears
        : trade.held(node, 'spain')!.notice;
      return due === null ? null : due.micros / REQUEST_MICROS;
    });

  beforeEach(() => {
    trade = new TradingClusters(['france', 'spain'], TERMS);
  });

  describe('under a statement', () => {
    beforeEach(() => {
      trade.serve('france', 'spain', 3);
      trade.months(1.5);
    });

    it('block all but lifeline exports from the end of the notice period until payment', () => {
      expect(listDue(), 'not due yet').to.deep.equal([null, null, null, null]);
      trade.months(1);
      expect(listDue(), 'the debt is due and the debtor is notified').to.deep.equal([3, 3, 3, 3]);
      expect(serves(), 'during the notice period').to.equal(true);
      trade.months(1);
      expect(serves(), 'after the notice period').to.equal(false);
      expect(serves(0), 'a lifeline').to.equal(true);
      expect(trade.remit('spain', 'spain-1', 3)).to.equal('');
      expect(serves(), 'paid').to.equal(true);
    });

    const redate = (changes: (statement: Statement) => Partial<Statement>): void => {
      for (const node of ALL) {
        const held = trade.held(node, node.startsWith('spain') ? 'france' : 'spain')!;
        held.statements = held.statements.map((one) => ({ ...one, ...changes(one) }));
      }
    };

    it('fall due only after the time to pay, even if it was signed months late', () => {
      const issuedWallUs = trade.rig.nowUs + trade.rig.wallOffsetUs;
      redate(({ wallUs }) => ({ wallUs: wallUs - 3 * MONTH_US, issuedWallUs }));
      trade.months(0.4);
      expect(listDue()).to.deep.equal([null, null, null, null]);
    });

    it('fall due although the debtor has postdated it', () => {
      redate(({ wallUs }) => ({ issuedWallUs: wallUs + 12 * MONTH_US }));
      trade.months(1);
      expect(listDue()).to.deep.equal([3, 3, 3, 3]);
    });

    const restartCreditor = (months: number, nodes = ['spain-1', 'spain-2']): void => {
      for (const node of nodes) trade.rig.crash(node);
      trade.months(months);
      for (const node of nodes) trade.rig.boot(node);
      trade.months(0.5);
    };

    it('leave the full notice, although they fell due while the creditor’s bridges were down', () => {
      restartCreditor(3);
      expect(listDue()).to.deep.equal([3, 3, 3, 3]);
      expect(serves(), 'during the notice').to.equal(true);
      trade.months(0.6);
      expect(serves(), 'after it').to.equal(false);
    });

    it('get no second notice from a restart, or from a bridge that missed the first', () => {
      restartCreditor(2, ['spain-2']);
      expect(trade.held('spain-2', 'france')!.isLimited, 'the returned bridge').to.equal(true);
      restartCreditor(0);
      expect(serves()).to.equal(false);
    });

    it('are owed again at every bridge after a payment is reversed', () => {
      trade.months(2);
      expect(trade.remit('spain', 'spain-1', 3)).to.equal('');
      expect(trade.remit('spain', 'spain-2', 3, 'bank', { isReversal: true })).to.equal('');
      expect(trade.remit('spain', 'spain-1', 3), 'the reversed payment again').to.equal('');
      trade.months(0.5);
      expect(listDue()).to.deep.equal([3, 3, 3, 3]);
      expect(serves(), 'the notice starts with the reversal').to.equal(true);
      trade.months(0.6);
      expect(serves()).to.equal(false);
      expect(trade.remit('spain', 'spain-1', 3, 'bank', { repeat: 1 })).to.equal('');
      expect(serves()).to.equal(true);
    });

    it('do not block exports if less than a cent remains', () => {
      trade.months(2);
      expect(trade.remit('spain', 'spain-1', 2.5)).to.equal('');
      expect(serves()).to.equal(false);
      expect(trade.remit('spain', 'spain-1', 0.4375)).to.equal('');
      expect(serves()).to.equal(true);
    });

    it('are reduced by different concurrent payments, and only once by equal ones', () => {
      trade.months(2);
      trade.partition((node) => node);
      expect(trade.remit('spain', 'spain-1', 1, 'bank 1')).to.equal('');
      expect(trade.remit('spain', 'spain-2', 0.5, 'bank 2')).to.equal('');
      trade.months(0.1);
      expect(trade.remit('spain', 'spain-2', 1, 'Bank 1 '), 'retyped on another date').to.equal('');
      trade.heal();
      trade.months(1);
      expect(listDue()).to.deep.equal([1.5, 1.5, 1.5, 1.5]);
    });

    it('are cleared by paying the net amount', () => {
      trade.serve('spain', 'france', 2);
      trade.months(1);
      expect(trade.remit('spain', 'spain-1', 1)).to.equal('');
      trade.months(0.4);
      expect(listDue()).to.deep.equal([null, null, null, null]);
    });

    it('can be marked paid only by an operator of the creditor', () => {
      const isToLeft = trade.held('spain-1', 'france')!.statements[0]!.leftMicros > 0;
      expect(trade.remit('france', 'spain-1', 3, 'bank', { isToLeft })).to.contain(
        'operator of the creditor',
      );
      expect(trade.remit('spain', 'france-1', 3), 'submitted to the debtor’s bridge').to.equal('');
    });

    it('R6.1-14: are paid again in a closed cluster, by the earlier payments of an operator that has resubmitted', () => {
      const { rig } = trade;
      const node = rig.node('spain-1');
      const wallUs = rig.nowUs + rig.wallOffsetUs;
      const close = (...resubmitted: number[]): void => {
        const rollback = { wallUs, firstTerm: 0, resubmitted, isOpen: false, waived: [] };
        Object.assign(node.hooks.ownFeatures(node), { rollback: { mark: null, rollback } });
        node.config = { ...node.config, isClosed: true };
      };
      close();
      expect(trade.remit('spain', 'spain-1', 1, 'early', { enteredWallUs: wallUs - 1 })).to.equal(null);
      close(rig.peer('operator 1 of spain'));
      expect(trade.remit('spain', 'spain-1', 1, 'new', { enteredWallUs: wallUs + 1 })).to.equal(null);
      expect(trade.remit('spain', 'spain-1', 1, 'early', { enteredWallUs: wallUs - 1 })).to.equal('');
    });

    it('are confirmed as paid only once the payment is on disk', () => {
      trade.rig.failsToStore = () => DISK_FULL;
      expect(trade.remit('spain', 'spain-1', 3)).to.equal(null);
    });
  });

  describe('without a statement', () => {
    it('do not grow while the creditor’s bridges are down', () => {
      trade.serve('france', 'spain', 3);
      for (const node of ['spain-1', 'spain-2']) trade.rig.crash(node);
      trade.months(4.8);
      for (const node of ['spain-1', 'spain-2']) trade.rig.boot(node);
      trade.months(0.8);
      expect(trade.statements('france-1', 'spain')).to.have.length(1);
      expect(listDue(), 'the time to pay starts with the statement').to.deep.equal([null, null, null, null]);
    });

    it('do not grow while the creditor’s disks are full', () => {
      const { rig } = trade;
      trade.serve('france', 'spain', 3);
      rig.failsToStore = ({ from }) => (rig.cast.nameOf(from).startsWith('spain') ? DISK_FULL : null);
      trade.months(6);
      expect(ALL.slice(2).map((node) => trade.held(node, 'france')!.isLimited)).to.deep.equal([false, false]);
    });

    for (const [what, kinds] of [
      ['entry', [ENTRIES]],
      ['statement', [SETTLEMENT_PAGE, SETTLEMENT_STATUS]],
    ] as const)
      it(`limit a debtor that signs no ${what}`, () => {
        trade = new TradingClusters(['france', 'spain'], { ...TERMS, debtNoticeUs: MONTH_US / 4 });
        const { rig } = trade;
        rig.drops = ({ kind, from }) =>
          kinds.includes(kind as never) && rig.cast.nameOf(from).startsWith('france');
        const served: boolean[] = [];
        for (let i = 0; i < 10; i++) {
          served.push(serves());
          trade.months(0.5);
        }
        expect(served.slice(0, 4)).not.to.include(false);
        expect(served).to.include(false);
      });
  });
});
