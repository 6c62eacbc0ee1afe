import type { ResolvedComputer, ResolvedCosts, ResolvedNode } from '../resolved.ts';
import { writeWords } from './write-places.ts';
import { writeDuration, writeSize } from '../write-quantities.ts';

type Groups = Readonly<Record<string, number | object>>;

/** An entry of `computers`. */
export function writeComputer({ nodes, cores, models }: ResolvedComputer): object {
  return { nodes: writeWords(nodes), cores, ...(models === 'cpu' ? {} : { models }) };
}

/** The field `costs` of a node. */
export function writeCosts({ messageUs, requestUs, framingBytes }: ResolvedCosts): object {
  return {
    message: writeDuration(messageUs),
    request: writeDuration(requestUs),
    framing: writeSize(framingBytes),
  };
}

/** What every node is to have, whatever its group says. */
interface OfAll {
  readonly costs?: ResolvedCosts | undefined;
  readonly room?: Pick<ResolvedNode, 'slots' | 'queueLimit'> | undefined;
}

/** Clusters as they are written, with these costs and this room for each of their nodes. */
export function withOfAll(clusters: unknown, { costs, room }: OfAll): object {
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

/** Clusters as they are written, with some fields of their groups replaced: `fieldsOf` is asked with the first node of each. */
export function withOfGroups(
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
