import { NOBODY } from '../../kernel/peers.ts';
import { PARAMETERS, type ParameterName } from '../../schema/parameters.ts';
import { CHANGES, type Change, type ChangeName } from '../documents/changes.ts';
import { releaseOf } from '../councils/model-reviews.ts';
import { clusterOf } from '../councils/rfcs.ts';
import type { Rules } from '../rules/rules.ts';
import { controllerOfSeat, decisionOfSeat, joinedBy, placeOfSeat, SEATS_OF_REGION } from '../rules/scopes.ts';
import { METHODS } from '../voting/seats.ts';
import {
  changeTrack,
  doesDecide,
  findTrackFault,
  MEMBERSHIP_TRACK,
  type Track,
} from '../documents/tracks.ts';

export function findChangeFault(change: Change, track: Track, rules: Rules): string | null {
  const name = CHANGES[change.what];
  if (!doesDecide(track, change.what)) return `the track ${track.name} does not decide: ${name}`;
  return FAULTS[name](change, rules, track.name);
}

/** Returns the allowed range for a limit such as `retries.most`, or null if the name is invalid. */
function limitOf(name: string): { readonly least: number; readonly most: number } | null {
  const [parameter, end] = name.split('.');
  const isEnd = end === 'least' || end === 'most';
  return isEnd && Object.hasOwn(PARAMETERS, parameter) ? PARAMETERS[parameter as ParameterName] : null;
}

