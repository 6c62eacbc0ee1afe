/**
 * Turns a survey into simulated nodes, sites and round trips. Each site becomes a region of its own, because the
 * simulator gives latencies by region and two sites in one country can be far apart.
 */
import type { NodeType } from '../../core/schema/manifest.ts';
import type { Partner } from '../ops/neighbours.ts';
import type { Survey } from './survey.ts';
import { median, quantile, quantileOfSorted } from '../../core/kernel/quantile.ts';
import { commonRegion } from '../ops/topology.ts';
import type { Server } from './traffic-log.ts';

/** Nodes in one region that are closer than this share a site. */
const SITE_US = 3_000;
/** The assumed round-trip time between nodes with no measured path. */
const UNKNOWN_US = 50_000;
/** The shortest round trip in the scenario. */
const NEAR_US = 200;
const MAX_WEIGHT = 4_096;

export interface PlacedNode {
  readonly id: string;
  readonly cluster: string;
  readonly name: string;
  readonly region: string;
  readonly types: readonly NodeType[];
  readonly models: readonly string[];
  /** The path of its site's region. */
  site: string;
}

interface RoundTrip {
  readonly us: number;
  readonly basis: 'measured' | 'estimated' | 'assumed';
}

/** Returns a scenario name. Names come from other nodes, so they may contain anything, or be keywords. */
export function toName(text: string): string {
  const name = text.toLowerCase().replace(/[^a-z0-9-]+/g, '-');
  return /^(?!(true|false|null|all|others)$)[a-z]/.test(name) ? name : `n${name}`;
}

export class ExportLayout {
  readonly nodes: PlacedNode[] = [];
  /** The scenario's name and region of each cluster, by its real name. */
  readonly clusters = new Map<string, { readonly name: string; readonly region: string }>();
  /** The time per request that is spent neither on the network nor in the model. */
  readonly overheadUs: number;
  private readonly survey: Survey;
  private readonly trips = new Map<string, RoundTrip>();

  constructor(survey: Survey) {
    this.survey = survey;
    for (const [from, to, us] of survey.roundTrips) this.addTrip(from, to, { us, basis: 'measured' });
    for (const { id, name, region, types, models } of survey.members)
      this.add(survey.cluster, name, { id, region, types, models });
    this.overheadUs = this.findOverheadUs();
    for (const partner of survey.partners) this.addPartner(partner);
    for (const cluster of [survey.cluster, ...survey.partners.map((partner) => partner.cluster)]) {
      const regions = this.nodesOf(cluster).map(({ region }) => region);
      if (regions.length === 0) continue;
      // A selector could not tell a cluster from a region of the same name.
      const taken = ['world', ...this.nodes.map(({ region }) => region.split('/')[0]!)];
      const name = unique(toName(cluster), [...taken, ...[...this.clusters.values()].map((one) => one.name)]);
      this.clusters.set(cluster, { name, region: commonRegion(regions) });
    }
    for (const node of this.nodes) this.place(node);
  }

  /** Every region path gets this prefix if a cluster spans top-level regions, because a cluster must lie in one. */
  get root(): string {
    return [...this.clusters.values()].some(({ region }) => region === '') ? 'world' : '';
  }

  get sites(): string[] {
    return [...new Set(this.nodes.map(({ site }) => site))];
  }

  /** Returns the scenario's path for a real region. */
  pathOf(region: string): string {
    return [this.root, region === '' ? '' : cleanRegion(region)].filter((step) => step !== '').join('/');
  }

  nodesOf(cluster: string): PlacedNode[] {
    return this.nodes.filter((node) => node.cluster === cluster);
  }

  /** Returns the round trip between two sites, or inside one. Null for a site with one node. */
  between(left: string, right: string): RoundTrip | null {
    const at = (site: string): PlacedNode[] => this.nodes.filter((node) => node.site === site);
    const pairs = at(left).flatMap((from) =>
      at(right).flatMap((to) => (from === to ? [] : [[from.id, to.id] as const])),
    );
    if (pairs.length === 0) return null;
    const known = pairs.flatMap(([from, to]) => this.trips.get(keyOf(from, to)) ?? []);
    known.sort((one, other) => one.us - other.us);
    if (known.length > 0) return quantileOfSorted(known, 0.5)!;
    return { us: this.shortestUs(...pairs[0]!), basis: 'assumed' };
  }

  private add(cluster: string, fullName: string, node: Omit<PlacedNode, 'cluster' | 'name' | 'site'>): void {
    const taken = this.nodesOf(cluster).map((one) => one.name);
    const name = unique(toName(fullName.slice(fullName.lastIndexOf('/') + 1)), taken);
    this.nodes.push({ ...node, region: cleanRegion(node.region), cluster, name, site: '' });
  }

