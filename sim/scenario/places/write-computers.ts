import type { ResolvedComputer, ResolvedCosts, ResolvedNode } from '../resolved.ts';
import { writeNames } from './write-places.ts';
import { writeDuration, writeSize } from '../../../formats/write-quantities.ts';

type Groups = Readonly<Record<string, number | object>>;

export function writeComputer({ nodes, cores, models }: ResolvedComputer): object {
  return { nodes: writeNames(nodes), cores, ...(models === 'cpu' ? {} : { models }) };
}

export function writeCosts({ messageUs, requestUs, framingBytes }: ResolvedCosts): object {
  return {
    message: writeDuration(messageUs),
    request: writeDuration(requestUs),
    framing: writeSize(framingBytes),
  };
}

interface NodeOverrides {
  readonly costs?: ResolvedCosts | undefined;
  readonly room?: Pick<ResolvedNode, 'slots' | 'queueLimit'> | undefined;
}

/** Returns the `clusters` section with the given costs, slots and queue limit set on every node group. */
export function withNodeFields(clusters: unknown, { costs, room }: NodeOverrides): object {
  const ofAll = {
    ...(costs === undefined ? {} : { costs: writeCosts(costs) }),
    ...(room === undefined ? {} : { slots: room.slots, queue: room.queueLimit }),
  };
  const withAll = (group: number | object): object => ({
    ...(typeof group === 'number' ? { count: group } : group),
    ...ofAll,
  });
  return mapValues(clusters as Readonly<Record<string, { readonly nodes: Groups }>>, (cluster) => ({
    ...cluster,
    nodes: mapValues(cluster.nodes, withAll),
  }));
}

/** Returns the `clusters` section with group fields overridden. `fieldsOf` receives the first node of each group. */
export function withGroupFields(
  clusters: unknown,
  nodes: readonly ResolvedNode[],
  fieldsOf: (node: ResolvedNode) => object,
): object {
  return mapValues(clusters as Readonly<Record<string, { readonly nodes: Groups }>>, (cluster, name) => ({
    ...cluster,
    nodes: mapValues(cluster.nodes, (group, own) => {
      const first = nodes.find((node) => node.name === `${name}/${own}-1`);
      return { ...(typeof group === 'number' ? { count: group } : group), ...(first && fieldsOf(first)) };
    }),
  }));
}

function mapValues<T>(
  fields: Readonly<Record<string, T>>,
  change: (value: T, name: string) => object,
): object {
  return Object.fromEntries(Object.entries(fields).map(([name, value]) => [name, change(value, name)]));
}
