import type { Purpose, Tariff } from '../../core/economy/ledger/documents.ts';

/** What people pay in a cluster, what they are like, and what their money is spent on. Plain JSON. Money is in millionths. */
export interface ResolvedEconomy {
  readonly currency: string;
  /** In order of the time from which they hold: the first from the start. */
  readonly tariffs: readonly ResolvedTariff[];
  /** Tokens a month that the fixed charge pays for. */
  readonly prepaidTokens: number;
  /** The share of payments that are also entered wrongly and then reversed; absent: none. */
  readonly mistakesPpm?: number;
  readonly people: ResolvedPayers;
  readonly spending: readonly ResolvedSpending[];
}

export interface ResolvedTariff extends Pick<
  Tariff,
  'fixedMicros' | 'lifelineRequests' | 'blocks' | 'renewalPpm' | 'jobsPpm' | 'levyPpm'
> {
  /** The first is called `first`. */
  readonly name: string;
  readonly fromUs: number;
  /** Of a thousand MiB-hours of pods; absent: they cost nothing. */
  readonly storageMicros?: number;
  /** When operators sign it and bring it to their cluster. */
  readonly announcedUs: number;
}

export interface ResolvedPayers {
  /** How many have an account. */
  readonly accountsPpm: number;
  /** A month, on average, and how unequal: a Gini coefficient. */
  readonly incomeMicros: number;
  readonly inequalityPpm: number;
  /** What they spend on this at most, of their income. */
  readonly spendsPpm: number;
  /** What an answer is worth to somebody with an average income, on average. */
  readonly worthMicros: number;
  readonly latePpm: number;
  readonly neverPpm: number;
  /** How many close their account before the end. */
  readonly closesPpm: number;
}

export interface ResolvedSpending {
  readonly atUs: number;
  /** Null: once. */
  readonly everyUs: number | null;
  readonly purpose: Purpose;
  /** How much; null: a share of what people have paid since the last time, or what answers since then have cost. */
  readonly micros: number | null;
  /** Null: as much as the tariff in force has for it. */
  readonly sharePpm: number | null;
  /** Of a thousand tokens that people of the cluster were answered with by its own nodes; absent: it is not for these. */
  readonly microsPerThousand?: number;
  readonly payee: string;
  readonly isImport: boolean;
  /** What it would cost elsewhere; null: as much. */
  readonly fairMicros: number | null;
  /** Who signs it, by number; null: all operators. */
  readonly signers: readonly number[] | null;
}
