/** Computes the share of each group's requests that is answered in a month, from the load, the nodes and the faults. */
import type { ResolvedPeering } from '../scenario/resolved.ts';
import { clamp, sumOf } from '../base/arithmetic.ts';
import type { Cluster } from './cluster.ts';
import type { RunContext } from './context.ts';
import { canServe, capacityOf, Conditions, isMemberAt, type NodeState, type Outages } from './fleet.ts';
import { ELASTIC_JOBS, ELASTIC_WORK_US } from '../../core/inference/queue-limits.ts';
import { answeredShare, type Pool } from './queue.ts';
import type { OutageRecord } from './records.ts';
import { ARREARS, LIFELINE, PAID, type Stream, type UserGroup } from './user-group.ts';

/** Overflow from other clusters gets the capacity that a cluster's own subscribers leave. */
const FOREIGN = ARREARS + 1;
/** The priorities that overflow together. A debtor's lifeline requests reach more peers than its other requests. */
const TOGETHER = [[LIFELINE, PAID, ARREARS]];
const APART = [[LIFELINE], [PAID], [ARREARS]];
/** Below this many mean service times, an overloaded pool's results depend on which jobs the nodes shed. */
const TIGHT_DEADLINE = 3;

/** A node during one period, with the work offered to it per second by priority. */
interface Server extends NodeState {
  readonly cluster: Cluster;
  readonly work: number[];
}

interface Flow {
  readonly cluster: Cluster;
  readonly group: UserGroup;
  readonly stream: Stream;
  /** Requests per second by priority. */
  readonly rates: readonly number[];
  readonly home: readonly Server[];
}

/** A part of a month in which no fault, decision, node, peering or group of users starts or ends. */
export interface Period {
  readonly fromUs: number;
  readonly untilUs: number;
  /** Requests by cluster. */
  readonly totals: ReadonlyMap<Cluster, { sent: number; answered: number }>;
}

/** Sets the answered shares of all groups and the month's work of all clusters. Returns the periods of the month. */
export function serveMonth(context: RunContext, clusters: readonly Cluster[], outages: Outages): Period[] {
  const { nowUs, endUs, scenario } = context;
  const faults = outages.during(nowUs, endUs);
  const changes = [
    ...faults.flatMap(({ fault, untilUs }) => [fault.atUs, untilUs]),
    ...[...scenario.workloads, ...scenario.peerings].flatMap(({ fromUs, untilUs }) => [fromUs, untilUs ?? 0]),
    ...clusters.flatMap(({ effects }) => effects.timesOf('export', 'peering', 'node')),
    ...clusters.flatMap(({ peers }) => peers.flatMap(({ changesUs }) => changesUs)),
    ...scenario.nodes.flatMap(({ joinsUs = 0, leavesUs = 0 }) => [joinsUs, leavesUs]),
  ];
  const starts = [nowUs, ...new Set(changes.filter((us) => us > nowUs && us < endUs))].sort((a, b) => a - b);
  for (const group of clusters.flatMap(({ groups }) => groups)) {
    group.answered = [0, 0, 0];
    group.elsewhere = 0;
  }
  return starts.map((fromUs, i) => {
    const active = faults.filter(({ fault, untilUs }) => fault.atUs <= fromUs && fromUs < untilUs);
    const conditions = new Conditions(active.map(({ fault }) => fault));
    return new PeriodService(context, clusters, conditions, fromUs, starts[i + 1] ?? endUs).serve();
  });
}

class PeriodService {
  private readonly context: RunContext;
  private readonly conditions: Conditions;
  private readonly period: Period;
  private readonly seconds: number;
  private readonly servers: ReadonlyMap<Cluster, readonly Server[]>;

  constructor(
    context: RunContext,
    clusters: readonly Cluster[],
    conditions: Conditions,
    fromUs: number,
    untilUs: number,
  ) {
    this.context = context;
    this.conditions = conditions;
    this.period = {
      fromUs,
      untilUs,
      totals: new Map(clusters.map((one) => [one, { sent: 0, answered: 0 }])),
    };
    this.seconds = (untilUs - fromUs) / 1e6;
    const serversOf = (cluster: Cluster): Server[] =>
      cluster.nodes
        .filter((node) => isMemberAt(node, fromUs) && cluster.allows('node', node.name, fromUs))
        .map((node) => {
          const { isUp, speed } = conditions.stateOf(node);
          return { node, isUp, speed, cluster, work: [0, 0, 0, 0] };
        });
    this.servers = new Map(clusters.map((cluster) => [cluster, serversOf(cluster)]));
  }

