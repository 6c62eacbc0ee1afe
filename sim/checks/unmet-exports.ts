import { ownPeerOf } from '../invariants/support/node-conditions.ts';
import type { Machine } from '../world/machine.ts';
import { arePeered } from './reachable-clusters.ts';
import type { World } from '../world/world.ts';
import { flatMap } from '../invariants/support/lists.ts';
import { isLive, isMember } from '../invariants/fault-model/recovery.ts';

/** Checks that each bridge knows the current exports of the bridges of peered clusters (R5.2-4). */
export function missingExports(world: World, machines: readonly Machine[]): string[] {
  const live = machines.filter(
    (machine) => isLive(machine) && isMember(world, machine) && machine.node.bridge !== null,
  );
  return flatMap(live, (machine) =>
    flatMap(live, (other) => {
      const peer = ownPeerOf(world, machine, other.peer);
      const session = machine.node.bridge!.sessions.sessions.find((one) => one.peer === peer);
      const { ownVersion } = other.node.bridge!.sessions;
      if (session === undefined || session.exportsVersion === ownVersion) return [];
      if (!arePeered(world, machine.spec.cluster, other.spec.cluster)) return [];
      return [`${machine.spec.name} does not know the current exports of ${other.spec.name}`];
    }),
  );
}
