import { keyOf, recordOn } from '../invariants/agents/plan-execution.ts';
import type { Machine } from '../world/machine.ts';
import type { World } from '../world/world.ts';
import { isAvailable } from '../invariants/fault-model/recovery.ts';

const BEGUN = 0;

/** Lists the agents whose owner and host are out of sync, although the host and gateway are up (R4-6). */
export function outOfSyncAgents(world: World, machines: readonly Machine[]): string[] {
  const isThere = (machine: Machine): boolean => isAvailable(world, machine, machines);
  return world.owners.agents.flatMap((agent) => {
    const { state, endedUs, host: peer, stopAskedUs, asked } = agent;
    if (state === null || endedUs > 0) return [];
    const host = world.machines[peer];
    if (!isThere(host) || !isThere(world.owners.gatewayOf(agent))) return [];
    const kept = recordOn(host, keyOf(world, agent));
    // After data loss, the disk may hold fewer results than the owner has received.
    if (kept === null || kept.results.length < state.step || host.disk.hasRotten) return [];
    if (kept.state !== BEGUN)
      return [`${asked.label} has ended, but its owner lacks the final state or results`];
    return stopAskedUs < Infinity && state.state === BEGUN
      ? [`${asked.label} is still running after a stop request`]
      : [];
  });
}
