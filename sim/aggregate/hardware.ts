import { sumOf } from '../base/arithmetic.ts';
import { expectNumber, type ResultCheck } from '../extensions/guard.ts';
import { MAX_PURCHASED_NODES } from '../scenario/aggregate/resolved-aggregate.ts';
import type { ResolvedNode } from '../scenario/resolved.ts';
import { withBatching } from './batching.ts';
import type { Cluster } from './cluster.ts';
import { MICROS, type RunContext } from './context.ts';
import { capacityOf, isMemberAt } from './fleet.ts';
import { omitFields } from './omit-fields.ts';

/** The group name of the nodes that a cluster buys. */
const BOUGHT = 'bought';

function expectNodes(most: number): ResultCheck {
  return (result) => (Number.isInteger(result) ? expectNumber(0, most)(result) : 'a whole number of nodes');
}

/** The nodes that a cluster owns, buys and sells. */
export class Hardware {
  /** The purchases and sales of the current month. */
  nodesBought = 0;
  nodesSold = 0;
  private readonly context: RunContext;
  private readonly cluster: Cluster;
  private readonly listed: readonly ResolvedNode[];
  /** Each bought node joins when it is delivered. */
  private readonly bought: ResolvedNode[] = [];
  private readonly sold = new Set<ResolvedNode>();

  constructor(context: RunContext, cluster: Cluster) {
    this.context = context;
    this.cluster = cluster;
    this.listed = context.scenario.nodes
      .filter((node) => node.cluster === cluster.name)
      .map((node) => withBatching(node, context.scenario));
  }

  /** Returns the nodes of the new month. A node whose accelerator was sold keeps its other roles. */
  beginMonth(): ResolvedNode[] {
    this.nodesBought = 0;
    this.nodesSold = 0;
    if (this.cluster.status === 'insolvent') return [];
    const nodes = [
      ...this.listed.filter(
        ({ name }) =>
          this.cluster.allows('node', name) || this.cluster.allows('node', name, this.context.endUs - 1),
      ),
      ...this.bought.filter((node) => isMemberAt(node, this.context.nowUs)),
    ];
    if (this.sold.size === 0) return nodes;
    return nodes.flatMap((node) => {
      if (!this.sold.has(node)) return node;
      const types = node.types.filter((type) => type !== 'compute');
      return types.length === 0
        ? []
        : { ...node, types, compute: null, installedModels: [], wantedModels: [] };
    });
  }

  private get ordered(): ResolvedNode[] {
    return this.bought.filter((node) => !isMemberAt(node, this.context.nowUs));
  }

  /** Buys copies of the cluster's last listed compute node. */
  invest(): void {
    const { context, cluster, bought } = this;
    const { hardware, monthUs } = context.settings;
    const model = this.listed.findLast(({ compute }) => compute !== null);
    if (hardware && model === undefined && context.investment.name !== 'none' && cluster.groups.length > 0)
      context.warn(
        'no-effect',
        `${cluster.name}, investment`,
        'it lists no compute node to copy, so it never buys one',
      );
    if (hardware === undefined || model === undefined || this.nodesSold > 0) return;
    const view = {
      months: cluster.monthsSoFar,
      price: hardware.priceMicros / MICROS,
      ordered: this.ordered.length,
      capacity: sumOf(cluster.computeNodes, capacityOf) / capacityOf(model),
    };
    const check = expectNodes(MAX_PURCHASED_NODES);
    const wanted = context.investment.callFor(
      cluster.name,
      (one, ...rest) => one.invest(...rest),
      view,
      check,
    );
    this.nodesBought = Math.min(wanted, MAX_PURCHASED_NODES - bought.length);
    const joinsUs = context.endUs + Math.ceil(hardware.deliveryUs / monthUs) * monthUs;
    for (let i = 0; i < this.nodesBought; i++)
      bought.push({
        ...omitFields(model, 'leavesUs'),
        name: `${cluster.name}/${BOUGHT}-${bought.length + 1}`,
        types: ['compute'],
        podStorage: null,
        joinsUs,
      });
    cluster.treasury.pay('infrastructure', this.nodesBought * hardware.priceMicros);
  }

  /** Sells the newest compute nodes, and then the last listed ones. */
  divest(): void {
    const { context, cluster } = this;
    if (context.divestment === null) return;
    const nodes = cluster.computeNodes.reverse();
    const capacity = sumOf(nodes, capacityOf);
    const view = {
      months: cluster.monthsSoFar,
      resale: (context.settings.hardware?.resaleMicros ?? 0) / MICROS,
      shares: nodes.map((node) => capacityOf(node) / capacity),
    };
    const check = expectNodes(nodes.length);
    const count = context.divestment.callFor(cluster.name, (one, ...rest) => one.sell(...rest), view, check);
    this.sell(nodes.slice(0, count));
  }

  sellAll(): void {
    this.sell([...this.cluster.computeNodes, ...this.ordered].filter((node) => !this.sold.has(node)));
  }

  private sell(nodes: readonly ResolvedNode[]): void {
    for (const node of nodes) this.sold.add(node);
    this.nodesSold += nodes.length;
    this.cluster.treasury.receiveSales(nodes.length * (this.context.settings.hardware?.resaleMicros ?? 0));
  }
}
