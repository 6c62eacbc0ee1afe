import { flag, integer, list, record, text, upTo, type Of } from '../../kernel/shape.ts';
import { HOUR_US, NEVER_US } from '../../kernel/time.ts';
import { CHANGES, numberOfChange, type ChangeName } from './changes.ts';
import { because, type Reason } from '../../wording/reason.ts';

const DAY_US = 24 * HOUR_US;

/** The voting procedure for one kind of question (R8.2-1). Durations are wall-clock µs; shares are minimums in ppm. */
export const trackShape = record({
  name: text(32),
  /** The kinds of change that the track may decide, as indices into CHANGES. */
  decides: list(upTo(CHANGES.length - 1), CHANGES.length),
  /** Length of the discussion period. The voting period, `ballotUs`, follows it. */
  discussionUs: integer,
  ballotUs: integer,
  /** Minimum turnout, including abstentions. */
  quorumPpm: upTo(1_000_000),
  /** Minimum yes votes as a share of the whole electorate. 0 disables this check. */
  yesPpm: upTo(1_000_000),
  /** Required yes / (yes + no) at full turnout, and at zero turnout. The threshold is linear in between. */
  passPpm: upTo(1_000_000),
  passUnheardPpm: upTo(1_000_000),
  /** If true, the vote ends as soon as the remaining voters cannot prevent it from passing. */
  endsEarly: flag,
  /** If the lead changes within this final period, the vote is extended once (R8.2-9). 0 disables this check. */
  swingUs: integer,
  extensionUs: integer,
  /** Delay between the count and the decision taking effect. */
  timelockUs: integer,
  /** How long a decision lasts unless it is confirmed. NEVER_US means permanently. */
  lastsUs: integer,
  /** How long a newly admitted operator must wait before voting. */
  probationUs: integer,
});
export type Track = Readonly<Of<typeof trackShape>>;

/** A strict majority, for any possible number of operators. */
export const MAJORITY_PPM = 500_001;
export const TWO_THIRDS_PPM = 666_666;
const THIRD_PPM = 333_333;

const PLAIN: Track = {
  name: '',
  decides: [],
  discussionUs: 0,
  ballotUs: 7 * DAY_US,
  quorumPpm: THIRD_PPM,
  yesPpm: 0,
  passPpm: MAJORITY_PPM,
  passUnheardPpm: MAJORITY_PPM,
  endsEarly: false,
  swingUs: DAY_US,
  extensionUs: 2 * DAY_US,
  timelockUs: 0,
  lastsUs: NEVER_US,
  probationUs: 0,
};

function numbersOf(...names: readonly ChangeName[]): number[] {
  return names.map(numberOfChange);
}

/** Admits and removes operators. */
export const MEMBERSHIP_TRACK = 'membership';
/** Decides parameters, exports, peerings and track rules. */
export const POLICY_TRACK = 'policy';
/** Its decisions take effect immediately and expire unless they are confirmed. */
export const EMERGENCY_TRACK = 'emergency';

/** Returns true if a track may decide a change. For older charters, deciding `join` also covers `ready` and `tariff`. */
export function mayDecide({ decides }: Pick<Track, 'decides'>, what: number): boolean {
  // The tracks that can expel a node also decide who attests, publishes and audits.
  if (
    ['attestor', 'publisher', 'auditor', 'audits'].includes(CHANGES[what]) &&
    decides.includes(numberOfChange('node'))
  )
    return true;
  const isLater = ['ready', 'tariff'].includes(CHANGES[what]);
  return decides.includes(what) || (isLater && decides.includes(numberOfChange('join')));
}

