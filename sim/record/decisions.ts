/** The governance history of a federation. Run files and live nodes use the same format. */
export interface Decisions {
  readonly proposals: readonly ProposalHistory[];
  readonly rules: readonly RulesSnapshot[];
}

/** The history of a proposal. */
export interface ProposalHistory {
  /** A unique prefix of the proposal's hash. */
  readonly id: string;
  /** The cluster, region or council that decides. */
  readonly cluster: string;
  /** The title that the author chose. */
  readonly title: string;
  /** The proposing operator. */
  readonly author: string;
  /** The voting track, as listed in `rules.jsonl`. */
  readonly track: string;
  /** The proposed changes. */
  readonly changes: readonly ChangeRecord[];
  /** The candidates of an election. Absent for a yes/no proposal. */
  readonly candidates?: readonly string[];
  /** The proposal's timestamp, or the time at which a validator first had it if that is earlier. */
  readonly proposedUs: number;
  /** When voting opens. */
  readonly opensUs: number;
  /** When voting closes, unless it is extended. */
  readonly closesUs: number;
  /** When extended voting closes. Null if voting was not extended. */
  readonly extendedUs: number | null;
  /** When the proposal was dropped uncounted, e.g. because its author was removed or made too many proposals. Otherwise null. */
  readonly droppedUs: number | null;
  /** Ballots and delegations, in the order in which validators received them. */
  readonly said: readonly BallotRecord[];
  /** The running tally after each change. */
  readonly tallies: readonly TallyRecord[];
  /** The validators' signed lists of the ballots that they received. */
  readonly polls: readonly PollRecord[];
  /** Operators' comments. Absent if there are none. */
  readonly comments?: readonly CommentRecord[];
  /** The decision log entries for this proposal. There are two if voting was extended or the log forked. */
  readonly entries: readonly EntryRecord[];
}

/** One change in a proposal. */
export interface ChangeRecord {
  /** The type of change, e.g. `parameter`. */
  readonly what: string;
  /**
   * The target, e.g. `retries`. For `confirm`, the proposal being confirmed. Empty if the type has one target or
   * concerns an operator.
   */
  readonly name: string;
  /** The new value (1 or 0 for a switch). Null restores each node's configured value. */
  readonly value: number | null;
  /** The value when the change was proposed or took effect. Null if it was unset or differed between nodes. */
  readonly before: number | null;
  /** The operator being admitted or removed. Null for other changes. */
  readonly operator: string | null;
  /** The prices of a proposed tariff. Absent for other changes, in older runs, and if no node had the tariff. */
  readonly prices?: RecordedPrices;
}

/** The prices of a tariff. Amounts are in millionths of the currency. */
export interface RecordedPrices {
  /** The currency code, e.g. `EUR`. */
  readonly currency: string;
  /** Monthly fee per account. */
  readonly fixedMicros: number;
  /** Free requests per day. */
  readonly lifelineRequests: number;
  /** Price tiers per 1,000 tokens, each up to a monthly token count. The last tier is unlimited. */
  readonly blocks: readonly { readonly upToTokens: number; readonly microsPerThousand: number }[];
  /** Price of 1,000 MiB-hours of pod storage. Null if storage is free. */
  readonly storageMicros: number | null;
}

/** A ballot or a delegation. */
export interface BallotRecord {
  /** When a validator first had it. */
  readonly atUs: number;
  /** The voting operator. Conflicting ballots from one operator are not counted. */
  readonly operator: string;
  /** The vote. A ballot in an election `ranks` the candidates. */
  readonly choice: 'yes' | 'no' | 'abstains' | 'delegates' | 'ranks';
  /** The ranked candidates, best first. Absent for other choices. */
  readonly ranking?: readonly string[];
  /** The delegate, or null if there is none. */
  readonly to: string | null;
}

/** An operator's comment on a proposal. It does not affect the vote. */
interface CommentRecord {
  /** When the comment was made. */
  readonly atUs: number;
  /** The comment's author. */
  readonly operator: string;
  /** The comment's text. */
  readonly text: string;
}

