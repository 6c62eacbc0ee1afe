import type { World } from '../world/world.ts';

export function arePeered(world: World, left: string, right: string, atUs = world.nowUs): boolean {
  const { peerings, settlements } = world;
  const isOff = settlements.isSuspended(left, right, atUs) || settlements.isSuspended(right, left, atUs);
  return !isOff && peerings.inForce(left, right, atUs) !== undefined;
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
