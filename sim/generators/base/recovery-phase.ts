import { pricedPeeringsOf } from '../../invariants/support/priced-peerings.ts';
import type { LinkFault } from '../../scenario/faults/resolved-link-faults.ts';
import type { ResolvedFault } from '../../scenario/faults/resolved-faults.ts';
import type {
  ResolvedCluster,
  ResolvedNode,
  ResolvedScenario,
  ResolvedWorkload,
} from '../../scenario/resolved.ts';
import { createRoots, drawKeyed, keyOfName } from '../../engine/seeds.ts';

/** Keys of the random streams. */
const WHEN = 101;
const CLUSTER = 102;
const NODE = 103;
const WHOLE = 104;

/** A probability of 3/4, as a 32-bit threshold. */
const WHOLE_SHARE = 0xc0000000;

/** Minimum time allowed for recovery. A short run is extended to provide it. */
const MIN_WITHIN_US = 44_000_000;

/** Probe requests per cluster. A single probe is not enough, because it may hit a full queue. */
const PROBES = 3;

const EARLIEST_PERCENT = 45;
/** The time that a late fault gets to take effect, if it lasts that long. */
const LATE_FAULT_US = 10_000_000;

/** Returns the earliest time at which the recovery phase can start, whatever the seed. */
export function earliestRecoveryUs({ calm, durationUs }: ResolvedScenario): number {
  return calm?.fromUs ?? Math.floor((durationUs * EARLIEST_PERCENT) / 100);
}

/**
 * Fixes the time of the recovery phase (`calm`) and its core, the set of nodes that must recover. At that time, faults
 * on the core end and active faults elsewhere become permanent. Each core cluster gets users that send probe requests.
 * Adversaries are never in the core, because other nodes may rightly have excluded them. Nor are lost nodes.
 *
 * The result is plain faults and workloads, so it replays and shrinks like any scenario. A scenario without `calm`, or
 * with one already fixed, is returned unchanged.
 * @param mayBeWhole allows the core to be all nodes; many liveness checks apply only then
 */
export function planRecoveryPhase(scenario: ResolvedScenario, mayBeWhole = false): ResolvedScenario {
  const { calm } = scenario;
  if (calm === undefined || calm.settled !== null) return scenario;
  const { durationUs } = scenario;
  const root = createRoots(scenario.seed).nemesis;
  const drawn = EARLIEST_PERCENT + (drawKeyed(root, WHEN, 0) % 15);
  const drawnUs = Math.floor((durationUs * drawn) / 100);
  const fromUs = calm.fromUs ?? afterLastFault(scenario, drawnUs);
  const leftUs = Math.max(durationUs - drawnUs, mayBeWhole ? MIN_WITHIN_US : 0);
  const withinUs = calm.fromUs === null ? Math.min(calm.withinUs, leftUs) : calm.withinUs;
  const adversaries = new Set(scenario.malice?.map(({ node }) => node));
  const lost = calm.isWhole === true && calm.omitsLost !== true ? [] : lostNodesOf(scenario);
  const honest = scenario.nodes.filter(({ name }) => !adversaries.has(name) && !lost.includes(name));
  const isDrawnWhole = mayBeWhole && adversaries.size === 0 && drawKeyed(root, WHOLE, 0) < WHOLE_SHARE;
  const isWhole = calm.isWhole === true || isDrawnWhole;
  const all = isWhole ? scenario.clusters.map(({ name }) => name) : null;
  const clusters = calm.clusters ?? all ?? drawClusters(scenario, adversaries, root);
  const nodes = isWhole ? honest : drawNodes(honest, clusters, root);
  const core = new Set(nodes.map(({ name }) => name));
  for (const cluster of clusters) core.add(cluster);
  const probes = clusters.flatMap((cluster) => probeOf(scenario, cluster, nodes, fromUs, withinUs) ?? []);
  const first = scenario.workloads.length;
  // Avoid object spread here: V8 gives each result its own hidden class, which slows every run that reads it.
  return Object.assign({}, scenario, {
    workloads: [...scenario.workloads, ...probes],
    faults: scenario.faults.flatMap((fault) =>
      adaptToRecovery(fault, fromUs, core).map((one) => Object.assign({}, one)),
    ),
    calm: {
      fromUs,
      withinUs,
      clusters,
      settled: { core: nodes.map(({ name }) => name), probes: probes.map((_, i) => first + i) },
    },
  });
}

/**
 * Returns the nodes that crash permanently, and that their cluster must do without: validators where operators can
 * recover (R8.2-12), and bridges that keep an account together with another one (R2-9).
 */
