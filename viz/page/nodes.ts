import { counted } from '../../formats/quantity-text.ts';
import type { Frame, FrameHeader, NodeState, MembershipView, Standings } from '../../sim/record/frame.ts';
import { modelsOfNode } from '../data/standings.ts';
import { shortNodeName } from '../words/sentences.ts';
import { TRUST_LEVELS } from '../words/trust.ts';
import type { Store, Subject } from './store.ts';

/** A node with several types is drawn as the first matching type in this list. */
export const MAIN_TYPES = ['gateway', 'compute', 'bridge', 'index', 'pod-host'] as const;

export const STATE_LABELS: Readonly<Record<NodeState, string>> = {
  up: 'up',
  starting: 'starting',
  down: 'down',
  paused: 'paused',
};

/** Labels for a node's membership state, as seen by the majority of its cluster. */
export const MEMBERSHIP_LABELS: Readonly<Record<MembershipView, string>> = {
  suspect: 'suspected by its cluster',
  dead: 'declared dead by its cluster',
  left: 'has left its cluster',
};

/** Returns the header indexes of a cluster's nodes, optionally filtered by type. */
export function nodesOf({ nodes }: FrameHeader, cluster: string, type?: string): number[] {
  return nodes.flatMap((node, i) =>
    node.cluster === cluster && (type === undefined || node.types.includes(type)) ? [i] : [],
  );
}

/** Returns the selected cluster or the selected node's cluster, or undefined for any other selection. */
export function clusterOf({ nodes }: FrameHeader, selection: Subject | null): string | undefined {
  if (selection?.kind === 'cluster') return selection.name;
  return nodes.find(({ name }) => selection?.kind === 'node' && name === selection.name)?.cluster;
}

/** Returns the names of the nodes that are down at the playback position. */
export function findDownNodes(store: Store): Set<string> {
  const states = store.frameAt(store.positionUs)?.states ?? [];
  return new Set(store.header.nodes.flatMap(({ name }, i) => (states[i] === 'down' ? name : [])));
}

/** Returns the names of the nodes that a vote has removed from their cluster at the playback position. */
export function findRemovedNodes({ events, positionUs }: Store): Set<string> {
  const removed = new Set<string>();
  for (const { kind, subject, atUs } of events) {
    if (atUs > positionUs) break;
    if (kind === 'removed') removed.add(subject!.name);
    if (kind === 'readmitted') removed.delete(subject!.name);
  }
  return removed;
}

export function mainTypeRank(types: readonly string[]): number {
  const rank = MAIN_TYPES.findIndex((type) => types.includes(type));
  return rank < 0 ? MAIN_TYPES.length - 1 : rank;
}

export function membershipIn(frame: Frame | null | undefined, node: number): MembershipView | null {
  return frame?.regards?.find(([about]) => about === node)?.[1] ?? null;
}

/** Returns a host's pod counts, or undefined if the node has reported none. */
export function podsIn(frame: Frame | null, node: number): NonNullable<Frame['pods']>[number] | undefined {
  return frame?.pods?.find(([of]) => of === node);
}

export function describeNode(
  header: FrameHeader,
  node: number,
  trust: number,
  frame: Frame | null,
  standings: Standings | null,
): string[] {
  const { name, types, isTrustUnknown } = header.nodes[node];
  const lines = [shortNodeName(name), types.join(', ').replaceAll('-', ' ')];
  const why = standings?.nodes[node]?.why ?? '';
  lines.push(isTrustUnknown === true ? 'trust unknown' : `trust level ${TRUST_LEVELS[trust] ?? 'unknown'}`);
  if (why !== '') lines.push(why);
  if (frame !== null) {
    const load = frame.loads[node];
    const jobs = load === 0 ? '' : `, ${counted(load, 'job')}`;
    lines.push(`${STATE_LABELS[frame.states[node]]}${jobs}`);
  }
  const membership = membershipIn(frame, node);
  if (membership !== null) lines.push(MEMBERSHIP_LABELS[membership]);
  const pods = podsIn(frame, node);
  if (pods !== undefined) lines.push(describePods(pods));
  for (const [model, version] of modelsOfNode(header, standings, node))
    lines.push(version === null ? model : `${model}, version ${version}`);
  return lines;
}

function describePods([, held, short, deleting]: readonly number[]): string {
  return [
    `stores ${counted(held, 'pod')}`,
    ...(short === 0 ? [] : [`${short} under-replicated`]),
    ...(deleting === 0 ? [] : [`${deleting} being deleted`]),
  ].join(', ');
}
