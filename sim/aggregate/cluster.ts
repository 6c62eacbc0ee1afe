import { isExact, shareOf } from '../../core/economy/ledger/amounts.ts';
import type { Parameters } from '../../core/schema/parameters.ts';
import { keyOfName } from '../engine/seeds.ts';
import { expectNumber } from '../extensions/guard.ts';
import { MAX_PURCHASED_NODES, TARIFF_PARAMETERS } from '../scenario/aggregate/resolved-aggregate.ts';
import { defaultEconomy } from '../scenario/economy/resolve-economy.ts';
import type { ResolvedEconomy } from '../scenario/economy/resolved-economy.ts';
import type { ResolvedCluster, ResolvedNode, ResolvedPeering } from '../scenario/resolved.ts';
import { clamp, sumOf } from '../base/arithmetic.ts';
import { withBatching } from './batching.ts';
import { MICROS, type RunContext } from './context.ts';
import { Effects } from './effects.ts';
import { capacityOf, isMemberAt } from './fleet.ts';
import type { MonthRecord } from './records.ts';
import { MonthTotals, Subscribers } from './subscribers.ts';
import { TariffSchedule, type NamedTariff } from './tariff-schedule.ts';
import { priceOfTokens, Treasury } from './treasury.ts';
import { UserGroup } from './user-group.ts';
import { omitFields } from './omit-fields.ts';

/** A month's work, in seconds of one slot at nominal speed, and its tokens. serving.ts fills it in. */
class Work {
  offered = 0;
  available = 0;
  capacity = 0;
  /** Tokens that the cluster computed for its own subscribers. */
  ownTokens = 0;
  readonly tokensBought = new Map<Cluster, number>();

  buy(seller: Cluster, tokens: number): void {
    this.tokensBought.set(seller, (this.tokensBought.get(seller) ?? 0) + tokens);
  }
}

/** The group name of the nodes that a cluster buys. */
const BOUGHT = 'bought';

const expectNodes = (result: unknown): string | null =>
  Number.isInteger(result) ? expectNumber(0, MAX_PURCHASED_NODES)(result) : 'a whole number of nodes';

/** A cluster without an `economy` charges nothing. */
function freeEconomy(currency: string): ResolvedEconomy {
  const usual = defaultEconomy();
  const blocks = [{ ...usual.tariffs[0].blocks.at(-1)!, microsPerThousand: 0 }];
  const tariff = { ...usual.tariffs[0], name: 'free', fixedMicros: 0, lifelineRequests: 0, blocks };
  return { ...usual, currency, tariffs: [tariff] };
}

/** One cluster's subscribers, nodes and money. A month is `beginMonth`, serving.ts, `settle`, `invest` and `endMonth`. */
export class Cluster {
  readonly name: string;
  readonly economy: ResolvedEconomy;
  readonly groups: readonly UserGroup[];
  readonly subscribers: Subscribers;
  readonly tariffs: TariffSchedule;
  readonly treasury: Treasury;
  readonly effects = new Effects();
  readonly peers: { readonly peer: Cluster; readonly peering: ResolvedPeering }[] = [];
  /** Frozen, because extensions see it. */
  months: readonly MonthRecord[] = Object.freeze([]);
  /** The nodes that exist in this month. */
  nodes: readonly ResolvedNode[] = [];
  work = new Work();
  private readonly context: RunContext;
  private readonly listed: readonly ResolvedNode[];
  /** Each bought node joins when it is delivered. */
  private readonly bought: ResolvedNode[] = [];
  private totals = new MonthTotals();
  private nodesBought = 0;
  /** Charges minus payments and rebates since the start, which the subscribers' balances must mirror. */
  private receivableMicros = 0;

  constructor(context: RunContext, { name, economy }: ResolvedCluster) {
    const { workloads, models, nodes } = context.scenario;
    this.context = context;
    this.name = name;
    this.economy = economy ?? freeEconomy(context.settings.currency);
    this.groups = workloads
      .filter(({ cluster }) => cluster === name)
      .map((one) => new UserGroup(one, models));
    this.subscribers = new Subscribers(context, name, this.economy, this.groups);
    this.tariffs = new TariffSchedule(this.economy, context.settings.monthUs);
    this.treasury = new Treasury(this.economy.spending);
    this.listed = nodes
      .filter(({ cluster }) => cluster === name)
      .map((node) => withBatching(node, context.scenario));
  }

  get tariff(): NamedTariff {
    return this.tariffs.at(this.context.nowUs);
  }

  /** Returns false if the operators have switched off an export, a peering or a node. */
  allows(what: 'export' | 'peering' | 'node', name: string, us = this.context.nowUs): boolean {
    return this.effects.valueAt(us, what, name) !== 0;
  }

  /** Returns the limits on tariffs. The council's bounds apply to those that the cluster has not decided itself. */
  parametersAt(us: number, council: Effects | null): Parameters {
    const parameters = { ...this.context.scenario.parameters };
    for (const name of TARIFF_PARAMETERS) {
      const [least, most] = ['least', 'most'].map((end) => council?.valueAt(us, 'limit', `${name}.${end}`));
      parameters[name] =
        this.effects.valueAt(us, 'parameter', name) ?? clamp(parameters[name], least ?? 0, most ?? Infinity);
    }
    return parameters;
  }