export function lostNodesOf(scenario: ResolvedScenario): string[] {
  const { clusters, faults, nodes } = scenario;
  const crashed = faults.flatMap((fault) =>
    fault.kind === 'crash' && fault.untilUs === null ? fault.nodes : [],
  );
  const validators = clusters.flatMap(({ governance }) =>
    governance?.recoverUs === undefined ? [] : governance.tellers,
  );
  const trading = new Set(pricedPeeringsOf(scenario).flatMap(({ between }) => between));
  const bridges = [...trading].flatMap((cluster) => {
    const own = nodes
      .filter((one) => one.cluster === cluster && one.types.includes('bridge'))
      .map(({ name }) => name);
    return own.every((name) => crashed.includes(name)) ? [] : own;
  });
  return [...new Set([...validators, ...bridges])].filter((name) => crashed.includes(name));
}

/** Postpones the recovery phase until every fault has begun. It must still start before the end of the scenario. */
function afterLastFault({ faults, durationUs }: ResolvedScenario, drawnUs: number): number {
  const endsUs = faults
    .filter(({ atUs }) => atUs >= drawnUs)
    .map((fault) => {
      const lastsUs = 'untilUs' in fault ? (fault.untilUs ?? Infinity) - fault.atUs : 1;
      return fault.atUs + Math.min(lastsUs, LATE_FAULT_US);
    });
  return Math.min(Math.max(drawnUs, ...endsUs), durationUs - 1);
}

/** Samples a majority of the clusters, preferring those without an adversary. */
function drawClusters(
  { clusters, nodes }: ResolvedScenario,
  adversaries: ReadonlySet<string>,
  root: number,
): string[] {
  const hasAdversary = ({ name }: ResolvedCluster): boolean =>
    nodes.some((node) => node.cluster === name && adversaries.has(node.name));
  return drawMajority(clusters, root, CLUSTER, hasAdversary).map(({ name }) => name);
}

/** Samples the smallest possible majority of the items. Items for which `comesLast` is true are used only if needed. */
function drawMajority<T extends { readonly name: string }>(
  items: readonly T[],
  root: number,
  what: number,
  comesLast: (item: T) => boolean = () => false,
): T[] {
  const words = new Map(items.map((item) => [item, drawKeyed(root, keyOfName(item.name), what)]));
  const most = Math.floor(items.length / 2) + 1;
  const chosen = [...items]
    .sort(
      (left, right) =>
        Number(comesLast(left)) - Number(comesLast(right)) || words.get(left)! - words.get(right)!,
    )
    .slice(0, most);
  return items.filter((item) => chosen.includes(item));
}

/** Returns all gateways, because users cannot choose their gateway, and a majority of every other kind of node. */
function drawNodes(
  nodes: readonly ResolvedNode[],
  clusters: readonly string[],
  root: number,
): ResolvedNode[] {
  const groups = new Map<string, ResolvedNode[]>();
  for (const node of nodes) {
    if (!clusters.includes(node.cluster)) continue;
    const { cluster, types, installedModels, wantedModels } = node;
    const kind = JSON.stringify([cluster, types, installedModels, wantedModels]);
    const group = groups.get(kind);
    if (group === undefined) groups.set(kind, [node]);
    else group.push(node);
  }
  return [...groups.values()].flatMap((group) =>
    group[0].types.includes('gateway') ? group : drawMajority(group, root, NODE),
  );
}

/** A cluster needs both of these node types to serve other clusters. */
const BRIDGED = ['bridge', 'index'] as const;

/** Returns a probe workload for a model that the core can serve to this cluster, or null if there is none. */
function probeOf(
  scenario: ResolvedScenario,
  cluster: string,
  drawn: readonly ResolvedNode[],
  fromUs: number,
  withinUs: number,
): ResolvedWorkload | null {
  const { models, peerings, orders = [], nodes } = scenario;
  const disputed = disputedIn(scenario);
  const core = drawn.filter(({ name }) => !disputed.has(name));
  const isOfGateway = (node: ResolvedNode): boolean =>
    node.cluster === cluster && node.types.includes('gateway');
  if (drawn.some((node) => isOfGateway(node) && disputed.has(node.name))) return null;
  const has = (name: string, type: ResolvedNode['types'][number]): boolean =>
    core.some((node) => node.cluster === name && node.types.includes(type));
  if (!has(cluster, 'gateway') || !has(cluster, 'index')) return null;
  const isChanged = ({ between: [left, right] }: ResolvedScenario['peerings'][number]): boolean =>
    orders.some(
      (order) => 'between' in order && order.between.includes(left) && order.between.includes(right),
    );
  const lasting = peerings.filter(
    (peering) => !isChanged(peering) && !peering.between.some((name) => disputed.has(name)),
  );
  const offers = core.flatMap((node) => {
    const isAtHome = node.cluster === cluster;
    const isInReach =
      isAtHome || (has(cluster, 'bridge') && BRIDGED.every((type) => has(node.cluster, type)));
    if (!isInReach) return [];
    const exported = exportedTo(lasting, cluster, node.cluster);
    const model = models.find(
      ({ name, requiredMemoryBytes }) =>
        node.installedModels.includes(name) &&
        !disputed.has(name) &&
        !orders.some((order) => 'model' in order && order.model === name) &&
        (node.compute?.gpuMemoryBytes ?? 0) >= requiredMemoryBytes &&
        (isAtHome || exported.includes('*') || exported.includes(name)),
    );
    return model === undefined ? [] : [{ node, model, isAtHome }];
  });
  const offer = offers.find(({ isAtHome }) => isAtHome) ?? offers[0];
  if (offer === undefined) return null;
  // Bridges forward only to a bridge in an allowed region, so allow every region of the serving cluster.
  const allowedRegions = [
    ...new Set(nodes.filter((node) => node.cluster === offer.node.cluster).map(({ region }) => region)),
  ];
  const gapUs = Math.max(1, Math.floor(withinUs / (2 * (PROBES + 1))));
  const startUs = fromUs + Math.floor(withinUs / 3);
  return {
    cluster,
    users: PROBES,
    fromUs: startUs,
    untilUs: startUs + PROBES * gapUs + 1,
    meanGapUs: gapUs,
    gapQuantiles: [1_000_000, 1_000_000],
    contextTokens: [1, 1],
    generatedTokens: [1, 1],
    bytesPerToken: 4,
    deadlineUs: Math.max(1, Math.min(30_000_000, Math.floor(withinUs / 3))),
    asks: [{ model: offer.model.name, weight: 1, minTrust: 1, allowedRegions }],
  };
}

