/** Decides whether a node should receive requests, for health checks, the log and `node status`. */
import { stallReasonOf } from '../../core/base/device-calls.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import { isLiveState, LEFT } from '../../core/membership/member.ts';
import { isStarted } from '../../core/membership/members.ts';
import { READY, type Node } from '../../core/node/node-state.ts';
import { isRemoved } from '../../core/trust/genesis.ts';
import type { LiveNode } from './live-node.ts';
import { rosterOf } from './roster.ts';

const BOOT_PHASES = ['down', 'loading', 'storing', 'signing', 'ready'] as const;
/** Maximum number of addresses to list in `reason`. */
const MAX_LISTED = 4;
/** After its start, one of two nodes waits this long for the other. */
const PARTNER_WAIT_US = 30_000_000;

export interface Readiness {
  readonly isReady: boolean;
  /** `outside`: not admitted, expired or left. `refused`: probably removed. `isolated`: reaches no other known member. `recovering`: has lost records. `stalled`: a gateway that waits for its disk. `draining`: about to stop. */
  readonly phase:
    | (typeof BOOT_PHASES)[number]
    | 'outside'
    | 'refused'
    | 'isolated'
    | 'recovering'
    | 'stalled'
    | 'draining';
  /** Why the node is not ready, or null. */
  readonly reason: string | null;
  /** Both counts include this node. */
  readonly members: { readonly alive: number; readonly known: number };
  /** The addresses of the known members that this node does not reach. */
  readonly unreached: readonly string[];
}

export function readinessOf(live: LiveNode): Readiness {
  const { node } = live.driver;
  const unreached = [...findUnreached(node)]
    .filter(([peer]) => !live.departed.has(peer) && !isRemoved(node.config.genesis, peer))
    .map(([peer, address]) => address || nameOf(live, peer));
  const alive = node.membership?.table.liveCount ?? 1;
  const members = { alive, known: alive + unreached.length };
  const notReady = (phase: Readiness['phase'], reason: string): Readiness => {
    return { isReady: false, phase, reason, members, unreached };
  };
  if (live.isDraining) return notReady('draining', 'the node is finishing its open requests before it stops');
  if (node.phase !== READY) return notReady(BOOT_PHASES[node.phase]!, 'the node is starting');
  if (!isStarted(node))
    return notReady('outside', 'the node is not a member: it is not admitted, has expired or has left');
  if (live.isRefused) return notReady('refused', "the other members refuse this node's key");
  if (alive === 1 && unreached.length > 0 && !isSurvivorOfTwo(live))
    return notReady('isolated', describeReach({ members, unreached }));
  if (live.isRecovering) return notReady('recovering', 'the node is fetching lost records from other nodes');
  if (node.gateway !== null && stallReasonOf(node, live.driver.readClocks(), 'features') !== null)
    return notReady('stalled', 'the gateway refuses requests until its disk responds');
  return { isReady: true, phase: 'ready', reason: null, members, unreached };
}

/** Losing every other member suggests a fault of this node, unless there is only one other. */
function isSurvivorOfTwo(live: LiveNode): boolean {
  const { driver } = live;
  const hasMet = (driver.node.membership?.table.count ?? 0) > 1;
  return rosterOf(live).length === 2 && (hasMet || driver.readClocks().monoUs > PARTNER_WAIT_US);
}

/** Returns e.g. `1 of 3 known members; not reached at https://b.example:7400, https://c.example:7400`. */
export function describeReach({ members, unreached }: Pick<Readiness, 'members' | 'unreached'>): string {
  const counts = `${members.alive} of ${members.known} known members`;
  if (unreached.length === 0) return counts;
  const more = unreached.length > MAX_LISTED ? ` and ${unreached.length - MAX_LISTED} more` : '';
  return `${counts}; not reached at ${unreached.slice(0, MAX_LISTED).join(', ')}${more}`;
}

/** Returns the addresses of dead members. A node that is alone also counts its seeds and the members of its last boot. */
function findUnreached({ membership, given, known }: Node): Map<Peer, string> {
  const unreached = new Map<Peer, string>();
  if (membership === null) return unreached;
  const { table } = membership;
  for (let row = 1; row < table.count; row++) {
    const state = table.stateAt(row);
    if (!isLiveState(state) && state !== LEFT) unreached.set(table.peerAt(row), table.addressAt(row));
  }
  if (table.liveCount > 1) return unreached;
  // A seed that was added since the boot may be a newly admitted node that has not started yet.
  for (const { peer, address } of [...known, ...given.seeds]) {
    if (peer === null || table.find(peer) >= 0) continue;
    if (!unreached.has(peer)) unreached.set(peer, address);
  }
  return unreached;
}

function nameOf({ ids, names }: LiveNode, peer: Peer): string {
  return names.get(ids.idOf(peer)) ?? ids.idOf(peer).slice(0, 12);
}
