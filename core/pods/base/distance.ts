/**
 * Estimates which hosts are cheap to exchange bytes with. Nodes do not know their links' rates, so they go by the
 * shortest round trip. A path between two homes crosses two access links, and is usually longer than one to a server.
 */
import type { Peer } from '../../kernel/peers.ts';
import { MS_US } from '../../kernel/time.ts';
import type { Node } from '../node.ts';

/** Up to this size, a round trip costs about as much as the bytes, so the route does not depend on distance. */
export const BULK_BYTES = 64 * 1024;
/** Distances are counted in these steps, so that all hosts of one site are equally near. */
const STEP_US = 10 * MS_US;

/** Returns 0 for a host at the same site, and null for one that has never answered a direct probe. */
function distanceTo({ membership }: Node, host: Peer): number | null {
  const row = membership?.table.find(host) ?? -1;
  const rttUs = row < 0 ? 0 : membership!.table.leastRttUsAt(row);
  return rttUs === 0 ? null : Math.floor(rttUs / STEP_US);
}

export function isRemote(node: Node, host: Peer): boolean {
  return (distanceTo(node, host) ?? 0) > 0;
}

/** Sorts hosts by distance. Equally near hosts keep their order, and those at an unknown distance come last. */
export function nearestFirst<Host extends { readonly peer: Peer }>(
  node: Node,
  hosts: readonly Host[],
): Host[] {
  const distanceOf = ({ peer }: Host): number => distanceTo(node, peer) ?? Number.MAX_SAFE_INTEGER;
  return hosts.toSorted((one, other) => distanceOf(one) - distanceOf(other));
}
