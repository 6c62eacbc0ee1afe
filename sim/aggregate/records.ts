/** The results of an aggregate run. Amounts are in units of the scenario's currency, and requests are rounded. */
import { sumOf } from '../base/arithmetic.ts';

/** One month of one cluster. */
export interface MonthRecord {
  /** Counted from 1. */
  readonly month: number;
  readonly cluster: string;
  /** The name of the tariff in force. */
  readonly tariff: string;
  /** Current and former subscribers. */
  readonly people: number;
  readonly subscribers: number;
  /** Subscribers who left, and former subscribers who returned, at the end of the month. */
  readonly left: number;
  readonly returned: number;
  /** Requests that the subscribers would send if all were free. */
  readonly wanted: number;
  readonly sent: number;
  readonly answered: number;
  /** Answers that other clusters computed. */
  readonly answeredElsewhere: number;
  /** Compute nodes, including those that are down. */
  readonly nodes: number;
  readonly nodesBought: number;
  /** The work sent to the cluster's nodes, as a share of their capacity without faults. It exceeds 1 under overload. */
  readonly load: number;
  /** The share of that capacity that faults left. */
  readonly availability: number;
  readonly charged: number;
  /** Payments from subscribers. */
  readonly revenue: number;
  /** Payments from other clusters for their requests, plus `levyReceived` and `levyRefund`. */
  readonly fromOthers: number;
  /** All payments by the cluster, including `invested`, `levy` and `toOthers`. */
  readonly spent: number;
  readonly invested: number;
  readonly levy: number;
  /** Closing balances. Cash is negative after a deficit. */
  readonly cash: number;
  readonly reserve: number;
  readonly debt: number;
  readonly inArrears: number;
  /** Consumer surplus: the value of the answers, minus charges, plus rebates. */
  readonly surplus: number;
  /** The cluster's place in the federation at the end of the month. */
  readonly status: 'member' | 'left' | 'insolvent';
  /** Grants from the levy funds of other clusters. */
  readonly levyReceived: number;
  /** The cluster's own unspent fund, which it takes back when it leaves or closes. */
  readonly levyRefund: number;
  /** The closing balance of the cluster's levy fund. It is not part of `cash`. */
  readonly levyFund: number;
  /** Payments to other clusters for their work. */
  readonly toOthers: number;
  /** The closing debt to other clusters. */
  readonly owed: number;
  /** The share of the month in which a peer served only lifeline requests, because of that debt. */
  readonly limited: number;
  readonly nodesSold: number;
  /** The proceeds of the sold nodes. */
  readonly sales: number;
  /** Requests that all people, subscribed or not, would send if all were free. No policy changes it. */
  readonly demand: number;
}

/** A turning point of one cluster. */
export interface ClusterEvent {
  readonly month: number;
  readonly cluster: string;
  readonly kind: 'left' | 'insolvent' | 'sold' | 'limited' | 'restored';
  /** For example `france leaves the federation`. */
  readonly text: string;
}

/** A part of a month in which faults kept a cluster's requests from compute nodes. */
export interface OutageRecord {
  readonly month: number;
  readonly cluster: string;
  /** All its gateways were down, all its index nodes were down, or a peer was unreachable. */
  readonly lost: 'gateway' | 'index' | 'peer';
  /** The share of the month. */
  readonly share: number;
}

/** One submitted proposal and its result. In a members' assembly, "operators" are members, and utilities are money a month. */
export interface VoteRecord {
  /** The month in which voting closes. */
  readonly month: number;
  /** A cluster, a region such as `region eu`, or `council`. */
  readonly body: string;
  /** A recurring proposal is numbered from its second submission: `raise`, `raise-2` and so on. */
  readonly proposal: string;
  readonly track: string;
  readonly outcome: 'passed' | 'rejected' | 'no quorum' | 'not counted';
  /** Votes, in the units of the voting rule. In an election, `yes` counts the votes that rank a candidate. */
  readonly yes: number;
  readonly no: number;
  /** The total weight of the operators who voted or were represented, and of all eligible operators. */
  readonly turnout: number;
  readonly electorate: number;
  /** The number of eligible operators. For the council, it includes the operators that the members represent. */
  readonly operators: number;
  /** The number of them who privately favour the proposal. Null for an election, or if there was no count. */
  readonly wantedBy: number | null;
  /** The sum of their utilities if the proposal passes. Null when `wantedBy` is. */
  readonly utility: number | null;
  /** The effect of the decision, or the reason why it has none. */
  readonly note: string;
  /** The candidates of an election. Absent for a yes/no proposal. */
  readonly candidates?: readonly string[];
  /** The operators who won a council seat, in order of election. Present if an election or a recall passed. */
  readonly elected?: readonly string[];
  /** The operators who lost a council seat. Present if a recall passed. */
  readonly recalled?: readonly string[];
  /** The method that chose the winners: `single transferable vote`, `plurality` or `lot`. */
  readonly method?: string;
}