/** Returns the names of the nodes, clusters and models that a proposal could exclude. */
function disputedIn({ clusters, assemblies = [] }: ResolvedScenario): ReadonlySet<string> {
  const deciding = [...clusters.map(({ governance }) => governance), ...assemblies];
  const changes = deciding.flatMap((one) => one?.proposals ?? []).flatMap((proposal) => proposal.changes);
  return new Set(
    changes.flatMap(({ what, name, node }) => {
      if (what === 'node') return [node!];
      // Extracts the model name from a value such as `eu lifeos/summary-v1@2`.
      return ['export', 'peering', 'model', 'release'].includes(what) ? [name.replace(/^.* |@.*$/g, '')] : [];
    }),
  );
}

/** Returns the models that `exporter` exports to `cluster`. Only permanent peerings count. */
function exportedTo(
  peerings: ResolvedScenario['peerings'],
  cluster: string,
  exporter: string,
): readonly string[] {
  return peerings.flatMap(({ between, exports, fromUs, untilUs }) => {
    const isPermanent = fromUs === 0 && untilUs === null;
    if (!isPermanent || !between.includes(cluster) || !between.includes(exporter)) return [];
    return cluster === exporter ? [] : exports[between.indexOf(exporter)];
  });
}

/** Adapts a fault to the recovery phase, which drops it, ends it or makes it permanent. */
function adaptToRecovery(fault: ResolvedFault, fromUs: number, core: ReadonlySet<string>): ResolvedFault[] {
  const isAnchored = fault.after !== undefined;
  if (fault.atUs >= fromUs) return [];
  if (!('untilUs' in fault)) return isAnchored ? [] : [fault];
  if (!isAnchored && fault.untilUs !== null && fault.untilUs <= fromUs) return [fault];
  // A fault that an event triggers has no known start time, so it must never affect the core.
  const ended = isAnchored ? [] : partOf(fault, core, true).map((part) => ({ ...part, untilUs: fromUs }));
  const lasting = partOf(fault, core, false).map((part) => (isAnchored ? part : { ...part, untilUs: null }));
  return [...ended, ...lasting];
}

type LastingFault = Extract<ResolvedFault, { readonly untilUs: number | null }>;

/** Returns the part of a fault inside the core, or the part outside it. The list is empty if there is no such part. */
function partOf(fault: LastingFault, core: ReadonlySet<string>, isOfCore: boolean): LastingFault[] {
  // Any link of a topology may be on a path between core nodes.
  if (fault.kind === 'cutLink') return isOfCore ? [fault] : [];
  if ('nodes' in fault) {
    const nodes = fault.nodes.filter((name) => core.has(name) === isOfCore);
    return nodes.length === 0 ? [] : [{ ...fault, nodes }];
  }
  const sides = [fault, ...(fault.more ?? [])].flatMap(({ from, to }) =>
    splitSides(from, to, core, isOfCore),
  );
  if (sides.length === 0) return [];
  const [{ from, to }, ...more] = sides;
  const part: LinkFault & { more?: readonly Sides[] } = { ...fault, from, to, more };
  if (more.length === 0) delete part.more;
  return [part];
}

type Sides = Pick<LinkFault, 'from' | 'to'>;

/** A link belongs to the core if both its ends do. */
function splitSides(
  from: readonly string[],
  to: readonly string[],
  core: ReadonlySet<string>,
  isOfCore: boolean,
): Sides[] {
  const inside = from.filter((name) => core.has(name));
  const outside = from.filter((name) => !core.has(name));
  const sides = isOfCore
    ? [{ from: inside, to: to.filter((name) => core.has(name)) }]
    : [
        { from: inside, to: to.filter((name) => !core.has(name)) },
        { from: outside, to },
      ];
  return sides.filter((side) => side.from.length > 0 && side.to.length > 0);
}
