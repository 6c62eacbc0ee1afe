import { shareOf } from '../../core/economy/ledger/amounts.ts';
import { balanceAfter, billsOf, hasArisen, type Bill } from '../../core/economy/billing/bill.ts';
import { monthOf, startOfMonth } from '../../core/economy/billing/calendar.ts';
import { minorUnitOf } from '../../core/economy/billing/currencies.ts';
import { PURPOSES, type Purpose, type UsageRecord } from '../../core/economy/ledger/documents.ts';
import { mergeUses, type Records } from '../../core/economy/ledger/records.ts';
import { requestsOf } from '../../core/economy/usage/totals.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import { ERROR_CODES, OK, OVERLOADED } from '../../core/schema/outcomes.ts';
import { WALL_EPOCH_US } from '../base/clocks.ts';
import { readAccount, type Account } from '../people/economy/billing.ts';
import type { SpendingRecord } from '../people/economy/spending.ts';
import type { ForgoneRequest } from '../people/economy/payers.ts';
import type { Treasurer } from '../people/economy/treasurer.ts';
import type { MoneyWitness } from '../scenario/expect/resolved-expectations.ts';
import type { World } from '../world/world.ts';
import { findLifelines } from './lifelines.ts';
import { usesAt } from '../invariants/economy/support/accounts.ts';
import { INDEFINITE } from '../invariants/support/invariant.ts';
import { mayDuplicate } from '../invariants/fault-model/impediments.ts';

/** One cluster's finances for one month. Amounts are in millionths of the currency. */
export interface MoneyReport {
  /** Cluster name. */
  readonly cluster: string;
  /** The cluster's currency. */
  readonly currency: string;
  /** Start of the month. Negative if the month began before the run. */
  readonly fromUs: number;
  /** Total charged to subscribers. */
  readonly chargedMicros: number;
  /** The fixed fees within that total. */
  readonly fixedMicros: number;
  /** Total paid by subscribers, less refunds. */
  readonly incomeMicros: number;
  /** Payments received from other clusters for requests served here. */
  readonly fromOthersMicros: number;
  /** Payments to other clusters for requests served there. */
  readonly toOthersMicros: number;
  /** Spending by purpose. Rebates go to subscribers. */
  readonly spentMicros: Readonly<Record<Purpose, number>>;
  /** Balance of the hardware renewal reserve at the end of the month. */
  readonly reserveMicros: number;
  /** Cash balance at the end of the month. Negative for a deficit. */
  readonly cashMicros: number;
  /** The part of the spending that went abroad. */
  readonly leakageMicros: number;
  /** Spending abroad, by purpose. */
  readonly leakedMicros: Readonly<Record<Purpose, number>>;
  /** Spending in excess of market prices. */
  readonly overpaidMicros: number;
  /** Subscriber debt that is older than the notice period at the end of the month. */
  readonly arrearsMicros: number;
  /** Lifeline (free allowance) requests answered. */
  readonly lifelines: number;
  /** Lifeline requests rejected as overloaded. */
  readonly lifelinesRefused: number;
}

/** A cluster's prices, valid until the next tariff takes effect. */
export interface TariffReport {
  /** Cluster name. */
  readonly cluster: string;
  /** When the tariff took effect. Negative if before the run. */
  readonly fromUs: number;
  /** Monthly fee per account, in millionths of the currency. */
  readonly fixedMicros: number;
  /** Free requests per day. */
  readonly lifelineRequests: number;
  /** Price tiers per 1,000 tokens, each up to a monthly token count. The last tier is unlimited. */
  readonly blocks: readonly { readonly upToTokens: number; readonly microsPerThousand: number }[];
  /** Price of 1,000 MiB-hours of pod storage, in millionths of the currency. Null if storage is free. */
  readonly storageMicros: number | null;
}

