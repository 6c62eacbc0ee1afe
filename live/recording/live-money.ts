/** Collects each cluster's billing totals for the dashboard, from the reports of its gateways and bridges. */
import { billsOf } from '../../core/economy/billing/bill.ts';
import { charge, type Transaction } from '../../core/economy/billing/bookkeeping.ts';
import { monthOf, startOfMonth, type Billing } from '../../core/economy/billing/calendar.ts';
import { PURPOSES, type Purpose } from '../../core/economy/ledger/documents.ts';
import type { Records } from '../../core/economy/ledger/records.ts';
import type { Money, BillingMonth } from '../../viz/data/money.ts';
import { LiveIds } from '../base/identity.ts';
import { formatMonth } from '../base/months.ts';
import { currencyOf, mergeLedgers, type LedgerReport } from '../client/ledger-client.ts';
import { transfersOf, type Transfer } from '../client/settlement-client.ts';
import { LiveLifelines } from './live-lifelines.ts';
import { paidOut } from '../../sim/checks/money.ts';
import type { MoneyReport } from './money-report.ts';

/** How long a result is cached. */
const CACHE_MS = 1_000;
/** Number of recent months to report. A billing month can be as short as a minute. */
const MAX_MONTHS = 400;

type ClusterMoney = Required<Pick<Money, 'money' | 'tariffs'>>;

/** A node that may hold billing data. `read` rejects or resolves to null if the node does not respond. */
export interface MoneySource {
  readonly cluster: string;
  readonly types: readonly string[];
  read(): Promise<MoneyReport | null>;
}

export class LiveMoney {
  readonly lifelines: LiveLifelines;
  private readonly startedWallUs: number;
  private readonly nodes: () => readonly MoneySource[];
  /** The latest result of each cluster that has a tariff. */
  private readonly known = new Map<string, ClusterMoney>();
  /** The latest transfers that each cluster's bridges reported. */
  private readonly transfers = new Map<string, readonly Transfer[]>();
  private last: Promise<Money> | null = null;
  private againMs = 0;

  constructor(billing: Billing, startedWallUs: number, nodes: () => readonly MoneySource[]) {
    this.lifelines = new LiveLifelines(billing, startedWallUs);
    this.startedWallUs = startedWallUs;
    this.nodes = nodes;
  }

  /** Concurrent callers share one query. */
  read(): Promise<Money> {
    if (this.last === null || performance.now() >= this.againMs) {
      this.againMs = Infinity;
      this.last = this.readAll().finally(() => (this.againMs = performance.now() + CACHE_MS));
    }
    return this.last;
  }

  private async readAll(): Promise<Money> {
    const nodes = this.nodes().filter(({ types }) => types.includes('gateway') || types.includes('bridge'));
    const reports = await Promise.all(nodes.map((node) => node.read().catch(() => null)));
    const clusters = [...new Set(nodes.map(({ cluster }) => cluster))];
    for (const cluster of clusters)
      this.take(
        cluster,
        reports.filter((_, i) => nodes[i]!.cluster === cluster),
      );
    const paying = clusters.filter((cluster) => this.known.has(cluster));
    const known = paying.map((cluster) => this.known.get(cluster)!);
    return {
      money: known.flatMap(({ money }) => money),
      tariffs: known.flatMap(({ tariffs }) => tariffs),
      lifelines: paying.flatMap((cluster) => this.lifelines.tell(cluster, Date.now() * 1_000)),
    };
  }

  /** Changes nothing if no gateway has responded, or if the cluster has no tariff. */
  private take(cluster: string, reports: readonly (MoneyReport | null)[]): void {
    const { startedWallUs } = this;
    const ids = new LiveIds([]);
    const answers = reports.flatMap((report) => (report?.ledger ? [report.ledger] : []));
    const ledger = answers.length === 0 ? null : mergeLedgers(answers, ids);
    if (ledger === null || ledger.tariffs.length === 0) return;
    const settlements = reports.find((report) => report?.settlements)?.settlements;
    const transfers = settlements
      ?.filter(({ currency }) => currency === currencyOf(ledger))
      .flatMap(transfersOf);
    if (transfers !== undefined) this.transfers.set(cluster, transfers);
    const tariffs = ledger.tariffs.map(({ fromWallUs, tariff }) => {
      const { fixedMicros, lifelineRequests, blocks, storageMicros } = tariff;
      return {
        cluster,
        fromUs: fromWallUs - startedWallUs,
        fixedMicros,
        lifelineRequests,
        blocks,
        storageMicros,
      };
    });
    const money = summarizeMonths(ids, ledger, ledger.records, startedWallUs, this.transfers.get(cluster));
    this.known.set(cluster, { tariffs, money });
  }
}