/** One operator's valid ballot in an election. */
export interface RankedBallotRecord {
  /** The month in which voting closes. */
  readonly month: number;
  readonly body: string;
  readonly proposal: string;
  /** For example `operator 2 of france`. */
  readonly operator: string;
  /** The operator's weight, plus the votes delegated to it. */
  readonly votes: number;
  /** The candidates, best first. */
  readonly ranking: readonly string[];
}

/** The totals of a fixed set of people, over the whole run. */
export interface Outcomes {
  readonly people: number;
  /** Subscribers at the end of the run. */
  readonly subscribers: number;
  /** The total income of these people in the months in which they subscribed, or 0 if it is unknown. */
  readonly income: number;
  readonly wanted: number;
  readonly answered: number;
  readonly paid: number;
  readonly surplus: number;
  /** Like `wanted`, but including the months without a subscription. */
  readonly demand: number;
  readonly charged: number;
  readonly personMonths: number;
  readonly subscriberMonths: number;
}

/** The sources of the incomes of one cluster's people. */
export interface IncomeRecord {
  readonly cluster: string;
  /** The source of all incomes that results by income use. With `unknown`, the cluster has no such results. */
  readonly source: 'table' | 'stated' | 'assumed' | 'mixed' | 'unknown';
  readonly people: number;
  /** The people whose income comes from a table of members, from a stated distribution, and from the default one. */
  readonly fromTable: number;
  readonly stated: number;
  readonly assumed: number;
  /** The people whom results by income leave out. */
  readonly unknown: number;
}

/** One income quintile of one cluster. It has only people whose income is known, stated or assumed. */
export interface QuintileRecord extends Outcomes {
  readonly cluster: string;
  /** From 1 (lowest incomes) to 5. In a cohort, 0 means that the income is unknown. */
  readonly quintile: number;
}

/** The people of an income quintile who are in the same group of users and the same quintile of use. */
export interface CohortRecord extends QuintileRecord {
  /** The name of their entry in `users` or of their group in a table of members, or empty. */
  readonly group: string;
  /** From 1 (the cluster's fewest requests in the scenario or its table) to 5. */
  readonly useQuintile: number;
}

/** One cohort's part in one vote of a members' assembly. Amounts are forecast monthly totals over its members. */
export interface AssemblyRecord {
  readonly month: number;
  readonly cluster: string;
  readonly proposal: string;
  /** The tariff with which the members compare the proposed one. */
  readonly rival: string;
  readonly group: string;
  /** The quintiles of income and of use, as in `CohortRecord`. */
  readonly quintile: number;
  readonly useQuintile: number;
  /** Subscribers in the month of the vote. */
  readonly members: number;
  /** The bills under the rival, and under the proposed tariff. */
  readonly billsBefore: number;
  readonly billsAfter: number;
  /** The change in consumer surplus, plus any shared change in revenue. */
  readonly gain: number;
  /** Members who would gain, and who would lose, whether or not they vote. */
  readonly gainers: number;
  readonly losers: number;
  /** Members for whom each vote was cast, before weights and the voting rule apply. */
  readonly yes: number;
  readonly no: number;
  readonly abstained: number;
  /** Members whose vote a proxy or a representative cast. */
  readonly indirect: number;
}

export interface RunRecords {
  readonly months: readonly MonthRecord[];
  readonly votes: readonly VoteRecord[];
  readonly quintiles: readonly QuintileRecord[];
  readonly cohorts: readonly CohortRecord[];
  /** Present if a cluster has a members' assembly. */
  readonly assembly?: readonly AssemblyRecord[];
  /** Present if the scenario has an election. */
  readonly ballots?: readonly RankedBallotRecord[];
}

/** Returns a function that sums a numeric field over the records. */
export function sumsOver<Row>(rows: readonly Row[]): (field: NumericField<Row>) => number {
  return (field) => sumOf(rows, (row) => row[field] as number);
}

type NumericField<Row> = { [Key in keyof Row]: Row[Key] extends number ? Key : never }[keyof Row];

/** A cluster's recent outcomes, as shares from 0. */
export type Experience = Readonly<Record<'failed' | 'deficit' | 'churn', number>>;
