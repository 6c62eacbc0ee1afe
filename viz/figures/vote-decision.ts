/** Says what the operators decided in votes that are not about tariffs. */
import { groups, sum } from 'd3-array';
import type { RankedBallotRecord, VoteRecord } from '../../sim/aggregate/records.ts';
import { describeMethod, describeSeats } from '../decisions/election-text.ts';
import { describeAggregateTie } from '../decisions/election-ties.ts';
import { counted } from './chart.ts';
import { capitalize, listSome, unnumbered } from './names.ts';
import { describeTally, type Decision } from './tariff-decision.ts';
import { formatFigure } from '../../formats/quantity-text.ts';

const MAX_BODIES = 3;

function isPassed({ outcome }: VoteRecord): boolean {
  return outcome === 'passed';
}

/** Only an election passes without a count of its supporters. */
export function isElection(vote: VoteRecord): boolean {
  return isPassed(vote) && vote.wantedBy === null;
}

/** Lists the proposals that had some result. A recurring one says how often, e.g. `“raise” (2 of 5 times)`. */
function listProposals(votes: readonly VoteRecord[], hasResult: (vote: VoteRecord) => boolean): string {
  const names = groups(votes, ({ proposal }) => unnumbered(proposal, votes)).flatMap(([name, own]) => {
    const count = own.filter(hasResult).length;
    return count === 0 ? [] : `“${name}”${own.length === 1 ? '' : ` (${count} of ${own.length} times)`}`;
  });
  return listSome(names, 5);
}

function describeMotions(voters: string, votes: readonly VoteRecord[]): string {
  if (votes.length === 1) {
    const [{ proposal, month, outcome, yes, no }] = votes;
    const when = `“${proposal}” in month ${month}`;
    if (outcome === 'no quorum') return `${voters} missed the quorum on ${when}, so nothing changed.`;
    return outcome === 'passed'
      ? `${voters} adopted ${when}, ${describeTally(yes, no)}.`
      : `${voters} rejected ${when}, with ${counted(yes, 'vote')} for it and ${formatFigure(no)} against.`;
  }
  const passed = votes.filter(isPassed).length;
  const all = counted(votes.length, 'proposal');
  const [name, ...others] = new Set(votes.map(({ proposal }) => unnumbered(proposal, votes)));
  if (others.length === 0)
    return `${voters} adopted “${name}” in ${formatFigure(passed)} of ${counted(votes.length, 'vote')}.`;
  return passed === 0
    ? `${voters} adopted none of ${all}.`
    : `${voters} adopted ${formatFigure(passed)} of ${all}: ${listProposals(votes, isPassed)}.`;
}

function describeBody(body: string, votes: readonly VoteRecord[]): string[] {
  const voters = body === 'council' ? 'the council' : `the operators of ${body}`;
  const motions = votes.filter((vote) => !isElection(vote));
  const changes = votes.filter((vote) => isElection(vote) || vote.recalled !== undefined).slice(-2);
  return [
    ...changes.map(
      (one) =>
        `In month ${one.month}, ${voters} ${(one.elected ?? one.recalled) ? describeSeats(one) : one.note}.`,
    ),
    ...(motions.length === 0 ? [] : [describeMotions(capitalize(voters), motions)]),
  ];
}

function describeMajorities(votes: readonly VoteRecord[]): string[] {
  const known = votes.filter(({ wantedBy, operators }) => wantedBy !== null && 2 * wantedBy !== operators);
  if (known.length === 0) return [];
  const isWanted = ({ wantedBy, operators }: VoteRecord): boolean => 2 * wantedBy! > operators;
  if (votes.length === 1)
    return [
      `Of ${counted(known[0].operators, 'operator')}, ${formatFigure(known[0].wantedBy!)} privately favoured it.`,
    ];
  const captured = sum(known, (one) => Number(isPassed(one) && !isWanted(one)));
  const blocked = sum(known, (one) => Number(!isPassed(one) && isWanted(one)));
  if (captured + blocked === 0) return ['No result went against what most operators privately wanted.'];
  return [
    ...(captured === 0
      ? []
      : [`${counted(captured, 'proposal')} passed against the private wishes of most operators.`]),
    ...(blocked === 0
      ? []
      : [`${counted(blocked, 'proposal')} failed although most operators were privately in favour.`]),
  ];
}

/** Returns null if no vote was counted. */
export function describeVoteDecision(
  all: readonly VoteRecord[],
  ballots?: readonly RankedBallotRecord[],
): Decision | null {
  const votes = all.filter(({ outcome }) => outcome !== 'not counted');
  if (votes.length === 0) return null;
  const bodies = groups(votes, ({ body }) => body).sort(
    ([a], [b]) => Number(b === 'council') - Number(a === 'council'),
  );
  const what = bodies.slice(0, MAX_BODIES).flatMap(([body, own]) => describeBody(body, own));
  if (bodies.length > MAX_BODIES)
    what.push(`Votes were also held in ${listSome(bodies.slice(MAX_BODIES).map(([body]) => body))}.`);
  const missed = sum(votes, ({ outcome }) => Number(outcome === 'no quorum'));
  const quorum = missed === 0 || votes.length === 1 ? [] : [`${counted(missed, 'vote')} missed the quorum.`];
  const election = votes.findLast(isElection);
  const counting =
    election === undefined
      ? []
      : [...describeMethod(election), ...describeAggregateTie(election, votes, ballots)];
  return {
    what,
    why: [...counting, ...describeMajorities(votes), ...quorum],
  };
}
