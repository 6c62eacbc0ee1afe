import { balanceOf } from '../../../core/economy/billing/bill.ts';
import { monthOf, startOfMonth } from '../../../core/economy/billing/calendar.ts';
import type { Payment, Spending, Subscription, UsageRecord } from '../../../core/economy/ledger/documents.ts';
import { LEDGER_QUERY } from '../../../core/economy/ledger.ts';
import { mergeUses, type Records } from '../../../core/economy/ledger/records.ts';
import type { Refund } from '../../../core/economy/ledger/refunds.ts';
import { USES_QUERY, USES_PAGE, type UsesQuery } from '../../../core/economy/usage/queries.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import { SECOND_US } from '../../../core/kernel/time.ts';
import { WALL_EPOCH_US } from '../../base/clocks.ts';
import { drawKeyed } from '../../engine/seeds.ts';
import type { World } from '../../world/world.ts';
import type { Payer } from './payer.ts';
import type { Treasurer } from './treasurer.ts';

/** Salt for random sampling. */
const MOMENT = 4;

/** Requests are numbered from 1, so a reply with this number cannot be mistaken for a real one. */
const NO_REQUEST = 0;

/** Timeout for usage queries, and the retry interval until a gateway has a tariff. */
const READ_US = 5 * SECOND_US;

export interface Account {
  readonly payer: Payer;
  /** In date order. The first subscription opens the account, and each later one supersedes its predecessor. */
  readonly subscriptions: readonly Subscription[];
  readonly payments: Payment[];
  readonly rebates: Spending[];
  /** The latest bill and the numbers of rebates and refunds known at that time. Null before the first bill. */
  bill: {
    readonly wallUs: number;
    readonly micros: number;
    readonly rebates: number;
    readonly refunds: number;
  } | null;
  /** The unpaid part of the latest bill. */
  owesMicros: number;
  /** Deduplicated usage records from the gateways. */
  uses: readonly UsageRecord[];
  /** Records received for the current query, or null if none is in progress. */
  heard: UsageRecord[] | null;
}

/** @internal */
export function readAccount(
  { payers, treasurers }: World,
  cluster: number,
  { payer: { user }, subscriptions, payments, rebates }: Account,
  uses: readonly UsageRecord[],
): Records {
  return {
    tariffs: payers.tariffsOf(cluster, user),
    subscriptions: new Map([[user, subscriptions]]),
    payments,
    spendings: rebates,
    refunds: treasurers.list.find((one) => one.cluster === cluster)!.billing.refunds,
    uses: new Map([[user, uses]]),
  };
}

/**
 * Simulates monthly billing. Operators fetch each subscriber's usage from the gateways and send a bill, which is paid
 * on time, late or never. Bills and money travel outside the network, so nodes learn of a payment when an operator
 * enters it.
 */
export class Billing {
  readonly accounts: readonly Account[];
  /** The refunds and transfers of credit that the operators have signed. */
  readonly refunds: Refund[] = [];
  private readonly world: World;
  private readonly treasurer: Treasurer;
  /** Pending usage queries, by reply key. */
  private readonly asked = new Map<string, readonly [gateway: number, account: number]>();

  constructor(world: World, treasurer: Treasurer, accounts: readonly Account[]) {
    this.world = world;
    this.treasurer = treasurer;
    this.accounts = accounts;
  }

  start(): void {
    const { nowUs } = this.world;
    this.accounts.forEach((account, i) => this.plan(i, nowUs + READ_US + this.momentOf(account)));
  }

  /** Spreads the bills over the first tenth of each month. */
  private momentOf({ payer }: Account): number {
    const { world } = this;
    const word = drawKeyed(world.roots.users, world.keyOf(payer.user), MOMENT);
    return Math.floor((word * this.monthUs) / 10 / 4294967296);
  }

  private get monthUs(): number {
    const { parameters } = this.world.scenario;
    return startOfMonth(parameters, 1) - startOfMonth(parameters, 0);
  }