/** Rejects a seat change that is older than the last one applied. Within one decision, a recall precedes a seating. */
function findStaleSeatFault(change: Change, { effects }: Rules): string | null {
  const orderOf = ({ what, name }: Change): number =>
    2 * decisionOfSeat(name) + (CHANGES[what] === 'seat' ? 1 : 0);
  const last = effects.get(`seat ${placeOfSeat(change.name)}`);
  const isLater = orderOf(change) > (last === undefined ? 0 : orderOf(last.change));
  return isLater ? null : 'the region has decided on that seat since';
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

const isSwitch = ({ name, value }: Change): string | null =>
  name !== '' && (value === 0 || value === 1) ? null : 'a name and 1 or 0 are needed';

function findRoleFault({ subject, value }: Change, { seats }: Rules): string | null {
  if (subject === null || (value !== 0 && value !== 1)) return 'a key and 1 or 0 are needed';
  return seats.some(({ operator }) => operator === subject)
    ? 'an operator has this role while in office'
    : null;
}

const PROTOCOL = /^[a-z][a-z0-9-]{0,31}$/;
const IMPLEMENTATION = /^[a-z][a-z0-9-]{0,31} [^ ]{1,64} [^ ]+$/;

/** The validation for each kind of change. `deciding` is the name of the proposal's track. */
const FAULTS: Record<ChangeName, (change: Change, rules: Rules, deciding: string) => string | null> = {
  'admit-operator'({ subject, teller, value }, { seats }) {
    if (subject === null || teller === null || value === null)
      return 'an operator and the node that counts for it are needed';
    if (seats.some((seat) => seat.teller === teller)) return 'that node counts for another operator';
    return seats.some(({ operator }) => operator === subject) ? 'it is an operator already' : null;
  },
  'remove-operator'({ subject }, { seats }) {
    return seats.some(({ operator }) => operator === subject) ? null : 'it is no operator';
  },
  node: ({ subject, value }) =>
    subject !== null && (value === 0 || value === 1) ? null : 'a node and 1 or 0 are needed',
  attestor: findRoleFault,
  publisher: findRoleFault,
  threshold({ value }, { seats }) {
    const isPossible = value !== null && value >= 1 && value <= seats.length;
    return isPossible ? null : `1 … ${seats.length} operators can admit a node`;
  },
  parameter({ name, value }) {
    if (!Object.hasOwn(PARAMETERS, name)) return `there is no parameter ${name}`;
    const { least, most } = PARAMETERS[name as ParameterName];
    return value === null || (value >= least && value <= most) ? null : `${name} is ${least} … ${most}`;
  },
  track({ name, value }, { tracks }, deciding) {
    const [ofTrack, field] = name.split('.');
    const track = tracks.find((one) => one.name === ofTrack);
    if (track === undefined) return `there is no track ${ofTrack}`;
    // Otherwise a track with a lower threshold could lower the threshold of a stricter one.
    if (deciding !== ofTrack && deciding !== MEMBERSHIP_TRACK)
      return `the track ${ofTrack} is changed by itself or by ${MEMBERSHIP_TRACK}`;
    const changed = value === null ? null : changeTrack(track, field, value);
    return changed === null ? `a track has no ${field} of ${value}` : findTrackFault(changed);
  },
  export: isSwitch,
  peering: isSwitch,
  model: isSwitch,
  confirm({ name }, { effects }) {
    const isInForce = [...effects.values()].some(({ decision }) => decision === name);
    return isInForce ? null : 'no such decision is in force';
  },
  limit({ name, value }) {
    const range = limitOf(name);
    if (range === null) return 'a parameter and its end are needed, as retries.most';
    const isPossible = value === null || (value >= range.least && value <= range.most);
    return isPossible ? null : `${name} is ${range.least} … ${range.most}`;
  },
  stand({ subject, teller }, { seats }) {
    if (subject === null || teller === null) return 'a candidate and the node that counts for it are needed';
    return seats.some(({ operator }) => operator === subject) ? null : 'it is no operator of the region';
  },
  seat(change, rules) {
    if (change.subject === null || change.teller === null)
      return 'whoever is elected and the node that counts for it are needed';
    if (isControllerFull(change, rules)) return `whoever runs it has ${SEATS_OF_CONTROLLER} seats already`;
    return findStaleSeatFault(change, rules);
  },
  recall(change, rules) {
    if (rules.seats.some(({ place }) => place !== '')) return findStaleSeatFault(change, rules);
    const last = rules.effects.get(`seat ${change.name}`);
    return last !== undefined && CHANGES[last.change.what] === 'seat'
      ? null
      : 'nobody has been elected to that seat';
  },
  protocol(change, { effects }) {
    if (!PROTOCOL.test(change.name)) return 'a name of the protocol is needed, as overflow';
    const isInForce = effects.get(`protocol ${change.name}`)?.change.value === 1;
    return isInForce && change.value === 1 ? 'the protocol can do that already' : isSwitch(change);
  },
  cluster(change, { effects }) {
    const { name, teller, value } = change;
    if (value === 1 && teller === null) return 'the node that speaks for the cluster is needed';
    const isTaken = clusterOf({ effects }, teller ?? NOBODY) !== undefined;
    if (value === 1 && isTaken) return 'that node speaks for a cluster already';
    return name.includes(' ') ? 'the name of a cluster has no spaces' : isSwitch(change);
  },
  ready: isSwitch,
  implementation: ({ name, value, subject }) =>
    IMPLEMENTATION.test(name) && subject !== null && value === 1
      ? null
      : 'a name of the protocol, a program, its maker, who has signed it, and 1 are needed',
  objection: isSwitch,
  release: ({ name, value }) =>
    releaseOf(name) !== null && value === 1 ? null : 'a region, a version of a model and 1 are needed',
  tariff({ name, value }, { seats }) {
    if (seats.some(({ place }) => place !== '')) return 'a cluster decides on its own tariff';
    return /^[0-9a-f]+$/.test(name) && value === 1 ? null : 'the hash of a tariff and 1 are needed';
  },
  election({ name, value }) {
    const least = ['method', 'seatsOfController'].indexOf(name);
    const most = name === 'method' ? METHODS.length - 1 : SEATS_OF_REGION;
    if (least < 0) return 'method or seatsOfController is needed';
    return value !== null && value >= least && value <= most ? null : `${name} is ${least} … ${most}`;
  },
  join(change) {
    const isChain = joinedBy(change.name) !== null;
    return isChain ? isSwitch(change) : 'a region or a council, @ and the name of its charter are needed';
  },
};
