/** The rules of a council in which each cluster appoints one seat (R8.2-11). A seat's `place` is its cluster's name. */
import { MAX_OPERATORS } from '../../schema/admission-documents.ts';
import { because, type Reason } from '../../wording/reason.ts';
import { CHANGES, numberOfChange, type Change, type ChangeName } from '../documents/changes.ts';
import type { Charter, Proposal } from '../documents/documents.ts';
import {
  COUNCIL_TRACKS,
  MAJORITY_PPM,
  MEMBERSHIP_TRACK,
  TWO_THIRDS_PPM,
  type Track,
} from '../documents/tracks.ts';
import type { Rules } from './rules.ts';
import { isOfAppointedCouncil, placeOfSeat } from './scopes.ts';

/** The numbers of an elected council (R8.2-1), and the defaults of an appointed one. */
export const DEFAULT_REVIEWERS = 5;
export const DEFAULT_IMPLEMENTATIONS = 2;

const CLUSTER_NAME = /^[^ @]+$/;
const POLICIES: readonly ChangeName[] = ['parameter', 'limit', 'export', 'peering', 'model', 'confirm'];
const [SEATS, POLICY, ...OTHERS] = COUNCIL_TRACKS;

export const APPOINTED_TRACKS: readonly Track[] = [
  { ...SEATS, yesPpm: MAJORITY_PPM },
  { ...POLICY, decides: POLICIES.map(numberOfChange), yesPpm: MAJORITY_PPM },
  {
    ...POLICY,
    name: MEMBERSHIP_TRACK,
    decides: (['cluster', 'track', ...POLICIES] as const).map(numberOfChange),
    yesPpm: MAJORITY_PPM,
    passPpm: TWO_THIRDS_PPM,
    passUnheardPpm: TWO_THIRDS_PPM,
  },
  ...OTHERS,
];

/** Validates the parts of a charter that only an appointed council has. Returns the error, or null. */
export function findCouncilError(
  { scope, council, tracks }: Pick<Charter, 'scope' | 'council' | 'tracks'>,
  seats: number,
): Reason | null {
  const { clusters, reviewers, implementations } = council!;
  if (!isOfAppointedCouncil({ scope })) return because('council-name');
  const names = new Set(clusters.filter((name) => CLUSTER_NAME.test(name)));
  if (seats < 2 || clusters.length !== seats || names.size !== seats) return because('council-clusters');
  if (reviewers < 1 || reviewers > MAX_OPERATORS)
    return because('out-of-range', 'reviewers', 1, MAX_OPERATORS);
  // Each seat can declare only one implementation.
  if (implementations < 1 || implementations > seats)
    return because('out-of-range', 'implementations', 1, seats);
  return tracks.map(findMinorityError).find((error) => error !== null) ?? null;
}

export function findMinorityError({ name, yesPpm }: Track): Reason | null {
  return yesPpm < MAJORITY_PPM ? because('council-majority', name) : null;
}

/** Validates a change that gives a cluster a seat, or gives its seat a new holder. */
export function findHolderError({ name, subject, validator }: Change, { seats }: Rules): Reason | null {
  if (subject === null || validator === null) return because('expected-operator');
  if (!CLUSTER_NAME.test(placeOfSeat(name))) return because('cluster-name-spaces');
  const others = seats.filter(({ place }) => place !== placeOfSeat(name));
  if (others.length >= MAX_OPERATORS) return because('out-of-range', 'seats', 1, MAX_OPERATORS);
  if (others.some(({ operator }) => operator === subject)) return because('council-clusters');
  return others.some((seat) => seat.validator === validator) ? because('validator-taken') : null;
}

/** Returns true if a seat's own validator reports a new holder, or its cluster's departure. The last seat stays. */
export function isSeatReport(rules: Rules, { author, changes }: Proposal): boolean {
  const [change] = changes;
  const seat = rules.seats.find(({ place }) => place === placeOfSeat(change.name));
  if (changes.length > 1 || seat?.validator !== author) return false;
  if (CHANGES[change.what] === 'recall') return rules.seats.length > 1;
  return change.validator === author && findHolderError(change, rules) === null;
}
