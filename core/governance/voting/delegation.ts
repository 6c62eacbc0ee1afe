import type { Peer } from '../../kernel/peers.ts';
import type { Ballot, Delegation } from '../documents/documents.ts';

/** What polls hold of a ballot and of a delegation. */
export type SaidBallot = Pick<Ballot, 'operator' | 'choice'>;
export type SaidDelegation = Pick<Delegation, 'operator' | 'to' | 'version'>;

/** A choice, and for how many operators it counts. */
export interface Paper {
  readonly choice: readonly number[];
  readonly votes: number;
}

/** Operators are counted by their places in the electorate. */
const NOBODY = -1;
/** It delegates to two at once. */
const TORN = -2;

/**
 * R8.2-2, R8.2-8: the ballots that count, each with the votes of those who have no ballot and delegate to its operator. Whoever contradicts
 * itself counts for nobody, and neither does whoever relies on it.
 */
export function weighBallots(
  electorate: readonly Peer[],
  ballots: readonly SaidBallot[],
  delegations: readonly SaidDelegation[],
): Paper[] {
  const places = new Map<Peer, number>();
  for (let i = 0; i < electorate.length; i++) places.set(electorate[i], i);
  const said = findBallots(places, ballots);
  const votes = new Array<number>(electorate.length).fill(1);
  if (delegations.length > 0) {
    const delegates = findDelegates(places, delegations);
    followChains(said, delegates);
    const most = 1 + delegateLimit(electorate.length);
    // Whom a full delegate leaves out makes no difference: all that it speaks for say the same.
    for (let i = 0; i < votes.length; i++) {
      const delegate = delegates[i];
      if (said[i] === undefined && delegate >= 0 && votes[delegate] < most) votes[delegate]++;
    }
  }
  const papers: Paper[] = [];
  for (let i = 0; i < votes.length; i++) {
    const ballot = said[i];
    if (ballot) papers.push({ choice: ballot.choice, votes: votes[i] });
  }
  return papers;
}

/** How many other operators' votes one delegate can carry (R8.2-8). */
export function delegateLimit(electorate: number): number {
  return Math.max(1, Math.floor(electorate / 10));
}

/** For each operator of the electorate, the operator that it currently delegates to, if any. */
export function listDelegates(
  electorate: readonly Peer[],
  delegations: readonly SaidDelegation[],
): Map<Peer, Peer> {
  const places = new Map(electorate.map((operator, place) => [operator, place]));
  return new Map(
    findDelegates(places, delegations).flatMap((to, place) =>
      to < 0 ? [] : [[electorate[place], electorate[to]] as const],
    ),
  );
}

/** The ballot of each operator: undefined if it has none, null if it has several that differ. */
type Said = (SaidBallot | null | undefined)[];

function findBallots(places: ReadonlyMap<Peer, number>, ballots: readonly SaidBallot[]): Said {
  const said: Said = new Array<undefined>(places.size).fill(undefined);
  for (const ballot of ballots) {
    const place = places.get(ballot.operator);
    if (place === undefined) continue;
    const other = said[place];
    if (other === undefined) said[place] = ballot;
    else if (other !== null && !isSameChoice(other.choice, ballot.choice)) said[place] = null;
  }
  return said;
}

export function isSameChoice(one: readonly number[], other: readonly number[]): boolean {
  return one.length === other.length && one.every((option, i) => option === other[i]);
}

/** To whom each operator delegates, by the highest version of what it has said. */
function findDelegates(places: ReadonlyMap<Peer, number>, delegations: readonly SaidDelegation[]): number[] {
  const delegates = new Array<number>(places.size).fill(NOBODY);
  const versions = new Array<number>(places.size).fill(-1);
  for (const { operator, to, version } of delegations) {
    const place = places.get(operator);
    if (place === undefined || version < versions[place]) continue;
    const delegate = (to === null ? undefined : places.get(to)) ?? NOBODY;
    if (version > versions[place]) delegates[place] = delegate;
    else if (delegates[place] !== delegate) delegates[place] = TORN;
    versions[place] = version;
  }
  return delegates;
}

/** Lets delegates of delegates speak at once for those who have no ballot. What has been followed is shortened, so this takes linear time. */
function followChains(said: Said, delegates: number[]): void {
  const walks = new Array<number>(delegates.length).fill(NOBODY);
  for (let start = 0; start < delegates.length; start++) {
    let end = start;
    while (end >= 0 && said[end] === undefined && walks[end] !== start) {
      walks[end] = start;
      end = delegates[end];
    }
    const speaker = end >= 0 && said[end] ? end : NOBODY;
    for (let at = start; at !== end;) {
      const next = delegates[at];
      delegates[at] = speaker;
      at = next;
    }
    const isCycle = end >= 0 && said[end] === undefined;
    if (isCycle) delegates[end] = NOBODY;
  }
}
