import type { TariffTerms } from '../../../core/economy/ledger/tariffs.ts';
import type { Purpose, Tariff } from '../../../core/economy/ledger/documents.ts';

/** The tariffs, customers and spending of a cluster. Amounts are in millionths of the currency unit. */
export interface ResolvedEconomy {
  readonly currency: string;
  /** Sorted by start time. The first tariff applies from time 0. */
  readonly tariffs: readonly ResolvedTariff[];
  /** Tokens per month that are included in the fixed charge. */
  readonly prepaidTokens: number;
  /** Share of payments that are also entered wrongly and then reversed. Defaults to 0. */
  readonly mistakesPpm?: number;
  /** The opening cash. Defaults to 0. */
  readonly cashMicros?: number;
  readonly people: ResolvedPayers;
  readonly spending: readonly ResolvedSpending[];
}

export interface ResolvedTariff extends Pick<
  Tariff,
  'fixedMicros' | 'lifelineRequests' | 'blocks' | 'renewalPpm' | 'jobsPpm' | 'levyPpm'
> {
  /** The initial tariff is named `first`. */
  readonly name: string;
  readonly fromUs: number;
  /** Price per thousand MiB-hours of pod storage. If absent, storage is free. */
  readonly storageMicros?: number;
  /** The time at which operators sign and publish the tariff. */
  readonly announcedUs: number;
  /** The price that an aggregate run sets so that the tariff yields the revenue of the one in force. */
  readonly equalRevenue?: MovingPrice;
}

/** The fixed charge, all block prices in proportion, or the price of the block with this index. */
export type MovingPrice = 'fixed' | 'blocks' | number;

export interface ResolvedPayers {
  /** Share of users who have an account. */
  readonly accountsPpm: number;
  /** Mean monthly income. `inequalityPpm` is its Gini coefficient. */
  readonly incomeMicros: number;
  readonly inequalityPpm: number;
  /** Maximum share of their income that users spend on the service. */
  readonly spendsPpm: number;
  /** Mean value of an answer to a user with an average income. */
  readonly worthMicros: number;
  readonly latePpm: number;
  readonly neverPpm: number;
  /** Share of users who close their account during the run. */
  readonly closesPpm: number;
}

export interface ResolvedSpending {
  readonly atUs: number;
  /** Null for a one-off payment. */
  readonly everyUs: number | null;
  /** A repeated payment is made only before this time. */
  readonly untilUs?: number;
  readonly purpose: Purpose;
  /** A fixed amount, or null if the amount follows from `sharePpm` or `microsPerThousand`. */
  readonly micros: number | null;
  /** Share of the revenue since the previous payment, or null for the share that the current tariff allocates. */
  readonly sharePpm: number | null;
  /** Cost per thousand tokens that the cluster's own nodes computed for its own users. */
  readonly microsPerThousand?: number;
  readonly payee: string;
  readonly isImport: boolean;
  /** The market price, or null if it equals the amount paid. */
  readonly fairMicros: number | null;
  /** The numbers of the signing operators, or null for all operators. */
  readonly signers: readonly number[] | null;
}

export interface ResolvedBills {
  readonly currency: string;
  readonly tariff: TariffTerms;
  readonly accounts: number;
  readonly prepaidTokens: number;
}
