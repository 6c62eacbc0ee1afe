import { isExact } from '../../core/economy/ledger/amounts.ts';
import type { Parameters } from '../../core/schema/parameters.ts';
import { expectBoolean } from '../extensions/guard.ts';
import { ALL_PEERS, TARIFF_PARAMETERS } from '../scenario/aggregate/resolved-aggregate.ts';
import { freeEconomy } from '../scenario/economy/resolve-economy.ts';
import type { ResolvedEconomy, ResolvedTariff } from '../scenario/economy/resolved-economy.ts';
import { NO_EFFECT } from '../scenario/governance/idle-decisions.ts';
import type { ResolvedCluster, ResolvedNode } from '../scenario/resolved.ts';
import { clamp, sumOf } from '../base/arithmetic.ts';
import { countWarmUpMonths } from './calendar.ts';
import { MICROS, type RunContext } from './context.ts';
import { Effects } from './effects.ts';
import { EqualRevenue } from './equal-revenue.ts';
import { isMemberAt } from './fleet.ts';
import { Hardware } from './hardware.ts';
import type { PeerAccount } from './peer-account.ts';
import type { MonthRecord, OutageRecord } from './records.ts';
import { MonthTotals, Subscribers } from './subscribers.ts';
import { TARIFF_STARTS } from './tariff-name.ts';
import { TariffSchedule, type NamedTariff } from './tariff-schedule.ts';
import { TodaysUse } from './todays-use.ts';
import { Treasury } from './treasury.ts';
import { UserGroup } from './user-group.ts';

/** A month's work, in seconds of one slot at nominal speed, and its tokens. serving.ts fills it in. */
class Work {
  offered = 0;
  available = 0;
  capacity = 0;
  /** Tokens that the cluster computed for its own subscribers. */
  ownTokens = 0;
  /** The time for which a peer served only lifeline requests. */
  limitedUs = 0;
  readonly outagesUs = new Map<OutageRecord['lost'], number>();
  readonly tokensBought = new Map<Cluster, number>();

  buy(seller: Cluster, tokens: number): void {
    this.tokensBought.set(seller, (this.tokensBought.get(seller) ?? 0) + tokens);
  }
}

/** One cluster's subscribers, nodes and money. A month is `beginMonth`, serving.ts, `settle`, `act` and `endMonth`. */
export class Cluster {
  readonly name: string;
  /** The top-level region, e.g. `eu`. */
  readonly region: string;
  readonly economy: ResolvedEconomy;
  readonly groups: readonly UserGroup[];
  readonly subscribers: Subscribers;
  readonly tariffs: TariffSchedule;
  readonly equalRevenue: EqualRevenue;
  readonly treasury: Treasury;
  readonly effects = new Effects();
  readonly peers: PeerAccount[] = [];
  readonly outages: OutageRecord[] = [];
  status: MonthRecord['status'] = 'member';
  /** The time at which the cluster left the federation or closed. */
  private leftUs = Infinity;
  /** Frozen, because extensions see it. */
  months: readonly MonthRecord[] = Object.freeze([]);
  /** The nodes that exist in this month. */
  nodes: readonly ResolvedNode[] = [];
  work = new Work();
  private readonly context: RunContext;
  private readonly hardware: Hardware;
  /** The later tariffs that need no decision and are not adopted yet. */
  private readonly unvoted: ResolvedTariff[];
  private knownUse: TodaysUse | undefined;
  private totals = new MonthTotals();
  /** Charges minus payments and rebates since the start, which the subscribers' balances must mirror. */
  private receivableMicros = 0;

  constructor(context: RunContext, { name, region, economy, governance }: ResolvedCluster) {
    const { workloads } = context.scenario;
    this.context = context;
    this.name = name;
    this.region = region.split('/')[0];
    this.economy = economy ?? freeEconomy(context.settings.currency);
    this.groups = workloads
      .filter(({ cluster }) => cluster === name)
      .map((one) => new UserGroup(context, one));
    this.subscribers = new Subscribers(context, name, this.economy, this.groups);
    this.tariffs = new TariffSchedule(this.economy, context.settings.monthUs, governance?.memberAssembly);
    this.unvoted = governance === undefined ? this.economy.tariffs.slice(1) : [];
    this.equalRevenue = new EqualRevenue(context, this);
    this.treasury = new Treasury(this.economy.spending);
    this.treasury.cashMicros = this.economy.cashMicros ?? 0;
    this.hardware = new Hardware(context, this);
  }

