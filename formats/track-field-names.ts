/** Maps a track's written settings to its fields. It is apart from their schema so that the member page does not load zod. */
import type { Track } from '../core/governance/documents/tracks.ts';

type TrackField = Exclude<keyof Track, 'name' | 'decides'>;

export const TRACK_FIELDS = {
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
} as const satisfies Record<string, TrackField>;
