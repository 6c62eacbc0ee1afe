import { sumOf } from '../base/arithmetic.ts';
import type { MonthRecord } from './records.ts';

/** Half of the smallest amount, plus a share of the amounts for the error of floating-point sums. */
const TOLERANCE = 5e-7;
const RELATIVE_TOLERANCE = 1e-14;

/**
 * Checks that a month's reported money is conserved, and returns the violations. `before` and `after` hold one record per
 * cluster, and `before` has the opening cash in the first month. It reads only the records, so it also finds a flow that they omit.
 */
export function findLostMoney(
  before: readonly Partial<MonthRecord>[],
  after: readonly MonthRecord[],
): string[] {
  const violations: string[] = [];
  const balance = (account: string, terms: readonly number[]): void => {
    const gap = sumOf(terms, (term) => term);
    if (!(Math.abs(gap) <= TOLERANCE + RELATIVE_TOLERANCE * sumOf(terms, Math.abs)))
      violations.push(`${account} is out of balance by ${gap.toFixed(6)}`);
  };
  const fund: number[] = [];
  const trade: number[] = [];
  after.forEach((one, i) => {
    const { cash = 0, levyFund = 0 } = before.at(i) ?? {};
    balance(`the cash of ${one.cluster}`, [
      cash,
      one.revenue,
      one.fromOthers,
      one.sales,
      -one.spent,
      -one.cash,
    ]);
    fund.push(levyFund, one.levy, -one.levyReceived, -one.levyRefund, -one.levyFund);
    trade.push(one.toOthers, one.levyReceived, one.levyRefund, -one.fromOthers);
  });
  balance('the levy fund', fund);
  balance('the trade between clusters', trade);
  return violations;
}
