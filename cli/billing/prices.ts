import { describeTariff } from '../../live/client/tariff-text.ts';
import type { BillingInfo } from '../../live/client/ledger-client.ts';
import { formatTime } from '../governance/format.ts';
import { printLine } from '../terminal/lines.ts';

export function describePrices({ tariffs, wallUs }: BillingInfo): void {
  const now = tariffs.findLastIndex(({ fromWallUs }) => fromWallUs <= wallUs);
  for (const { tariff, fromWallUs } of tariffs.slice(Math.max(0, now))) {
    printLine(`\n${fromWallUs <= wallUs ? 'Since' : 'From'} ${formatTime(fromWallUs, wallUs)}`);
    for (const line of describeTariff(tariff)) printLine(`  ${line}`);
  }
}
