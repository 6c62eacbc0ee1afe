import type { DecisionReport } from '../checks/decisions.ts';
import { NOT_COUNTED, type ProposalOutcome } from '../checks/proposals.ts';
import { count, proportion, type Measurement } from './measurement.ts';

type Vote = Pick<DecisionReport, 'outcome' | 'wantedBy' | 'electorate'>;

/** Returns the share of votes whose result contradicted the operators' private majority, with the number of such votes. */
export function measureVotes(
  votes: readonly Vote[],
  fates: readonly Pick<ProposalOutcome, 'fate'>[],
): Measurement[] {
  const ended = (some: readonly Vote[], how: string): number =>
    some.filter(({ outcome }) => outcome === how).length;
  const wanted = votes.filter(({ wantedBy, electorate }) => wantedBy !== null && 2 * wantedBy > electorate);
  const unwanted = votes.filter(({ wantedBy, electorate }) => wantedBy !== null && 2 * wantedBy < electorate);
  return [
    proportion('captured, %', ended(unwanted, 'passed'), unwanted.length, {
      meaning: 'Proposals that passed although a majority opposed them',
      per: 'proposals that a majority opposed',
    }),
    proportion('blocked, %', wanted.length - ended(wanted, 'passed'), wanted.length, {
      meaning: 'Proposals that failed although a majority wanted them',
      per: 'proposals that a majority wanted',
    }),
    proportion('no quorum, %', ended(votes, 'no quorum'), votes.length, {
      meaning: 'Proposals that missed the quorum',
      per: 'proposals voted on',
    }),
    count('proposals that most oppose', unwanted.length, { meaning: 'Proposals that a majority opposed' }),
    count('proposals that most want', wanted.length, { meaning: 'Proposals that a majority wanted' }),
    count('proposals voted on', votes.length, { meaning: 'Planned proposals that were counted' }),
    count('proposals not counted', fates.filter(({ fate }) => fate === NOT_COUNTED).length, {
      meaning: 'Planned proposals that were never counted',
    }),
  ];
}