  beginMonth(): void {
    const delivered = this.bought.filter((node) => isMemberAt(node, this.context.nowUs));
    this.nodes = [
      ...this.listed.filter(
        ({ name }) => this.allows('node', name) || this.allows('node', name, this.context.endUs - 1),
      ),
      ...delivered,
    ];
    this.work = new Work();
    this.nodesBought = 0;
    this.treasury.beginMonth();
    this.subscribers.plan(this.tariff);
  }

  private get computeNodes(): ResolvedNode[] {
    return this.nodes.filter((node) => node.compute !== null && isMemberAt(node, this.context.endUs - 1));
  }

  /** Bills the subscribers, and makes the planned payments. Returns the reason if the books do not balance. */
  settle(): string | null {
    const { treasury, tariff, context } = this;
    const totals = (this.totals = this.subscribers.settle(tariff));
    this.receivableMicros += totals.chargedMicros - totals.paidMicros;
    const gapMicros = this.receivableMicros + totals.balanceMicros;
    treasury.cashMicros += totals.paidMicros;
    treasury.reserveMicros += totals.renewalMicros;
    treasury.spend(context, tariff, totals.paidMicros, this.work.ownTokens);
    treasury.pay('operations', (context.settings.hardware?.upkeepMicros ?? 0) * this.computeNodes.length);
    const rebateMicros =
      treasury.month.rebateMicros === 0 ? 0 : this.subscribers.rebate(treasury.month.rebateMicros);
    this.receivableMicros -= rebateMicros;
    totals.surplus += rebateMicros / MICROS;
    return gapMicros === 0 ? null : `the subscribers' balances differ from the books by ${gapMicros} micros`;
  }

  /** Returns false once an amount is too large for exact integer arithmetic. */
  get hasExactBooks(): boolean {
    const { totals, treasury } = this;
    const amounts = [totals.chargedMicros, totals.debtMicros, treasury.cashMicros, treasury.reserveMicros];
    return amounts.every((micros) => isExact(Math.abs(micros)));
  }

  /** Pays for the requests that other clusters answered. With `levy: true`, the seller's levy fund pays instead. */
  payPeers(): void {
    for (const { peer, peering } of this.peers) {
      const own = peering.between.indexOf(this.name);
      const due = priceOfTokens(this.work.tokensBought.get(peer) ?? 0, peering.price?.micros[1 - own] ?? 0);
      const { sharePpm = MICROS, isByLevy = false } = peering.pays?.[own] ?? {};
      const micros = isByLevy ? peer.treasury.takeLevy(due) : shareOf(due, sharePpm);
      if (!isByLevy) this.treasury.pay('operations', micros);
      peer.treasury.receiveFromOthers(micros);
    }
  }

  /** Buys copies of the cluster's last listed compute node. */
  invest(): void {
    const { context, bought } = this;
    const { hardware, monthUs } = context.settings;
    const model = this.listed.findLast(({ compute }) => compute !== null);
    if (hardware === undefined || model === undefined) return;
    const view = {
      months: [...this.months, this.record()],
      price: hardware.priceMicros / MICROS,
      ordered: bought.filter((node) => !isMemberAt(node, context.nowUs)).length,
      capacity: sumOf(this.computeNodes, capacityOf) / capacityOf(model),
    };
    const key = keyOfName(this.name);
    const wanted = context.investment.call(
      (one, ...rest) => one.invest(...rest),
      view,
      key,
      context.month,
      expectNodes,
    );
    this.nodesBought = Math.min(wanted, MAX_PURCHASED_NODES - bought.length);
    const joinsUs = context.endUs + Math.ceil(hardware.deliveryUs / monthUs) * monthUs;
    const kind = omitFields(model, 'leavesUs');
    for (let i = 0; i < this.nodesBought; i++)
      bought.push({
        ...kind,
        name: `${this.name}/${BOUGHT}-${bought.length + 1}`,
        types: ['compute'],
        podStorage: null,
        joinsUs,
      });
    this.treasury.pay('infrastructure', this.nodesBought * hardware.priceMicros);
  }

  endMonth(): MonthRecord {
    this.months = Object.freeze([...this.months, this.record()]);
    return this.months.at(-1)!;
  }

  private record(): MonthRecord {
    const { totals, work, treasury } = this;
    const ofCapacity = (seconds: number): number =>
      work.capacity === 0 ? 0 : Math.round((seconds / work.capacity) * MICROS) / MICROS;
    const wanted = Math.round(totals.wanted);
    const sent = Math.min(wanted, Math.round(totals.sent));
    return Object.freeze({
      month: this.context.month + 1,
      cluster: this.name,
      tariff: this.tariff.name,
      people: totals.people,
      subscribers: totals.subscribers,
      left: totals.left,
      returned: totals.returned,
      wanted,
      sent,
      answered: Math.min(sent, Math.round(totals.answered)),
      answeredElsewhere: Math.round(sumOf(this.groups, ({ elsewhere }) => elsewhere)),
      nodes: this.computeNodes.length,
      nodesBought: this.nodesBought,
      load: ofCapacity(work.offered),
      availability: ofCapacity(work.available),
      charged: totals.chargedMicros / MICROS,
      revenue: totals.paidMicros / MICROS,
      fromOthers: treasury.month.fromOthersMicros / MICROS,
      spent: treasury.month.spentMicros / MICROS,
      invested: treasury.month.investedMicros / MICROS,
      levy: treasury.month.levyMicros / MICROS,
      cash: treasury.cashMicros / MICROS,
      reserve: treasury.reserveMicros / MICROS,
      debt: totals.debtMicros / MICROS,
      inArrears: totals.inArrears,
      surplus: Math.round(totals.surplus * 100) / 100,
    });
  }
}
