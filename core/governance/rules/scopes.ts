import { CLUSTER, type Charter } from '../documents/documents.ts';

/**
 * Whose decisions a chain holds: those of a `cluster`; of a top-level region, as `region eu`; or of a council of regions, as
 * `council eu americas asia`, where each has as many seats.
 */
const REGION = /^region [^ /@]+$/;
const COUNCIL = /^council( [^ /@]+)+$/;

export const SEATS_OF_REGION = 3;
/** R8.2-1: below that there is no council. */
const LEAST_SEATS = 9;

export function isOfCluster({ scope }: Pick<Charter, 'scope'>): boolean {
  return scope === CLUSTER;
}

export function isOfCouncil({ scope }: Pick<Charter, 'scope'>): boolean {
  return COUNCIL.test(scope);
}

export function isOfRegion({ scope }: Pick<Charter, 'scope'>): boolean {
  return REGION.test(scope);
}

/** Which seat it is in the charter of a council, from 0: the fifth is `americas.2`. '' in other scopes. */
export function seatAt(scope: string, place: number): string {
  if (!COUNCIL.test(scope)) return '';
  return `${regionsOf(scope)[Math.floor(place / SEATS_OF_REGION)]}.${(place % SEATS_OF_REGION) + 1}`;
}

/** `eu.2` of `eu.2@17`. */
export function placeOfSeat(name: string): string {
  return name.split('@')[0];
}

/** Who runs whoever has the seat; '' if that is nobody else. */
export function controllerOfSeat(name: string): string {
  return name.replace(/^[^ ]* ?/, '');
}

/** By which decision of its region somebody has the seat: 17. NaN: the name does not say so. */
export function decisionOfSeat(name: string): number {
  return Number(/@(\d{1,9})( |$)/.exec(name)?.[1] ?? Number.NaN);
}

/** What is wrong with a scope of so many operators that is not a cluster's, or null. */
export function findScopeFault(scope: string, operators: number): string | null {
  if (REGION.test(scope)) return null;
  if (!COUNCIL.test(scope)) return `nobody decides about: ${scope}`;
  const regions = regionsOf(scope);
  if (new Set(regions).size < regions.length) return 'a region is named twice';
  const seats = regions.length * SEATS_OF_REGION;
  if (seats < LEAST_SEATS) return `there is no council of fewer than ${LEAST_SEATS} operators`;
  return operators === seats ? null : `a council of these regions has ${seats} seats`;
}

/** The regions of a council, in the order of their seats. */
export function regionsOf(scope: string): string[] {
  return scope.split(' ').slice(1);
}

/** What a change `join` is about: the scope of a chain, and the name of its charter. */
export interface Joined {
  readonly scope: string;
  readonly charter: string;
}

export function joinedBy(name: string): Joined | null {
  const [scope, charter = ''] = name.split('@');
  return charter !== '' && (REGION.test(scope) || COUNCIL.test(scope)) ? { scope, charter } : null;
}

/** Whoever joins another council leaves the one before. */
export function placeOfJoined(name: string): string {
  const [scope] = name.split('@');
  return COUNCIL.test(scope) ? 'council' : scope;
}
