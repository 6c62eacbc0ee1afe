import { addCost, NO_COST, roundUp, shareOf } from '../../core/economy/ledger/amounts.ts';
import type { TariffTerms } from '../../core/economy/ledger/tariffs.ts';
import type { Purpose } from '../../core/economy/ledger/documents.ts';
import { accruesFromUs, sharePpmOf, defaultPurposes } from '../people/economy/spending.ts';
import type { ResolvedSpending } from '../scenario/economy/resolved-economy.ts';
import type { RunContext } from './context.ts';

export function priceOfTokens(tokens: number, microsPerThousand: number): number {
  return roundUp(addCost(NO_COST, Math.round(tokens), microsPerThousand));
}

function emptyMonth() {
  return {
    fromOthersMicros: 0,
    spentMicros: 0,
    investedMicros: 0,
    levyMicros: 0,
    rebateMicros: 0,
    levyReceivedMicros: 0,
    levyRefundMicros: 0,
    toOthersMicros: 0,
    salesMicros: 0,
  };
}

/** A cluster's closing balances, and its payments in the current month. */
export class Treasury {
  cashMicros = 0;
  /** The renewal share of all bills, minus the spending on infrastructure. */
  reserveMicros = 0;
  /** Levy that has been set aside and has not yet helped another cluster. */
  levyFundMicros = 0;
  /** A cluster that has left the federation pays no levy. */
  paysLevy = true;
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
      if (context.nowUs <= accruesFromUs(one.spending) && context.endUs <= one.spending.atUs) continue;
      one.paidMicros += paidMicros;
      one.tokens += tokens;
      const times = timesBefore(one.spending, context.endUs) - timesBefore(one.spending, context.nowUs);
      if (times === 0) continue;
      if (micros !== null) this.pay(purpose, times * micros);
      else if (microsPerThousand !== undefined)
        this.pay(purpose, priceOfTokens(one.tokens, microsPerThousand));
      else this.pay(purpose, shareOf(one.paidMicros, sharePpm ?? 0));
      one.paidMicros = 0;
      one.tokens = 0;
    }
  }

  pay(purpose: Purpose, micros: number): void {
    if (purpose === 'levy' && !this.paysLevy) return;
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

  private receiveFromOthers(micros: number): void {
    this.cashMicros += micros;
    this.month.fromOthersMicros += micros;
  }

  receiveSales(micros: number): void {
    this.cashMicros += micros;
    this.month.salesMicros += micros;
  }

  payPeer(peer: Treasury, micros: number): void {
    this.pay('operations', micros);
    this.month.toOthersMicros += micros;
    peer.receiveFromOthers(micros);
  }

  grantLevy(other: Treasury, micros: number): void {
    this.levyFundMicros -= micros;
    other.month.levyReceivedMicros += micros;
    other.receiveFromOthers(micros);
  }

  /** Covers the negative cash of other clusters from the levy fund, in proportion to their deficits. */
  shareLevy(needy: readonly Treasury[]): void {
    const needMicros = needy.reduce((sum, { cashMicros }) => sum - cashMicros, 0);
    const covered = Math.min(1, this.levyFundMicros / needMicros);
    for (const other of needy)
      this.grantLevy(other, Math.min(this.levyFundMicros, Math.floor(-other.cashMicros * covered)));
  }

  /** Stops the levy, and returns the unspent fund to the cash. */
  endLevy(): void {
    this.paysLevy = false;
    this.month.levyRefundMicros += this.levyFundMicros;
    this.receiveFromOthers(this.levyFundMicros);
    this.levyFundMicros = 0;
  }
}

function timesBefore({ atUs, everyUs, untilUs = Infinity }: ResolvedSpending, endUs: number): number {
  const us = Math.min(endUs, untilUs);
  if (us <= atUs) return 0;
  return everyUs === null ? 1 : Math.ceil((us - atUs) / everyUs);
}
