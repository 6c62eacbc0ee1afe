import type { Machine } from '../world/machine.ts';
import type { World } from '../world/world.ts';

export function arePeered(world: World, left: string, right: string, atUs = world.nowUs): boolean {
  const { peerings, settlements } = world;
  const isOff = settlements.isSuspended(left, right, atUs) || settlements.isSuspended(right, left, atUs);
  if (isOff || peerings.inForce(left, right, atUs) === undefined) return false;
  return !isCutOff(world, left, atUs) && !isCutOff(world, right, atUs);
}

/** Returns true if decisions in force have removed each of a cluster's bridges. */
function isCutOff({ machines, settlements }: World, cluster: string, atUs: number): boolean {
  const bridges = machines.filter(({ spec }) => spec.cluster === cluster && spec.types.includes('bridge'));
  return bridges.length > 0 && bridges.every((bridge) => settlements.isRemoved(bridge, atUs));
}

/** Returns the subset of `clusters` that is reachable from `from` over peerings, plus `from` itself. */
export function reachableClusters(
  world: World,
  from: string,
  clusters: readonly string[],
): ReadonlySet<string> {
  const near = new Set([from]);
  // Iterating a `Set` also visits the elements added during the loop.
  for (const one of near) for (const name of clusters) if (arePeered(world, one, name)) near.add(name);
  return near;
}

/** Like `arePeered`, except that bridges can verify a peering made during the run only once they know the other cluster. */
export function canConnect(world: World, bridges: readonly Machine[], left: string, right: string): boolean {
  if (!arePeered(world, left, right)) return false;
  const isConfigured = world.scenario.peerings.some(
    ({ between }) => between.includes(left) && between.includes(right),
  );
  const knows = (own: string, other: string): boolean =>
    bridges.some(
      ({ spec, node }) =>
        spec.cluster === own &&
        [...node.bridge!.directory.entries.values()].some(({ record }) => record.genesis.cluster === other),
    );
  return isConfigured || world.boards !== null || (knows(left, right) && knows(right, left));
}
