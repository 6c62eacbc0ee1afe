import type { Machine } from '../world/machine.ts';
import { hasOriginalPeerings } from './unmet.ts';
import type { World } from '../world/world.ts';
import { worldPeerOf } from '../invariants/support/node-conditions.ts';
import { isLive, isMember } from '../invariants/fault-model/recovery.ts';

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
    const informed = hosts.filter(({ node }) => node.models!.registry.withdrawals.has(id));
    return hosts
      .filter(({ cluster, node }) => {
        const { entries, withdrawals } = node.models!.registry;
        const isNear = informed.some((one) => one.cluster === cluster || hasOriginalPeerings(world, cluster));
        return entries.has(id) && !withdrawals.has(id) && isNear;
      })
      .map(({ spec }) => `${spec.name} does not know that ${model} version ${version} is withdrawn`);
  });
}

/** Checks that the nodes of a cluster agree on the model catalog (R7.1-1). */
export function divergentCatalogs(world: World, machines: readonly Machine[]): string[] {
  if (world.library === null) return [];
  const hosts = machines.filter(
    (machine) => isLive(machine) && isMember(world, machine) && machine.node.models !== null,
  );
  return hosts.flatMap((host) => {
    const first = hosts.find(({ cluster }) => cluster === host.cluster)!;
    const [own, other] = [host, first].map(({ node }) => node.models!.registry);
    // A node accepts a verdict only while it knows the canary as a member.
    const mayBeRejected = (id: string): boolean =>
      [host, first].some((machine) => {
        const verdict = machine.node.models!.registry.verdicts.get(id);
        return (
          verdict !== undefined && !hosts.includes(world.machines[worldPeerOf(world, machine, verdict.judge)])
        );
      });
    return (['entries', 'channels', 'withdrawals', 'verdicts'] as const).flatMap((table) =>
      [...new Set([...own[table].keys(), ...other[table].keys()])]
        .filter((key) => own[table].get(key)?.signature !== other[table].get(key)?.signature)
        .filter((key) => table !== 'verdicts' || !mayBeRejected(key))
        .map((key) => `${host.spec.name} and ${first.spec.name} differ in their model ${table} for ${key}`),
    );
  });
}
