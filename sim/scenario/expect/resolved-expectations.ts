import { OUTCOMES } from '../../../core/governance/documents/documents.ts';

/** The expected results of a scenario, and the names that `expect` accepts. */

/** Liveness goals that must be reached after the last fault. See sim/checks/unmet.ts. */
const GOALS = {
  'nodes-ready': 'every node that is up and not frozen is ready',
  'live-nodes-listed': 'every index node lists all members of its cluster that are up',
  'directories-converge':
    'all index nodes of a cluster list the same manifest versions for its running members',
  'membership-agrees': 'running members know each other, and none considers a stopped member alive',
  'sessions-up': 'the bridges of peered clusters have working sessions',
  'clusters-discovered': 'every bridge lists the clusters within three peerings of its own',
  'pods-replicated': 'every acknowledged pod has as many replicas as its policy and the running hosts allow',
  'versions-converge':
    'the eligible nodes of a cluster that follow a model run the same version: the published one or its predecessor',
  'requests-ended': 'no request is open beyond its deadline',
  'decisions-made':
    'all running members of a cluster have the same decisions, and every finished ballot is counted',
  'bills-paid': 'every subscriber has paid its last bill in full',
} as const;
export type GoalName = keyof typeof GOALS;
export const GOAL_NAMES = Object.keys(GOALS) as GoalName[];

export const LEVEL_PHASES = ['before', 'during', 'after', 'always'] as const;
type LevelPhase = (typeof LEVEL_PHASES)[number];

/** The actual state of a member when another node declared it dead. See sim/checks/detector-accuracy.ts. */
export const ACTUAL_STATES = ['rightly', 'cut-off', 'falsely'] as const;
export type ActualState = (typeof ACTUAL_STATES)[number];

/** One witness per ballot outcome, and `decision-contested` for a fork in the decision log. */
export const DECISION_WITNESSES = [
  ...OUTCOMES.map((outcome) => `decision-${outcome.replace(' ', '-')}`),
  'decision-contested',
];

/** Billing witnesses. See `witnessesOfMoney`. */
export const MONEY_WITNESSES = [
  'money-tariff',
  'money-refused',
  'money-arrears',
  'money-too-dear',
  'money-short',
  'money-overpaid',
  'money-retried',
  'money-billed-twice',
  'money-lifeline-refused',
] as const;
export type MoneyWitness = (typeof MONEY_WITNESSES)[number];

export interface ResolvedExpectations {
  /** Minimum success rate. A lower rate makes the verdict `violated`. */
  readonly okAtLeastPpm: number;
  /** Witnesses that must each occur at least once. Otherwise the verdict is `vacuous`. */
  readonly sometimes: readonly string[];
  /** Witnesses that must not occur. Otherwise the verdict is `violated`. */
  readonly never: readonly string[];
  /** The witnesses of `never` that are also forbidden under random faults. */
  readonly neverUnderFaults?: readonly string[];
  /** Invariants that the run must exercise. Otherwise the verdict is `vacuous`. */
  readonly always?: readonly string[];
  /** Invariants that are not checked, because the scenario breaks their assumptions. */
  readonly suspends?: readonly string[];
  /** Set by `--checks guarantees`, which skips the internal checks. It does not affect the simulation. */
  readonly checks?: 'guarantees';
  /** Set with `checks` by `compare` and `sweep`, which still evaluate the internal checks that `always` names. */
  readonly keepsNamedChecks?: true;
  readonly eventually?: readonly ResolvedGoal[];
  readonly levels?: readonly ResolvedLevel[];
}

/** A goal that must be reached within `withinUs` of the last fault change. Otherwise the verdict is `stalled`. */
export interface ResolvedGoal {
  readonly goal: GoalName;
  readonly withinUs: number;
}

/** A service level objective for one region or for all users. Null fields are not checked. */
export interface ResolvedLevel {
  /** Selects requests sent before the first fault, between then and the end of the last fault, or afterwards. */
  readonly phase: LevelPhase;
  /** Selects requests by send time instead: `fromUs` is inclusive and `untilUs` is exclusive. Both are optional. */
  readonly fromUs?: number;
  readonly untilUs?: number;
  readonly region: string | null;
  readonly okAtLeastPpm: number | null;
  /** Limit on the 95th percentile of latency. */
  readonly p95Us: number | null;
}

/**
 * The recovery phase. At `fromUs`, a core of the federation is healed and all other active faults become permanent. The
 * core must work again within `withinUs`, or the verdict is `stalled`.
 */
export interface ResolvedCalm {
  /** Null means a random time. */
  readonly fromUs: number | null;
  readonly withinUs: number;
  /** The clusters of the core, or null for a random majority. */
  readonly clusters: readonly string[] | null;
  /** If set, the core consists of all honest nodes and `clusters` is ignored. */
  readonly isWhole?: true;
  /** With `isWhole`, leaves lost validators out of the core, as every other kind of core does. */
  readonly omitsLost?: true;
  /** Set once the core is chosen: its nodes, and the indices of the workloads that only probe it. */
  readonly settled: { readonly core: readonly string[]; readonly probes: readonly number[] } | null;
}
