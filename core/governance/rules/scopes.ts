import { CLUSTER, type Charter } from '../documents/documents.ts';
import { because, type Reason } from '../../wording/reason.ts';

/**
 * A log's scope is `cluster`, a top-level region (`region eu`), an elected council of regions
 * (`council eu americas asia`) or an appointed council with its name (`council pilot`).
 */
const REGION = /^region [^ /@]+$/;
const COUNCIL = /^council( [^ /@]+)+$/;

export const SEATS_OF_REGION = 3;
/** Minimum size of a council (R8.2-1). */
const LEAST_SEATS = 9;

export function isOfCluster({ scope }: Pick<Charter, 'scope'>): boolean {
  return scope === CLUSTER;
}

export function isOfCouncil({ scope }: Pick<Charter, 'scope'>): boolean {
  return COUNCIL.test(scope);
}

export function isOfAppointedCouncil({ scope }: Pick<Charter, 'scope'>): boolean {
  return /^council [a-z0-9][a-z0-9-]{0,55}$/.test(scope);
}

export function isOfRegion({ scope }: Pick<Charter, 'scope'>): boolean {
  return REGION.test(scope);
}

/** Returns the seat name for an index in a council's charter, e.g. `americas.2` for 4. Other scopes get ''. */
export function seatAt(scope: string, place: number): string {
  if (!COUNCIL.test(scope)) return '';
  return `${regionsOf(scope)[Math.floor(place / SEATS_OF_REGION)]}.${(place % SEATS_OF_REGION) + 1}`;
}

/** Extracts `eu.2` from `eu.2@17`. */
export function placeOfSeat(name: string): string {
  return name.split('@')[0];
}

/** Extracts the controlling organisation from a seat name, or '' if the member is independent. */
export function controllerOfSeat(name: string): string {
  return name.replace(/^[^ ]* ?/, '');
}

/** Extracts the region's decision number, e.g. 17 from `eu.2@17`. Returns NaN if there is none. */
export function decisionOfSeat(name: string): number {
  return Number(/@(\d{1,9})( |$)/.exec(name)?.[1] ?? Number.NaN);
}

/** Validates a region or council scope for this number of operators. Returns the error, or null. */
export function findScopeError(scope: string, operators: number): Reason | null {
  if (REGION.test(scope)) return null;
  if (!COUNCIL.test(scope)) return because('unknown-scope', scope);
  const regions = regionsOf(scope);
  if (new Set(regions).size < regions.length) return because('duplicate-region');
  const seats = regions.length * SEATS_OF_REGION;
  if (seats < LEAST_SEATS) return because('council-too-small', LEAST_SEATS);
  return operators === seats ? null : because('council-seats', seats);
}

/** Returns a council's regions in seat order. */
export function regionsOf(scope: string): string[] {
  return scope.split(' ').slice(1);
}

/** The target of a `join` change: a log's scope and charter hash. */
export interface JoinTarget {
  readonly scope: string;
  readonly charter: string;
}

export function parseJoinTarget(name: string): JoinTarget | null {
  const [scope, charter = ''] = name.split('@');
  return charter !== '' && (REGION.test(scope) || COUNCIL.test(scope)) ? { scope, charter } : null;
}

/** All councils share one key, so joining a council leaves the previous one. */
export function keyOfJoinTarget(name: string): string {
  const [scope] = name.split('@');
  return COUNCIL.test(scope) ? 'council' : scope;
}
