import type { DecisionReport } from '../checks/decisions.ts';
import { NOT_COUNTED, type ProposalOutcome } from '../checks/proposals.ts';
import { count, proportion, type Measurement } from './measurement.ts';

type Vote = Pick<DecisionReport, 'outcome' | 'wantedBy' | 'electorate'>;

/**
 * Counts the council seats that each cluster and each candidate won, in elections and after recalls. Operators have
 * names of the form `operator 2 of france`.
 */
export function measureSeats(
  votes: readonly Pick<DecisionReport, 'candidates' | 'elected'>[],
): Measurement[] {
  const candidates = [...new Set(votes.flatMap((one) => one.candidates ?? []))];
  const winners = votes.flatMap(({ elected = [] }) => elected);
  const clusterOf = (operator: string): string => operator.replace(/^.*? of /, '');
  const seats = (holder: string, subject: string, all: readonly string[]): Measurement =>
    count(`${holder}: seats won`, all.filter((one) => one === holder).length, {
      meaning: `Council seats that ${subject} won in elections, or as the successor after a recall`,
    });
  return [
    ...[...new Set(candidates.map(clusterOf))].map((cluster) =>
      seats(cluster, `an operator of ${cluster}`, winners.map(clusterOf)),
    ),
    ...candidates.map((candidate) => seats(candidate, candidate, winners)),
  ];
}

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
