/** Exports a federation and its physical network as GraphML. */
import graphology from 'graphology';
import { TRUST_LEVELS } from '../../core/trust/attestation.ts';
import { writeGraphml, type Graph } from '../scenario/data/graphml.ts';
import type { ResolvedTopology } from '../scenario/data/resolved-data.ts';
import type { ResolvedScenario } from '../scenario/resolved.ts';

/** Exports the clusters, nodes and peerings, and the topology if there is one. A scenario can read the latter back. */
export function graphmlOf({ clusters, nodes, peerings, regions, topology }: ResolvedScenario): string {
  const graph = new graphology.MultiGraph({ type: 'undirected' });
  const places = new Map(
    regions.map((region, i) => [region.path, { ...region, site: topology?.siteOfRegion[i] }]),
  );
  // GraphML ids are XML name tokens, which cannot contain the slash in `france/gateway-1`.
  const ids = new Map([...clusters, ...nodes].map(({ name }, i) => [name, `n${i}`]));
  for (const { name, label, region } of clusters) {
    const { latitude, longitude } = places.get(region)!;
    graph.addNode(ids.get(name), { sort: 'cluster', name, label, region, latitude, longitude });
  }
  for (const { name, cluster, region, types, claimedTrust, attestedTrust } of nodes) {
    const trust = TRUST_LEVELS[Math.min(claimedTrust, attestedTrust)];
    graph.addNode(ids.get(name), { sort: 'node', name, label: name, region, types: types.join('+'), trust });
    graph.addEdge(ids.get(cluster), ids.get(name), { link: 'member' });
  }
  for (const { between } of peerings)
    graph.addEdge(ids.get(between[0]), ids.get(between[1]), { link: 'peering' });
  if (topology !== undefined) {
    addTopology(graph, topology);
    for (const { name, region } of clusters)
      graph.addEdge(ids.get(name), `s${places.get(region)!.site}`, { link: 'located' });
  }
  return writeGraphml(graph);
}

export function graphmlOfTopology(topology: ResolvedTopology): string {
  const graph = new graphology.MultiGraph({ type: 'undirected' });
  addTopology(graph, topology);
  return writeGraphml(graph);
}

function addTopology(graph: Graph, { sites, links }: ResolvedTopology): void {
  sites.forEach((site, i) => graph.addNode(`s${i}`, { sort: 'site', label: site.name, ...site }));
  for (const {
    between: [a, b],
    oneWayP95Us,
  } of links)
    graph.addEdge(`s${a}`, `s${b}`, { link: 'physical', latency_ms: oneWayP95Us / 1000 });
}
