/** Finds the seats that a tie decided, by recounting a run's ballots with the ties broken in other ways. */
import { SEATS_OF_REGION } from '../../core/governance/rules/scopes.ts';
import type { WeightedBallot } from '../../core/governance/voting/delegation.ts';
import { RUNNING, SEATED, Seats, WITHDRAWN, type Candidate } from '../../core/governance/voting/seats.ts';
import { firstPreference, TransferCount } from '../../core/governance/voting/transferable-vote.ts';
import type { RankedBallotRecord, VoteRecord } from '../aggregate/records.ts';
import { sumOf, WEIGHT_UNITS } from '../base/arithmetic.ts';

/** A counted proposal. `ballots` is empty unless it is an election whose ballots are all known. */
export interface SeatCount extends Pick<VoteRecord, 'candidates' | 'elected' | 'recalled' | 'method'> {
  readonly ballots: readonly Pick<RankedBallotRecord, 'operator' | 'ranking' | 'votes'>[];
}

/** The protocol's count, except that `draws` alone breaks ties. */
class Recount extends TransferCount {
  protected override sort(places: readonly number[]): number[] {
    const votes = this.stages.at(-1)!;
    return places.toSorted((one, other) => votes[other] - votes[one] || this.draws[one] - this.draws[other]);
  }
}

/** Returns the winners' indices. `order` lists the indices by their priority in a tie. */
function recount(
  method: string,
  candidates: readonly Candidate[],
  ballots: readonly WeightedBallot[],
  order: readonly number[],
): number[] {
  const seats = new Seats(
    { method: 0, seats: SEATS_OF_REGION, seatsOfController: SEATS_OF_REGION },
    candidates,
  );
  const draws = candidates.map((_, place) => order.indexOf(place));
  if (method !== 'plurality') {
    new Recount(seats, ballots, draws).run();
    return seats.elected;
  }
  const totals = candidates.map((_, place) =>
    sumOf(ballots, ({ choice, votes }) => (firstPreference(choice, seats.contenders) === place ? votes : 0)),
  );
  return seats.contenders
    .toSorted((one, other) => totals[other] - totals[one] || draws[one] - draws[other])
    .slice(0, seats.vacant);
}

/** Trying all orders would take 40,320 counts. These let each candidate win every tie while each other one loses them all. */
function listOrders(places: readonly number[]): number[][] {
  return places.flatMap((first) =>
    places.flatMap((last) => {
      const middle = places.filter((one) => one !== first && one !== last);
      return first === last ? [] : [middle, middle.toReversed()].map((rest) => [first, ...rest, last]);
    }),
  );
}

function listSubsets(items: readonly string[], size: number): string[][] {
  if (size <= 0) return [[]];
  return items.flatMap((item, i) => listSubsets(items.slice(i + 1), size - 1).map((rest) => [item, ...rest]));
}

/** Returns the candidates whose result depends on a tie, or null if no recount gives the recorded winners. */
function findTied(
  { candidates = [], ballots }: SeatCount,
  { elected = [], method = '' }: SeatCount,
  sitting: readonly string[],
  withdrawn: readonly string[],
): string[] | null {
  // The winners come first, so that one order breaks every tie in their favour.
  const names = [...new Set([...elected, ...candidates, ...sitting])];
  const stands = (name: string): boolean =>
    !withdrawn.includes(name) && ballots.some((one) => one.operator === name && one.ranking.includes(name));
  const options = names.map((name, place): Candidate => ({
    standing: sitting.includes(name) ? SEATED : stands(name) ? RUNNING : WITHDRAWN,
    controller: place,
    rank: place,
  }));
  const units = ballots.every(({ votes }) => Number.isInteger(votes)) ? 1 : WEIGHT_UNITS;
  const weighted = ballots.map(({ ranking, votes }) => ({
    choice: ranking.map((name) => names.indexOf(name)),
    votes: Math.round(votes * units),
  }));
  const differences = listOrders([...names.keys()]).map((order) => {
    const winners = recount(method, options, weighted, order);
    return names.filter((name, place) => winners.includes(place) !== elected.includes(name));
  });
  if (differences.every(({ length }) => length > 0)) return null;
  return names.filter((name) => differences.some((changed) => changed.includes(name)));
}

/** Returns null unless a tie decided a seat in the last count of `history`, which is in order and of one region. */
export function findSeatTie(history: readonly SeatCount[]): Record<'winners' | 'losers', string[]> | null {
  const count = history.at(-1);
  // A recall's successor comes from the ballots of the last election.
  const from = history.findLastIndex((one) => one.candidates !== undefined && one.elected !== undefined);
  const { elected = [], method = 'lot' } = count ?? {};
  if (elected.length === 0 || method === 'lot' || from < 0) return null;
  const withdrawn = history.slice(from).flatMap(({ recalled = [] }) => recalled);
  const earlier = [...new Set(history.slice(0, -1).flatMap((one) => one.elected ?? []))].filter(
    (name) => !elected.includes(name) && !withdrawn.includes(name),
  );
  // Runs do not record who kept a seat during a count, so the tie must exist with all holders that explain the result.
  const cases = listSubsets(earlier, SEATS_OF_REGION - elected.length)
    .map((sitting) => findTied(history[from], count!, sitting, withdrawn))
    .filter((one) => one !== null);
  const tied = (cases.at(0) ?? []).filter((name) => cases.every((one) => one.includes(name)));
  const winners = tied.filter((name) => elected.includes(name));
  const losers = tied.filter((name) => !elected.includes(name));
  return winners.length === 0 || losers.length === 0 ? null : { winners, losers };
}
