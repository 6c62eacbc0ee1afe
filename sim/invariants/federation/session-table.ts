/** Compares a bridge's sessions and cluster directory with the peerings in its memory. */
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';
import { LATE_US, parameterRangesOf, worldPeerOf } from '../support/node-conditions.ts';

/** Describes a missing or obsolete session or cluster record, or returns ''. A bridge corrects these at its next timer. */
export function findTableError(world: World, machine: Machine): string {
  const { self, bridge } = machine.node;
  const { agreements, directory, sessions } = bridge!;
  const { wallUs, monoUs } = world.stepper.clockOf(machine);
  if (sessions.sessions.some(({ genesis }) => !isKept(machine, genesis, wallUs)))
    return 'keeps a session after its peering has ended';
  for (const [key, { isProven }] of agreements.held) {
    const record = directory.entries.get(key)?.record;
    if (isProven && record === undefined) return 'has forgotten a peered cluster';
    for (const { peer } of isKept(machine, key, wallUs) ? record!.bridges : [])
      if (peer !== self && !sessions.sessions.some((one) => one.peer === peer && one.genesis === key))
        return `has no session with ${world.identities.names[worldPeerOf(world, machine, peer)]} although their clusters are peered`;
  }
  const [, { clusterForgetUs, clusterRoundUs }] = parameterRangesOf(world);
  const lastUs = monoUs - clusterForgetUs - clusterRoundUs - LATE_US;
  for (const [key, { heardUs, ageUs, record }] of directory.entries)
    if (key !== agreements.own && !agreements.held.has(key) && heardUs - ageUs < lastUs)
      return `still lists ${record.genesis.cluster} after its record has expired`;
  return '';
}

/** Returns true if the bridge's peering with a cluster is in force. */
function isKept({ node }: Machine, key: string, wallUs: number): boolean {
  const held = node.bridge!.agreements.held.get(key);
  if (held === undefined || !held.isProven || held.revocation !== null) return false;
  const { fromWallUs, untilWallUs, left, right } = held.peering;
  const { cluster } = left.genesis === key ? left : right;
  return (
    wallUs >= fromWallUs &&
    wallUs < untilWallUs &&
    node.config.decided?.suspendedClusters.includes(cluster) !== true
  );
}
