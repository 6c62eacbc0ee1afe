/** How proposals, and what is in force, stood at a moment. */
import type {
  Decisions,
  ProposalStory,
  RulesStory,
  ToldBallot,
  ToldEntry,
  ToldTally,
} from '../../sim/record/decisions.ts';

/**
 * `later`: it has not been proposed yet. `contested`: there are two entries in one place of the chain; `overruled`: operators
 * have chosen the other. */
export type Standing =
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

/** The entry that decides on it, if there is one by then; one that extends its ballot decides nothing. */
export function findCount({ entries }: ProposalStory, atUs: number): ToldEntry | null {
  const heard = entries.filter((entry) => entry.atUs <= atUs && entry.outcome !== 'extended');
  return heard.findLast((entry) => entry.stands || !isSettled(entry, atUs)) ?? null;
}

function isSettled({ settledUs }: ToldEntry, atUs: number): boolean {
  return settledUs !== null && settledUs <= atUs;
}

/** Whether neither it nor another entry in its place holds. */
export function isContested(entry: ToldEntry, atUs: number): boolean {
  return entry.contestedUs !== null && entry.contestedUs <= atUs && !isSettled(entry, atUs);
}

/** When its ballots end, as far as was known then. */
export function endOf({ closesUs, extendedUs, entries }: ProposalStory, atUs: number): number {
  const isExtended = entries.some((entry) => entry.outcome === 'extended' && entry.atUs <= atUs);
  return isExtended ? (extendedUs ?? closesUs) : closesUs;
}

/** Whether operators vote on it: what others have decided or done is only noted. */
export function isVotedOn({ opensUs, closesUs, said }: ProposalStory): boolean {
  return closesUs > opensUs || said.length > 0;
}

export function findStanding(proposal: ProposalStory, atUs: number): Standing {
  const { proposedUs, opensUs, droppedUs } = proposal;
  if (atUs < proposedUs) return 'later';
  const count = findCount(proposal, atUs);
  if (count !== null) return isContested(count, atUs) ? 'contested' : (count.outcome as Standing);
  if (proposal.entries.some((entry) => isSettled(entry, atUs) && !entry.stands)) return 'overruled';
  if (droppedUs !== null && droppedUs <= atUs) return 'dropped';
  if (atUs < opensUs) return 'discussed';
  return atUs < endOf(proposal, atUs) ? 'voting' : 'counting';
}

/** What its ballots come to by then. */
export function findTally(proposal: ProposalStory, atUs: number): ToldTally | null {
  return findCount(proposal, atUs) ?? proposal.tallies.findLast((tally) => tally.atUs <= atUs) ?? null;
}

/** What is in force in a cluster; null: its operators have agreed on nothing yet. */
export function findRules({ rules }: Decisions, cluster: string, atUs: number): RulesStory | null {
  return rules.findLast((one) => one.cluster === cluster && one.sinceUs <= atUs) ?? null;
}

/** What an operator has said by then. `twice`: two different things, so it counts for nobody. */
export type Said = ToldBallot['choice'] | 'twice' | 'nothing';

export interface Voter {
  readonly name: string;
  readonly said: Said;
  /** Who votes for it, where it delegates. */
  readonly to: string | null;
  readonly atUs: number | null;
}

export function findVoters(decisions: Decisions, proposal: ProposalStory, atUs: number): Voter[] {
  const untilUs = Math.min(atUs, findCount(proposal, atUs)?.atUs ?? atUs);
  const { operators = [] } = findRules(decisions, proposal.cluster, untilUs) ?? {};
  return operators
    .filter(({ votesFromUs }) => votesFromUs <= untilUs)
    .map(({ name }): Voter => {
      const own = proposal.said.filter((one) => one.operator === name && one.atUs <= untilUs);
      const ballots = own.filter(({ choice }) => choice !== 'delegates');
      const last = ballots[0] ?? own.at(-1);
      if (last === undefined || (last.choice === 'delegates' && last.to === null))
        return { name, said: 'nothing', to: null, atUs: null };
      const isTorn = ballots.some(({ choice }) => choice !== last.choice);
      return { name, said: isTorn ? 'twice' : last.choice, to: last.to, atUs: last.atUs };
    });
}
