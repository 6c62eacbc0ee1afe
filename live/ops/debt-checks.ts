/** Reports overdue debts between clusters, so that operators learn of a notice while it runs (R2-9). */
import type { Arrears } from '../../core/economy/ledger/settlement-documents.ts';
import { counterpartyName } from '../../core/economy/settlement/parties.ts';
import { accountsOf } from '../../core/economy/settlement/state.ts';
import type { Node } from '../../core/node/node-state.ts';
import { formatAmount } from '../client/amount-text.ts';
import { shellWord, warning, type Problem } from './problem.ts';

export function listDebtProblems(node: Node, nowUs: number): Problem[] {
  const { settlement } = node.features;
  if (settlement === null || node.bridge === null) return [];
  return accountsOf(settlement).flatMap(({ account, arrears, notice }) => {
    const cluster = counterpartyName(node, account);
    const describe = ({ micros, limitedWallUs }: Arrears, server: string): string => {
      const when =
        limitedWallUs <= nowUs ? 'until it is paid' : `from ${new Date(limitedWallUs / 1_000).toISOString()}`;
      return `${formatAmount(micros, account.currency)} overdue, so ${server} serves it only lifeline requests ${when}.`;
    };
    const command = `watershed ledger settle ${shellWord(cluster)}`;
    const problems: Problem[] = [];
    if (notice !== null)
      problems.push(
        warning(
          'billing',
          `This cluster is ${describe(notice, cluster)}`,
          `Pay the debt that \`${command}\` shows, and ask the operators of ${cluster} to record the payment.`,
        ),
      );
    if (arrears !== null)
      problems.push(
        warning(
          'billing',
          `${cluster} is ${describe(arrears, 'this cluster')}`,
          `If it has paid, record the payment: ${command} AMOUNT --reference TEXT`,
        ),
      );
    return problems;
  });
}
