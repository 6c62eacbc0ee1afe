import type { Peer } from '../../kernel/peers.ts';
import { NEVER_US } from '../../kernel/time.ts';
import { MAX_OPERATORS } from '../../schema/admission-documents.ts';
import { CHANGES, type Change, type ChangeName } from '../documents/changes.ts';
import type { Appointment, Charter } from '../documents/documents.ts';
import { keyOfJoinTarget, placeOfSeat, seatAt } from './scopes.ts';
import { TRANSFERABLE, type Election } from '../voting/seats.ts';
import { changeTrack, type Track } from '../documents/tracks.ts';

/** A decided change and the period in which it applies. */
export interface Effect {
  readonly change: Change;
  /** Hash of the entry that decided it. */
  readonly decision: string;
  readonly height: number;
  readonly fromWallUs: number;
  readonly untilWallUs: number;
  /** For a newly admitted operator, the end of its probation, before which it cannot vote. */
  readonly votesFromWallUs: number;
}

/** An operator and its validator. */
export interface Seat {
  readonly operator: Peer;
  readonly validator: Peer;
  readonly boot: number;
  readonly votesFromWallUs: number;
  /** The council seat, e.g. `eu.2` or `france`, or '' outside a council. */
  readonly place: string;
}

/** The rules in force at one point in time (R8.2-6). */
export interface Rules {
  readonly seats: readonly Seat[];
  /** Number of operator signatures needed to admit a node. */
  readonly threshold: number;
  readonly tracks: readonly Track[];
  /** Null except in an appointed council. */
  readonly council: Charter['council'];
  /** For a region, the rules of its council elections. */
  readonly election: Pick<Election, 'method' | 'seatsOfController'>;
  /** The latest effect on each subject, keyed by `keyOf`, e.g. `parameter retries`. */
  readonly effects: ReadonlyMap<string, Effect>;
  /** The next time at which the rules may change. */
  readonly untilWallUs: number;
}

export interface Founding {
  readonly charter: Charter;
  /** The admission threshold in the genesis record. */
  readonly threshold: number;
  /** Each operator's latest validator appointment. `order` increases with its position in the log. */
  readonly appointed: ReadonlyMap<Peer, Appointment & { readonly order: number }>;
}

/** Computes the rules at a given time from the charter and all decided effects. */
export function rulesAt(
  { charter, threshold, appointed }: Founding,
  effects: readonly Effect[],
  wallUs: number,
): Rules {
  const rules = {
    seats: charter.validators.map(({ operator, validator, boot }, place): Seat => ({
      operator,
      validator,
      boot,
      votesFromWallUs: 0,
      place: charter.council?.clusters[place] ?? seatAt(charter.scope, place),
    })),
    threshold,
    tracks: charter.tracks as Track[],
    council: charter.council,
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
  rules.seats = withValidators(rules.seats, appointed);
  rules.threshold = Math.min(rules.threshold, rules.seats.length);
  return rules;
}

/**
 * Applies validator appointments. If operators share a node, only the last to appoint it votes, until the others
 * reappoint. Validators refuse appointments that cause this (log/appointments.ts), but a vote or a stored entry can.
 */
function withValidators(seats: readonly Seat[], appointed: Founding['appointed']): Seat[] {
  const orderOf = ({ operator }: Seat): number => appointed.get(operator)?.order ?? -1;
  const counted = seats.map((seat) => {
    const { validator, boot } = appointed.get(seat.operator) ?? seat;
    return { ...seat, validator, boot };
  });
  return counted.map((seat, place) => {
    const rank = orderOf(seat);
    const isLost = counted.some((other, otherPlace) => {
      const otherRank = orderOf(other);
      const isLater = otherRank > rank || (otherRank === rank && otherPlace > place);
      return other.validator === seat.validator && isLater;
    });
    return isLost ? { ...seat, votesFromWallUs: NEVER_US } : seat;
  });
}

export function sortEffects(effects: readonly Effect[]): Effect[] {
  // The sort is stable, so the effects of one entry keep their order in the proposal.
  return [...effects].sort((left, right) => left.fromWallUs - right.fromWallUs || left.height - right.height);
}

/** Returns the subject of a change. A later change overrides an earlier one with the same key. */
export function keyOf({ what, name, subject }: Change): string {
  if (CHANGES[what] === 'join') return `join ${keyOfJoinTarget(name)}`;
  if (['seat', 'recall'].includes(CHANGES[what])) return `seat ${placeOfSeat(name)}`;
  const target = subject === null ? name : String(subject);
  return `${CHANGES[what].replace(/^(admit|remove)-/, '')} ${target}`;
}

interface Draft {
  readonly council: Rules['council'];
  seats: Seat[];
  threshold: number;
  tracks: Track[];
  election: Rules['election'];
}

/** The changes that modify the governance rules. Other changes affect node configuration; see effects.ts. */
const APPLY: { readonly [K in ChangeName]?: (rules: Draft, effect: Effect) => void } = {
  'admit-operator'(rules, { change: { subject, validator, value }, votesFromWallUs }) {
    const isKnown = rules.seats.some(({ operator }) => operator === subject);
    if (!isKnown && rules.seats.length < MAX_OPERATORS)
      rules.seats.push({
        operator: subject!,
        validator: validator!,
        boot: value!,
        votesFromWallUs,
        place: '',
      });
  },
  'remove-operator'(rules, { change: { subject } }) {
    // Never remove the last operator, because no one could undo it.
    if (rules.seats.length > 1) rules.seats = rules.seats.filter(({ operator }) => operator !== subject);
  },
  seat(rules, { change: { name, subject, validator }, votesFromWallUs }) {
    const place = placeOfSeat(name);
    // Seats exist only in the council's log, not in the region's.
    if (rules.seats.every((seat) => seat.place === '')) return;
    const others = rules.seats.filter((seat) => seat.place !== place && seat.operator !== subject);
    if (others.some((seat) => seat.validator === validator)) return;
    if (rules.council !== null && others.length >= MAX_OPERATORS) return;
    // Boot 0 forces recovery, because this validator may have voted before.
    const seat = { operator: subject!, validator: validator!, boot: 0, votesFromWallUs, place };
    rules.seats = [...others, seat].sort((left, right) => (left.place < right.place ? -1 : 1));
  },
  recall(rules, { change: { name } }) {
    const others = rules.seats.filter(({ place }) => place !== placeOfSeat(name));
    if (others.length > 0) rules.seats = others;
  },
  cluster(rules, effect) {
    if (rules.council === null) return;
    if (effect.change.value === 0) APPLY.recall!(rules, effect);
    else APPLY.seat!(rules, { ...effect, votesFromWallUs: 0 });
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

/** Returns the voters: the operators whose probation has ended, or all operators if there are none. */
export function electorateOf({ seats }: Rules, wallUs: number): readonly Seat[] {
  const entitled = seats.filter(({ votesFromWallUs }) => wallUs >= votesFromWallUs);
  return entitled.length === 0 ? seats : entitled;
}
