import type { Peer } from '../../core/kernel/peers.ts';
import type { Machine } from '../world/machine.ts';
import type { World } from '../world/world.ts';

/**
 * Display names, as used in verdicts, traces, run files and the `why` command. Examples: node `france/helper-1`, pod
 * `france/pod-3`, request `r108`, pod request `p12`, agent `a5`. Clusters, regions and models keep their scenario
 * names.
 */

export interface RequestId {
  readonly origin: Peer;
  readonly originBoot: number;
  readonly n: number;
}

/** Names the origin of a message, e.g. `request r108` or `pod france/pod-3`. Returns null for a node or an unknown origin. */
export function nameAccount(world: World, id: RequestId): string | null {
  const { machines, identities, users, owners, podOwners } = world;
  if (id.origin < machines.length || id.origin >= identities.names.length) return null;
  const request = users.requestOf(id);
  if (request !== null) return `request ${nameRequest(request)}`;
  const agent = owners.agentOf(id);
  if (agent !== null) return agent.asked.label;
  const asked = podOwners.requestOf(id);
  return asked === null ? identities.names[id.origin] : `pod ${asked.pod.name}`;
}

export function nameRequest({ index }: { readonly index: number }): string {
  return `r${index + 1}`;
}

/** Pod requests are numbered separately from inference requests. */
export function namePodRequest({ index }: { readonly index: number }): string {
  return `p${index + 1}`;
}

/** Looks up display names for the entries in one node's state, which may use node-local peer numbers. */
export class NamesOfNode {
  private readonly world: World;
  private readonly machine: Machine;

  constructor(world: World, machine: Machine) {
    this.world = world;
    this.machine = machine;
  }

  peer(peer: Peer): string {
    return this.world.identities.names[this.worldPeer(peer)];
  }

  /** Returns e.g. `request r108`, or else the request's number and origin. */
  account({ origin, originBoot, n }: RequestId): string {
    const id = { origin: this.worldPeer(origin), originBoot, n };
    return nameAccount(this.world, id) ?? `request ${n} of ${this.peer(origin)}`;
  }

  pod(id: string): string {
    return this.world.podOwners.podOf(id)?.name ?? id;
  }

  private worldPeer(peer: Peer): Peer {
    if (this.machine.wire === null) return peer;
    const { identities } = this.world;
    return identities.peerOf(this.machine.node.pure.idOf(peer));
  }
}
