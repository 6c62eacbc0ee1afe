import { CHANGES, numberOfChange, type ChangeName } from '../documents/changes.ts';
import { CLUSTER } from '../documents/documents.ts';
import { findJoinedCouncil } from './following.ts';
import type { Scopes } from '../state.ts';
import { clampToLimit, type ActiveEffects, type DecidedSetting } from '../rules/effects.ts';
import { releaseOf } from './model-reviews.ts';
import { isOfCouncil } from '../rules/scopes.ts';

/** The kinds of council decision that affect the nodes of member clusters. */
const ACTING: readonly ChangeName[] = [
  'parameter',
  'limit',
  'export',
  'peering',
  'model',
  'release',
  'protocol',
];

/** A cluster decision that differs from the council's. The cluster's decision wins (R8.2-4). */
export interface Divergence {
  readonly own: DecidedSetting;
  readonly council: DecidedSetting;
}

/** Returns the cluster's decisions, with the council's as defaults. Null if the cluster has no charter. */
export function findGuidance(state: Scopes, region: string): ActiveEffects | null {
  const own = state.scopes.get(CLUSTER)?.inForce;
  if (own === undefined) return null;
  const council = settledByCouncil(state, region);
  // Later items override earlier ones.
  return council.length === 0 ? own : { ...own, settled: [...council, ...own.settled] };
}

export function findDivergences(state: Scopes, region: string): Divergence[] {
  return settledByCouncil(state, region).flatMap((council) => {
    const own = findOwn(state, council).find(
      (one) => !isSameThing(one, council) || one.value !== council.value,
    );
    return own === undefined ? [] : [{ own, council }];
  });
}

/** Returns true if a council decision applies here, because the cluster has not overridden it. */
export function doesCouncilApply(state: Scopes, council: DecidedSetting): boolean {
  return isActing(council) && findOwn(state, council).length === 0;
}

/** Returns the cluster's decisions that concern the same subject as a council decision, or that exceed its limit. */
function findOwn({ scopes }: Scopes, council: DecidedSetting): DecidedSetting[] {
  const settled = scopes.get(CLUSTER)?.inForce.settled ?? [];
  return settled.filter((one) => isActing(one) && (isSameThing(one, council) || isBeyond(one, council)));
}

/** Returns the council's decisions for a region. A model version on trial may run only in the trial region. */
function settledByCouncil(state: Scopes, region: string): DecidedSetting[] {
  const council = state.scopes.get(findJoinedCouncil(state)?.charter ?? '');
  if (council === undefined || !isOfCouncil(council.archive.charter)) return [];
  return council.inForce.settled.filter(isActing).map((one) => {
    const release = CHANGES[one.what] === 'release' ? releaseOf(one.name) : null;
    if (release === null) return one;
    const isTriedHere = region.split('/')[0] === release.region;
    return { ...one, what: numberOfChange('model'), name: release.version, value: isTriedHere ? 1 : 0 };
  });
}

export function isActing({ what, value }: Pick<DecidedSetting, 'what' | 'value'>): boolean {
  return value !== null && ACTING.includes(CHANGES[what]);
}

function isSameThing(one: DecidedSetting, other: DecidedSetting): boolean {
  return one.what === other.what && one.name === other.name;
}

function isBeyond({ what, name, value }: DecidedSetting, limit: DecidedSetting): boolean {
  const isParameterLimit = CHANGES[what] === 'parameter' && CHANGES[limit.what] === 'limit';
  return isParameterLimit && limit.name.split('.')[0] === name && clampToLimit(limit, value!) !== value;
}
