import { numberOfChange } from '../../core/governance/rules/changes.ts';
import { NEVER_US } from '../../core/kernel/time.ts';
import type { Track } from '../../core/governance/rules/tracks.ts';
import type { WrittenTrack } from './governance-schema.ts';

type WrittenField = Exclude<keyof WrittenTrack, 'decides'>;
type TrackField = Exclude<keyof Track, 'name' | 'decides'>;

export const TRACK_FIELDS: Readonly<Record<WrittenField, TrackField>> = {
  discussion: 'discussionUs',
  ballot: 'ballotUs',
  quorum: 'quorumPpm',
  yes: 'yesPpm',
  passes: 'passPpm',
  passesUnheard: 'passUnheardPpm',
  endsEarly: 'endsEarly',
  swing: 'swingUs',
  extension: 'extensionUs',
  timelock: 'timelockUs',
  lasts: 'lastsUs',
  probation: 'probationUs',
};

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
