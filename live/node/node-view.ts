/** A summary of a node's view of its cluster, for metrics and the launcher. */
import type { Now } from '../../core/kernel/time.ts';
import { DEAD, LEFT, MEMBER_STATES } from '../../core/membership/member.ts';
import type { Node } from '../../core/node/node-state.ts';
import { REFUSALS } from '../../core/base/refusals.ts';
import { countPods, type PodCounts } from './pod-counts.ts';
import { AGENT_STATES } from '../../core/schema/agent-plan.ts';

/** A member that this node does not consider alive. */
export type MemberStatus = readonly [id: string, view: 'suspect' | 'dead' | 'left'];

export interface NodeView {
  /** Member counts, indexed like MEMBER_STATES. Null if the node has no membership table. */
  readonly members: readonly number[] | null;
  /** The number of nodes in the directory. Null unless this is an index node. */
  readonly directory: number | null;
  /** Agent counts, indexed like AGENT_STATES. */
  readonly agents: readonly number[];
  readonly opinions: readonly MemberStatus[];
  /** Null unless this is a pod host. */
  readonly pods: PodCounts | null;
}

export function viewOf(node: Node, names: ReadonlyMap<string, string>, now: Now): NodeView {
  const table = node.membership?.table;
  const states =
    table === undefined ? [] : Array.from({ length: table.count }, (_, row) => table.stateAt(row));
  return {
    members: table === undefined ? null : countEach(MEMBER_STATES.length, states),
    directory: node.index?.directory.size ?? null,
    agents: countEach(AGENT_STATES.length, node.agents?.agents.entries().map(({ state }) => state) ?? []),
    opinions: unhealthyMembers(node),
    pods: countPods(node, names, now),
  };
}

function unhealthyMembers({ membership, pure }: Node): MemberStatus[] {
  if (membership === null) return [];
  const { suspicions, departed, table } = membership;
  const gone = departed.flatMap(({ peer }): MemberStatus[] => {
    const state = table.stateAt(table.find(peer));
    return state === DEAD ? [[pure.idOf(peer), 'dead']] : state === LEFT ? [[pure.idOf(peer), 'left']] : [];
  });
  return [...suspicions.map(({ peer }): MemberStatus => [pure.idOf(peer), 'suspect']), ...gone];
}

/** Counts the envelopes that the core rejected in this boot, by reason. */
export function countRejections(node: Node): Map<string, number> {
  return new Map(REFUSALS.map((reason, i) => [reason, node.refusals[i]!]));
}

function countEach(kinds: number, found: readonly number[]): number[] {
  const counts = new Array<number>(kinds).fill(0);
  for (const kind of found) counts[kind]!++;
  return counts;
}