/** One income quintile of a cluster's subscribers. */
export interface QuintileReport {
  /** Cluster name. */
  readonly cluster: string;
  /** The quintile, from 1 (lowest income) to 5. */
  readonly fifth: number;
  /** Number of subscribers. */
  readonly people: number;
  /** Mean monthly income, in millionths of the currency. */
  readonly incomeMicros: number;
  /** Requests sent. */
  readonly asked: number;
  /** Requests answered. */
  readonly answered: number;
  /** Requests not sent because of the price or a lack of money. */
  readonly forgone: number;
  /** Total paid. */
  readonly paidMicros: number;
  /** Payments as a share of income, in ppm. */
  readonly sharePpm: number;
  /** Subscribers with debt older than the notice period at the end of the run. */
  readonly inArrears: number;
}

/** An account with its records and bills at the end of a run. */
interface AccountHistory {
  readonly account: Account;
  readonly records: Records;
  readonly bills: readonly Bill[];
}

/** Returns one report per month for each cluster that has billing. */
export function reportMoney(world: World): MoneyReport[] {
  return world.treasurers.list.flatMap((treasurer) => reportMonths(world, treasurer));
}

/** @internal Returns the tariffs that were in force during the run, in time order for each cluster. */
export function reportTariffs({ treasurers, payers, scenario, nowUs }: World): TariffReport[] {
  return treasurers.list.flatMap(({ cluster, speaker }) =>
    payers.tariffsOf(cluster, speaker).flatMap(({ fromWallUs, tariff }) => {
      const { fixedMicros, lifelineRequests, blocks, storageMicros } = tariff;
      const fromUs = fromWallUs - WALL_EPOCH_US;
      const report = {
        cluster: scenario.clusters[cluster].name,
        fromUs,
        fixedMicros,
        lifelineRequests,
        blocks,
        storageMicros,
      };
      return fromUs > nowUs ? [] : [report];
    }),
  );
}

function reportMonths(world: World, treasurer: Treasurer): MoneyReport[] {
  const { parameters, clusters } = world.scenario;
  const { outlays, billing, cluster } = treasurer;
  const { currency } = clusters[cluster].economy!;
  const remitted = world.creditors.remitted.filter((one) => one.currency === currency);
  const known = billing.accounts.map((account) => accountHistoryOf(world, cluster, account));
  const lifelines = [...findLifelines(world, treasurer)];
  const reports: MoneyReport[] = [];
  let reserveMicros = 0;
  let cashMicros = clusters[cluster].economy!.cashMicros ?? 0;
  for (const month of monthsOf(world)) {
    const fromUs = startOfMonth(parameters, month) - WALL_EPOCH_US;
    const endUs = Math.min(world.nowUs, startOfMonth(parameters, month + 1) - WALL_EPOCH_US);
    const isIn = (atUs: number): boolean => atUs >= fromUs && atUs < endUs;
    const spent = outlays.spent.filter(({ atUs }) => isIn(atUs));
    const settled = remitted.filter(({ atUs }) => isIn(atUs));
    const abroad = spent.filter(({ isImport }) => isImport);
    const spentMicros = sumByPurpose(spent);
    const bills = known.flatMap((one) => one.bills.filter((bill) => bill.month === month));
    reserveMicros += sumOf(bills.map(renewalOf)) - spentMicros.infrastructure;
    const own = lifelines.filter(({ askedUs }) => isIn(askedUs));
    const incomeMicros = billing.paidBetween(fromUs, endUs);
    const fromOthersMicros = sumOf(settled.map(({ to, micros }) => (to === cluster ? micros : 0)));
    const toOthersMicros = sumOf(settled.map(({ from, micros }) => (from === cluster ? micros : 0)));
    cashMicros += incomeMicros + fromOthersMicros - toOthersMicros - paidOut(spentMicros);
    reports.push({
      cluster: clusters[cluster].name,
      currency,
      fromUs,
      chargedMicros: sumOf(bills.map(({ micros }) => micros)),
      fixedMicros: sumOf(bills.map(({ fixedMicros }) => fixedMicros)),
      incomeMicros,
      fromOthersMicros,
      toOthersMicros,
      spentMicros,
      reserveMicros,
      cashMicros,
      leakageMicros: sumOf(abroad.map(({ micros }) => micros)),
      leakedMicros: sumByPurpose(abroad),
      overpaidMicros: sumOf(
        spent.map(({ micros, fairMicros }) => Math.max(0, micros - (fairMicros ?? micros))),
      ),
      arrearsMicros: sumOf(known.map((one) => arrearsOf(world, one, endUs))),
      lifelines: own.filter(({ code }) => code === OK).length,
      lifelinesRefused: own.filter(({ code }) => code === OVERLOADED).length,
    });
  }
  return reports;
}

