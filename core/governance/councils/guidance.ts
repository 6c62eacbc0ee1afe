import { CHANGES, numberOfChange, type ChangeName } from '../rules/changes.ts';
import { CLUSTER } from '../documents/documents.ts';
import { followedOf } from './following.ts';
import type { Scopes } from '../state.ts';
import { keepWithin, type InForce, type Settled } from '../effects.ts';
import { releaseOf } from './model-reviews.ts';
import { isOfCouncil } from '../rules/scopes.ts';

/** What decisions of a council do to the nodes of a cluster, besides what they do to the council itself. */
const ACTING: readonly ChangeName[] = [
  'parameter',
  'limit',
  'export',
  'peering',
  'model',
  'release',
  'protocol',
];

/** R8.2-4: what a cluster has decided otherwise than its council. It holds there. */
export interface Divergence {
  readonly own: Settled;
  readonly council: Settled;
}

/** What a node goes by: what its cluster has decided, and for the rest its council; null while nobody has. */
export function findGuidance(state: Scopes, region: string): InForce | null {
  const own = state.scopes.get(CLUSTER)?.inForce;
  if (own === undefined) return null;
  const council = settledByCouncil(state, region);
  // Of two about the same thing the later in this list holds.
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

/** Whether a node goes by what the council has settled: its cluster has decided nothing else. */
export function doesCouncilSettle(state: Scopes, council: Settled): boolean {
  return isActing(council) && findOwn(state, council).length === 0;
}

/** What a cluster has decided about the same thing, or beyond the same limit. */
function findOwn({ scopes }: Scopes, council: Settled): Settled[] {
  const settled = scopes.get(CLUSTER)?.inForce.settled ?? [];
  return settled.filter((one) => isActing(one) && (isSameThing(one, council) || isBeyond(one, council)));
}

/** As it is for a cluster that lies in this region: elsewhere than where a version of a model is tried it may not run yet. */
function settledByCouncil(state: Scopes, region: string): Settled[] {
  const council = followedOf(state).find(({ archive }) => isOfCouncil(archive.charter));
  return (council?.inForce.settled ?? []).filter(isActing).map((one) => {
    const release = CHANGES[one.what] === 'release' ? releaseOf(one.name) : null;
    if (release === null) return one;
    const isTriedHere = region.split('/')[0] === release.region;
    return { ...one, what: numberOfChange('model'), name: release.version, value: isTriedHere ? 1 : 0 };
  });
}

function isActing({ what, value }: Settled): boolean {
  return value !== null && ACTING.includes(CHANGES[what]);
}

function isSameThing(one: Settled, other: Settled): boolean {
  return one.what === other.what && one.name === other.name;
}

function isBeyond({ what, name, value }: Settled, limit: Settled): boolean {
  const isAbout = CHANGES[what] === 'parameter' && CHANGES[limit.what] === 'limit';
  return isAbout && limit.name.split('.')[0] === name && keepWithin(limit, value!) !== value;
}
