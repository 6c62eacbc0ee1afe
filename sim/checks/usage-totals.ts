import { billsOf, type BillSummary } from '../../core/economy/billing/bill.ts';
import { recordsOf } from '../../core/economy/ledger/accounts.ts';
import { type RecordCache, mergeBacklog } from '../../core/economy/ledger/record-cache.ts';
import { mergeUses } from '../../core/economy/ledger/records.ts';
import { historyOf, accountStatusOf } from '../../core/economy/usage/account-status.ts';
import { summariseBills } from '../../core/economy/usage/charges.ts';
import { keyRangeBetween, END_US } from '../../core/economy/usage/tables.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import { usesAt, KnownAccounts, tokensOf, debtOf } from '../invariants/economy/support/accounts.ts';
import { entriesInForce } from '../invariants/economy/support/ledger-index.ts';
import { onceSettled } from '../invariants/fault-model/limits.ts';
import { healthyForUs } from '../invariants/fault-model/settled.ts';
import { lastDecisionUs } from '../invariants/fault-model/votes.ts';
import { InternalCheck } from '../invariants/support/invariant.ts';
import { flatten } from '../invariants/support/lists.ts';
import { READY, LATE_US } from '../invariants/support/node-conditions.ts';
import type { Machine } from '../world/machine.ts';
import type { World } from '../world/world.ts';

/** Seconds between checks. Each check takes the next account of every node. */
const EVERY = 10;

/** Compares each node's derived billing state with its documents (R2-11). Unlike `sim/invariants/`, it runs the core. */
export class UsageTotalsCheck extends InternalCheck {
  readonly name = 'totals-true';
  readonly holds = onceSettled();
  readonly promise =
    'every stored receipt can be listed, and a node’s bills and balances follow from its receipts and unreversed ledger entries';
  readonly watches = { ticks: true } as const;
  private ticks = 0;
  private readonly accounts = new KnownAccounts();
  /** The ledger caches that have been checked. A node replaces its cache on every change. */
  private readonly caches = new WeakSet<RecordCache>();

  override onTick(world: World): void {
    this.ticks++;
    for (const machine of world.own) {
      if (!machine.isUp || machine.node.phase !== READY) continue;
      const { features } = machine.node;
      const cache = features.ledger?.records ?? null;
      if (cache !== null && !this.caches.has(cache)) {
        this.caches.add(cache);
        this.record(world, machine, findCacheError(machine, cache));
      }
      const subscribers = this.ticks % EVERY === 0 ? [...(features.usage?.accounts.keys() ?? [])] : [];
      if (subscribers.length === 0) continue;
      const subscriber = subscribers[(this.ticks / EVERY) % subscribers.length];
      const { wallUs } = world.stepper.clockOf(machine);
      this.record(
        world,
        machine,
        findError(machine, wallUs, subscriber) ?? this.findStatusError(world, machine, wallUs, subscriber),
      );
    }
  }

  private record(world: World, { spec }: Machine, error: string | null): void {
    this.checked++;
    if (error !== null) this.violate(world, `${spec.name} ${error}`);
  }

  /** Checks the figures that `watershed account` shows. */
  private findStatusError(world: World, machine: Machine, wallUs: number, subscriber: Peer): string | null {
    const { billingDayUs, billingMonthUs } = machine.node.config.parameters;
    const tariff = this.accounts
      .tariffsOf(world, machine)
      .findLast(({ fromWallUs }) => fromWallUs <= wallUs)?.tariff;
    if (billingDayUs === 0 || billingMonthUs === 0 || tariff === undefined) return null;
    // A voted tariff applies only once the node has handled its timer.
    if (Math.min(healthyForUs(world, machine), world.nowUs - lastDecisionUs(world, machine)) < LATE_US)
      return null;
    const uses = [...usesAt(machine.node, subscriber).values()];
    const today = uses.filter(
      (use) =>
        tokensOf(use) > 0 && Math.floor(use.wallUs / billingDayUs) === Math.floor(wallUs / billingDayUs),
    );
    const { balanceMicros, lifelinesLeft } = accountStatusOf(machine.node, subscriber, wallUs);
    const debt = debtOf(this.accounts.tariffsOf(world, machine), machine, subscriber, uses, wallUs, wallUs);
    if (balanceMicros !== -debt) return `shows a balance of ${balanceMicros} micros instead of ${-debt}`;
    return lifelinesLeft === Math.max(0, tariff.lifelineRequests - today.length)
      ? null
      : `shows ${lifelinesLeft} free requests after ${today.length} of ${tariff.lifelineRequests}`;
  }
}

function findCacheError(machine: Machine, cache: RecordCache): string | null {
  const { subscriptions, payments, spendings } = mergeBacklog(machine.node.pure, cache).records;
  const applied = [...flatten(subscriptions.values()), ...payments, ...spendings];
  const entries = entriesInForce(machine);
  if (applied.length !== entries.length)
    return `applies ${applied.length} ledger entries, but ${entries.length} are in force`;
  const sumOf = (kind: 'payment' | 'spending'): number =>
    entries.reduce((sum, one) => sum + (one.kind === kind ? one.micros : 0), 0);
  return cache.paidMicros === sumOf('payment') && cache.spentMicros === sumOf('spending')
    ? null
    : 'has totals that differ from its ledger entries';
}

function findError({ node }: Machine, wallUs: number, subscriber: Peer): string | null {
  const history = historyOf(node, subscriber);
  const uses = mergeUses(node.pure, usesAt(node, subscriber).values());
  const listed = history.list(keyRangeBetween(0, END_US));
  if (listed.length !== uses.length || listed.some(({ signature }, i) => signature !== uses[i].signature))
    return `lists ${listed.length} receipts of an account, which differ from its ${uses.length} usage records`;
  const { requests } = history.totals(0, END_US);
  const answered = uses.filter((use) => tokensOf(use) > 0).length;
  if (requests !== answered) return `counts ${requests} requests of an account, but has ${answered} records`;
  const records = { ...recordsOf(node), uses: new Map([[subscriber, uses]]) };
  const { parameters } = node.config;
  const summed = amountsOf(summariseBills(history, records, parameters, wallUs));
  const itemised = amountsOf(billsOf(records, parameters, subscriber, wallUs));
  return summed === itemised
    ? null
    : `bills ${summed} from an account's totals, but ${itemised} from its records`;
}

function amountsOf(bills: readonly BillSummary[] | null): string {
  return bills?.map(({ micros }) => micros).join(', ') ?? 'too much';
}
