import { NOBODY } from '../../kernel/peers.ts';
import { PARAMETERS, type ParameterName } from '../../schema/parameters.ts';
import { CHANGES, numberOfChange, type Change, type ChangeName } from '../documents/changes.ts';
import { releaseOf } from '../councils/model-reviews.ts';
import { clusterOf } from '../councils/rfcs.ts';
import { keyOf, type Effect, type Rules } from '../rules/rules.ts';
import {
  controllerOfSeat,
  decisionOfSeat,
  parseJoinTarget,
  placeOfSeat,
  SEATS_OF_REGION,
} from '../rules/scopes.ts';
import { METHODS } from '../voting/seats.ts';
import { changeTrack, mayDecide, findTrackError, MEMBERSHIP_TRACK, type Track } from '../documents/tracks.ts';
import { because, type Reason } from '../../wording/reason.ts';
import { findHolderError, findMinorityError } from '../rules/appointed-council.ts';
import { NEVER_US } from '../../kernel/time.ts';

export function findChangeError(change: Change, track: Track, rules: Rules): Reason | null {
  const name = CHANGES[change.what];
  if (!mayDecide(track, change.what)) return because('wrong-track', track.name, name);
  if ((change.threshold ?? null) !== null && !mayDecide(track, numberOfChange('threshold')))
    return because('wrong-track', track.name, 'threshold');
  return ERRORS[name](change, rules, track.name);
}

/**
 * If a change repeats an operator's temporary removal, sets its value to the height of that decision.
 *
 * Changes are validated against the rules as of the last entry, in which a lapsed removal still applies. A second removal is
 * therefore valid only if it is marked.
 */
export function markRepeatedRemoval(change: Change, rules: Rules): Change {
  const earlier =
    CHANGES[change.what] === 'remove-operator' ? findTemporaryRemoval(change, rules) : undefined;
  return earlier === undefined ? change : { ...change, value: earlier.height };
}

function findTemporaryRemoval(removal: Change, { effects }: Rules): Effect | undefined {
  const last = effects.get(keyOf(removal));
  return last?.change.what === removal.what && last.untilWallUs !== NEVER_US ? last : undefined;
}

/** Returns the allowed range for a limit such as `retries.most`, or null if the name is invalid. */
function limitOf(name: string): { readonly least: number; readonly most: number } | null {
  const [parameter, end] = name.split('.');
  const isEnd = end === 'least' || end === 'most';
  return isEnd && Object.hasOwn(PARAMETERS, parameter) ? PARAMETERS[parameter as ParameterName] : null;
}

/** Rejects a seat change that is older than the last one applied. Within one decision, a recall precedes a seating. */
function findStaleSeatError(change: Change, { effects }: Rules): Reason | null {
  const orderOf = ({ what, name }: Change): number =>
    2 * decisionOfSeat(name) + (CHANGES[what] === 'seat' ? 1 : 0);
  const last = effects.get(`seat ${placeOfSeat(change.name)}`);
  const isLater = orderOf(change) > (last === undefined ? 0 : orderOf(last.change));
  return isLater ? null : because('seat-decided-since');
}

/** Maximum seats per controlling organisation across the whole council (R8.2-9). */
const SEATS_OF_CONTROLLER = 2;

function isControllerFull({ name }: Change, { effects }: Rules): boolean {
  const controller = controllerOfSeat(name);
  const others = [...effects.values()].filter(
    ({ change }) =>
      CHANGES[change.what] === 'seat' &&
      placeOfSeat(change.name) !== placeOfSeat(name) &&
      controllerOfSeat(change.name) === controller,
  );
  return controller !== '' && others.length >= SEATS_OF_CONTROLLER;
}

const isSwitch = ({ name, value }: Change): Reason | null =>
  name !== '' && (value === 0 || value === 1) ? null : because('expected-name-and-flag');

function findRoleError({ subject, value }: Change, { seats }: Rules): Reason | null {
  if (subject === null || (value !== 0 && value !== 1)) return because('expected-key-and-flag');
  return seats.some(({ operator }) => operator === subject) ? because('role-of-office') : null;
}

const PROTOCOL = /^[a-z][a-z0-9-]{0,31}$/;
const IMPLEMENTATION = /^[a-z][a-z0-9-]{0,31} [^ ]{1,64} [^ ]+$/;