/** Returns the cash spent. Rebates are excluded, because they only reduce what subscribers owe. */
export function paidOut(spentMicros: MoneyReport['spentMicros']): number {
  return sumOf(Object.values(spentMicros)) - spentMicros.rebate;
}

function sumOf(amounts: readonly number[]): number {
  return amounts.reduce((sum, amount) => sum + amount, 0);
}

export function sumByPurpose(spent: readonly SpendingRecord[]): Record<Purpose, number> {
  const sumFor = (purpose: Purpose): number =>
    sumOf(spent.filter((one) => one.purpose === purpose).map(({ micros }) => micros));
  return Object.fromEntries(PURPOSES.map((one) => [one, sumFor(one)])) as Record<Purpose, number>;
}

export function witnessesOfMoney(world: World): Partial<Record<MoneyWitness, number>> {
  const { treasurers, payers, users, nowUs } = world;
  if (treasurers.list.length === 0) return {};
  const months = reportMoney(world);
  const refused = sumOf(treasurers.list.map(({ courier }) => courier.refused.length));
  const tariffs = treasurers.list.flatMap(({ cluster, speaker }) =>
    payers
      .tariffsOf(cluster, speaker)
      .slice(1)
      .filter(({ fromWallUs }) => fromWallUs <= WALL_EPOCH_US + nowUs),
  );
  const subscribers = new Set(
    treasurers.list.flatMap(({ billing }) => billing.accounts.map(({ payer }) => payer.user)),
  );
  const retried = users.requests.filter(
    ({ code, attempt, user }) => code === OK && attempt > 1 && subscribers.has(user),
  );
  const forgone = (why: ForgoneRequest['why']): number =>
    payers.forgone.filter((one) => one.why === why).length;
  return {
    'money-tariff': tariffs.length,
    'money-refused': refused,
    'money-too-dear': forgone('too dear'),
    'money-short': forgone('no money'),
    'money-retried': retried.length,
    'money-billed-twice': countDoubleBilled(world),
    'money-arrears': months.filter(({ arrearsMicros }) => arrearsMicros > 0).length,
    'money-overpaid': months.filter(({ overpaidMicros }) => overpaidMicros > 0).length,
    'money-lifeline-refused': sumOf(months.map(({ lifelinesRefused }) => lifelinesRefused)),
  };
}

/** Error codes of definite rejections. A rejected attempt is never billed. */
const IS_REFUSED: readonly number[] = ERROR_CODES.flatMap((name, code) =>
  ['OK', 'DEADLINE_EXCEEDED'].includes(name) || INDEFINITE.includes(code) ? [] : [code],
);

/** Counts the usage records in excess of one per request or agent step. */
function countDoubleBilled(world: World): number {
  const { treasurers, users, owners, machines } = world;
  // A Byzantine gateway can sign any record.
  const isAnswer = (use: UsageRecord): boolean =>
    use.mibHours === null && requestsOf(use) > 0 && machines[use.gateway]?.adversary === null;
  const asked = new Map<Peer, number>();
  for (const { owner, plan } of owners.agents)
    asked.set(owner, (asked.get(owner) ?? 0) + plan.plan.steps.length);
  // If a request arrives twice, one copy may be rejected although the other was served and its answer lost.
  for (const { user, code, sends, askedUs } of users.requests)
    if (!IS_REFUSED.includes(code) || sends > 1 || mayDuplicate(world, askedUs))
      asked.set(user, (asked.get(user) ?? 0) + 1);
  return sumOf(
    treasurers.list.flatMap(({ cluster, billing }) =>
      billing.accounts.map(({ payer: { user } }) =>
        Math.max(0, usesOf(world, cluster, user).filter(isAnswer).length - (asked.get(user) ?? 0)),
      ),
    ),
  );
}

