/** Merges the decision reports of all nodes in a live federation. */
import type { Decisions, ProposalHistory } from '../../sim/record/decisions.ts';
import type { Frame, FrameHeader, NodeState } from '../../sim/record/frame.ts';

export class LiveDecisions {
  private readonly byCluster = new Map<string, Decisions>();
  /** Each node's decision log height, or null if it has no charter or has not reported. */
  private readonly heights: (number | null)[];
  private readonly nodes: FrameHeader['nodes'];

  constructor({ nodes }: FrameHeader) {
    this.nodes = nodes;
    this.heights = nodes.map(() => null);
  }

  get all(): Decisions {
    return joinDecisions([...this.byCluster.values()]);
  }

  takeHeight(node: number, height: number | null): void {
    this.heights[node] = height;
  }

  /** A report covers the node's cluster and its council. */
  take(node: number, { proposals, rules }: Decisions): void {
    for (const cluster of new Set(rules.map((one) => one.cluster)))
      this.merge(node, cluster, {
        proposals: proposals.filter((one) => one.cluster === cluster),
        rules: rules.filter((one) => one.cluster === cluster),
      });
  }

  /** Keeps each proposal's most complete report. Ties go to the earlier report, as a restarted node lacks timestamps. */
  private merge(node: number, cluster: string, { proposals, rules }: Decisions): void {
    const known = this.byCluster.get(cluster) ?? { proposals: [], rules: [] };
    const all = new Map(known.proposals.map((one) => [one.id, one]));
    for (const one of proposals) {
      const other = all.get(one.id);
      if (other === undefined || extentOf(one) > extentOf(other)) all.set(one.id, one);
    }
    const last = known.rules.at(-1);
    const now = rules.at(-1);
    const isNew = now !== undefined && textOf(now) !== (last === undefined ? '' : textOf(last));
    // Ignore the rules of a lagging node, which are out of date.
    const isLate = this.heights.some(
      (height, i) => this.nodes[i]!.cluster === cluster && (height ?? 0) > (this.heights[node] ?? 0),
    );
    this.byCluster.set(cluster, {
      proposals: [...all.values()],
      rules: isNew && !isLate ? [...known.rules, now] : known.rules,
    });
  }

  /** Returns the running nodes that lack log entries, or undefined if no cluster has a charter. */
  findBehind(states: readonly NodeState[]): Frame['behind'] {
    const heights = new Map<string, number>();
    this.heights.forEach((height, i) => {
      const { cluster } = this.nodes[i]!;
      if (height !== null) heights.set(cluster, Math.max(height, heights.get(cluster) ?? 0));
    });
    if (heights.size === 0) return undefined;
    return this.heights.flatMap((height, i) => {
      const most = heights.get(this.nodes[i]!.cluster);
      const lacks = most === undefined ? 0 : most - (height ?? -1);
      return lacks === 0 || states[i] !== 'up' ? [] : [[i, lacks] as const];
    });
  }
}

export function joinDecisions(all: readonly Decisions[]): Decisions {
  return { proposals: all.flatMap(({ proposals }) => proposals), rules: all.flatMap(({ rules }) => rules) };
}

function extentOf({
  said: ballots,
  polls,
  tallies,
  entries,
  extendedUs,
  droppedUs,
}: ProposalHistory): number {
  const turns = entries.flatMap(({ contestedUs, settledUs }) => [contestedUs, settledUs]);
  const known = [extendedUs, droppedUs, ...turns].filter((atUs) => atUs !== null);
  return ballots.length + polls.length + tallies.length + entries.length + known.length;
}

function textOf(rules: Decisions['rules'][number]): string {
  return JSON.stringify({ ...rules, sinceUs: 0 });
}