/** The default tracks of scenarios. See rules/safeguards.ts for those of live clusters. */
export const CLUSTER_TRACKS: readonly Track[] = [
  {
    ...PLAIN,
    name: MEMBERSHIP_TRACK,
    decides: numbersOf('admit-operator', 'remove-operator', 'threshold', 'node', 'track', 'confirm'),
    passPpm: TWO_THIRDS_PPM,
    passUnheardPpm: TWO_THIRDS_PPM,
    probationUs: 30 * DAY_US,
  },
  {
    ...PLAIN,
    name: POLICY_TRACK,
    decides: numbersOf('parameter', 'track', 'export', 'peering', 'model', 'confirm', 'join'),
  },
  {
    ...PLAIN,
    name: EMERGENCY_TRACK,
    decides: numbersOf('remove-operator', 'node', 'parameter', 'export', 'peering', 'model'),
    quorumPpm: TWO_THIRDS_PPM,
    passPpm: TWO_THIRDS_PPM,
    passUnheardPpm: TWO_THIRDS_PPM,
    endsEarly: true,
    swingUs: 0,
    lastsUs: 30 * DAY_US,
  },
];

/** Elects council members, by default for a year or until two thirds recall them. */
export const SEATS_TRACK = 'seats';
const RECALL_TRACK = 'recall';

export const REGION_TRACKS: readonly Track[] = [
  { ...CLUSTER_TRACKS[0], decides: [...CLUSTER_TRACKS[0].decides, numberOfChange('election')] },
  { ...PLAIN, name: SEATS_TRACK, decides: numbersOf('stand'), swingUs: 0, lastsUs: 365 * DAY_US },
  {
    ...PLAIN,
    name: RECALL_TRACK,
    decides: numbersOf('recall'),
    passPpm: TWO_THIRDS_PPM,
    passUnheardPpm: TWO_THIRDS_PPM,
  },
];

export const COUNCIL_TRACKS: readonly Track[] = [
  // Records the regions' election results without a vote.
  { ...PLAIN, name: SEATS_TRACK, decides: numbersOf('seat', 'recall') },
  {
    ...PLAIN,
    name: POLICY_TRACK,
    decides: numbersOf('limit', 'export', 'peering', 'track', 'join', 'confirm', 'cluster'),
    quorumPpm: 500_000,
    timelockUs: 2 * DAY_US,
  },
  // The timelock is the final comment period.
  {
    ...PLAIN,
    name: 'protocol',
    decides: numbersOf('protocol', 'implementation', 'ready', 'objection', 'track'),
    discussionUs: 14 * DAY_US,
    yesPpm: 750_000,
    timelockUs: 10 * DAY_US,
  },
  // Needs four of the five drawn reviewers.
  {
    ...PLAIN,
    name: 'models',
    decides: numbersOf('release'),
    quorumPpm: 800_000,
    yesPpm: 800_000,
    timelockUs: 14 * DAY_US,
  },
  {
    ...PLAIN,
    name: EMERGENCY_TRACK,
    decides: numbersOf('limit', 'export', 'peering', 'model'),
    yesPpm: TWO_THIRDS_PPM,
    endsEarly: true,
    swingUs: 0,
    lastsUs: 30 * DAY_US,
  },
];

export function findTrackError({ name, ballotUs, passPpm, passUnheardPpm }: Track): Reason | null {
  if (name === '') return because('track-unnamed');
  if (ballotUs === 0) return because('voting-period-zero', name);
  // Without this bound, one more yes vote could raise the turnout-based threshold enough to make the proposal fail.
  const isFair = 2 * passPpm <= 1_000_000 + passUnheardPpm;
  return isFair ? null : because('thresholds-not-monotonic', name);
}

/** Returns the track with one field changed, or null if the field or the value is invalid. */
export function changeTrack(track: Track, field: string, value: number): Track | null {
  const { names, shapes } = trackShape as unknown as Fields;
  const shape = shapes[names.indexOf(field)];
  if (shape === undefined || !(shape.tag === 'flag' || shape.tag === 'integer')) return null;
  if (value > (shape.tag === 'flag' ? 1 : shape.most)) return null;
  return { ...track, [field]: shape.tag === 'flag' ? value === 1 : value };
}

interface Fields {
  readonly names: readonly string[];
  readonly shapes: readonly { readonly tag: string; readonly most: number }[];
}
