import type { Machine } from '../world/machine.ts';
import { hasOriginalPeerings, isLive, isMember } from './unmet.ts';
import type { World } from '../world/world.ts';

/** Checks that every node that knows a model version learns of its withdrawal, across clusters (R7.2-2). */
export function missingWithdrawals(world: World, machines: readonly Machine[]): string[] {
  const { library, rollouts } = world;
  if (library === null) return [];
  const hosts = machines.filter(
    (machine) => isLive(machine) && isMember(world, machine) && machine.node.models !== null,
  );
  return [...rollouts.withdrawn.keys()].flatMap((id) => {
    const { model, version } = library.find(id)!;
    // The nodes that the publisher notified may have crashed before forwarding the withdrawal.
    const told = hosts.filter(({ node }) => node.models!.registry.withdrawals.has(id));
    return hosts
      .filter(({ cluster, node }) => {
        const { entries, withdrawals } = node.models!.registry;
        const isNear = told.some((one) => one.cluster === cluster || hasOriginalPeerings(world, cluster));
        return entries.has(id) && !withdrawals.has(id) && isNear;
      })
      .map(({ spec }) => `${spec.name} does not know that ${model} version ${version} is withdrawn`);
  });
}
