import type { Peer } from '../../kernel/peers.ts';
import type { Ballot, Delegation } from '../documents/documents.ts';

/** The fields of a ballot and of a delegation that a poll lists. */
export type ListedBallot = Pick<Ballot, 'operator' | 'choice'>;
export type ListedDelegation = Pick<Delegation, 'operator' | 'to' | 'version'>;

export interface WeightedBallot {
  readonly choice: readonly number[];
  readonly votes: number;
}

/** No delegate. Other values are indices into the electorate. */
const NOBODY = -1;
/** The operator signed two conflicting delegations. */
const CONFLICTING = -2;

/**
 * Weights each ballot with the votes of non-voters that delegate to its operator (R8.2-2, R8.2-8). An operator that
 * contradicts itself loses its vote and the votes delegated to it. Only aggregate simulations pass `weights`, which
 * gives each operator's number of votes, and `limit`, which counts operators, not votes.
 */
export function weighBallots(
  electorate: readonly Peer[],
  ballots: readonly ListedBallot[],
  delegations: readonly ListedDelegation[],
  weights?: readonly number[],
  limit = delegateLimit(electorate.length),
): WeightedBallot[] {
  const places = new Map<Peer, number>();
  for (let i = 0; i < electorate.length; i++) places.set(electorate[i], i);
  const castBallots = findBallots(places, ballots);
  const votes = new Array<number>(electorate.length).fill(1);
  const weighted = weights?.slice();
  const carry = (from: number, to: number): void => {
    votes[to]++;
    if (weighted !== undefined) weighted[to] += weighted[from];
  };
  if (delegations.length > 0) {
    const delegates = findDelegates(places, delegations);
    followChains(castBallots, delegates);
    const most = 1 + limit;
    // Without weights, it does not matter which delegators exceed the limit, because they would all cast the same vote.
    for (let i = 0; i < votes.length; i++) {
      const delegate = delegates[i];
      if (castBallots[i] === undefined && delegate >= 0 && votes[delegate] < most) carry(i, delegate);
    }
  }
  const weightedBallots: WeightedBallot[] = [];
  for (let i = 0; i < votes.length; i++) {
    const ballot = castBallots[i];
    if (ballot) weightedBallots.push({ choice: ballot.choice, votes: (weighted ?? votes)[i] });
  }
  return weightedBallots;
}

/** Returns the maximum number of delegated votes per delegate (R8.2-8). */
export function delegateLimit(electorate: number): number {
  return Math.max(1, Math.floor(electorate / 10));
}

export function listDelegates(
  electorate: readonly Peer[],
  delegations: readonly ListedDelegation[],
): Map<Peer, Peer> {
  const places = new Map(electorate.map((operator, place) => [operator, place]));
  return new Map(
    findDelegates(places, delegations).flatMap((to, place) =>
      to < 0 ? [] : [[electorate[place], electorate[to]] as const],
    ),
  );
}

/** Each operator's ballot: undefined if it has none, null if it has conflicting ones. */
type BallotsByOperator = (ListedBallot | null | undefined)[];

function findBallots(places: ReadonlyMap<Peer, number>, ballots: readonly ListedBallot[]): BallotsByOperator {
  const castBallots: BallotsByOperator = new Array<undefined>(places.size).fill(undefined);
  for (const ballot of ballots) {
    const place = places.get(ballot.operator);
    if (place === undefined) continue;
    const other = castBallots[place];
    if (other === undefined) castBallots[place] = ballot;
    else if (other !== null && !isSameChoice(other.choice, ballot.choice)) castBallots[place] = null;
  }
  return castBallots;
}

export function isSameChoice(one: readonly number[], other: readonly number[]): boolean {
  return one.length === other.length && one.every((option, i) => option === other[i]);
}

/** Returns each operator's delegate, according to its delegation with the highest version. */
function findDelegates(
  places: ReadonlyMap<Peer, number>,
  delegations: readonly ListedDelegation[],
): number[] {
  const delegates = new Array<number>(places.size).fill(NOBODY);
  const versions = new Array<number>(places.size).fill(-1);
  for (const { operator, to, version } of delegations) {
    const place = places.get(operator);
    if (place === undefined || version < versions[place]) continue;
    const delegate = (to === null ? undefined : places.get(to)) ?? NOBODY;
    if (version > versions[place]) delegates[place] = delegate;
    else if (delegates[place] !== delegate) delegates[place] = CONFLICTING;
    versions[place] = version;
  }
  return delegates;
}

/** Resolves each delegation chain to the operator that voted. Path compression keeps this linear. */
function followChains(castBallots: BallotsByOperator, delegates: number[]): void {
  const walks = new Array<number>(delegates.length).fill(NOBODY);
  for (let start = 0; start < delegates.length; start++) {
    let end = start;
    while (end >= 0 && castBallots[end] === undefined && walks[end] !== start) {
      walks[end] = start;
      end = delegates[end];
    }
    const speaker = end >= 0 && castBallots[end] ? end : NOBODY;
    for (let at = start; at !== end;) {
      const next = delegates[at];
      delegates[at] = speaker;
      at = next;
    }
    const isCycle = end >= 0 && castBallots[end] === undefined;
    if (isCycle) delegates[end] = NOBODY;
  }
}
