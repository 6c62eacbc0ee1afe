import type { Definitions, Kind } from './kinds.ts';
import {
  CHURN_BEHAVIOURS,
  DIVESTMENT_BEHAVIOURS,
  EXIT_BEHAVIOURS,
  INSOLVENCY_BEHAVIOURS,
  INVESTMENT_BEHAVIOURS,
  OPINION_BEHAVIOURS,
  USE_BEHAVIOURS,
  VOTING_RULES,
} from './built-in-aggregate.ts';
import { VOTER_BEHAVIOURS } from './built-in-voters.ts';
import { DEFAULT_DEMAND, SAMPLED } from './demand-model.ts';
import { BASELINE_ROUTING, CORE_ROUTING } from './routing-policy.ts';

/** An extension's definition with one of these names replaces the built-in one. */
export const REPLACEABLE: { readonly [K in Kind]?: readonly string[] } = {
  routingPolicies: ['least-work', ...Object.keys(BASELINE_ROUTING)],
};

/** The definitions that need no extension. An extension may not reuse their names, except those in `REPLACEABLE`. */
export const BUILT_INS: { readonly [K in Kind]: Readonly<Record<string, Definitions[K]>> } = {
  voterBehaviours: VOTER_BEHAVIOURS,
  demandModels: { [DEFAULT_DEMAND]: SAMPLED },
  routingPolicies: { 'least-work': CORE_ROUTING, ...BASELINE_ROUTING },
  retryPolicies: { never: { retry: () => null } },
  scalingPolicies: { fixed: { scale: ({ target }) => target } },
  metrics: {},
  invariants: {},
  votingRules: VOTING_RULES,
  useBehaviours: USE_BEHAVIOURS,
  churnBehaviours: CHURN_BEHAVIOURS,
  investmentBehaviours: INVESTMENT_BEHAVIOURS,
  opinionBehaviours: OPINION_BEHAVIOURS,
  divestmentBehaviours: DIVESTMENT_BEHAVIOURS,
  insolvencyBehaviours: INSOLVENCY_BEHAVIOURS,
  exitBehaviours: EXIT_BEHAVIOURS,
  aggregateMetrics: {},
  aggregateInvariants: {},
};
