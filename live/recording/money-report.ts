/** One node's billing data, for the dashboard's Money view. Only the node's owner and its operators may read it. */
import { z } from 'zod';
import { describeLedger } from '../http/economy/accounts-http.ts';
import type { Bookkeeper } from '../http/economy/bookkeeper.ts';
import type { SettlementReport } from '../http/economy/settlement-report.ts';
import { describeSettlements } from '../http/economy/settlements-http.ts';
import type { LiveNode } from '../node/live-node.ts';

export const moneyReportSchema = z.object({
  /** What `GET /v1/ledger` tells an operator. Null except on a gateway. */
  ledger: z.record(z.string(), z.unknown()).nullable(),
  /** Null except on a bridge. */
  settlements: z.array(z.custom<SettlementReport>()).nullable(),
});
export type MoneyReport = z.output<typeof moneyReportSchema>;

export async function reportMoney(live: LiveNode, bookkeeper: Bookkeeper): Promise<MoneyReport> {
  return {
    ledger: live.user === null ? null : await describeLedger(live, bookkeeper, true),
    settlements: live.driver.node.bridge === null ? null : describeSettlements(live),
  };
}
