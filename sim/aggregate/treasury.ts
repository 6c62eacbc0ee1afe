import { addCost, NO_COST, roundUp, shareOf } from '../../core/economy/ledger/amounts.ts';
import type { TariffTerms } from '../../core/economy/ledger/tariffs.ts';
import type { Purpose } from '../../core/economy/ledger/documents.ts';
import { sharePpmOf, defaultPurposes } from '../people/spending.ts';
import type { ResolvedSpending } from '../scenario/economy/resolved-economy.ts';
import type { RunContext } from './context.ts';

export function priceOfTokens(tokens: number, microsPerThousand: number): number {
  return roundUp(addCost(NO_COST, Math.round(tokens), microsPerThousand));
}

function emptyMonth() {
  return { fromOthersMicros: 0, spentMicros: 0, investedMicros: 0, levyMicros: 0, rebateMicros: 0 };
}

/** A cluster's closing balances, and its payments in the current month. */
export class Treasury {
  cashMicros = 0;
  /** The renewal share of all bills, minus the spending on infrastructure. */
  reserveMicros = 0;
  /** Levy that has been set aside and has not yet helped another cluster. */
  levyFundMicros = 0;
  month = emptyMonth();
  /** Each planned payment, with the revenue and the tokens since it was last made. */
  private readonly planned: { readonly spending: ResolvedSpending; paidMicros: number; tokens: number }[];

  constructor(planned: readonly ResolvedSpending[]) {
    this.planned = planned.map((spending) => ({ spending, paidMicros: 0, tokens: 0 }));
  }

  beginMonth(): void {
    this.month = emptyMonth();
  }

  /** Makes the month's payments. Rebates are only summed, because they are credited to accounts and cost no cash. */
  spend(context: RunContext, tariff: TariffTerms, paidMicros: number, tokens: number): void {
    for (const purpose of defaultPurposes(this.planned.map(({ spending }) => spending)))
      this.pay(purpose, shareOf(paidMicros, sharePpmOf(tariff, purpose)));
    for (const one of this.planned) {
      const { purpose, micros, sharePpm, microsPerThousand } = one.spending;
      one.paidMicros += paidMicros;
      one.tokens += tokens;
      const times = timesBefore(one.spending, context.endUs) - timesBefore(one.spending, context.nowUs);
      if (times === 0) continue;
      if (micros !== null) this.pay(purpose, times * micros);
      else if (microsPerThousand !== undefined)
        this.pay(purpose, priceOfTokens(one.tokens, microsPerThousand));
      else this.pay(purpose, shareOf(one.paidMicros, sharePpm ?? 0));
      [one.paidMicros, one.tokens] = [0, 0];
    }
  }

  pay(purpose: Purpose, micros: number): void {
    if (purpose === 'rebate') {
      this.month.rebateMicros += micros;
      return;
    }
    this.cashMicros -= micros;
    this.month.spentMicros += micros;
    if (purpose === 'infrastructure') {
      this.reserveMicros -= micros;
      this.month.investedMicros += micros;
    } else if (purpose === 'levy') {
      this.levyFundMicros += micros;
      this.month.levyMicros += micros;
    }
  }

  receiveFromOthers(micros: number): void {
    this.cashMicros += micros;
    this.month.fromOthersMicros += micros;
  }

  /** Takes up to `micros` from the levy fund, and returns the amount taken. */
  takeLevy(micros: number): number {
    const taken = Math.min(micros, this.levyFundMicros);
    this.levyFundMicros -= taken;
    return taken;
  }
}

function timesBefore({ atUs, everyUs }: ResolvedSpending, us: number): number {
  if (us <= atUs) return 0;
  return everyUs === null ? 1 : Math.ceil((us - atUs) / everyUs);
}

/** Each cluster's levy fund covers the negative cash of the other clusters, in proportion to their deficits. */
export function shareLevy(treasuries: readonly Treasury[]): void {
  for (const giver of treasuries) {
    const needy = treasuries.filter((other) => other !== giver && other.cashMicros < 0);
    const needMicros = needy.reduce((sum, { cashMicros }) => sum - cashMicros, 0);
    const covered = Math.min(1, giver.levyFundMicros / needMicros);
    for (const other of needy)
      other.receiveFromOthers(giver.takeLevy(Math.floor(-other.cashMicros * covered)));
  }
}
