/** Tells operators how many votes a rule requires, and which delegations exceed a delegate's limit. */
import { openDocumentsOf } from '../../core/governance/log/archive.ts';
import type { Chain } from '../../core/governance/log/chain.ts';
import { CHANGES, type Change } from '../../core/governance/documents/changes.ts';
import { PASSED } from '../../core/governance/documents/documents.ts';
import { findVotesNeeded } from '../../core/governance/voting/tally.ts';
import { changeTrack, type Track } from '../../core/governance/documents/tracks.ts';
import {
  delegateLimit,
  listDelegates,
  weighBallots,
  type ListedBallot,
  type ListedDelegation,
} from '../../core/governance/voting/delegation.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import { CallFailed } from '../../live/client/caller.ts';
import type { DecisionLog } from '../../live/client/decision-log.ts';
import { escapeControls } from '../terminal/lines.ts';
import { counted } from '../../formats/quantity-text.ts';

/** Converts the voting thresholds of a track from fractions to numbers of operators. */
export function describeVotesNeeded(track: Track, electorate: number, voter = 'operator'): string {
  const [votes, yes] = findVotesNeeded(track, {
    outcome: PASSED,
    yes: electorate,
    no: 0,
    abstained: 0,
    electorate,
  });
  const least = Math.max(1, votes, Math.ceil((track.yesPpm * electorate) / 1_000_000));
  return `${least} of ${counted(electorate, voter)} must vote; if all vote yes or no, it needs ${yes} yes`;
}

/** Returns the voting tracks that a proposal changes, with the changes applied. */
export function changedTracks({ rules }: Chain, changes: readonly Change[]): Track[] {
  return rules.tracks.flatMap((track) => {
    const own = changes.filter(
      ({ what, name }) => CHANGES[what] === 'track' && name.startsWith(`${track.name}.`),
    );
    const apply = (last: Track, { name, value }: Change): Track =>
      changeTrack(last, name.split('.')[1]!, value ?? 0) ?? last;
    return own.length === 0 ? [] : own.reduce(apply, track);
  });
}

function votersOf({ electorate }: Chain): Peer[] {
  return electorate.map(({ operator }) => operator);
}

function describeLimit({ electorate }: Chain): string {
  return `a delegate may cast at most ${counted(delegateLimit(electorate.length), 'other vote')}`;
}

export function currentDelegates({ archive }: DecisionLog, { rules }: Chain): Map<Peer, Peer> {
  const operators = rules.seats.map(({ operator }) => operator);
  return listDelegates(operators, openDocumentsOf(archive!, 'delegation'));
}

/** Returns the conditions under which a new delegation would not count. Throws if the delegate is at its limit. */
export function checkDelegation(log: DecisionLog, chain: Chain, from: Peer, to: Peer): string[] {
  const voters = votersOf(chain);
  const limit = delegateLimit(voters.length);
  const name = (one: Peer): string => escapeControls(log.callOperator(one));
  const delegates = currentDelegates(log, chain);
  const carriedBy = (one: Peer): Peer[] =>
    [...delegates.keys()].filter((other) => other !== from && delegates.get(other) === one);
  const carried = carriedBy(to);
  if (carried.length >= limit)
    throw new CallFailed(
      `${name(to)} already votes for ${carried.map(name).join(', ')}, and ${describeLimit(chain)}; choose another delegate, or vote yourself`,
    );
  const notes: string[] = [];
  if (!voters.includes(from))
    notes.push('You cannot vote yet, so the delegation does not count until you can.');
  if (!voters.includes(to))
    notes.push(`${name(to)} cannot vote yet, so the delegation does not count until they can.`);
  const next = delegates.get(to);
  if (next === from) notes.push(`${name(to)} delegates to you: if neither votes, both votes are lost.`);
  else if (next !== undefined)
    notes.push(
      `If ${name(to)} does not vote, both votes pass to ${name(next)}. Yours may then be lost: ${describeLimit(chain)}.`,
    );
  const own = carriedBy(from).filter((one) => one !== to);
  if (own.length > 0)
    notes.push(
      `You vote for ${own.map(name).join(', ')}. If you do not vote, a vote may be lost: ${describeLimit(chain)}.`,
    );
  return notes;
}

/** Returns a line about delegated votes that exceed the delegate's limit, or no line if there are none. */
export function describeLostVotes(
  chain: Chain,
  ballots: readonly ListedBallot[],
  delegations: readonly ListedDelegation[],
): string[] {
  const voters = votersOf(chain);
  const sum = (some: readonly ListedDelegation[], electorate: readonly Peer[]): number =>
    weighBallots(electorate, ballots, some).reduce((all, { votes }) => all + votes, 0);
  // The limit grows with the electorate, so adding many absent voters gives the count without the limit.
  const absent = Array.from({ length: 10 * voters.length }, (_, i) => -1 - i);
  const lost = sum(delegations, [...voters, ...absent]) - sum(delegations, voters);
  return lost === 0 ? [] : [`not counted: ${counted(lost, 'delegated vote')}, since ${describeLimit(chain)}`];
}
