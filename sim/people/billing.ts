import { balanceOf } from '../../core/economy/billing/bill.ts';
import { monthOf, startOfMonth } from '../../core/economy/billing/calendar.ts';
import type { Payment, Spending, Subscription, Use } from '../../core/economy/ledger/documents.ts';
import { LEDGER_ASKED } from '../../core/economy/ledger/ledger.ts';
import { joinUses, type Records } from '../../core/economy/ledger/records.ts';
import { USES_ASKED, USES_PAGE, type UsesAsked, type UsesPage } from '../../core/economy/usage/queries.ts';
import type { Envelope } from '../../core/kernel/envelope.ts';
import { SECOND_US } from '../../core/kernel/time.ts';
import { WALL_EPOCH_US } from '../base/clocks.ts';
import { drawKeyed } from '../engine/seeds.ts';
import type { World } from '../world/world.ts';
import type { Payer } from './payer.ts';
import type { Treasurer } from './treasurer.ts';

/** What a draw is for. */
const MOMENT = 4;

/** A person's requests are numbered from 1, so an answer under this number is mistaken for none of theirs. */
const NO_REQUEST = 0;

/** Gateways have so long to say what was used, and until one of them shows a tariff they are asked again after as long. */
const READ_US = 5 * SECOND_US;

/** What operators know of a subscriber. */
export interface Account {
  readonly payer: Payer;
  /** In the order of their dates: the first opens it, and a later one takes its place. */
  readonly subscriptions: readonly Subscription[];
  readonly payments: Payment[];
  readonly rebates: Spending[];
  /** Its last bill, and how many rebates operators knew of; null: there was none yet. */
  bill: { readonly wallUs: number; readonly micros: number; readonly rebates: number } | null;
  /** What it does not pay of that. */
  owesMicros: number;
  /** As gateways have said, each once. */
  uses: readonly Use[];
  /** What they say now; null: nobody has asked. */
  heard: Use[] | null;
}

/** What follows from the account with these uses. */
export function readAccount(
  { payers }: World,
  cluster: number,
  { payer: { user }, subscriptions, payments, rebates }: Account,
  uses: readonly Use[],
): Records {
  return {
    tariffs: payers.tariffsOf(cluster, user),
    subscriptions: new Map([[user, subscriptions]]),
    payments,
    spendings: rebates,
    uses: new Map([[user, uses]]),
  };
}

/**
 * Each month operators ask their gateways what a subscriber has used, and send it a bill, which it pays as far as it can: at once, late, or
 * never. Bills and money go by post and bank: nodes hear of a payment when an operator enters it.
 */
export class Billing {
  readonly accounts: readonly Account[];
  private readonly world: World;
  private readonly treasurer: Treasurer;
  /** What gateways were asked, by the key under which they answer: which gateway, and about which account. */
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

  /** Bills are spread over the first tenth of a month. */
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

  /** First the gateways are asked, and then the bill is written. */
  act(i: number): void {
    const { world, accounts, treasurer } = this;
    const account = accounts[i];
    const { parameters } = world.scenario;
    const month = monthOf(parameters, WALL_EPOCH_US + world.nowUs);
    if (account.heard === null) {
      account.heard = [];
      // What an agent does counts when it was to begin: a month may have been billed by then.
      const from = month - (world.scenario.agents === undefined ? 1 : 2);
      for (let gateway = 0; gateway < world.client.countGateways(treasurer.cluster); gateway++)
        this.ask(i, gateway, { subscriber: account.payer.user, month: from, id: '' });
      this.plan(i, world.nowUs + READ_US);
      return;
    }
    account.uses = joinUses(world.identities, [...account.uses, ...account.heard]);
    account.heard = null;
    if (world.payers.tariffsOf(treasurer.cluster, account.payer.user).length === 0) {
      this.plan(i, world.nowUs + READ_US);
      return;
    }
    this.collect(account, month);
    this.plan(i, startOfMonth(parameters, month + 1) - WALL_EPOCH_US + this.momentOf(account));
  }

  private ask(account: number, gateway: number, after: UsesAsked['after']): void {
    const { world, treasurer, accounts } = this;
    const { speaker, cluster } = treasurer;
    const machine = world.client.gatewayOf(speaker, cluster, gateway);
    const body: UsesAsked = { subscriber: accounts[account].payer.user, after };
    this.asked.set(world.operators.say(speaker, machine, USES_ASKED, body), [gateway, account]);
  }

  /** A gateway answers one of the operators. */
  hear(key: string, { kind, body }: Envelope): void {
    const asked = this.asked.get(key);
    if (asked === undefined || kind !== USES_PAGE) return;
    this.asked.delete(key);
    const [gateway, account] = asked;
    const { uses, next } = body as UsesPage;
    this.accounts[account].heard?.push(...uses);
    if (next !== null) this.ask(account, gateway, next);
  }

  /** What somebody owes is all that was charged so far, with the fixed charge of the month that has begun. */
  private collect(account: Account, month: number): void {
    const { world, treasurer } = this;
    const { payer, payments, rebates, uses } = account;
    const { user, budgetMicros, habit } = payer;
    const records = readAccount(world, treasurer.cluster, account, uses);
    const nowWallUs = WALL_EPOCH_US + world.nowUs;
    const balance = balanceOf(records, world.scenario.parameters, user, nowWallUs) ?? 0;
    const billedMicros = Math.max(0, -balance);
    // Who gets a bill looks up the tariff, and what it has paid.
    const gateway = world.client.gatewayOf(user, treasurer.cluster, 0);
    world.client.sendTo(gateway, user, LEDGER_ASKED, NO_REQUEST, { after: '' });
    account.bill = { wallUs: nowWallUs, micros: billedMicros, rebates: rebates.length };
    const micros = habit === 'never' ? 0 : Math.min(billedMicros, budgetMicros);
    account.owesMicros = billedMicros - micros;
    if (micros === 0) return;
    const inUs = habit === 'late' ? Math.floor(this.monthUs / 2) : 0;
    payments.push(treasurer.enterPayment(user, micros, world.nowUs + inUs, `bill of month ${month}`));
  }

  /** What has come in after one time and until another. */
  paidBetween(afterUs: number, untilUs: number): number {
    let sum = 0;
    for (const { payments } of this.accounts)
      for (const { wallUs, micros } of payments) {
        const atUs = wallUs - WALL_EPOCH_US;
        if (atUs > afterUs && atUs <= untilUs) sum += micros;
      }
    return sum;
  }
}
