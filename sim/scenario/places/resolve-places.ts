import { coversRegion } from '../../../core/schema/regions.ts';
import type { Problems } from '../problems.ts';
import type { Cluster } from '../schema.ts';
import type { SectionEntries } from '../sections.ts';
import type { SourcePath } from '../../../formats/source.ts';
import { prefixesOf } from './resolve-network.ts';

/** The keyword for all clusters that are not on the opposite side. */
export const OTHERS = 'others';

/** Returns the location of the i-th name in a field that holds either a list or a single name. */
export function sourcePathOfName(place: SourcePath, words: readonly string[], i: number): SourcePath {
  const { source, path } = place;
  let written: unknown = source.data;
  for (const step of path) written = (written as Record<string | number, unknown>)[step];
  return Array.isArray(written) && words.length > i ? place.at(i) : place;
}

/** Expands cluster and region names to distinct cluster names, in definition order. */
export function resolvePlaces(
  words: readonly string[],
  place: SourcePath,
  clusters: SectionEntries<Cluster>,
  problems: Problems,
): string[] {
  const found = new Set<string>();
  const all = [...clusters.values()];
  words.forEach((word, i) => {
    const inside = clusters.has(word)
      ? [word]
      : all.filter(({ value }) => value !== null && coversRegion(word, value.region)).map(({ name }) => name);
    for (const name of inside) found.add(name);
    // The name may refer to the region of an invalid cluster, whose error was already reported.
    if (inside.length > 0 || all.some(({ value }) => value === null)) return;
    const regions = all.flatMap(({ value }) => (value === null ? [] : prefixesOf(value.region)));
    const known = [...clusters.keys(), ...new Set(regions.filter((path) => !path.includes('/')))];
    problems.addUnknown(sourcePathOfName(place, words, i), 'cluster or region', word, known);
  });
  return all.map(({ name }) => name).filter((name) => found.has(name));
}

/** Resolves two sides to cluster names. One side may be `others`. */
export function resolveSides(
  sides: readonly (readonly string[])[],
  places: readonly SourcePath[],
  clusters: SectionEntries<Cluster>,
  problems: Problems,
): [string[], string[]] {
  const isRest = sides.map((words) => words.length === 1 && words[0] === OTHERS && !clusters.has(OTHERS));
  const named = sides.map((words, i) =>
    isRest[i] ? [] : resolvePlaces(words, places[i], clusters, problems),
  );
  if (isRest[0] && isRest[1]) {
    problems.add(places[1], '"others" on both sides', 'clusters on one of them');
  }
  const besides = (side: readonly string[]): string[] =>
    [...clusters.keys()].filter((name) => !side.includes(name));
  if (isRest[0] !== isRest[1] && besides(named[isRest[0] ? 1 : 0]).length === 0)
    problems.add(
      places[isRest[0] ? 0 : 1],
      'there are no other clusters',
      'at least one cluster on each side',
    );
  if (isRest[0]) return [besides(named[1]), named[1]];
  if (isRest[1]) return [named[0], besides(named[0])];
  return [named[0], named[1]];
}

/** Sorts resolved names as `words` lists them. Names that a region or a group stands for come first. */
export function inWrittenOrder(names: readonly string[], words: readonly string[]): string[] {
  return names.toSorted((left, right) => words.indexOf(left) - words.indexOf(right));
}
