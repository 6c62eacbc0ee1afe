import { numberOfChange, CHANGES } from '../core/governance/documents/changes.ts';
import { NEVER_US } from '../core/kernel/time.ts';
import type { Track } from '../core/governance/documents/tracks.ts';
import { z } from 'zod';
import { probabilityField, choiceField, durationField, flagField, listField, mapField } from './fields.ts';
import { TRACK_FIELDS } from './track-field-names.ts';
import { fractionToPercent, VOTE_SHARE_PATTERN } from './vote-shares.ts';

type WrittenField = Exclude<keyof WrittenTrack, 'decides'>;

export function readTrackFields(written: WrittenTrack): Partial<Track> {
  return Object.fromEntries(
    (Object.keys(TRACK_FIELDS) as WrittenField[]).flatMap((key) => {
      const value = written[key];
      if (value === undefined) return [];
      return [[TRACK_FIELDS[key], key === 'lasts' && value === 0 ? NEVER_US : value]];
    }),
  );
}

/** Applies settings to a default track. Durations that are not given scale with the ballot duration. */
export function trackFrom(usual: Track, written: WrittenTrack): Track {
  const given = readTrackFields(written);
  const { ballotUs = usual.ballotUs } = given;
  const inProportion = (us: number): number =>
    us === NEVER_US ? us : Math.floor((us * ballotUs) / usual.ballotUs);
  return {
    ...usual,
    decides: written.decides?.map(numberOfChange) ?? usual.decides,
    discussionUs: inProportion(usual.discussionUs),
    swingUs: inProportion(usual.swingUs),
    extensionUs: inProportion(usual.extensionUs),
    timelockUs: inProportion(usual.timelockUs),
    lastsUs: inProportion(usual.lastsUs),
    probationUs: inProportion(usual.probationUs),
    passUnheardPpm: given.passPpm ?? usual.passUnheardPpm,
    ...given,
  };
}

/** A share of votes, in ppm: a percentage, or a fraction such as `2/3` or `two thirds`. */
function voteShareField(about: string) {
  return z
    .preprocess(
      (value) => (typeof value === 'string' ? fractionToPercent(value) : value),
      probabilityField(about),
    )
    .meta({ description: about, pattern: VOTE_SHARE_PATTERN });
}

export const trackFields = {
  discussion: durationField(
    'Discussion period between a proposal and the start of voting. Default 0s.',
  ).optional(),
  ballot: durationField(
    "Voting period. Default 7 days. The defaults of the track's other durations scale with it.",
    1_000_000,
  ).optional(),
  quorum: voteShareField(
    'Share of operators that must vote. Default one third, or two thirds on the emergency track.',
  ).optional(),
  yes: voteShareField('Share of all operators that must vote yes. Default 0%.').optional(),
  passes: voteShareField(
    'Required share of yes votes among yes and no votes. Default more than half, or two thirds on the membership and emergency tracks.',
  ).optional(),
  passesUnheard: voteShareField(
    'Required share of yes votes at a turnout near zero. The threshold moves towards passes as turnout rises. Default: equal to passes.',
  ).optional(),
  endsEarly: flagField(
    'Whether voting ends as soon as the proposal can no longer fail. Default true only on the emergency track.',
  ).optional(),
  swing: durationField(
    'Voting is extended if the lead changes within this time before the end. 0s disables this. Default one seventh of ballot.',
  ).optional(),
  extension: durationField('Length of the extension. Default two sevenths of ballot.').optional(),
  timelock: durationField(
    'Delay from the count until a decision takes effect. Default 0s, or two sevenths of ballot in a council.',
  ).optional(),
  lasts: durationField(
    'Lifetime of a decision unless it is confirmed; 0s means permanent. Default permanent, or 30 days per 7 days of ballot on the emergency track.',
  ).optional(),
  probation: durationField(
    'Waiting period before new operators may vote. Default 30 days per 7 days of ballot.',
  ).optional(),
};

export const trackSchema = mapField('A track: the voting rules for one kind of decision.', {
  decides: listField(
    'The kinds of change that the track can decide.',
    choiceField('A change.', CHANGES),
    1,
  ).optional(),
  ...trackFields,
});
export type WrittenTrack = z.output<typeof trackSchema>;
