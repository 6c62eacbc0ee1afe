/** Infers missing direct paths from the failure detector's probes (R3-8). Indirect probes keep such members alive. */
import type { Peer } from '../kernel/peers.ts';
import { SECOND_US, type Now } from '../kernel/time.ts';
import type { Node } from './node.ts';
import { PROBED_INDIRECTLY, PROBED_NO_REPLY } from './probe-results.ts';

/** This is longer than a restart or a reconnection takes. */
const LASTING_US = 20 * SECOND_US;

/** Returns true if the last direct probe of a member failed, and the member has sent nothing directly for a while. */
export function isPathMissing({ membership }: Node, now: Now, peer: Peer): boolean {
  const row = membership?.table.find(peer) ?? -1;
  if (membership === null || row < 0) return false;
  const { table, startedUs } = membership;
  const probed = table.probedAt(row);
  if (probed !== PROBED_INDIRECTLY && probed !== PROBED_NO_REPLY) return false;
  return now.monoUs - Math.max(startedUs, table.seenUsAt(row)) >= LASTING_US;
}

/** Returns true if a request to a member would probably time out. One lost probe is enough, so this is only a hint. */
export function isPathDoubtful(node: Node, now: Now, peer: Peer): boolean {
  const row = node.membership?.table.find(peer) ?? -1;
  if (row < 0) return false;
  const probed = node.membership!.table.probedAt(row);
  return probed === PROBED_NO_REPLY ? isPathMissing(node, now, peer) : probed === PROBED_INDIRECTLY;
}
