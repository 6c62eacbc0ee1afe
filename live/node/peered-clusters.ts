import type { LiveNode } from './live-node.ts';

/** Returns the clusters with which a signed peering is in force, whether or not they are reachable. */
export function peeredClustersOf({ driver }: LiveNode): string[] {
  const { peerings, genesis } = driver.node.config;
  return peerings
    .filter(({ peering, revocation }) => revocation === null && peering.untilWallUs > Date.now() * 1_000)
    .map(({ peering: { left, right } }) => (left.cluster === genesis.cluster ? right : left).cluster);
}
