/** The kinds of definition that aggregate mode takes from extensions. Amounts are in units of the currency. */
import type { Track } from '../../core/governance/documents/tracks.ts';
import type { Definition, HookContext, PolicyContext } from '../extensions/definition.ts';
import type { InvariantResult } from '../extensions/invariant.ts';
import type { MetricDefinition, MetricResult } from '../extensions/metric.ts';
import type { Vote } from '../extensions/voter-behaviour.ts';
import type { MonthRecord, RunRecords } from './records.ts';

/** The second argument of the functions that aggregate mode calls. */
export interface AggregateContext extends HookContext {
  /** This definition's memory, which is empty at the start of each run. A voting rule has one per voting body. */
  readonly state: PolicyContext['state'];
  /** The current month, from 1. Metrics get the last month. */
  readonly month: number;
  /** The cluster concerned, or the person's. Null for a metric, and for the count of a region or the council. */
  readonly cluster: string | null;
  /** An id such as `subscriber 17 of france` or `operator 2 of france`. Null if the call concerns no person. */
  readonly person: string | null;
}

/** A price that one subscriber faces. */
export interface PriceView {
  /** The price of one request of average length. */
  readonly price: number;
  /** The scenario's `worth` of an answer, scaled by this subscriber's income. */
  readonly worth: number;
  /** Monthly income. */
  readonly income: number;
}

export interface PriceResponse {
  /** The share of wanted requests that the subscriber sends at this price, from 0 to 1. */
  readonly share: number;
  /** The mean value of these requests to the subscriber. */
  readonly value: number;
}

/** A subscriber who can send only a part of the wanted requests. */
export interface ShareView extends Omit<PriceView, 'price'> {
  /** Above 0, and at most 1. */
  readonly share: number;
}

/** A demand curve. Scenarios select it with `aggregate.use`. */
export interface UseBehaviour extends Definition {
  use(subscriber: PriceView, context: AggregateContext): PriceResponse;
  /**
   * Returns the highest price at which the subscriber sends at least `share` of the wanted requests. With this function,
   * subscribers plan the month as a whole, and send their most valuable requests. Without it, they decide each request
   * at the price of the current block.
   */
  priceFor?(subscriber: ShareView, context: AggregateContext): number;
}

/** One person's month. For a former subscriber, the figures are those that a subscription would have given. */
export interface SubscriberView {
  readonly isSubscribed: boolean;
  readonly income: number;
  readonly bill: number;
  /** A moving average of the earlier bills, in which the latest has a weight of 1/6. */
  readonly usualBill: number;
  /** The value of the answers minus the bill. */
  readonly surplus: number;
  /** The share of sent requests that failed. */
  readonly failed: number;
}

/** Decides who leaves and who returns. Scenarios select it with `aggregate.churn`. */
export interface ChurnBehaviour extends Definition {
  /** Returns the probability that a subscriber leaves, or a former subscriber returns, at the end of the month. */
  churn(person: SubscriberView, context: AggregateContext): number;
}

export interface ClusterHistory {
  /** The cluster's months so far. The last one has just ended. */
  readonly months: readonly MonthRecord[];
}

export interface InvestorView extends ClusterHistory {
  /** The price of one node. */
  readonly price: number;
  /** Nodes that have been paid for but not delivered. */
  readonly ordered: number;
  /** The cluster's capacity without faults, in nodes of the kind that it buys. */
  readonly capacity: number;
}

/** Decides on new hardware. Scenarios select it with `aggregate.investment`. */
export interface InvestmentBehaviour extends Definition {
  /** Returns the number of nodes to buy. The cluster pays for them even if that makes its cash negative. */
  invest(cluster: InvestorView, context: AggregateContext): number;
}

export interface SellerView extends ClusterHistory {
  /** The proceeds of one node. */
  readonly resale: number;
  /** Each compute node's share of the cluster's capacity, in the order in which they are sold. */
  readonly shares: readonly number[];
}

/** Decides on selling hardware. Scenarios select it with `aggregate.divestment`. */
export interface DivestmentBehaviour extends Definition {
  /** Returns the number of compute nodes to sell. */
  sell(cluster: SellerView, context: AggregateContext): number;
}

/** Decides when debt closes a cluster. Scenarios select it with `aggregate.insolvency`. */
export interface InsolvencyBehaviour extends Definition {
  /** Returns true if the cluster closes permanently at the end of this month. */
  fails(cluster: ClusterHistory, context: AggregateContext): boolean;
}

/** Decides when a cluster continues on its own. Scenarios select it with `aggregate.exit`. */
export interface ExitBehaviour extends Definition {
  /** Returns true if the cluster leaves the federation permanently at the end of this month. */
  leaves(cluster: ClusterHistory, context: AggregateContext): boolean;
}

export interface OpinionView {
  /** The operator's number in the voting body, from 1. */
  readonly operator: number;
  readonly proposal: string;
  /** The completed months of the operator's own cluster. */
  readonly months: readonly MonthRecord[];
  /** The forecast effects on monthly charges net of the levy and on consumer surplus, as shares of current charges. */
  readonly revenueChange: number;
  readonly surplusChange: number;
  /** The change in the cluster's net levy from a new rate or from leaving, as a share of its revenue. */
  readonly levyChange: number;
}

/** Lets outcomes change votes. Scenarios select it with `aggregate.opinion`. */
export interface OpinionBehaviour extends Definition {
  /** Returns the amount that is added to the proposal's appeal for this operator. */
  shift(operator: OpinionView, context: AggregateContext): number;
}

/** An operator who is about to fill in a ballot. If another operator controls the vote, the utilities are that one's. */
export interface BallotView {
  readonly operator: number;
  readonly proposal: string;
  /** The vote that the operator's voter behaviour casts on a yes/no ballot. */
  readonly vote: Vote;
  /** The gain if the proposal passes, or the loss if negative. Its size is the intensity of the preference. */
  readonly utility: number;
  /** The utilities of all proposals that this body decides in this month, including this one. */
  readonly agenda: readonly number[];
}

export interface PollView {
  readonly proposal: string;
  readonly track: Track;
  /** The total weight of all eligible operators. */
  readonly electorate: number;
  /** Each `weight` includes delegated votes. */
  // oxlint-disable-next-line typescript/no-explicit-any -- Each rule has its own ballot format.
  readonly ballots: readonly { readonly operator: number; readonly weight: number; readonly ballot: any }[];
}

export interface Tally {
  readonly yes: number;
  readonly no: number;
  readonly passed: boolean;
}

/** A rule for yes/no proposals. Scenarios select it with `governance.rule`. The track's quorum applies to every rule. */
export interface VotingRule extends Definition {
  /** Returns a ballot in any format. */
  ballot(voter: BallotView, context: AggregateContext): unknown;
  count(poll: PollView, context: AggregateContext): Tally;
}

/** A figure that is computed at the end of every aggregate run. */
export interface AggregateMetric extends Omit<MetricDefinition, 'measure'> {
  measure(run: RunRecords, context: AggregateContext): MetricResult;
}

/** A property that is checked for every cluster after every month. */
export interface AggregateInvariant extends Definition {
  /** The property, as one sentence. It describes the violation if `check` returns false. */
  readonly statement?: string;
  /** `months` are the cluster's months so far. The last one has just ended. */
  check(months: readonly MonthRecord[], context: AggregateContext): InvariantResult;
}