/** Returns the numbers of the billing months that the run overlaps. */
function monthsOf({ scenario: { parameters }, nowUs }: World): number[] {
  const first = monthOf(parameters, WALL_EPOCH_US);
  const last = monthOf(parameters, WALL_EPOCH_US + Math.max(0, nowUs - 1));
  return Array.from({ length: last - first + 1 }, (_, i) => first + i);
}

function renewalOf({ micros, roundingMicros, tariff }: Bill): number {
  return tariff === null ? 0 : shareOf(micros - roundingMicros, tariff.renewalPpm);
}

function arrearsOf(
  { scenario: { parameters } }: World,
  { account, records }: AccountHistory,
  atUs: number,
): number {
  const wallUs = WALL_EPOCH_US + atUs;
  const untilUs = wallUs - parameters.arrearsNoticeUs - 1;
  const { user } = account.payer;
  const uses = records.uses.get(user)!.filter((use) => use.wallUs <= untilUs);
  const known = { ...records, uses: new Map([[user, uses]]) };
  const due = billsOf(known, parameters, user, untilUs)?.filter((bill) =>
    hasArisen(known, parameters, bill, untilUs),
  );
  const owed = -(balanceAfter(due ?? null, known, user, wallUs) ?? 0);
  return owed < minorUnitOf(records.tariffs.at(-1)?.tariff.currency ?? '') ? 0 : owed;
}

function accountHistoryOf(world: World, cluster: number, account: Account): AccountHistory {
  const { user } = account.payer;
  const records = readAccount(world, cluster, account, usesOf(world, cluster, user));
  const bills = billsOf(records, world.scenario.parameters, user, WALL_EPOCH_US + world.nowUs);
  return { account, records, bills: bills ?? [] };
}

/** Merges a user's usage records from all nodes of a cluster, using the world's peer numbers. */
function usesOf({ machines, identities }: World, cluster: number, user: Peer): UsageRecord[] {
  const id = identities.idOf(user);
  return mergeUses(
    identities,
    machines.flatMap(({ cluster: home, node }) => {
      if (home !== cluster) return [];
      const uses = [...usesAt(node, node.pure.peerOf(id)).values()];
      return uses.map((use) => ({
        ...use,
        subscriber: user,
        gateway: identities.peerOf(node.pure.idOf(use.gateway)),
      }));
    }),
  );
}

/** Returns the five income quintiles of each cluster that has billing. */
export function reportQuintiles(world: World): QuintileReport[] {
  return world.treasurers.list.flatMap(({ cluster, billing }) => {
    const inOrder = [...billing.accounts].sort(
      (left, right) => left.payer.incomeMicros - right.payer.incomeMicros,
    );
    const { name } = world.scenario.clusters[cluster];
    return [0, 1, 2, 3, 4].map((i) => {
      const [from, until] = [i, i + 1].map((at) => Math.floor((at * inOrder.length) / 5));
      return { cluster: name, fifth: i + 1, ...reportPeople(world, cluster, inOrder.slice(from, until)) };
    });
  });
}

function reportPeople(
  world: World,
  cluster: number,
  accounts: readonly Account[],
): Omit<QuintileReport, 'cluster' | 'fifth'> {
  const people = new Set(accounts.map(({ payer }) => payer.user));
  const requests = world.users.requests.filter(({ user }) => people.has(user));
  const incomeMicros = sumOf(accounts.map(({ payer }) => payer.incomeMicros));
  const paid = accounts.flatMap(({ payments }) => payments);
  const paidMicros = sumOf(
    paid.filter(({ wallUs }) => wallUs <= WALL_EPOCH_US + world.nowUs).map(({ micros }) => micros),
  );
  const earned = incomeMicros * monthsOf(world).length;
  return {
    people: people.size,
    incomeMicros: people.size === 0 ? 0 : Math.round(incomeMicros / people.size),
    asked: requests.length,
    answered: requests.filter(({ code }) => code === OK).length,
    forgone: world.payers.forgone.filter(({ user }) => people.has(user)).length,
    paidMicros,
    sharePpm: earned === 0 ? 0 : Math.round((paidMicros * 1_000_000) / earned),
    inArrears: accounts.filter(
      (one) => arrearsOf(world, accountHistoryOf(world, cluster, one), world.nowUs) > 0,
    ).length,
  };
}
