/** The nodes of a generated cluster: their roles and their hardware. */
import { drawOne, drawSome } from '../base/sampling.ts';
import { COUNTRIES, EUROPE, drawBetween, maybe, oneIn } from './plan.ts';
import type { Dice, Entry, Plan, PlannedCluster } from './plan.ts';

type Role = 'gateway' | 'index' | 'bridge' | 'compute' | 'pod-host';

export interface Group extends Entry {
  readonly types: readonly Role[];
  readonly count: number;
}

/** The `nodes` of a cluster, by group name. */
export type Groups = Readonly<Record<string, Group>>;

export function drawGroups(dice: Dice, plan: Plan, cluster: PlannedCluster): Groups {
  const isFirst = cluster === plan.clusters[0];
  const isUniform = oneIn(dice, 3);
  const groups: Group[] = [];
  for (const types of drawRoles(dice, plan, cluster)) {
    const twin = isUniform ? groups.findIndex((group) => group.types.join() === types.join()) : -1;
    if (twin >= 0) groups[twin] = { ...groups[twin], count: groups[twin].count + 1 };
    else {
      const isMain = isFirst && !groups.some((group) => group.types.includes('compute'));
      groups.push({
        types,
        count: 1,
        trust: isMain || types.join() !== 'compute' ? 'verified' : drawOne(dice, COMPUTE_TRUST),
        ...(cluster.region === EUROPE ? { region: drawOne(dice, COUNTRIES) } : {}),
        ...(isUniform ? {} : drawSpeed(dice)),
        ...(types.includes('compute') ? drawAccelerator(dice, plan, isMain) : {}),
        ...(types.includes('pod-host') ? drawStorage(dice) : {}),
      });
    }
  }
  if (isFirst && plan.features.has('distribution')) groups.push(publisherOf(groups, plan));
  return Object.fromEntries(groups.map((group, i) => [nameOf(group, i), group]));
}

const COMPUTE_TRUST = ['verified', 'verified', 'community', 'community', 'peer', 'experimental'];

/** Returns the roles of each node. Nodes get several roles if there are too few, and compute if there are too many. */
function drawRoles(dice: Dice, { clusters }: Plan, cluster: PlannedCluster): Role[][] {
  const counts: [Role, number][] = [
    ['gateway', drawBetween(dice, 1, 3)],
    ['index', drawBetween(dice, 1, 3)],
    ['bridge', clusters.length === 1 ? 0 : drawBetween(dice, 1, 3)],
    ['compute', drawBetween(dice, cluster === clusters[0] ? 1 : 0, 3)],
    ['pod-host', cluster.hasPods ? drawBetween(dice, 2, 5) : 0],
  ];
  const nodes = Array.from({ length: cluster.size }, (): Role[] => []);
  for (const [role, count] of counts) {
    const idle = nodes.filter(({ length }) => length === 0).slice(0, count);
    const busy = nodes.filter(({ length }) => length > 0);
    for (const roles of [...idle, ...drawSome(dice, busy, count - idle.length)]) roles.push(role);
  }
  return nodes.map((roles) => (roles.length === 0 ? ['compute'] : roles));
}

function drawSpeed(dice: Dice): Entry {
  return {
    ...maybe(dice, 2, { speed: drawOne(dice, ['25%', '50%', '200%']) }),
    ...maybe(dice, 4, { bandwidth: drawOne(dice, ['100Mb/s', '10Gb/s']) }),
  };
}

/** @param isMain the node has every model, so that the federation can serve each of them */
function drawAccelerator(dice: Dice, { models, features }: Plan, isMain: boolean): Entry {
  const gigabytes = isMain ? 24 : drawOne(dice, [4, 8, 12, 24]);
  const installed = gigabytes < 12 ? models.slice(0, 1) : models;
  const isEmpty = features.has('distribution') && !isMain && oneIn(dice, 3);
  return {
    gpuMemory: `${gigabytes}GB`,
    ...(isEmpty ? { follows: models.slice(0, 1) } : { models: installed }),
    slots: drawOne(dice, [1, 2, 2, 4]),
    ...maybe(dice, 4, { queue: drawOne(dice, [2, 4, 8]) }),
  };
}

function drawStorage(dice: Dice): Entry {
  return {
    podStorage: drawOne(dice, ['2MB', '20MB', '20MB', '1GB']),
    maxPod: '600kB',
    ...maybe(dice, 6, { encryption: false }),
  };
}

/** Returns a node that stores every version of the distributed model, and runs none. */
function publisherOf([{ region }]: readonly Group[], { models }: Plan): Group {
  return {
    types: ['compute'],
    count: 1,
    trust: 'verified',
    ...(region === undefined ? {} : { region }),
    gpuMemory: '12GB',
    publishes: models.slice(0, 1),
  };
}

function nameOf({ types, publishes }: Group, index: number): string {
  if (publishes !== undefined) return 'publisher';
  return `${types.length === 1 ? types[0] : 'hub'}-${String.fromCodePoint(97 + index)}`;
}
