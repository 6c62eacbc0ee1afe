import { coversRegion } from '../../../core/schema/regions.ts';
import { expandOperators } from '../base/ranges.ts';
import type { ResolveContext } from '../faults/fault-context.ts';
import { sourcePathOfName } from '../places/resolve-places.ts';
import type { ResolvedTariff } from '../economy/resolved-economy.ts';
import type { ResolvedNode } from '../resolved.ts';
import type { SourcePath } from '../../../formats/source.ts';

/** A voting body (cluster, region or council) and the things that its proposals can refer to. */
export interface VotingBody extends ResolveContext {
  /** The home cluster of each operator, in order. Operators admitted later get the following numbers. */
  readonly homes: readonly string[];
  /** The validator node of each founding operator. */
  readonly validators: readonly string[];
  readonly own: readonly ResolvedNode[];
  readonly isCouncil: boolean;
  /** True if the scenario's council has one appointed seat per cluster. */
  readonly hasAppointedSeats: boolean;
  /** The region's name, if the body is a region. */
  readonly region: string;
  /** In a council, the node that represents each cluster. */
  readonly speakers: ReadonlyMap<string, string>;
  /** The scopes that can be followed, by name. */
  readonly scopes: ReadonlyMap<string, string>;
  /** The cluster's later tariffs, each of which needs a decision. */
  readonly tariffs: readonly ResolvedTariff[];
  /** Returns the number of versions of a distributed model, or 0 if the model is not distributed. */
  countVersions(model: string): number;
}

/** Expands operator numbers, ranges, cluster names and region names to operator numbers. */
export function resolveOperators(
  words: readonly (number | string)[],
  place: SourcePath,
  count: number,
  { homes, clusters, problems }: VotingBody,
): number[] {
  const isFrom = (home: string, word: string): boolean =>
    home === word || coversRegion(word, clusters.get(home)?.value?.region ?? '');
  const found = words.flatMap((written, i) => {
    const numbers = expandOperators(written);
    if (numbers !== null) {
      const last = Math.max(...numbers);
      if (last > count)
        problems.add(placeOf(place, words, i), `there is no operator ${last}`, `a number from 1 to ${count}`);
      return numbers;
    }
    const word = String(written);
    const inside = homes.flatMap((home, at) => (isFrom(home, word) ? [at + 1] : []));
    if (inside.length === 0)
      problems.addUnknown(placeOf(place, words, i), 'cluster or region of operators', word, new Set(homes));
    return inside;
  });
  return [...new Set(found)];
}

function placeOf(place: SourcePath, words: readonly (number | string)[], i: number): SourcePath {
  return sourcePathOfName(place, words.map(String), i);
}