  /** Adds a partner's disclosed bridges and exported models, and the compute nodes that its answers have named. */
  private addPartner({ cluster, region, imports, bridges }: Partner): void {
    const [first] = bridges;
    if (first === undefined) return;
    // Earlier answers may be for models that the partner no longer exports. Without a session, its exports are unknown.
    const offered = this.survey.demands.filter(
      ({ model }) => imports.includes(model) || !bridges.some(({ isUp }) => isUp),
    );
    const answers = offered.flatMap(({ gateway, model, servers }) =>
      servers.filter((server) => server.cluster === cluster).map((server) => ({ gateway, model, server })),
    );
    const unseen = imports.filter((model) => !answers.some((answer) => answer.model === model));
    const modelsOf = (id: string): string[] => [
      ...new Set(answers.flatMap(({ model, server }) => (server.id === id ? [model] : []))),
    ];
    for (const { id, region: place } of bridges) {
      const models = modelsOf(id);
      const types: NodeType[] = models.length > 0 ? ['bridge', 'index', 'compute'] : ['bridge', 'index'];
      this.add(cluster, this.survey.names[id]!, { id, region: place, types, models });
    }
    for (const { gateway, server } of answers.sort((left, right) => right.server.count - left.server.count)) {
      const { id } = server;
      if (this.nodes.some((node) => node.id === id)) continue;
      this.add(cluster, 'compute', { id, region: server.region, types: ['compute'], models: modelsOf(id) });
      const us = this.remainderUs(gateway, bridges, server);
      for (const bridge of bridges) this.addTrip(bridge.id, id, { us, basis: 'estimated' });
    }
    if (unseen.length === 0) return;
    const id = `unseen in ${cluster}`;
    this.add(cluster, 'unseen', { id, region, types: ['compute'], models: unseen });
    for (const bridge of bridges) this.addTrip(bridge.id, id, { us: NEAR_US, basis: 'assumed' });
  }

  /** Returns the part of a request's transit time that the path to the partner's bridge does not explain. */
  private remainderUs(gateway: string, bridges: Partner['bridges'], server: Server): number {
    const crossUs = Math.min(
      ...this.idsOf('bridge').flatMap((id) =>
        bridges.map((far) => this.shortestUs(gateway, id) + this.shortestUs(id, far.id)),
      ),
    );
    return Math.max(NEAR_US, this.afterLookupUs(gateway, server) - crossUs - this.overheadUs);
  }

  /** Returns the median time per request that neither the round trips inside the cluster nor the model explain. */
  private findOverheadUs(): number {
    const excess = this.survey.demands.flatMap(({ gateway, servers }) =>
      servers.flatMap((server) => {
        if (!this.idsOf('compute').includes(server.id)) return [];
        const pathUs = this.shortestUs(gateway, server.id);
        const transitUs =
          server.id === gateway ? median(server.transitsUs) : this.afterLookupUs(gateway, server);
        return new Array<number>(Math.min(MAX_WEIGHT, Math.ceil(server.count))).fill(transitUs - pathUs);
      }),
    );
    return Math.max(NEAR_US, excess.length === 0 ? 0 : median(excess));
  }

  /**
   * Returns the typical transit time without the index lookup, as the median of the fastest requests. The fraction used
   * is the share of requests that the nearest index nodes served, given that gateways pick one at random.
   */
  private afterLookupUs(gateway: string, { transitsUs }: Server): number {
    const lookupsUs = this.idsOf('index').map((id) => this.shortestUs(gateway, id));
    if (lookupsUs.length === 0) return median(transitsUs);
    const leastUs = Math.min(...lookupsUs);
    const nearest = lookupsUs.filter((us) => us < 1.5 * leastUs + SITE_US);
    return quantile(transitsUs, nearest.length / lookupsUs.length / 2) - median(nearest);
  }

  private idsOf(type: NodeType): string[] {
    return this.survey.members.flatMap(({ id, types }) => (types.includes(type) ? [id] : []));
  }

  private place(node: PlacedNode): void {
    const isNear = (other: PlacedNode): boolean =>
      other.site !== '' &&
      other.cluster === node.cluster &&
      other.region === node.region &&
      (this.trips.get(keyOf(node.id, other.id))?.us ?? Infinity) < SITE_US;
    const taken = [...this.sites, ...[...this.clusters.values()].map(({ region }) => this.pathOf(region))];
    node.site = this.nodes.find(isNear)?.site ?? unique(this.pathOf(`${node.region}/${node.name}`), taken);
  }

  /** Keeps the shorter of the two directions, because a busy node can only lengthen a measurement. */
  private addTrip(from: string, to: string, trip: RoundTrip): void {
    const key = keyOf(from, to);
    if (trip.us < (this.trips.get(key)?.us ?? Infinity)) this.trips.set(key, trip);
  }

  /** Returns the known round trip between two nodes, or else that of the shortest path through other nodes. */
  private shortestUs(from: string, to: string): number {
    const direct = this.trips.get(keyOf(from, to));
    if (direct !== undefined) return direct.us;
    const distances = new Map([[from, 0]]);
    for (const queue = [from]; queue.length > 0;) {
      const here = queue.shift()!;
      for (const { id } of this.nodes) {
        const us = distances.get(here)! + (this.trips.get(keyOf(here, id))?.us ?? Infinity);
        if (us >= (distances.get(id) ?? Infinity)) continue;
        distances.set(id, us);
        queue.push(id);
      }
    }
    return distances.get(to) ?? UNKNOWN_US;
  }
}

function cleanRegion(region: string): string {
  const steps = region
    .toLowerCase()
    .replace(/[^a-z0-9/-]+/g, '-')
    .split('/');
  return steps.filter((step) => step !== '').join('/') || 'unknown';
}

function unique(name: string, taken: readonly string[]): string {
  let found = name;
  // A group's nodes are named `NAME-1` and so on, so the suffix is a letter and a number.
  for (let i = 2; taken.includes(found); i++) found = `${name}-n${i}`;
  return found;
}

function keyOf(left: string, right: string): string {
  return left < right ? `${left} ${right}` : `${right} ${left}`;
}
