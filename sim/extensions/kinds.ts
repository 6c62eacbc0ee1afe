/**
 * Extensions add named definitions to the simulator. This file defines the module format. `registry.ts` finds the
 * definitions that a scenario names, `guard.ts` calls them, and `sim/run/extensions/` loads modules.
 */
import type { VoterBehaviour } from './voter-behaviour.ts';
import type {
  AggregateInvariant,
  AggregateMetric,
  ChurnBehaviour,
  DivestmentBehaviour,
  ExitBehaviour,
  InsolvencyBehaviour,
  InvestmentBehaviour,
  OpinionBehaviour,
  UseBehaviour,
  VotingRule,
} from '../aggregate/definitions.ts';
import type { DemandModel } from './demand-model.ts';
import type { InvariantDefinition } from './invariant.ts';
import type { MetricDefinition } from './metric.ts';
import type { RoutingPolicy } from './routing-policy.ts';
import type { RetryPolicy } from './retry-policy.ts';
import type { ScalingPolicy } from './scaling-policy.ts';

/** The type of definition for each key of an extension. */
export interface Definitions {
  readonly voterBehaviours: VoterBehaviour;
  readonly demandModels: DemandModel;
  readonly routingPolicies: RoutingPolicy;
  readonly retryPolicies: RetryPolicy;
  readonly scalingPolicies: ScalingPolicy;
  readonly metrics: MetricDefinition;
  readonly invariants: InvariantDefinition;
  readonly votingRules: VotingRule;
  readonly useBehaviours: UseBehaviour;
  readonly churnBehaviours: ChurnBehaviour;
  readonly investmentBehaviours: InvestmentBehaviour;
  readonly opinionBehaviours: OpinionBehaviour;
  readonly divestmentBehaviours: DivestmentBehaviour;
  readonly insolvencyBehaviours: InsolvencyBehaviour;
  readonly exitBehaviours: ExitBehaviour;
  readonly aggregateMetrics: AggregateMetric;
  readonly aggregateInvariants: AggregateInvariant;
}

export type Kind = keyof Definitions;

/** The default export of an extension module: definitions by kind, and then by name. */
export type Extension = { readonly [K in Kind]?: Readonly<Record<string, Definitions[K]>> };

interface KindRules {
  /** The kind's name in messages. */
  readonly label: string;
  /** The functions that a definition must have, and those that it may have. */
  readonly required: readonly string[];
  readonly optional: readonly string[];
  /** The other fields that a definition may have, besides `parameters`. */
  readonly fields?: readonly string[];
}

export const KINDS: Readonly<Record<Kind, KindRules>> = {
  voterBehaviours: { label: 'voter behaviour', required: ['vote'], optional: ['takesPart'] },
  demandModels: { label: 'demand model', required: [], optional: ['gap', 'size'] },
  routingPolicies: { label: 'routing policy', required: [], optional: ['choose', 'chooseCluster'] },
  retryPolicies: { label: 'retry policy', required: ['retry'], optional: [] },
  scalingPolicies: { label: 'scaling policy', required: ['scale'], optional: [] },
  metrics: { label: 'metric', required: ['measure'], optional: [], fields: ['meaning', 'unit'] },
  invariants: {
    label: 'invariant',
    required: [],
    optional: ['onRequest', 'onSecond'],
    fields: ['statement'],
  },
  votingRules: { label: 'voting rule', required: ['ballot', 'count'], optional: [] },
  useBehaviours: { label: 'use behaviour', required: ['use'], optional: ['priceFor'] },
  churnBehaviours: { label: 'churn behaviour', required: ['churn'], optional: [] },
  investmentBehaviours: { label: 'investment behaviour', required: ['invest'], optional: [] },
  opinionBehaviours: { label: 'opinion behaviour', required: ['shift'], optional: [] },
  divestmentBehaviours: { label: 'divestment behaviour', required: ['sell'], optional: [] },
  insolvencyBehaviours: { label: 'insolvency behaviour', required: ['fails'], optional: [] },
  exitBehaviours: { label: 'exit behaviour', required: ['leaves'], optional: [] },
  aggregateMetrics: {
    label: 'aggregate metric',
    required: ['measure'],
    optional: [],
    fields: ['meaning', 'unit'],
  },
  aggregateInvariants: {
    label: 'aggregate invariant',
    required: ['check'],
    optional: [],
    fields: ['statement'],
  },
};

/** Returns its argument. Use it for the default export of an extension, so that editors know the types. */
export function defineExtension(extension: Extension): Extension {
  return extension;
}
