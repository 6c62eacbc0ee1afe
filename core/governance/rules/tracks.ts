import { flag, integer, list, record, text, upTo, type Of } from '../../kernel/shape.ts';
import { HOUR_US, NEVER_US } from '../../kernel/time.ts';
import { CHANGES, numberOfChange, type ChangeName } from './changes.ts';

const DAY_US = 24 * HOUR_US;

/**
 * R8.2-1: how one kind of question is decided, as data. Times are of wall clocks, in microseconds; shares are in parts per million, and
 * must be reached.
 */
export const trackShape = record({
  name: text(32),
  /** What it may change, see CHANGES. */
  decides: list(upTo(CHANGES.length - 1), CHANGES.length),
  /** From the date of a proposal to the first ballot, and from there to the last. */
  discussionUs: integer,
  ballotUs: integer,
  /** The share of the electorate that must have voted, abstentions included. */
  quorumPpm: upTo(1_000_000),
  /** The share of the electorate that must have said yes, whoever else has voted: a sign-off. 0: any. */
  yesPpm: upTo(1_000_000),
  /**
   * The share of yes among yes and no that passes where everybody has voted, and where nobody has: in between it changes evenly with the
   * turnout. Equal: a fixed share.
   */
  passPpm: upTo(1_000_000),
  passUnheardPpm: upTo(1_000_000),
  /** The ballot ends as soon as so many of the whole electorate have said yes that it passes whatever others say. */
  endsEarly: flag,
  /** R8.2-9: who leads so long before the end must lead at the end, too, or the ballot is extended once. 0: nobody looks. */
  swingUs: integer,
  extensionUs: integer,
  /** From the entry that counts the ballots to the time at which the decision takes effect. */
  timelockUs: integer,
  /** How long it stays in force unless it is confirmed; NEVER_US: for good. */
  lastsUs: integer,
  /** Operators that are admitted by it have no ballot for so long. */
  probationUs: integer,
});
export type Track = Readonly<Of<typeof trackShape>>;

/** More than half, of as many as a cluster can have operators. */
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

/** Who is an operator of the cluster. */
export const MEMBERSHIP_TRACK = 'membership';
/** What is in force in it: parameters, exports, peerings, and these tracks. */
export const POLICY_TRACK = 'policy';
/** In force at once, and undone by itself. */
export const EMERGENCY_TRACK = 'emergency';

/**
 * Whether a track decides on such changes. Charters do not name what came after them: a cluster that may follow a council may also follow
 * what it makes of the protocol, and say what use costs.
 */
export function doesDecide({ decides }: Pick<Track, 'decides'>, what: number): boolean {
  const isLater = ['ready', 'tariff'].includes(CHANGES[what]);
  return decides.includes(what) || (isLater && decides.includes(numberOfChange('join')));
}

/** The tracks of a cluster that says nothing else. */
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

/** Who sits in the council: for a year, or until two thirds want somebody else. */
export const SEATS_TRACK = 'seats';
const RECALL_TRACK = 'recall';

/** The tracks of a region that says nothing else. */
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

/** The tracks of a council that says nothing else: half of the seats must be present. */
export const COUNCIL_TRACKS: readonly Track[] = [
  // What regions have decided: nobody votes on it.
  { ...PLAIN, name: SEATS_TRACK, decides: numbersOf('seat', 'recall') },
  {
    ...PLAIN,
    name: POLICY_TRACK,
    decides: numbersOf('limit', 'export', 'peering', 'track', 'join', 'confirm', 'cluster'),
    quorumPpm: 500_000,
    timelockUs: 2 * DAY_US,
  },
  // The timelock is the time for a final comment.
  {
    ...PLAIN,
    name: 'protocol',
    decides: numbersOf('protocol', 'implementation', 'ready', 'objection', 'track'),
    discussionUs: 14 * DAY_US,
    yesPpm: 750_000,
    timelockUs: 10 * DAY_US,
  },
  // Four of the five who are drawn.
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

/** What is wrong with a track, or null. */
export function findTrackFault({ name, ballotUs, passPpm, passUnheardPpm }: Track): string | null {
  if (name === '') return 'a track must have a name';
  if (ballotUs === 0) return `a ballot of the track ${name} must last for a while`;
  // Else one more yes could bring in a voter, and so raise the share by more than it adds to it.
  const isFair = 2 * passPpm <= 1_000_000 + passUnheardPpm;
  return isFair ? null : `with these shares one more yes could fail a proposal on the track ${name}`;
}

/** A track with another number, or null if it has none of that name or cannot have that value. */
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
