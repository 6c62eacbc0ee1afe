import type { Peer } from '../../kernel/peers.ts';
import { NEVER_US } from '../../kernel/time.ts';
import { MAX_OPERATORS } from '../../schema/admission-documents.ts';
import { CHANGES, type Change, type ChangeName } from './changes.ts';
import type { Appointment, Charter } from '../documents/documents.ts';
import { placeOfJoined, placeOfSeat, seatAt } from './scopes.ts';
import { TRANSFERABLE, type Election } from '../councils/seats.ts';
import { changeTrack, type Track } from './tracks.ts';

/** A change that has been decided, and when it is in force. */
export interface Effect {
  readonly change: Change;
  /** The entry that decided it, and its height in the chain. */
  readonly decision: string;
  readonly height: number;
  readonly fromWallUs: number;
  readonly untilWallUs: number;
  /** Of an operator that it admits: no ballot before. */
  readonly votesFromWallUs: number;
}

/** An operator of the cluster, and the node that counts for it. */
export interface Seat {
  readonly operator: Peer;
  readonly teller: Peer;
  readonly boot: number;
  readonly votesFromWallUs: number;
  /** Of a council: which of its seats, as `eu.2`; else ''. */
  readonly place: string;
}

/** R8.2-6: what is in force at some time. */
export interface Rules {
  readonly seats: readonly Seat[];
  /** So many operators together admit a node. */
  readonly threshold: number;
  readonly tracks: readonly Track[];
  /** Of a region: how it fills its seats in the council. */
  readonly election: Pick<Election, 'method' | 'seatsOfController'>;
  /** The last effect on each thing, by what it is: `parameter retries`. */
  readonly effects: ReadonlyMap<string, Effect>;
  /** When something else may be in force. */
  readonly untilWallUs: number;
}

export interface Founding {
  readonly charter: Charter;
  /** The threshold of the genesis record. */
  readonly threshold: number;
  /** Which nodes operators have appointed since, by operator, in the order in which they did so last. */
  readonly appointed: ReadonlyMap<Peer, Appointment>;
}

/** The one function that says so, of a founding and of all effects that were decided since. */
export function rulesAt(
  { charter, threshold, appointed }: Founding,
  effects: readonly Effect[],
  wallUs: number,
): Rules {
  const rules = {
    seats: charter.tellers.map(({ operator, teller, boot }, place): Seat => ({
      operator,
      teller,
      boot,
      votesFromWallUs: 0,
      place: seatAt(charter.scope, place),
    })),
    threshold,
    tracks: charter.tracks as Track[],
    election: { method: TRANSFERABLE, seatsOfController: 2 },
    effects: new Map<string, Effect>(),
    untilWallUs: NEVER_US,
  };
  for (const effect of effects) {
    const { fromWallUs, untilWallUs, change } = effect;
    if (wallUs < fromWallUs) rules.untilWallUs = Math.min(rules.untilWallUs, fromWallUs);
    else if (wallUs < untilWallUs) rules.untilWallUs = Math.min(rules.untilWallUs, untilWallUs);
    if (wallUs < fromWallUs || wallUs >= untilWallUs) continue;
    rules.effects.set(keyOf(change), effect);
    APPLY[CHANGES[change.what]]?.(rules, effect);
  }
  rules.seats = withTellers(rules.seats, appointed);
  rules.threshold = Math.min(rules.threshold, rules.seats.length);
  return rules;
}

/** An operator that comes back may find that its node counts for another by now: it has no ballot until it appoints one. */
function withTellers(seats: readonly Seat[], appointed: Founding['appointed']): Seat[] {
  const latest = [...appointed.keys()];
  const counted = seats.map((seat) => {
    const { teller, boot } = appointed.get(seat.operator) ?? seat;
    return { ...seat, teller, boot };
  });
  return counted.map((seat, place) => {
    const rank = latest.indexOf(seat.operator);
    const isLost = counted.some((other, otherPlace) => {
      const otherRank = latest.indexOf(other.operator);
      const isLater = otherRank > rank || (otherRank === rank && otherPlace > place);
      return other.teller === seat.teller && isLater;
    });
    return isLost ? { ...seat, votesFromWallUs: NEVER_US } : seat;
  });
}

/** In the order in which they take effect. */
export function inOrder(effects: readonly Effect[]): Effect[] {
  // Sorting is stable, and those of one entry stay as the proposal has them.
  return [...effects].sort((left, right) => left.fromWallUs - right.fromWallUs || left.height - right.height);
}

/** What a change is about: of two, the later one holds. */
export function keyOf({ what, name, subject }: Change): string {
  if (CHANGES[what] === 'join') return `join ${placeOfJoined(name)}`;
  if (['seat', 'recall'].includes(CHANGES[what])) return `seat ${placeOfSeat(name)}`;
  const thing = subject === null ? name : String(subject);
  return `${CHANGES[what].replace(/^(admit|remove)-/, '')} ${thing}`;
}

interface Draft {
  seats: Seat[];
  threshold: number;
  tracks: Track[];
  election: Rules['election'];
}

/** What changes do to the rules themselves; the others are for nodes to go by. */
const APPLY: { readonly [K in ChangeName]?: (rules: Draft, effect: Effect) => void } = {
  'admit-operator'(rules, { change: { subject, teller, value }, votesFromWallUs }) {
    const isKnown = rules.seats.some(({ operator }) => operator === subject);
    if (!isKnown && rules.seats.length < MAX_OPERATORS)
      rules.seats.push({ operator: subject!, teller: teller!, boot: value!, votesFromWallUs, place: '' });
  },
  'remove-operator'(rules, { change: { subject } }) {
    // Nobody could undo the removal of the last.
    if (rules.seats.length > 1) rules.seats = rules.seats.filter(({ operator }) => operator !== subject);
  },
  seat(rules, { change: { name, subject, teller }, votesFromWallUs }) {
    const place = placeOfSeat(name);
    // In its region's own chain nobody sits.
    if (rules.seats.every((seat) => seat.place === '')) return;
    const others = rules.seats.filter((seat) => seat.place !== place && seat.operator !== subject);
    if (others.some((seat) => seat.teller === teller)) return;
    // It may have counted before: its teller asks the others.
    const seat = { operator: subject!, teller: teller!, boot: 0, votesFromWallUs, place };
    rules.seats = [...others, seat].sort((left, right) => (left.place < right.place ? -1 : 1));
  },
  recall(rules, { change: { name } }) {
    const others = rules.seats.filter(({ place }) => place !== placeOfSeat(name));
    if (others.length > 0) rules.seats = others;
  },
  election(rules, { change: { name, value } }) {
    rules.election = { ...rules.election, [name]: value! };
  },
  threshold(rules, { change: { value } }) {
    rules.threshold = value!;
  },
  track(rules, { change: { name, value } }) {
    const [track, field] = name.split('.');
    rules.tracks = rules.tracks.map((one) =>
      one.name === track ? (changeTrack(one, field, value!) ?? one) : one,
    );
  },
};

/** Who has a ballot: all operators whose probation is over, or, where that is nobody, all. */
export function electorateOf({ seats }: Rules, wallUs: number): readonly Seat[] {
  const entitled = seats.filter(({ votesFromWallUs }) => wallUs >= votesFromWallUs);
  return entitled.length === 0 ? seats : entitled;
}
