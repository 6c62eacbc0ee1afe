/** Prints a status line for each cluster of a running federation whenever its status changes. */
import { MEMBER_STATES } from '../../core/membership/member.ts';
import { AGENT_BEGUN } from '../../core/schema/agent-plan.ts';
import type { RunningNode } from './federation.ts';
import type { PodCounts } from '../node/pod-counts.ts';

const FULL = 'the disk is full: stored data can be read, but writes are refused until you free some space';

export class ClusterWatch {
  private readonly reported = new Map<string, string>();
  private readonly reportedLogs = new Set<string>();
  private isFull = false;

  /** Returns the lines that are new since the last call. A cluster is reported only once its nodes agree. */
  takeNews(nodes: readonly RunningNode[]): string[] {
    return [...this.takeDamage(nodes), ...this.takeRoom(nodes), ...this.takeLines(nodes)];
  }

  private takeDamage(nodes: readonly RunningNode[]): string[] {
    return nodes.flatMap(({ name, damagedLogs = [] }) =>
      damagedLogs.flatMap((path) => {
        if (this.reportedLogs.has(path)) return [];
        this.reportedLogs.add(path);
        return `warning: the record log of ${name} was damaged, and the node runs with the records that it could read. Check your data, then delete the preserved log: ${path}`;
      }),
    );
  }

  /** The nodes share a disk, so a full disk is reported once. */
  private takeRoom(nodes: readonly RunningNode[]): string[] {
    const isFull = nodes.some(({ isDiskFull }) => isDiskFull);
    if (isFull === this.isFull) return [];
    this.isFull = isFull;
    return [isFull ? FULL : 'the disk has space again: writes are accepted'];
  }

  private takeLines(nodes: readonly RunningNode[]): string[] {
    const clusters = [...new Set(nodes.map(({ cluster }) => cluster))];
    const width = Math.max(...clusters.map((name) => name.length)) + 2;
    return clusters.flatMap((cluster) => {
      const line = describe(nodes.filter((node) => node.cluster === cluster));
      if (line === null || line === this.reported.get(cluster)) return [];
      this.reported.set(cluster, line);
      return [`${cluster.padEnd(width)}${line}`];
    });
  }
}

function describe(nodes: readonly RunningNode[]): string | null {
  const views = nodes.flatMap(({ view }) => view ?? []);
  if (views.length === 0) return 'no node is running';
  const members = agreed(views.flatMap(({ members }) => (members === null ? [] : [wordsOf(members)])));
  const directory = agreed(views.flatMap(({ directory }) => directory ?? []));
  if (members === null || directory === null) return null;
  const agents = views.reduce((sum, view) => sum + view.agents[AGENT_BEGUN]!, 0);
  const pods = podsOf(views.flatMap(({ pods }) => pods ?? []));
  return [
    members === undefined ? null : `members: ${members}`,
    directory === undefined ? 'no index node' : `directory of ${directory}`,
    agents === 0 ? null : `running agents: ${agents}`,
    ...pods,
  ]
    .filter((part) => part !== null)
    .join('; ');
}

/** Summarises replicas, under-replicated pods and pending deletions across hosts. */
function podsOf(counts: readonly PodCounts[]): string[] {
  const sum = (of: (one: PodCounts) => number): number => counts.reduce((all, one) => all + of(one), 0);
  const copies = sum(({ held }) => held);
  const short = sum((one) => one.short);
  // Several hosts may coordinate the same deletion, so take the maximum.
  const deleting = Math.max(0, ...counts.map((one) => one.deleting));
  const missing = [...new Set(counts.flatMap((one) => one.missing))].sort((a, b) => (a < b ? -1 : 1));
  return [
    ...(copies === 0 ? [] : [`pod replicas: ${copies}${short === 0 ? '' : `, ${short} under-replicated`}`]),
    ...(deleting === 0 ? [] : [`deletions waiting: ${deleting}, for ${missing.join(', ')}`]),
  ];
}

/** Returns the common value, null if the values differ, or undefined if there are none. */
function agreed<T>(reports: readonly T[]): T | null | undefined {
  return reports.every((one) => one === reports[0]) ? reports[0] : null;
}

function wordsOf(members: readonly number[]): string {
  return members
    .flatMap((count, state) => (count === 0 ? [] : [`${count} ${MEMBER_STATES[state]}`]))
    .join(', ');
}
