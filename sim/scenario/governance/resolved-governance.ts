import type { ChangeName } from '../../../core/governance/documents/changes.ts';
import type { Track } from '../../../core/governance/documents/tracks.ts';
import type { ResolvedUse } from '../../extensions/definition.ts';
import type { ResolvedTrigger } from '../aggregate/resolved-aggregate.ts';
import type { ResolvedMemberAssembly } from '../aggregate/resolved-assembly.ts';
import type { BEHAVIOURS, EXTRA_BEHAVIOURS } from './governance-schema.ts';
import type { CouncilTerms } from '../../../core/governance/documents/documents.ts';

/**
 * The voting rules, operator behaviour and proposals of a cluster. Operators are numbered from 1, and those admitted
 * during the run get the following numbers.
 */
export interface ResolvedGovernance {
  /** The time at which the operators submit their charter. */
  readonly fromUs: number;
  /** Interval at which each operator polls for open proposals. */
  readonly lookUs: number;
  /** An operator appoints a new validator after its current one has been down for this duration. */
  readonly replaceUs: number;
  /** A cluster's operators continue the log after its validators have had no quorum for this duration. Absent: never. */
  readonly recoverUs?: number;
  /** Voter fatigue: the share by which turnout drops for each other recent ballot. */
  readonly tiresPpm: number;
  /** The name of each operator's validator node. */
  readonly tellers: readonly string[];
  /** Operators whose behaviour differs from always voting honestly. */
  readonly people: readonly ResolvedPeople[];
  /** The voting rule in aggregate mode. Defaults to `majority`. */
  readonly rule?: ResolvedUse;
  /** In aggregate mode, replaces the protocol's limit on the operators that one delegate can represent. */
  readonly delegateLimit?: number;
  /** In aggregate mode, set if the cluster's subscribers decide its tariffs. */
  readonly memberAssembly?: ResolvedMemberAssembly;
  /** True if the tracks have the majority rule of a newly drafted charter. */
  readonly hasSafeguards?: true;
  readonly tracks: readonly Track[];
  /** Sorted by time. */
  readonly proposals: readonly ResolvedProposal[];
}

/** A region or council, in which operators of several clusters vote. It numbers its operators separately. */
export interface ResolvedAssembly extends ResolvedGovernance {
  /** `region eu`, or `council`. */
  readonly name: string;
  /** Set for a council in which each cluster appoints one seat. */
  readonly council?: CouncilTerms;
  /** The scope, e.g. `region eu` or `council eu americas asia`. See core/governance/scopes.ts. */
  readonly scope: string;
  /** Each member's cluster and operator number there. Members without a validator start as candidates without a seat. */
  readonly members: readonly { readonly cluster: string; readonly number: number }[];
}

export type Behaviour = (typeof BEHAVIOURS)[number];

export interface ResolvedPeople {
  readonly operators: readonly number[];
  readonly are: Behaviour;
  /** Additional behaviours that are combined with `are`. */
  readonly also?: readonly (typeof EXTRA_BEHAVIOURS)[number][];
  /** An extension's voter behaviour, which replaces the choices of `are`. */
  readonly behaviour?: ResolvedUse;
  readonly votesPpm: number;
  /** The delegate (for `delegating`), the briber (for `bribed`) or the controlling operator (for `sybils` and `colluding`). */
  readonly whom?: number;
  /** The size of the bribe. Operators demand 1 on average. */
  readonly pays?: number;
  /** Interval between spam proposals, or between granting and withdrawing a delegation. */
  readonly everyUs?: number;
  /** Share of proposals that the operators comment on. Defaults to 0. */
  readonly commentsPpm?: number;
  /** Interval between voluntary changes of validator. If absent, operators replace only failed validators. */
  readonly movesUs?: number;
  /** In aggregate mode, each operator's number of votes, and the factor on its utilities. Both default to 1. */
  readonly weight?: number;
  readonly stake?: number;
}

export interface ResolvedProposal {
  readonly atUs: number;
  readonly by: number;
  /** The name is also the title of the proposal document. */
  readonly name: string;
  readonly track: string;
  readonly changes: readonly ResolvedChange[];
  /** The proposal's benefit to all operators. `position` is its point in opinion space, where the status quo is (0, 0). */
  readonly appeal: number;
  readonly position: readonly [number, number];
  /** Operators who support or oppose the proposal regardless of its appeal. */
  readonly wantedBy: readonly number[];
  readonly unwantedBy: readonly number[];
  /** Set if its admission raises the threshold, or its removals may be permanent on a temporary track (R8.2-13). */
  readonly majoritySigns?: true;
  readonly isPermanent?: true;
  /** In aggregate mode, the interval at which the proposal recurs, and the condition for submitting it. */
  readonly everyUs?: number;
  readonly when?: ResolvedTrigger;
}

/** One setting that a proposal changes, and its new value. See `changes.ts`. */
export interface ResolvedChange {
  readonly what: ChangeName;
  /** Depends on `what`: e.g. the confirmed proposal, a model version (`lifeos/summary-v1@2`) or a followed scope. */
  readonly name: string;
  /** For a `tariff` without a name, the factor on all prices in ppm. */
  readonly value: number | null;
  /** The operator who is admitted, removed or nominated. */
  readonly operator?: number;
  /** The name of the admitted operator's validator, or of the node that represents a cluster. */
  readonly teller?: string;
  /** The name of the node that is removed or allowed back, or whose key gains or loses a role. */
  readonly node?: string;
}
