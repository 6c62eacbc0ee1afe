import type { ResolveContext } from '../faults/fault-context.ts';
import { sourcePathOfName } from './resolve-places.ts';
import type { SourcePath } from '../../../formats/source.ts';
import { groupOf } from './node-group.ts';

/** Expands names of nodes, groups and clusters into node names. */
export function resolveNodeNames(
  words: readonly string[],
  place: SourcePath,
  { nodes, problems }: Pick<ResolveContext, 'nodes' | 'problems'>,
): string[] {
  const found = new Set<string>();
  words.forEach((word, i) => {
    const cluster = word.split('/')[0];
    const ofCluster = nodes.get(cluster);
    if (ofCluster === null) return;
    const inside = (ofCluster ?? []).filter(
      ({ name }) => word === cluster || name === word || groupOf(name) === word,
    );
    for (const { name } of inside) found.add(name);
    if (inside.length > 0) return;
    const known =
      ofCluster === undefined
        ? [...nodes.keys()].flatMap((name) => [name, `${name}${word.slice(cluster.length)}`])
        : ofCluster.flatMap(({ name }) => [name, groupOf(name)]);
    problems.addUnknown(sourcePathOfName(place, words, i), 'node', word, new Set(known));
  });
  return [...found];
}
