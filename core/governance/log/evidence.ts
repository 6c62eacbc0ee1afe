import type { Peer } from '../../kernel/peers.ts';
import type { Ballot, Delegation, Poll } from '../documents/documents.ts';
import { listedIn, isSameDelegation, type CountedBallots } from '../voting/tally.ts';
import { isSameChoice, type ListedBallot, type ListedDelegation } from '../voting/delegation.ts';

/**
 * The signed ballots and delegations that back an entry's polls. Nodes keep only two ballots and the latest delegation
 * per operator, so an operator that keeps signing could evict a listed document and block the count forever. In that
 * case the entry holds proof of the contradiction instead, and the operator's vote is void.
 */

interface Signed {
  readonly ballots: readonly Ballot[];
  readonly delegations: readonly Delegation[];
}

/** Returns the ballot that a poll lists, or else two conflicting ballots by the same operator, or null if neither exists. */
function findBallots(all: readonly Ballot[], named: ListedBallot): readonly Ballot[] | null {
  const own = all.filter(({ operator }) => operator === named.operator);
  const same = own.find(({ choice }) => isSameChoice(choice, named.choice));
  if (same !== undefined) return [same];
  return own.length > 1 ? own : null;
}

/** Returns the delegation that a poll lists, or else a later one, or else two conflicting ones with the same version. */
function findDelegations(all: readonly Delegation[], named: ListedDelegation): readonly Delegation[] | null {
  const own = all.filter(({ operator, version }) => operator === named.operator && version >= named.version);
  const same = own.find((one) => isSameDelegation(one, named));
  if (same !== undefined) return [same];
  const latest = Math.max(...own.map(({ version }) => version));
  const last = own.filter(({ version }) => version === latest);
  return latest > named.version || last.length > 1 ? last : null;
}

/** Returns the evidence that these polls need, or null if some is missing. Former voters are ignored. */
export function findEvidence(
  polls: readonly Poll[],
  operators: readonly Peer[],
  known: Signed,
): Signed | null {
  return findSigned(listedIn(polls, operators), operators, known);
}

/**
 * Returns true if everything that one poll lists has evidence. `findEvidence` cannot tell, because with four or more
 * operators it ignores whatever only one poll lists.
 */
export function hasEvidence(poll: Poll, operators: readonly Peer[], known: Signed): boolean {
  return findSigned(poll, operators, known) !== null;
}

function findSigned(named: CountedBallots, operators: readonly Peer[], known: Signed): Signed | null {
  const hasVote = ({ operator }: { readonly operator: Peer }): boolean => operators.includes(operator);
  const ballots = named.ballots.filter(hasVote).map((one) => findBallots(known.ballots, one));
  const delegations = named.delegations.filter(hasVote).map((one) => findDelegations(known.delegations, one));
  if (!hasNoNulls(ballots) || !hasNoNulls(delegations)) return null;
  return { ballots: [...new Set(ballots.flat())], delegations: [...new Set(delegations.flat())] };
}

function hasNoNulls<T>(items: readonly (T | null)[]): items is T[] {
  return !items.includes(null);
}

/** Returns the ballots and delegations in an entry that its polls do not list. They void their signers' votes. */
export function findConflicting(
  { polls, ballots, delegations }: Signed & { readonly polls: readonly Poll[] },
  operators: readonly Peer[],
): CountedBallots {
  const named = listedIn(polls, operators);
  const isNamed = (one: Ballot): boolean =>
    named.ballots.some((other) => other.operator === one.operator && isSameChoice(other.choice, one.choice));
  return {
    ballots: ballots.filter((one) => !isNamed(one)),
    delegations: delegations
      .filter(
        (one) =>
          !named.delegations.some((other) => other.operator === one.operator && isSameDelegation(one, other)),
      )
      .map(({ operator, version }) => ({ operator, to: null, version })),
  };
}
