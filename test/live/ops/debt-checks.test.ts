import { expect } from 'chai';
import { listDebtProblems } from '../../../live/ops/debt-checks.ts';
import { MONTH_US, TradingClusters } from '../../core/economy/settlement/trading-clusters.ts';

describe('the status of a bridge (R2-9)', () => {
  it('warns both clusters of an overdue debt during the notice, until it is paid', () => {
    const trade = new TradingClusters(['france', 'spain'], {
      debtDueUs: MONTH_US,
      debtNoticeUs: 5 * MONTH_US,
    });
    const { rig } = trade;
    const listMessages = (name: string): string[] =>
      listDebtProblems(rig.node(name), rig.nowUs + rig.wallOffsetUs).map(({ message }) => message);
    trade.serve('france', 'spain', 3);
    trade.months(3);
    expect(listMessages('france-2').join()).to.match(
      /^This cluster is 0.33 EUR overdue, so spain serves .* from /,
    );
    expect(listMessages('spain-2').join()).to.match(
      /^france is 0.33 EUR overdue, so this cluster serves .* from /,
    );
    trade.remit('spain', 'spain-1', 3);
    trade.months(0.5);
    expect([...listMessages('france-2'), ...listMessages('spain-2')]).to.deep.equal([]);
  });
});