interface Sums {
  chargedMicros: number;
  fixedMicros: number;
  incomeMicros: number;
  fromOthersMicros: number;
  toOthersMicros: number;
  /** The amount added to the reserve for new machines. */
  putMicros: number;
  readonly spentMicros: Record<Purpose, number>;
  readonly leakedMicros: Record<Purpose, number>;
}

/** Returns the totals of recent months with activity, and of the current month. */
function summarizeMonths(
  ids: LiveIds,
  ledger: Pick<LedgerReport, 'cluster' | 'billing' | 'wallUs' | 'tariffs' | 'bills'>,
  records: Records,
  startedWallUs: number,
  transfers: readonly Transfer[] = [],
): BillingMonth[] {
  const { cluster, billing, wallUs } = ledger;
  const months = new Map<number, Sums>();
  const sumsOf = (atUs: number): Sums => {
    const month = monthOf(billing, atUs);
    const sums = months.get(month) ?? emptySums();
    months.set(month, sums);
    return sums;
  };
  sumsOf(wallUs);
  const bills = new Map<string, Transaction>();
  for (const subscriber of records.subscriptions.keys())
    // Usage records are not available here, so these bills contain only the fixed monthly charge.
    for (const bill of billsOf(records, billing, subscriber, wallUs) ?? []) {
      const known = charge(ids, billing, bill, wallUs);
      sumsOf(known.wallUs).fixedMicros += bill.fixedMicros;
      bills.set(known.about, known);
    }
  for (const bill of ledger.bills) bills.set(bill.about, bill);
  for (const bill of bills.values())
    for (const { account, micros } of bill.entries) {
      if (micros > 0) sumsOf(bill.wallUs).chargedMicros += micros;
      if (account === 'renewal') sumsOf(bill.wallUs).putMicros -= micros;
    }
  const isOver = (one: { readonly wallUs: number }): boolean => one.wallUs <= wallUs;
  for (const payment of records.payments.filter(isOver))
    sumsOf(payment.wallUs).incomeMicros += payment.micros;
  for (const refund of records.refunds?.filter(isOver) ?? [])
    if (refund.to === null) sumsOf(refund.wallUs).incomeMicros -= refund.micros;
  for (const { purpose, micros, isImport, ...one } of records.spendings.filter(isOver)) {
    const { spentMicros, leakedMicros } = sumsOf(one.wallUs);
    spentMicros[PURPOSES[purpose]!] += micros;
    if (isImport) leakedMicros[PURPOSES[purpose]!] += micros;
  }
  for (const { micros, ...one } of transfers.filter(isOver))
    sumsOf(one.wallUs)[micros > 0 ? 'fromOthersMicros' : 'toOthersMicros'] += Math.abs(micros);
  let reserveMicros = 0;
  let cashMicros = 0;
  return [...months]
    .sort(([left], [right]) => left - right)
    .map(([month, { putMicros, ...sums }]) => {
      const { incomeMicros, fromOthersMicros, toOthersMicros, spentMicros } = sums;
      reserveMicros += putMicros - spentMicros.infrastructure;
      cashMicros += incomeMicros + fromOthersMicros - toOthersMicros - paidOut(spentMicros);
      const name = billing.billingMonthUs === 0 ? { name: formatMonth(billing, month) } : {};
      const fromUs = startOfMonth(billing, month) - startedWallUs;
      return { cluster, currency: currencyOf(ledger), fromUs, ...name, ...sums, reserveMicros, cashMicros };
    })
    .slice(-MAX_MONTHS);
}

function emptySums(): Sums {
  const none = { operations: 0, infrastructure: 0, jobs: 0, levy: 0, rebate: 0 };
  return {
    chargedMicros: 0,
    fixedMicros: 0,
    incomeMicros: 0,
    putMicros: 0,
    fromOthersMicros: 0,
    toOthersMicros: 0,
    spentMicros: { ...none },
    leakedMicros: { ...none },
  };
}