  serve(): Period {
    const flows = [...this.servers.keys()].flatMap((cluster) => this.flowsOf(cluster));
    for (const { home, stream, rates } of flows)
      rates.forEach((rate, priority) => offer(home, priority, rate * stream.seconds));
    const creditors = new Map([...this.servers.keys()].map((one) => [one, this.findLimitingPeers(one)]));
    for (const [{ work }, peers] of creditors)
      if (peers.length > 0) work.limitedUs += this.period.untilUs - this.period.fromUs;
    // A request that no node at home can serve keeps its priority abroad, so it is offered before any overflow.
    const ordered = flows.toSorted((a, b) => Math.sign(a.home.length) - Math.sign(b.home.length));
    const overflows = ordered.flatMap((flow) => {
      const isOverflow = flow.home.length > 0;
      const atHome = flow.rates.map((_, priority) => shareAt(flow.home, flow, priority));
      const limiting = creditors.get(flow.cluster)!;
      const all = this.serversAbroad(flow);
      return (isOverflow && limiting.length === 0 ? TOGETHER : APART).map((priorities) => {
        const rest = sumOf(priorities, (priority) => flow.rates[priority] * (1 - atHome[priority]));
        const abroad =
          priorities[0] === LIFELINE ? all : all.filter(({ cluster }) => !limiting.includes(cluster));
        const rank = isOverflow ? FOREIGN : priorities[0];
        offer(abroad, rank, rest * flow.stream.seconds);
        return { flow, priorities, atHome, rest, abroad, rank };
      });
    });
    for (const { flow, priorities, atHome, rest, abroad, rank } of overflows) {
      const there = shareAt(abroad, flow, rank);
      this.warnOfOverload(flow, rank === FOREIGN ? flow.home : abroad);
      this.record(flow, priorities, atHome, there);
      const tokens = rest * there * this.seconds * flow.group.tokens;
      const capacity = sumOf(abroad, rateOf);
      for (const server of abroad)
        flow.cluster.work.buy(server.cluster, (tokens * rateOf(server)) / capacity);
    }
    for (const [cluster, servers] of this.servers) {
      const { work } = cluster;
      const lost = this.findOutage(cluster);
      const lengthUs = this.period.untilUs - this.period.fromUs;
      if (lost !== undefined) work.outagesUs.set(lost, (work.outagesUs.get(lost) ?? 0) + lengthUs);
      work.offered += this.seconds * sumOf(servers, (server) => sumOf(server.work, (one) => one));
      work.available += this.seconds * sumOf(servers, rateOf);
      work.capacity += this.seconds * sumOf(servers, ({ node }) => capacityOf(node));
    }
    return this.period;
  }

  /** Returns the first step on the way of a cluster's requests that a fault blocks. */
  private findOutage(cluster: Cluster): OutageRecord['lost'] | undefined {
    if (this.conditions.isHealthy) return undefined;
    if (this.hasLost(cluster, 'gateway')) return 'gateway';
    if (this.hasLost(cluster, 'index')) return 'index';
    const isCutOff = (peer: Cluster): boolean =>
      this.hasLost(cluster, 'bridge') ||
      this.hasLost(peer, 'bridge') ||
      this.hasLost(peer, 'index') ||
      this.conditions.isCut(peer.name, cluster.name);
    return cluster.peers.some(
      ({ peer }) => isCutOff(peer) && cluster.cooperatesWith(peer, this.period.fromUs),
    )
      ? 'peer'
      : undefined;
  }

  /** Returns true if a cluster has nodes of a type, and all of them are down. */
  private hasLost(cluster: Cluster, type: string): boolean {
    return (
      !this.has(cluster, type) && this.servers.get(cluster)!.some(({ node }) => node.types.includes(type))
    );
  }

  /** Returns the peers that serve only a cluster's lifeline requests, because it is in arrears with them. */
  private findLimitingPeers(cluster: Cluster): Cluster[] {
    return cluster.peers
      .filter(
        (account) =>
          account.isLimitedAt(this.period.fromUs) && cluster.cooperatesWith(account.peer, this.period.fromUs),
      )
      .map(({ peer }) => peer);
  }

  private warnOfOverload(flow: Flow, servers: readonly Server[]): void {
    if (servers.length === 0 || loadOf(servers, 0, FOREIGN) <= 1) return;
    if (flow.group.workload.thinkUs !== undefined)
      this.context.warn(
        'closed-loop',
        `${flow.cluster.name}, users.think`,
        `the nodes are overloaded in month ${this.context.month + 1}, so these people would wait and send less, which aggregate mode cannot model; give them a "rate" instead`,
      );
    if (poolOf(servers, flow).deadline < TIGHT_DEADLINE)
      this.context.warn(
        'tight-deadline',
        `${flow.cluster.name}, overload`,
        `in month ${this.context.month + 1}, the deadline is under ${TIGHT_DEADLINE} service times, so the answered share may be off by 10 points or more; check it with zoom`,
      );
  }

  private has(cluster: Cluster, type: string): boolean {
    return this.servers.get(cluster)!.some(({ node, isUp }) => isUp && node.types.includes(type));
  }