/** The validation for each kind of change. `deciding` is the name of the proposal's track. */
const ERRORS: Record<ChangeName, (change: Change, rules: Rules, deciding: string) => Reason | null> = {
  'admit-operator'({ subject, validator, value }, { seats }) {
    if (subject === null || validator === null || value === null) return because('expected-operator');
    if (seats.some((seat) => seat.validator === validator)) return because('validator-taken');
    return seats.some(({ operator }) => operator === subject) ? because('already-operator') : null;
  },
  'remove-operator'(change, rules) {
    if (change.value === findTemporaryRemoval(change, rules)?.height) return null;
    return rules.seats.some(({ operator }) => operator === change.subject)
      ? null
      : because('not-an-operator');
  },
  node: ({ subject, value }) =>
    subject !== null && (value === 0 || value === 1) ? null : because('expected-node-and-flag'),
  attestor: findRoleError,
  publisher: findRoleError,
  auditor(change, rules) {
    const isOperator = rules.seats.some(({ operator }) => operator === change.subject);
    return isOperator ? because('auditor-in-office') : findRoleError(change, rules);
  },
  audits({ name, subject, value }, { effects }) {
    if (name !== '' || subject !== null || (value !== 0 && value !== 1)) return because('expected-flag');
    // A second decision would move the date from which attestations need an audit.
    return value === 1 && effects.get('audits ')?.change.value === 1 ? because('audits-required') : null;
  },
  threshold({ value }, { seats }) {
    const isPossible = value !== null && value >= 1 && value <= seats.length;
    return isPossible ? null : because('admission-threshold-range', seats.length);
  },
  parameter({ name, value }) {
    if (!Object.hasOwn(PARAMETERS, name)) return because('unknown-parameter', name);
    const { least, most } = PARAMETERS[name as ParameterName];
    return value === null || (value >= least && value <= most)
      ? null
      : because('out-of-range', name, least, most);
  },
  track({ name, value }, { tracks, council }, deciding) {
    const [ofTrack, field] = name.split('.');
    const track = tracks.find((one) => one.name === ofTrack);
    if (track === undefined) return because('unknown-track', ofTrack);
    // Otherwise a track with a lower threshold could lower the threshold of a stricter one.
    if (deciding !== ofTrack && deciding !== MEMBERSHIP_TRACK)
      return because('track-protected', ofTrack, MEMBERSHIP_TRACK);
    const changed = value === null ? null : changeTrack(track, field, value);
    if (changed === null) return because('invalid-track-value', field, String(value));
    return findTrackError(changed) ?? (council === null ? null : findMinorityError(changed));
  },
  export: isSwitch,
  peering: isSwitch,
  model: isSwitch,
  confirm({ name }, { effects }) {
    const isInForce = [...effects.values()].some(({ decision }) => decision === name);
    return isInForce ? null : because('decision-not-in-force');
  },
  limit({ name, value }) {
    const range = limitOf(name);
    if (range === null) return because('expected-bound');
    const isPossible = value === null || (value >= range.least && value <= range.most);
    return isPossible ? null : because('out-of-range', name, range.least, range.most);
  },
  stand({ subject, validator }, { seats }) {
    if (subject === null || validator === null) return because('expected-candidate');
    return seats.some(({ operator }) => operator === subject) ? null : because('candidate-outside-region');
  },
  seat(change, rules) {
    if (change.subject === null || change.validator === null) return because('expected-elected');
    if (isControllerFull(change, rules)) return because('seat-limit', SEATS_OF_CONTROLLER);
    return findStaleSeatError(change, rules);
  },
  recall(change, rules) {
    if (rules.seats.some(({ place }) => place !== '')) return findStaleSeatError(change, rules);
    const last = rules.effects.get(`seat ${change.name}`);
    return last !== undefined && CHANGES[last.change.what] === 'seat' ? null : because('seat-vacant');
  },
  protocol(change, { effects }) {
    if (!PROTOCOL.test(change.name)) return because('expected-capability');
    const isInForce = effects.get(`protocol ${change.name}`)?.change.value === 1;
    return isInForce && change.value === 1 ? because('capability-exists') : isSwitch(change);
  },
  cluster(change, rules) {
    const { name, validator, value } = change;
    if (value === 1 && rules.council !== null) return findHolderError(change, rules);
    if (value === 1 && validator === null) return because('expected-representative');
    const isTaken = clusterOf(rules, validator ?? NOBODY) !== undefined;
    if (value === 1 && isTaken) return because('representative-taken');
    return name.includes(' ') ? because('cluster-name-spaces') : isSwitch(change);
  },
  ready: isSwitch,
  implementation: ({ name, value, subject }) =>
    IMPLEMENTATION.test(name) && subject !== null && value === 1 ? null : because('expected-implementation'),
  objection: isSwitch,
  release: ({ name, value }) => (releaseOf(name) !== null && value === 1 ? null : because('expected-review')),
  tariff({ name, value }, { seats }) {
    if (seats.some(({ place }) => place !== '')) return because('tariff-scope');
    return /^[0-9a-f]+$/.test(name) && value === 1 ? null : because('expected-tariff');
  },
  election({ name, value }) {
    const least = ['method', 'seatsOfController'].indexOf(name);
    const most = name === 'method' ? METHODS.length - 1 : SEATS_OF_REGION;
    if (least < 0) return because('expected-election-setting');
    return value !== null && value >= least && value <= most
      ? null
      : because('out-of-range', name, least, most);
  },
  join(change) {
    const isChain = parseJoinTarget(change.name) !== null;
    return isChain ? isSwitch(change) : because('expected-scope');
  },
};