  get todaysUse(): TodaysUse {
    return (this.knownUse ??= new TodaysUse(this.context.scenario, this.name, this.economy));
  }

  get tariff(): NamedTariff {
    return this.tariffs.at(this.context.nowUs);
  }

  /** Returns false if the operators have switched off an export, a peering or a node. */
  allows(what: 'export' | 'peering' | 'node', name: string, us = this.context.nowUs): boolean {
    if (what === 'peering' && us >= this.leftUs) return false;
    return this.effects.valueAt(us, what, name) !== 0;
  }

  /** Returns true if both clusters are members, unless they had a peering that has expired or is suspended. */
  cooperatesWith(other: Cluster, us: number): boolean {
    const accounts = this.peers.filter(({ peer }) => peer === other);
    const hasExpired = ({ peering }: PeerAccount): boolean => (peering.untilUs ?? Infinity) <= us;
    if (other === this || (accounts.length > 0 && accounts.every(hasExpired))) return false;
    return this.allows('peering', other.name, us) && other.allows('peering', this.name, us);
  }

  /** Returns the limits on tariffs. The council's values and bounds apply to those that the cluster has not decided itself. */
  parametersAt(us: number, council: Effects | null): Parameters {
    const parameters = { ...this.context.scenario.parameters };
    const decided = (what: 'limit' | 'parameter', name: string): number | undefined =>
      this.effects.valueAt(us, what, name) ?? council?.valueAt(us, what, name);
    for (const name of TARIFF_PARAMETERS) {
      const [least, most] = ['least', 'most'].map((end) => decided('limit', `${name}.${end}`));
      parameters[name] = decided('parameter', name) ?? clamp(parameters[name], least ?? 0, most ?? Infinity);
    }
    return parameters;
  }

  /** Adopts a tariff from the nearest month boundary, and returns a note on the result. Each `proposal` warns once. */
  adoptTariff(tariff: NamedTariff, startUs: number, limits: Parameters, proposal: string): string {
    const { context } = this;
    const month = Math.max(context.month + 1, Math.round(startUs / context.settings.monthUs));
    const replaced = this.tariffs.findReplaced(month);
    const error = this.tariffs.adopt(tariff, month, limits);
    const note =
      error === null
        ? `${TARIFF_STARTS} ${month + 1}${replaced === null ? '' : `, instead of ${replaced.name}`}`
        : `the tariff breaks the protocol's limits and is not applied: ${error}`;
    if (error !== null)
      context.warn(
        'tariff-refused',
        `${this.name}, ${proposal}`,
        note + this.tariffs.suggestRemedy(tariff.name),
      );
    else if (month >= context.settings.months)
      context.warn('no-effect', `${this.name}, ${tariff.name}`, `${NO_EFFECT}the ${note}, after the run`);
    return note;
  }

  /**
   * Adopts the later tariffs of a cluster without governance. A tariff with `equalRevenue` waits until the month before
   * its start, to match the tariff that is then in force, and the tariffs after it wait too.
   */
  adoptWithoutVote(): void {
    const { month, settings, scenario } = this.context;
    while (this.unvoted.length > 0) {
      const { name, fromUs, equalRevenue } = this.unvoted[0];
      if (equalRevenue !== undefined && Math.round(fromUs / settings.monthUs) > month + 1) return;
      this.adoptTariff(this.equalRevenue.price(this.unvoted.shift()!), fromUs, scenario.parameters, name);
    }
  }

  beginMonth(): void {
    this.nodes = this.hardware.beginMonth();
    this.work = new Work();
    this.treasury.beginMonth();
    this.subscribers.plan(this.tariff);
  }

  get computeNodes(): ResolvedNode[] {
    return this.nodes.filter((node) => node.compute !== null && isMemberAt(node, this.context.endUs - 1));
  }

