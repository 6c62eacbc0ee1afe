import type { Peer } from '../../kernel/peers.ts';
import type { Ballot, Delegation, Poll } from '../documents/documents.ts';
import { heardBy, isSameDelegation, type Heard } from '../voting/tally.ts';
import { isSameChoice, type SaidBallot, type SaidDelegation } from '../voting/delegation.ts';

/**
 * What an entry holds of ballots and delegations that tellers name. Nodes keep two ballots of an operator, and its latest delegation: whoever
 * goes on signing while tellers count could else keep them for ever from finding what they have named. Then the entry holds what proves that
 * it has said something else, and it counts for nobody.
 */

interface Signed {
  readonly ballots: readonly Ballot[];
  readonly delegations: readonly Delegation[];
}

/** Of ballots on the same proposal: the one that is named, or two others. Null: more have to come. */
function findBallots(all: readonly Ballot[], named: SaidBallot): readonly Ballot[] | null {
  const own = all.filter(({ operator }) => operator === named.operator);
  const same = own.find(({ choice }) => isSameChoice(choice, named.choice));
  if (same !== undefined) return [same];
  return own.length > 1 ? own : null;
}

/** The one that is named, or a later one, or two others of its version. */
function findDelegations(all: readonly Delegation[], named: SaidDelegation): readonly Delegation[] | null {
  const own = all.filter(({ operator, version }) => operator === named.operator && version >= named.version);
  const same = own.find((one) => isSameDelegation(one, named));
  if (same !== undefined) return [same];
  const latest = Math.max(...own.map(({ version }) => version));
  const last = own.filter(({ version }) => version === latest);
  return latest > named.version || last.length > 1 ? last : null;
}

/**
 * All that an entry with these polls must hold; null: something that they name has not come. What somebody has said who has no vote any more
 * comes to nobody.
 */
export function findNamed(polls: readonly Poll[], operators: readonly Peer[], known: Signed): Signed | null {
  const named = heardBy(polls, operators);
  const hasVote = ({ operator }: { readonly operator: Peer }): boolean => operators.includes(operator);
  const ballots = named.ballots.filter(hasVote).map((one) => findBallots(known.ballots, one));
  const delegations = named.delegations.filter(hasVote).map((one) => findDelegations(known.delegations, one));
  if (!isWhole(ballots) || !isWhole(delegations)) return null;
  return { ballots: [...new Set(ballots.flat())], delegations: [...new Set(delegations.flat())] };
}

function isWhole<T>(items: readonly (T | null)[]): items is T[] {
  return !items.includes(null);
}

/** What an entry holds besides what its polls name: it takes the votes of whoever has signed it. */
export function findContrary(
  { polls, ballots, delegations }: Signed & { readonly polls: readonly Poll[] },
  operators: readonly Peer[],
): Heard {
  const named = heardBy(polls, operators);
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
