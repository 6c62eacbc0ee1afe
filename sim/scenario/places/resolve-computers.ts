import type { Computer } from './computer-schema.ts';
import type { ResolveContext } from '../faults/fault-context.ts';
import { resolveNodeNames } from './resolve-node-names.ts';
import type { ResolvedComputer } from '../resolved.ts';
import type { Item } from '../sections.ts';

/** Resolves `computers` and checks that no node is placed on two of them. */
export function resolveComputers(
  items: readonly Item<Computer>[],
  ground: Pick<ResolveContext, 'nodes' | 'problems'>,
): ResolvedComputer[] {
  const placed = new Set<string>();
  return items.flatMap(({ place, value }) => {
    if (value === null) return [];
    const nodes = resolveNodeNames(value.nodes, place.at('nodes'), ground);
    const twice = nodes.find((name) => placed.has(name));
    if (twice !== undefined)
      ground.problems.add(place.at('nodes'), `${twice} runs on another computer already`, 'each node once');
    for (const name of nodes) placed.add(name);
    return [{ nodes, cores: value.cores, models: value.models ?? 'cpu' }];
  });
}
