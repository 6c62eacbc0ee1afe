/** Resolves the `topology` section, and the faults that cut its links. */
import { routeLatencies } from '../../base/routes.ts';
import type { FaultContext } from '../faults/fault-context.ts';
import type { Problems } from '../problems.ts';
import type { ResolvedRegion } from '../resolved.ts';
import type { Item } from '../sections.ts';
import type { SourcePath } from '../../../formats/source.ts';
import { quoted } from '../../../formats/csv/data-error.ts';
import { MAX_LINK_US, type Topology } from './data-schema.ts';
import { Names, namesOfRegion } from './names.ts';
import { readTopology, type Network } from './read-topology.ts';
import type { ResolvedLink, ResolvedSite, ResolvedTopology } from './resolved-data.ts';

export function siteNames(sites: readonly ResolvedSite[]): Names<number> {
  return new Names(sites.map(({ name }, i) => [name, i]));
}

/** Returns null after an error. */
export function resolveTopology(
  { place, value }: Item<Topology>,
  regions: readonly ResolvedRegion[],
  problems: Problems,
): ResolvedTopology | null {
  if (value === null) return null;
  const { file, links: written } = value;
  if ((file === undefined) === (written === undefined)) {
    problems.add(
      place,
      file === undefined ? 'file is missing' : 'both file and links are given',
      'either "file" or "links"',
    );
    return null;
  }
  const network =
    file === undefined
      ? networkOf(written!)
      : problems.data.read(place.at('file'), file, (content) => readTopology(content, value));
  if (network === null) return null;
  const { sites } = network;
  const names = siteNames(sites);
  const siteOfRegion = regions.map((region) => {
    const wanted = namesOfRegion(region, value.sites);
    const site = wanted.map((name) => names.find(name)).find((one) => one !== undefined);
    const hint = `give the site of this region with "sites: { ${region.path}: NAME }"`;
    if (site === undefined)
      problems.add(place.at('sites', region.path), `${names.unknown('site', wanted[0])}`, '', hint);
    return site ?? -1;
  });
  if (siteOfRegion.includes(-1)) return null;
  const links = mergeParallel(network.links);
  const merged = network.links.filter(({ between: [a, b] }) => a !== b).length - links.length;
  const notes = [
    ...network.notes,
    ...(merged === 0
      ? []
      : [`parallel edges count as one link with their lowest latency (${merged} merged)`]),
  ];
  problems.notes.push(...notes.map((note) => `${file ?? 'topology'}: ${note}`));
  const topology = { sites, links, siteOfRegion };
  for (const [from, row] of routeLatencies(topology, []).entries()) {
    const to = row.findIndex((us) => us > MAX_LINK_US);
    if (to < 0) continue;
    const ends = [from, to].map((region) => quoted(sites[siteOfRegion[region]].name)).join(' and ');
    problems.add(
      place,
      row[to] === Infinity ? `no path connects ${ends}` : `the path between ${ends} takes over 60s`,
      'a path of at most 60s between any two regions',
    );
    return null;
  }
  return topology;
}

function networkOf(written: NonNullable<Topology['links']>): Network {
  const indexes = new Map(
    [...new Set(written.flatMap(({ between }) => between))].map((name, i) => [name, i]),
  );
  const links = written.map(({ between: [a, b], latency }): ResolvedLink => ({
    between: [indexes.get(a)!, indexes.get(b)!],
    oneWayP95Us: latency,
  }));
  return { sites: [...indexes.keys()].map((name) => ({ name })), links, notes: [] };
}

/** Drops loops, and keeps the fastest link between each pair of sites. */
export function mergeParallel(links: readonly ResolvedLink[]): ResolvedLink[] {
  const fastest = new Map<string, ResolvedLink>();
  for (const link of links) {
    const [a, b] = link.between.toSorted((left, right) => left - right);
    if (a !== b && link.oneWayP95Us < (fastest.get(`${a} ${b}`)?.oneWayP95Us ?? Infinity))
      fastest.set(`${a} ${b}`, link);
  }
  return [...fastest.values()];
}

/** Returns the link between two sites, or all links of one site, as pairs of names. */
export function linksAt({ sites, links }: ResolvedTopology, ends: readonly number[]): [string, string][] {
  if (ends[0] === ends[1]) return [];
  return links
    .filter(({ between }) => ends.every((site) => between.includes(site)))
    .map(({ between: [a, b] }) => [sites[a].name, sites[b].name]);
}

/** Resolves a `cutLink` fault. Each entry of `written` is a pair of sites, or one site that loses all its links. */
export function resolveCutLinks(
  written: readonly (readonly string[])[],
  place: SourcePath,
  { topology, problems }: FaultContext,
): [string, string][] {
  if (topology === undefined)
    problems.addOfKey(place, 'cutLink needs a topology', 'a "topology" section, or the fault "cut"');
  if (topology === undefined || topology === null) return [];
  const names = siteNames(topology.sites);
  return written.flatMap((ends) => {
    const unknown = ends.find((name) => names.find(name) === undefined);
    if (unknown !== undefined) {
      problems.add(place, names.unknown('site', unknown), '');
      return [];
    }
    const sites = ends.map((name) => names.find(name)!);
    const links = linksAt(topology, sites);
    const own = topology.sites[sites[0]].name;
    const neighbours = linksAt(topology, [sites[0]])
      .flat()
      .filter((name) => name !== own);
    if (links.length === 0)
      problems.add(
        place,
        `the topology has no link at ${ends.map(quoted).join(' and ')}`,
        '',
        `${own} is linked to ${neighbours.join(', ') || 'no site'}`,
      );
    return links;
  });
}
