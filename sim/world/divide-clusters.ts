import type { ResolvedScenario } from '../scenario/resolved.ts';

/** The largest part may exceed an equal share by this factor, to keep nearby clusters together. */
const MAX_IMBALANCE = 1.1;

/**
 * Divides a scenario's clusters into at most `parts` parts of similar size, and returns each cluster's part number.
 *
 * Continents, or else regions, stay together if the balance allows. Higher latency between parts lets them synchronize
 * less often.
 */
export function divideClusters({ clusters, nodes }: ResolvedScenario, parts: number): number[] {
  const sizes = new Map(clusters.map(({ name }) => [name, 1]));
  for (const { cluster } of nodes) sizes.set(cluster, sizes.get(cluster)! + 1);
  const paths = clusters.map(({ region, name }) => [region.split('/')[0], region, `${region} ${name}`]);
  for (let level = 0; ; level++) {
    const loads = new Map<string, number>();
    clusters.forEach(({ name }, i) => {
      const place = paths[i][level];
      loads.set(place, (loads.get(place) ?? 0) + sizes.get(name)!);
    });
    const partOf = cut(loads, Math.min(parts, clusters.length));
    if (level === 2 || isEven(loads, partOf, parts)) return paths.map((path) => partOf.get(path[level])!);
  }
}

/** Splits places, in name order, into consecutively numbered parts of similar load. */
function cut(loads: ReadonlyMap<string, number>, parts: number): Map<string, number> {
  const share = sum(loads.values()) / parts;
  const partOf = new Map<string, number>();
  let before = 0;
  let part = 0;
  let last = 0;
  for (const place of [...loads.keys()].sort((left, right) => (left < right ? -1 : 1))) {
    const load = loads.get(place)!;
    const wanted = Math.floor((before + load / 2) / share);
    if (before > 0 && wanted > last) part++;
    last = wanted;
    before += load;
    partOf.set(place, part);
  }
  return partOf;
}

function isEven(
  loads: ReadonlyMap<string, number>,
  partOf: ReadonlyMap<string, number>,
  parts: number,
): boolean {
  const all = new Array<number>(parts).fill(0);
  for (const [place, load] of loads) all[partOf.get(place)!] += load;
  return Math.max(...all) <= (MAX_IMBALANCE * sum(all)) / parts;
}

function sum(numbers: Iterable<number>): number {
  let total = 0;
  for (const number of numbers) total += number;
  return total;
}