  private flowsOf(cluster: Cluster): Flow[] {
    const { nowUs, endUs } = this.context;
    const working = this.has(cluster, 'gateway')
      ? this.servers.get(cluster)!.filter(({ speed }) => speed > 0)
      : [];
    // Cached entries expire within minutes, so without an index node a gateway finds only itself.
    const found = this.has(cluster, 'index')
      ? working
      : working.filter(({ node }) => node.types.includes('gateway'));
    return cluster.groups
      .filter((group) => group.activeUs(this.period.fromUs, this.period.untilUs) > 0)
      .flatMap((group) =>
        group.streams.map((stream) => ({
          cluster,
          group,
          stream,
          rates: group.sent.map((sent) => (sent * stream.share * 1e6) / group.activeUs(nowUs, endUs)),
          home: found.filter(({ node }) => canServe(node, stream.ask)),
        })),
      );
  }

  private serversAbroad({ cluster, stream: { ask } }: Flow): Server[] {
    if (!['gateway', 'index', 'bridge'].every((type) => this.has(cluster, type))) return [];
    return cluster.peers.flatMap(({ peer, peering }) =>
      this.isExported(peering, peer, cluster, ask.model)
        ? this.servers.get(peer)!.filter(({ node, speed }) => speed > 0 && canServe(node, ask))
        : [],
    );
  }

  private isExported(peering: ResolvedPeering, seller: Cluster, buyer: Cluster, model: string): boolean {
    const { fromUs } = this.period;
    const models = peering.exports[peering.between.indexOf(seller.name)];
    return (
      (models.includes('*') || models.includes(model)) &&
      peering.fromUs <= fromUs &&
      fromUs < (peering.untilUs ?? Infinity) &&
      this.has(seller, 'bridge') &&
      this.has(seller, 'index') &&
      !this.conditions.isCut(seller.name, buyer.name) &&
      seller.allows('export', model, fromUs) &&
      seller.allows('peering', buyer.name, fromUs) &&
      buyer.allows('peering', seller.name, fromUs)
    );
  }

  private record(
    { cluster, group, stream, rates, home }: Flow,
    priorities: readonly number[],
    atHome: readonly number[],
    abroad: number,
  ): void {
    const { nowUs, endUs } = this.context;
    const weight = (stream.share * this.seconds * 1e6) / group.activeUs(nowUs, endUs);
    const totals = this.period.totals.get(cluster)!;
    priorities.forEach((priority) => {
      const requests = rates[priority] * this.seconds;
      const elsewhere = (1 - atHome[priority]) * abroad;
      group.answered[priority] += weight * (atHome[priority] + elsewhere);
      group.elsewhere += requests * elsewhere;
      totals.sent += requests;
      totals.answered += requests * (atHome[priority] + elsewhere);
      cluster.work.ownTokens += requests * atHome[priority] * group.tokens;
      // Work that no node was up to receive still counts as load.
      if (home.length === 0 && cluster.nodes.some((node) => canServe(node, stream.ask)))
        cluster.work.offered += requests * stream.seconds;
    });
  }
}

function rateOf({ node, speed }: Server): number {
  return node.slots * speed;
}

/** Spreads work over nodes in proportion to their capacity. */
function offer(servers: readonly Server[], priority: number, work: number): void {
  const capacity = sumOf(servers, rateOf);
  for (const server of servers) server.work[priority] += (work * rateOf(server)) / capacity;
}

/** The smallest load for which a priority's share is computed, so that a priority without requests has one too. */
const PROBE = 1e-6;

/** Returns the number of requests that a node queues, if each takes `seconds` at the standard speed. */
function queueOf(server: Server, seconds: number): number {
  const { queueLimit, isQueueElastic } = server.node;
  if (isQueueElastic !== true) return queueLimit;
  return clamp(Math.ceil(((ELASTIC_WORK_US / 1e6) * rateOf(server)) / seconds), queueLimit, ELASTIC_JOBS);
}

function poolOf(servers: readonly Server[], { stream, group }: Flow): Pool {
  const slots = sumOf(servers, ({ node }) => node.slots);
  return {
    slots,
    queue: sumOf(servers, (server) => queueOf(server, stream.seconds)),
    times: stream.times,
    contention: sumOf(servers, ({ node }) => node.slots * (node.batching?.contention ?? 0)) / slots,
    deadline: ((group.workload.deadlineUs / 1e6) * (sumOf(servers, rateOf) / slots)) / stream.seconds,
  };
}

/** Returns the load of the priorities from `from` up to, but not including, `until`. */
function loadOf(servers: readonly Server[], from: number, until: number): number {
  return sumOf(servers, ({ work }) => sumOf(work.slice(from, until), (one) => one)) / sumOf(servers, rateOf);
}

/** Returns the answered share of one priority: the throughput that it adds to that of the higher priorities. */
function shareAt(servers: readonly Server[], flow: Flow, priority: number): number {
  if (servers.length === 0) return 0;
  const pool = poolOf(servers, flow);
  const higher = loadOf(servers, 0, priority);
  const own = Math.max(PROBE, loadOf(servers, priority, priority + 1));
  const throughput = (load: number): number => (load === 0 ? 0 : load * answeredShare(pool, load));
  return clamp((throughput(higher + own) - throughput(higher)) / own, 0, 1);
}
