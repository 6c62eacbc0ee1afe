/**
 * Decides whether an emergency removal is permanent (R8.2-13). A removal that lapses readmits a stolen key, so operators
 * should not have to vote twice.
 *
 * The votes are counted again as a confirmation would be: on a track that may confirm, and among the operators who remain.
 * So nobody gains a power that a second vote would not give them, and a removed operator's own vote does not help. The
 * rule applies only to changes with `isLasting`, so logs without that field keep their meaning.
 */
import { CHANGES, numberOfChange, type Change } from '../documents/changes.ts';
import { PASSED, type Entry } from '../documents/documents.ts';
import { mayDecide, type Track } from '../documents/tracks.ts';
import { countBallots, isCertainToPass, listedIn } from '../voting/tally.ts';
import type { Chain } from './chain.ts';
import { findConflicting } from './evidence.ts';

/** `changes` are the entry's valid changes, and `deciding` is its track. */
export function wouldBeConfirmed(
  { rules, electorate }: Chain,
  entry: Entry,
  changes: readonly Change[],
  deciding: Track,
): boolean {
  const operators = electorate.map(({ operator }) => operator);
  const removed = changes
    .filter(({ what }) => CHANGES[what] === 'remove-operator')
    .map(({ subject }) => subject);
  const remaining = operators.filter((operator) => !removed.includes(operator));
  const { ballots, delegations } = listedIn(entry.polls, operators, findConflicting(entry, operators));
  // If the vote could end early, the other operators may have had no chance to vote, so they count as opposed.
  const mayBeEarly = isCertainToPass(deciding, operators, ballots);
  const passesOn = (track: Track): boolean =>
    mayBeEarly
      ? isCertainToPass({ ...track, endsEarly: true }, remaining, ballots)
      : countBallots(track, remaining, ballots, delegations).outcome === PASSED;
  return rules.tracks.some((track) => mayDecide(track, numberOfChange('confirm')) && passesOn(track));
}
