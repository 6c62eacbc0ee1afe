import { describeTariff } from '../../live/client/tariff-text.ts';
import type { ToldMoney } from '../../live/client/ledger-client.ts';
import { sayTime } from '../governance/format.ts';
import { say } from '../terminal/lines.ts';

/** Prints the current tariff and any announced ones. */
export function describePrices({ tariffs, wallUs }: ToldMoney): void {
  const now = tariffs.findLastIndex(({ fromWallUs }) => fromWallUs <= wallUs);
  for (const { tariff, fromWallUs } of tariffs.slice(Math.max(0, now))) {
    say(`\n${fromWallUs <= wallUs ? 'Since' : 'From'} ${sayTime(fromWallUs, wallUs)}`);
    for (const line of describeTariff(tariff)) say(`  ${line}`);
  }
}
