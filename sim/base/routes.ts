/** Computes routes through a topology, and finds the links and sites that the regions depend on. */
import graphology from 'graphology';
import components from 'graphology-components';
import dijkstra from 'graphology-shortest-path/dijkstra.js';
import type { ResolvedTopology } from '../scenario/data/resolved-data.ts';

/** A link, given by the names of the sites at its ends. */
export type LinkEnds = readonly [string, string];

type Graph = InstanceType<typeof graphology.UndirectedGraph>;

/** Builds the graph without the cut links. Its node keys are site indexes. */
function graphOf({ sites, links }: ResolvedTopology, cut: readonly LinkEnds[]): Graph {
  const graph = new graphology.UndirectedGraph();
  const indexes = new Map(sites.map(({ name }, i) => [name, i]));
  for (const i of sites.keys()) graph.addNode(i);
  for (const { between, oneWayP95Us } of links) graph.addEdge(...between, { us: oneWayP95Us });
  for (const [a, b] of cut)
    if (graph.hasEdge(indexes.get(a), indexes.get(b))) graph.dropEdge(indexes.get(a), indexes.get(b));
  return graph;
}

/** Returns the one-way latency of the shortest path between any two regions, or Infinity if there is no path. */
export function routeLatencies(topology: ResolvedTopology, cut: readonly LinkEnds[]): number[][] {
  const graph = graphOf(topology, cut);
  return topology.siteOfRegion.map((from) => {
    const paths: Readonly<Record<string, string[] | undefined>> = dijkstra.singleSource(graph, from, 'us');
    return topology.siteOfRegion.map((to) => {
      const path = paths[to];
      if (path === undefined) return Infinity;
      return path
        .slice(1)
        .reduce((us, site, i) => us + Number(graph.getEdgeAttribute(path[i], site, 'us')), 0);
    });
  });
}

/** A link or a site whose loss would partition the regions. */
export interface WeakPoint {
  /** One site, or the two ends of a link. */
  readonly sites: readonly string[];
  /** The indexes of the regions in each part that would remain, largest part first. */
  readonly parts: readonly (readonly number[])[];
}

/** Finds the single points of failure. The regions at a lost site are lost with it, and belong to no part. */
export function findWeakPoints(topology: ResolvedTopology): { links: WeakPoint[]; sites: WeakPoint[] } {
  const { sites, links, siteOfRegion } = topology;
  const graph = graphOf(topology, []);
  const usual = partsOf(graph, siteOfRegion);
  // A weak point is on every path between some two regions, so only one tree of paths per part needs testing.
  const paths = usual.flatMap((part) => {
    const tree = dijkstra.singleSource(graph, siteOfRegion[part[0]], 'us');
    return part.map((region) => tree[siteOfRegion[region]]);
  });
  const usedLinks = new Set(
    paths.flatMap((path) => path.slice(1).map((site, i) => graph.edge(path[i], site))),
  );
  const usedSites = new Set(paths.flat().map(Number));
  const test = (ends: readonly number[]): WeakPoint[] => {
    const lost = (ends.length === 2 ? [graph.edge(ends[0], ends[1])] : graph.edges(ends[0])).map((edge) => [
      edge,
      ...graph.extremities(edge),
    ]);
    for (const [edge] of lost) graph.dropEdge(edge);
    const parts = partsOf(graph, siteOfRegion).filter(
      ([region]) => ends.length === 2 || siteOfRegion[region] !== ends[0],
    );
    for (const [edge, a, b] of lost) graph.addEdgeWithKey(edge, a, b);
    return parts.length > usual.length ? [{ sites: ends.map((i) => sites[i].name), parts }] : [];
  };
  return {
    links: links.flatMap(({ between }) => (usedLinks.has(graph.edge(...between)) ? test(between) : [])),
    sites: sites.flatMap((_, i) => (usedSites.has(i) ? test([i]) : [])),
  };
}

/** Groups the regions that can reach each other while these links are cut, largest group first. */
export function connectedRegions(topology: ResolvedTopology, cut: readonly LinkEnds[]): number[][] {
  return partsOf(graphOf(topology, cut), topology.siteOfRegion);
}

function partsOf(graph: Graph, siteOfRegion: readonly number[]): number[][] {
  const componentOf: number[] = [];
  const parts = components.connectedComponents(graph).map((sites, i): number[] => {
    for (const site of sites) componentOf[Number(site)] = i;
    return [];
  });
  siteOfRegion.forEach((site, region) => parts[componentOf[site]].push(region));
  return parts.filter(({ length }) => length > 0).sort((a, b) => b.length - a.length || a[0] - b[0]);
}
