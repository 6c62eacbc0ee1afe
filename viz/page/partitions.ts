import { group } from 'd3';
import type { FrameHeader, PlannedFault } from '../../sim/record/frame.ts';
import { labelOfCluster, shortNodeName } from '../words/sentences.ts';
import { listOf, plainText } from './sentence.ts';

/** Returns true if the fault is active at any time between `fromUs` and `untilUs`. */
export function overlaps(fault: PlannedFault, fromUs: number, untilUs = fromUs): boolean {
  return fault.atUs <= untilUs && fromUs < (fault.untilUs ?? Infinity);
}

/** Returns true if a fault blocks messages between two nodes in at least one direction. */
export function separates({ sides = [] }: PlannedFault, one: string, other: string): boolean {
  const has = (side: readonly string[], node: string): boolean =>
    side.includes(node) || side.includes(node.slice(0, node.lastIndexOf('/')));
  return (
    one !== other &&
    sides.some(({ from, to }) => (has(from, one) && has(to, other)) || (has(from, other) && has(to, one)))
  );
}

/** Returns the nodes on the smaller side of each partition that a fault causes inside a cluster. */
export function findIsolated({ nodes }: FrameHeader, { sides = [] }: PlannedFault): string[] {
  const isolated = new Set<string>();
  for (const { from, to } of sides) {
    const [left, right] = [from, to].map((side) => {
      const names = new Set(side);
      const members = nodes.filter(({ name, cluster }) => names.has(name) || names.has(cluster));
      return group(members, ({ cluster }) => cluster);
    });
    for (const [cluster, here] of left) {
      const there = right.get(cluster) ?? [];
      for (const { name } of here.length <= there.length ? here : there) isolated.add(name);
    }
  }
  return [...isolated];
}

/** Describes a partition with two sides in a few words. Returns undefined for any other fault. */
export function namePartition(header: FrameHeader, fault: PlannedFault): string | undefined {
  if (fault.sides?.length !== 1) return undefined;
  const [{ from, to, bothWays }] = fault.sides;
  const nameOf = (one: string): string =>
    header.clusters.length === 1 ? shortNodeName(labelOfCluster(header, one)) : labelOfCluster(header, one);
  const list = (names: readonly string[]): string => plainText(listOf(names.map(nameOf)));
  const noun = fault.kind === 'hold' ? 'partition (messages held)' : 'partition';
  if (!bothWays) return `one-way ${noun} from ${list(from)} to ${list(to)}`;
  const isolated = findIsolated(header, fault);
  return isolated.length > 0
    ? `${noun} cuts off ${list(isolated)}`
    : `${noun} separates ${list(from)} from ${list(to)}`;
}

/** Returns true if a fault isolates a node, or names it as its target. */
export function affects(header: FrameHeader, fault: PlannedFault, node: string): boolean {
  if (fault.sides !== undefined) return findIsolated(header, fault).includes(node);
  return namesIn(fault).includes(node);
}

/** Returns the words of a fault's label, which include the names of the nodes that it targets. */
export function namesIn({ label }: PlannedFault): string[] {
  return label.split(/[\s,;:()]+/);
}
