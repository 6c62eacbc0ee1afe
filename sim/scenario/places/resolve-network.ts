import type { RoundTrips } from '../data/resolve-latencies.ts';
import type { z } from 'zod';
import { coversRegion } from '../../../core/schema/regions.ts';
import { nearestSpelling, didYouMean } from '../../../core/kernel/did-you-mean.ts';
import type { Problems } from '../problems.ts';
import type { ResolvedNetwork, ResolvedRegion } from '../resolved.ts';
import type { Cluster, networkSchema, Region } from '../schema.ts';
import type { Item, SectionEntries } from '../sections.ts';
import type { SourcePath } from '../../../formats/source.ts';

export const FIXED_PPM = 900_000;
export const INTRA_REGION_US = 2_000;

/** Returns the regions that contain a cluster or node, in definition order. */
export function resolveRegions(
  regions: SectionEntries<Region>,
  clusters: SectionEntries<Cluster>,
  problems: Problems,
): ResolvedRegion[] {
  const used = new Set<string>();
  for (const { place, value } of clusters.values()) {
    if (value === null) continue;
    if (regions.has(value.region)) used.add(value.region);
    else problems.addUnknown(place.at('region'), 'region', value.region, regions.keys());
    for (const [group, own] of Object.entries(value.nodes)) {
      if (typeof own === 'number' || own.region === undefined) continue;
      const at = place.at('nodes', group).at('region');
      if (regions.has(own.region)) used.add(own.region);
      else problems.addUnknown(at, 'region', own.region, regions.keys());
    }
  }
  return [...regions.values()].flatMap(({ name, value }) =>
    value !== null && used.has(name) ? [{ path: name, ...value }] : [],
  );
}

/** Records a problem if the selector matches no region. */
export function checkSelector(
  place: SourcePath,
  selector: string,
  regions: SectionEntries<Region>,
  problems: Problems,
): void {
  if (!problems.areNamesKnown) return;
  const paths = [...regions.keys()];
  if (paths.some((path) => coversRegion(selector, path))) return;
  const hint = didYouMean(nearestSpelling(selector, [...new Set(paths.flatMap(prefixesOf))]));
  problems.add(place, `there is no region "${selector}"`, 'a region or a prefix of a region path', hint);
}

/** Returns all prefixes of a region path, e.g. `americas` and `americas/us-east`. */
export function prefixesOf(path: string): string[] {
  const steps = path.split('/');
  return steps.map((_, i) => steps.slice(0, i + 1).join('/'));
}

export function resolveNetwork(
  network: Item<z.output<typeof networkSchema>> | null,
  insideUs: number | null,
  roundTrips: readonly Item<Record<string, number>>[],
  regions: readonly ResolvedRegion[],
  known: SectionEntries<Region>,
  problems: Problems,
  measured?: RoundTrips,
): ResolvedNetwork {
  const given = new Map<string, { readonly us: number; readonly place: SourcePath }>();
  for (const { name, place, value } of roundTrips) {
    if (!known.has(name)) problems.addUnknown(place, 'region', name, known.keys(), true);
    for (const [other, us] of Object.entries(value ?? {})) {
      if (!known.has(other)) problems.addUnknown(place.at(other), 'region', other, known.keys(), true);
      const before = given.get(`${name} ${other}`);
      if (before === undefined) given.set(`${name} ${other}`, { us, place: place.at(other) });
      else
        problems.addOfKey(
          place.at(other),
          `the round trip from ${name} to ${other} is given a second time`,
          `each once: see ${before.place.toString()}`,
        );
    }
  }
  const roundTripUs = (from: string, to: string): number => {
    const found = given.get(`${from} ${to}`) ?? given.get(`${to} ${from}`);
    if (measured !== undefined)
      return measured(from, to) ?? (from === to ? found?.us : undefined) ?? insideUs ?? INTRA_REGION_US;
    if (found !== undefined) return found.us;
    if (from === to) return insideUs ?? INTRA_REGION_US;
    const isGiven = roundTrips.some(({ name, value }) => value === null && (name === from || name === to));
    const isFirst =
      regions.findIndex(({ path }) => path === from) < regions.findIndex(({ path }) => path === to);
    if (!isGiven && isFirst && problems.areNamesKnown) {
      const place = known.get(from)!.place;
      problems.addOfKey(
        place,
        `no round trip is given between ${from} and ${to}`,
        'an entry under roundTrips',
      );
    }
    return 0;
  };
  const { fixed, loss, duplicate } = network?.value ?? {};
  return {
    oneWayP95Us: regions.map(({ path: from }) =>
      regions.map(({ path: to }) => Math.floor(roundTripUs(from, to) / 2)),
    ),
    fixedPpm: fixed ?? FIXED_PPM,
    lossPpm: loss ?? 0,
    duplicatePpm: duplicate ?? 0,
  };
}
