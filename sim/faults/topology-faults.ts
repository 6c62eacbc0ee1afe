/** Cuts links of a topology. Traffic takes the shortest remaining path at once, and is dropped if there is none. */
import { LinkFaultState, type AffectedNodes } from '../base/link-fault-state.ts';
import { routeLatencies } from '../base/routes.ts';
import type { CutLink, LinkFault } from '../scenario/faults/resolved-link-faults.ts';
import type { Link } from '../world/network.ts';
import type { World } from '../world/world.ts';
import type { ArmedFault, FaultHandler } from './fault-handler.ts';

export const CUT_LINK_HANDLER: FaultHandler<CutLink> = {
  label: ({ links }) => `cutLink ${links.map((ends) => ends.join(' ↔ ')).join('; ')}`,
  begin(world, armed) {
    const before = routesUnder(
      world,
      activeCuts(world).filter((other) => other !== armed),
    );
    const after = reroute(world, activeCuts(world));
    // Each pair of regions whose latency changes counts as affected, besides the envelopes that are dropped.
    after.forEach(
      (row, from) => (armed.affected += row.filter((us, to) => from < to && us !== before[from][to]).length),
    );
  },
  end(world, armed) {
    removePartition(world, armed);
    reroute(
      world,
      activeCuts(world).filter((other) => other !== armed),
    );
  },
};

function activeCuts({ faults }: World): ArmedFault<CutLink>[] {
  return faults.counts.filter(
    (armed): armed is ArmedFault<CutLink> => armed.isOn && armed.kind === 'cutLink',
  );
}

function routesUnder({ scenario }: World, cuts: readonly ArmedFault<CutLink>[]): number[][] {
  return routeLatencies(
    scenario.topology!,
    cuts.flatMap(({ fault }) => fault.links),
  );
}

/** Sets the network's latencies and partitions for these cuts, and returns the latencies of the routes. */
function reroute(world: World, cuts: readonly ArmedFault<CutLink>[]): number[][] {
  const { network, scenario } = world;
  const routes = routesUnder(world, cuts);
  // A cut never lowers a latency, so the lookahead of a partitioned world stays valid.
  const latencies = scenario.network.oneWayP95Us.map((row, from) =>
    row.map((us, to) => (routes[from][to] === Infinity ? us : Math.max(us, routes[from][to]))),
  );
  network.setLatencies(latencies, scenario.network.fixedPpm);
  const blocked = blockedLinks(world, routes);
  for (const armed of cuts) {
    removePartition(world, armed);
    // Several cuts can cause one partition together, so each of them counts the dropped envelopes.
    const laid = [...blocked].map(([link, ends]) => [link, new LinkFaultState(armed, null, ends)] as const);
    for (const [{ harms }, fault] of laid) harms.unshift(fault);
    network.laid.set(armed, laid);
  }
  return routes;
}

function removePartition({ network }: World, armed: ArmedFault<LinkFault | CutLink>): void {
  for (const [{ harms }, fault] of network.laid.get(armed) ?? []) harms.splice(harms.indexOf(fault), 1);
  network.laid.delete(armed);
}

/** Returns the directions between clusters in which some nodes have no route. A cluster can span several sites. */
function blockedLinks(
  { machines, network, scenario }: World,
  routes: readonly number[][],
): Map<Link, AffectedNodes[]> {
  // A part is identified by its first region.
  const partOf = routes.map((row) => row.findIndex((us) => us < Infinity));
  const byCluster = scenario.clusters.map(() => new Map<number, Set<number>>());
  for (const { cluster, region, index } of machines)
    byCluster[cluster].set(
      partOf[region],
      (byCluster[cluster].get(partOf[region]) ?? new Set<number>()).add(index),
    );
  const groups = byCluster.flatMap((parts, cluster) =>
    [...parts].map(([part, nodes]) => ({ cluster, part, nodes: parts.size === 1 ? null : nodes })),
  );
  const blocked = new Map<Link, AffectedNodes[]>();
  for (const from of groups)
    for (const to of groups) {
      if (from.part === to.part) continue;
      const link = network.linkToHarm(from.cluster, to.cluster);
      blocked.set(link, [...(blocked.get(link) ?? []), { from: from.nodes, to: to.nodes }]);
    }
  return blocked;
}
