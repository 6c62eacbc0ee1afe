import { coversRegion } from '../../core/schema/regions.ts';
import type { Ground } from './faults/fault-context.ts';
import { placeOfWord } from './places/resolve-places.ts';
import type { ResolvedTariff } from './resolved-economy.ts';
import type { ResolvedNode } from './resolved.ts';
import type { Place } from './source.ts';

/** Those who decide together, and what there is for them to decide on. */
export interface Body extends Ground {
  /** Where each of them comes from, in their order: those who are to be admitted have the next numbers. */
  readonly homes: readonly string[];
  /** The node that counts for each of those who found it. */
  readonly tellers: readonly string[];
  /** The nodes of their cluster, or of all their clusters. */
  readonly own: readonly ResolvedNode[];
  readonly isCouncil: boolean;
  /** Of a region: its name. */
  readonly region: string;
  /** Of a council: the node that speaks for each cluster, by name. */
  readonly speakers: ReadonlyMap<string, string>;
  /** What can be followed, by name. */
  readonly scopes: ReadonlyMap<string, string>;
  /** Later tariffs of their cluster: each takes a decision. */
  readonly tariffs: readonly ResolvedTariff[];
  /** How many versions a model has that moves; 0: it does not. */
  countVersions(model: string): number;
}

/** Numbers of operators, for numbers and for the clusters or regions that they come from. */
export function resolveOperators(
  words: readonly (number | string)[],
  place: Place,
  count: number,
  { homes, clusters, problems }: Body,
): number[] {
  const isFrom = (home: string, word: string): boolean =>
    home === word || coversRegion(word, clusters.get(home)?.value?.region ?? '');
  const found = words.flatMap((word, i) => {
    if (typeof word === 'number') {
      if (word > count)
        problems.add(placeOf(place, words, i), `there is no operator ${word}`, `one of ${count}`);
      return [word];
    }
    const inside = homes.flatMap((home, at) => (isFrom(home, word) ? [at + 1] : []));
    if (inside.length === 0)
      problems.addUnknown(placeOf(place, words, i), 'cluster or region of operators', word, new Set(homes));
    return inside;
  });
  return [...new Set(found)];
}

function placeOf(place: Place, words: readonly (number | string)[], i: number): Place {
  return placeOfWord(place, words.map(String), i);
}
