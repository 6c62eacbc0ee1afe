import type {
  Decisions,
  ProposalHistory,
  RulesSnapshot,
  BallotRecord,
  EntryRecord,
  TallyRecord,
} from '../../sim/record/decisions.ts';

/** `later`: not proposed yet. `contested`: a conflicting log entry exists. `overruled`: the conflicting entry won. */
export type ProposalStatus =
  | 'later'
  | 'discussed'
  | 'voting'
  | 'counting'
  | 'passed'
  | 'rejected'
  | 'no quorum'
  | 'contested'
  | 'overruled'
  | 'dropped';

/** Returns the log entry that decided the proposal by `atUs`, or null. Entries that only extend the vote do not count. */
export function findDecidingEntry({ entries }: ProposalHistory, atUs: number): EntryRecord | null {
  const known = entries.filter((entry) => entry.atUs <= atUs && entry.outcome !== 'extended');
  return known.findLast((entry) => entry.stands || !isSettled(entry, atUs)) ?? null;
}

function isSettled({ settledUs }: EntryRecord, atUs: number): boolean {
  return settledUs !== null && settledUs <= atUs;
}

/** Returns true if the entry is in a conflict that the operators have not resolved by `atUs`. */
export function isContested(entry: EntryRecord, atUs: number): boolean {
  return entry.contestedUs !== null && entry.contestedUs <= atUs && !isSettled(entry, atUs);
}

export function votingDeadline({ closesUs, extendedUs, entries }: ProposalHistory, atUs: number): number {
  const isExtended = entries.some((entry) => entry.outcome === 'extended' && entry.atUs <= atUs);
  return isExtended ? (extendedUs ?? closesUs) : closesUs;
}

/** Returns false for proposals that are only recorded, such as a decision made by another body. */
export function isVotedOn({ opensUs, closesUs, said: ballots }: ProposalHistory): boolean {
  return closesUs > opensUs || ballots.length > 0;
}

export function findStatus(proposal: ProposalHistory, atUs: number): ProposalStatus {
  const { proposedUs, opensUs, droppedUs } = proposal;
  if (atUs < proposedUs) return 'later';
  const count = findDecidingEntry(proposal, atUs);
  if (count !== null) return isContested(count, atUs) ? 'contested' : (count.outcome as ProposalStatus);
  if (proposal.entries.some((entry) => isSettled(entry, atUs) && !entry.stands)) return 'overruled';
  if (droppedUs !== null && droppedUs <= atUs) return 'dropped';
  if (atUs < opensUs) return 'discussed';
  return atUs < votingDeadline(proposal, atUs) ? 'voting' : 'counting';
}

/** Returns the latest tally at `atUs`, or null if there is none. */
export function findTally(proposal: ProposalHistory, atUs: number): TallyRecord | null {
  return (
    findDecidingEntry(proposal, atUs) ?? proposal.tallies.findLast((tally) => tally.atUs <= atUs) ?? null
  );
}

/** Returns the rules in force in a cluster, or null if it has no charter yet. */
export function findRules({ rules }: Decisions, cluster: string, atUs: number): RulesSnapshot | null {
  return rules.findLast((one) => one.cluster === cluster && one.sinceUs <= atUs) ?? null;
}

/** An operator's vote. `twice` means that the operator cast conflicting ballots, which are void. */
type Vote = BallotRecord['choice'] | 'twice' | 'nothing';

export interface Voter {
  readonly name: string;
  readonly vote: Vote;
  /** The delegate, if the vote is delegated. */
  readonly to: string | null;
  readonly atUs: number | null;
  /** In an election, the ranked candidates, if the run recorded them. */
  readonly ranking?: readonly string[];
}

export function findVoters(decisions: Decisions, proposal: ProposalHistory, atUs: number): Voter[] {
  const entry = findDecidingEntry(proposal, atUs);
  const untilUs = entry?.atUs ?? atUs;
  // The rules at the time of a decision may already lack the operator that it removed.
  const before = entry === null ? null : findRules(decisions, proposal.cluster, untilUs - 1);
  const { operators = [] } = before ?? findRules(decisions, proposal.cluster, untilUs) ?? {};
  return operators
    .filter(({ votesFromUs }) => votesFromUs <= untilUs)
    .map(({ name }) => findVoter(proposal, name, untilUs));
}

export function findVoter({ said }: ProposalHistory, name: string, atUs: number): Voter {
  const own = said.filter((one) => one.operator === name && one.atUs <= atUs);
  const ballots = own.filter(({ choice }) => choice !== 'delegates');
  const last = ballots[0] ?? own.at(-1);
  if (last === undefined || (last.choice === 'delegates' && last.to === null))
    return { name, vote: 'nothing', to: null, atUs: null };
  const { choice, to, ranking } = last;
  // A ballot is recorded once, so two ranked ballots differ, even in a run that does not record their rankings.
  const isTorn = ballots.some((one) => one !== last && (one.choice !== choice || choice === 'ranks'));
  if (isTorn) return { name, vote: 'twice', to, atUs: last.atUs };
  return { name, vote: choice, to, atUs: last.atUs, ...(ranking && { ranking }) };
}