/** The vote count at one time, including delegated votes. */
export interface TallyRecord {
  /** Time of the count. */
  readonly atUs: number;
  /** Votes in favour. In an election, the votes that rank a candidate. */
  readonly yes: number;
  /** Votes against. */
  readonly no: number;
  /** Abstentions. */
  readonly abstained: number;
  /** Number of eligible operators. */
  readonly electorate: number;
  /** Number of votes needed for a quorum. */
  readonly votesNeeded: number;
  /** Number of yes votes needed at this turnout. An election needs one ranked vote. */
  readonly yesNeeded: number;
}

/** A validator's signed list of the ballots that it received. */
export interface PollRecord {
  /** When the list was first seen. */
  readonly atUs: number;
  /** The operator that the validator represents. */
  readonly operator: string;
}

/** An entry in a decision log. */
export interface EntryRecord extends TallyRecord {
  /** Position in the log. */
  readonly height: number;
  /** The result of the count. */
  readonly outcome: 'passed' | 'rejected' | 'no quorum' | 'extended';
  /** When a conflicting entry appeared, which suspends both. Null if there was no conflict. */
  readonly contestedUs: number | null;
  /** When operators resolved the conflict. Null if they have not. */
  readonly settledUs: number | null;
  /** True if the entry is in the final log. */
  readonly stands: boolean;
  /** The operators who won a council seat, in order of election. Present if an election or a recall passed. */
  readonly elected?: readonly string[];
  /** The operators who lost a council seat. Present if a recall passed. */
  readonly recalled?: readonly string[];
  /** The method that chose the winners: `single transferable vote`, `plurality` or `lot`. */
  readonly method?: string;
}

/** The rules in force in a cluster, valid until that cluster's next record. */
export interface RulesSnapshot {
  /** The cluster, region or council. */
  readonly cluster: string;
  /** When these rules took effect. */
  readonly sinceUs: number;
  /** The current operators. */
  readonly operators: readonly OperatorRecord[];
  /** Number of operator signatures needed to admit a node. */
  readonly threshold: number;
  /** Number of validators that must agree on a log entry. */
  readonly quorum: number;
  /** The voting rules for each type of proposal. */
  readonly tracks: readonly TrackRecord[];
  /** The decided changes that are in force. */
  readonly settings: readonly SettingRecord[];
}

/** An operator and its validator. */
interface OperatorRecord {
  /** The operator's name in the cluster. */
  readonly name: string;
  /** The operator's validator node. */
  readonly node: string;
  /** When the operator becomes eligible to vote. */
  readonly votesFromUs: number;
}

/** The voting rules for one type of proposal. Shares are of the electorate unless stated otherwise. */
export interface TrackRecord {
  /** The track name that proposals use. */
  readonly name: string;
  /** The types of change that this track can make. */
  readonly decides: readonly string[];
  /** Time from the proposal to the start of voting. */
  readonly discussionUs: number;
  /** Length of the voting period. */
  readonly ballotUs: number;
  /** Minimum share that must vote. */
  readonly quorumPpm: number;
  /** Minimum share that must vote yes. */
  readonly yesPpm: number;
  /** Share of the yes and no votes that must be yes at full turnout. */
  readonly passPpm: number;
  /** Share of the yes and no votes that must be yes at minimal turnout. */
  readonly passUnheardPpm: number;
  /** True if voting ends as soon as the proposal can no longer fail. */
  readonly endsEarly: boolean;
  /** Voting is extended if the lead changes within this time before the close. 0 disables extensions. */
  readonly swingUs: number;
  /** Length of such an extension. */
  readonly extensionUs: number;
  /** Delay between the count and the change taking effect. */
  readonly timelockUs: number;
  /** How long a change lasts unless it is confirmed. Null if it is permanent. */
  readonly lastsUs: number | null;
  /** How long a new operator must wait before voting. */
  readonly probationUs: number;
}

/** A decided change that is in force. */
export interface SettingRecord extends ChangeRecord {
  /** Id of the proposal that made the change. */
  readonly proposal: string;
  /** When the change took effect. */
  readonly fromUs: number;
  /** When the change expires unless it is confirmed. Null if it is permanent. */
  readonly untilUs: number | null;
}