  /** Bills the subscribers, and makes the planned payments. Returns the reason if the books do not balance. */
  settle(): string | null {
    const { treasury, tariff, context } = this;
    const totals = (this.totals = this.subscribers.settle(tariff));
    this.receivableMicros += totals.chargedMicros - totals.paidMicros;
    const gapMicros = this.receivableMicros + totals.balanceMicros;
    const isOpen = this.status !== 'insolvent';
    if (isOpen && treasury.cashMicros < 0)
      treasury.pay(
        'operations',
        Math.round((-treasury.cashMicros * (context.settings.interestPpm ?? 0)) / MICROS / 12),
      );
    treasury.cashMicros += totals.paidMicros;
    treasury.reserveMicros += totals.renewalMicros;
    if (isOpen) treasury.spend(context, tariff, totals.paidMicros, this.work.ownTokens);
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
    const amounts = [
      totals.chargedMicros,
      totals.debtMicros,
      treasury.cashMicros,
      treasury.reserveMicros,
      treasury.levyFundMicros,
    ];
    return amounts.every((micros) => isExact(Math.abs(micros)));
  }

  /** Issues the month's statements for requests that other clusters answered, and pays those that are due. */
  payPeers(): void {
    for (const account of this.peers) account.settle();
  }

  /** Buys the nodes that the investment behaviour asks for. */
  invest(): void {
    this.hardware.invest();
  }

  /** Decides at the end of the month whether to sell or buy nodes, to close, or to leave the federation. */
  act(isLastMember: boolean): void {
    if (this.status === 'insolvent') return;
    this.hardware.divest();
    this.invest();
    if (this.isInsolvent()) {
      this.hardware.sellAll();
      this.subscribers.closeAll(this.totals);
      this.leave('insolvent');
      this.context.warn(
        'insolvency',
        `${this.name}, insolvency`,
        '"answered", "served" and "monthly bill" omit its people after it closes; "demand met" includes them. Closing also stops the fall of its cash',
      );
    } else if (this.status === 'member' && this.treasury.paysLevy && this.wantsToLeave()) {
      if (isLastMember) this.stayAlone();
      else this.leave('left');
    }
  }

  /** Ends the last member's levy, which would otherwise fill a fund that no cluster can receive. */
  private stayAlone(): void {
    this.treasury.endLevy();
    this.context.warn(
      'last-member',
      `${this.name}, exit`,
      'the last member cannot leave, so it only ends its levy and takes back its fund',
    );
  }

  private isInsolvent(): boolean {
    const { insolvency } = this.context;
    if (insolvency === null) return false;
    const view = { months: this.monthsSoFar };
    return insolvency.callFor(this.name, (one, ...rest) => one.fails(...rest), view, expectBoolean);
  }

  private wantsToLeave(): boolean {
    const { exit, endUs } = this.context;
    if (this.effects.hasStarted(endUs, 'peering', ALL_PEERS)) return true;
    if (exit === null) return false;
    const view = { months: this.monthsSoFar };
    return exit.callFor(this.name, (one, ...rest) => one.leaves(...rest), view, expectBoolean);
  }

  private leave(status: 'left' | 'insolvent'): void {
    this.status = status;
    this.leftUs = Math.min(this.leftUs, this.context.endUs);
    this.treasury.endLevy();
  }

  /** The completed months, and the current one as it stands. */
  get monthsSoFar(): MonthRecord[] {
    return [...this.months, this.record()];
  }

  endMonth(): MonthRecord {
    if (this.context.month < countWarmUpMonths(this.context.scenario)) this.subscribers.resetCohorts();
    const { month, settings } = this.context;
    for (const [lost, us] of this.work.outagesUs)
      this.outages.push({ month: month + 1, cluster: this.name, lost, share: us / settings.monthUs });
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
      nodesBought: this.hardware.nodesBought,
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
      status: this.status,
      levyReceived: treasury.month.levyReceivedMicros / MICROS,
      levyRefund: treasury.month.levyRefundMicros / MICROS,
      levyFund: treasury.levyFundMicros / MICROS,
      toOthers: treasury.month.toOthersMicros / MICROS,
      owed: sumOf(this.peers, ({ owedMicros }) => owedMicros) / MICROS,
      limited: Math.round((work.limitedUs / this.context.settings.monthUs) * MICROS) / MICROS,
      nodesSold: this.hardware.nodesSold,
      sales: treasury.month.salesMicros / MICROS,
      demand: Math.round(totals.demand),
    });
  }
}