  private plan(i: number, atUs: number): void {
    this.treasurer.planBill(i, atUs);
  }

  /** Alternates between querying the gateways and issuing the bill. */
  act(i: number): void {
    const { world, accounts, treasurer } = this;
    const account = accounts[i];
    const { parameters } = world.scenario;
    const month = monthOf(parameters, WALL_EPOCH_US + world.nowUs);
    if (account.heard === null) {
      account.heard = [];
      // Agent usage is dated by the agent's start, so it can land in a month that has already been billed.
      const from = month - (world.scenario.agents === undefined ? 1 : 2);
      for (let gateway = 0; gateway < world.client.countGateways(treasurer.cluster); gateway++)
        this.ask(i, gateway, { subscriber: account.payer.user, month: from, id: '' });
      this.plan(i, world.nowUs + READ_US);
      return;
    }
    account.uses = mergeUses(world.identities, [...account.uses, ...account.heard]);
    account.heard = null;
    if (world.payers.tariffsOf(treasurer.cluster, account.payer.user).length === 0) {
      this.plan(i, world.nowUs + READ_US);
      return;
    }
    this.collect(account, month);
    this.plan(i, startOfMonth(parameters, month + 1) - WALL_EPOCH_US + this.momentOf(account));
  }

  private ask(account: number, gateway: number, after: UsesQuery['after']): void {
    const { world, treasurer, accounts } = this;
    const { speaker, cluster } = treasurer;
    const machine = world.client.gatewayOf(speaker, cluster, gateway);
    const body: UsesQuery = { subscriber: accounts[account].payer.user, after };
    this.asked.set(world.operators.say(speaker, machine, USES_QUERY, body), [gateway, account]);
  }

  hear(key: string, { kind, body }: Envelope): void {
    const asked = this.asked.get(key);
    if (asked === undefined || kind !== USES_PAGE) return;
    this.asked.delete(key);
    const [gateway, account] = asked;
    const { uses, next } = body;
    this.accounts[account].heard?.push(...uses);
    if (next !== null) this.ask(account, gateway, next);
  }

  /** Bills the outstanding balance, including the current month's fixed fee, and schedules the payment. */
  private collect(account: Account, month: number): void {
    const { world, treasurer } = this;
    const { payer, payments, rebates, uses } = account;
    const { user, budgetMicros, habit } = payer;
    const records = readAccount(world, treasurer.cluster, account, uses);
    const nowWallUs = WALL_EPOCH_US + world.nowUs;
    const balance = balanceOf(records, world.scenario.parameters, user, nowWallUs) ?? 0;
    const billedMicros = Math.max(0, -balance);
    // On receiving a bill, the subscriber reads the ledger.
    const gateway = world.client.gatewayOf(user, treasurer.cluster, 0);
    world.client.sendTo(gateway, user, LEDGER_QUERY, NO_REQUEST, { after: '' });
    account.bill = {
      wallUs: nowWallUs,
      micros: billedMicros,
      rebates: rebates.length,
      refunds: this.refunds.length,
    };
    const micros = habit === 'never' ? 0 : Math.min(billedMicros, budgetMicros);
    account.owesMicros = billedMicros - micros;
    if (micros === 0) return;
    const inUs = habit === 'late' ? Math.floor(this.monthUs / 2) : 0;
    payments.push(treasurer.enterPayment(user, micros, world.nowUs + inUs, `bill of month ${month}`));
  }

  /** Sums the payments in the interval (afterUs, untilUs], less the credit that was paid back. */
  paidBetween(afterUs: number, untilUs: number): number {
    let sum = 0;
    for (const { payments } of this.accounts)
      for (const { wallUs, micros } of payments) {
        const atUs = wallUs - WALL_EPOCH_US;
        if (atUs > afterUs && atUs <= untilUs) sum += micros;
      }
    for (const { wallUs, micros, to } of this.refunds) {
      const atUs = wallUs - WALL_EPOCH_US;
      if (to === null && atUs > afterUs && atUs <= untilUs) sum -= micros;
    }
    return sum;
  }
}
