import type { TariffTerms } from '../../../core/economy/ledger/tariffs.ts';
import type { ResolvedUse } from '../../extensions/definition.ts';

/** The limits of aggregate mode. */
export const MAX_MONTHS = 1_200;
export const MAX_PEOPLE = 2_000_000;
/** The nodes that one cluster can buy. */
export const MAX_PURCHASED_NODES = 10_000;

/** A proposal to leave the federation is resolved as a `peering` change with this name. */
export const ALL_PEERS = '*';

/** The protocol parameters that limit a new tariff. Decisions can change them. */
export const TARIFF_PARAMETERS = ['tariffRisePpm', 'tariffNoticeUs', 'lifelineRequests'] as const;

/** The terms of an economy that decide a member's bill. */
export interface ResolvedPrices extends Pick<TariffTerms, 'fixedMicros' | 'lifelineRequests' | 'blocks'> {
  readonly prepaidTokens: number;
}

/** The calendar and the behaviours of a scenario with `fidelity: aggregate`. */
export interface ResolvedAggregate {
  readonly months: number;
  readonly monthUs: number;
  readonly dayUs: number;
  /** The currency of all clusters. */
  readonly currency: string;
  /** The yearly growth of each person's demand. */
  readonly growthPpm: number;
  /** The Gini coefficient of demand within a group of users. */
  readonly spreadPpm: number;
  readonly use: ResolvedUse;
  readonly churn: ResolvedUse;
  readonly investment: ResolvedUse;
  readonly opinion: ResolvedUse;
  /** If absent, no cluster sells nodes, closes or leaves without a vote. */
  readonly divestment?: ResolvedUse;
  readonly insolvency?: ResolvedUse;
  readonly exit?: ResolvedUse;
  /** The yearly interest on negative cash. */
  readonly interestPpm?: number;
  /** The operators whose majority a council member follows. Defaults to `free`, its own opinion. */
  readonly mandate?: 'free' | 'cluster' | 'region';
  /** The prices at which today's use was observed, as far as the scenario states them. */
  readonly today?: Partial<ResolvedPrices>;
  /** All aggregate metrics and invariants that the extensions define, with their parameters. */
  readonly metrics: readonly ResolvedUse[];
  readonly invariants: readonly ResolvedUse[];
  /** If absent, nodes cost nothing and no cluster buys any. */
  readonly hardware?: {
    readonly priceMicros: number;
    readonly upkeepMicros: number;
    readonly resaleMicros?: number;
    readonly deliveryUs: number;
  };
}

/** The conditions on the previous month under which a proposal is submitted. All must hold. */
export interface ResolvedTrigger {
  readonly answeredBelowPpm?: number;
  readonly churnAbovePpm?: number;
  readonly coveredBelowPpm?: number;
  readonly coveredAbovePpm?: number;
}
