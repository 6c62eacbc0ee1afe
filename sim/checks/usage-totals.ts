import { billsOf, type BillSummary } from '../../core/economy/billing/bill.ts';
import { recordsOf } from '../../core/economy/ledger/accounts.ts';
import { mergeUses } from '../../core/economy/ledger/records.ts';
import { historyOf } from '../../core/economy/usage/account-status.ts';
import { summariseBills } from '../../core/economy/usage/charges.ts';
import type { Usage } from '../../core/economy/usage/state.ts';
import { keyRangeBetween, END_US } from '../../core/economy/usage/tables.ts';
import { usesAt } from '../invariants/economy/support/accounts.ts';
import { Guarantee } from '../invariants/support/invariant.ts';
import type { Machine } from '../world/machine.ts';
import type { World } from '../world/world.ts';

/** Seconds between checks. Each check takes the next account of every node. */
const EVERY = 10;

/** Compares each node's archive with the usage records on its disk (R2-11). Unlike `sim/invariants/`, it runs the core. */
export class UsageTotalsCheck extends Guarantee {
  readonly name = 'totals-true';
  readonly promise =
    'every stored receipt can be listed, and bills computed from totals equal itemised bills';
  readonly watches = { ticks: true } as const;
  private ticks = 0;

  override onTick(world: World): void {
    if (++this.ticks % EVERY !== 0) return;
    for (const machine of world.own) {
      if (!machine.isUp || machine.node.features['usage'] === null) continue;
      this.checked++;
      const fault = findFault(machine, world.stepper.clockOf(machine).wallUs, this.ticks / EVERY);
      if (fault !== null) this.violate(world, `${machine.spec.name} ${fault}`);
    }
  }
}

function findFault({ node }: Machine, wallUs: number, turn: number): string | null {
  const subscribers = [...(node.features['usage'] as Usage).accounts.keys()];
  if (subscribers.length === 0) return null;
  const subscriber = subscribers[turn % subscribers.length];
  const [history, uses] = [
    historyOf(node, subscriber),
    mergeUses(node.pure, usesAt(node, subscriber).values()),
  ];
  const listed = history.list(keyRangeBetween(0, END_US));
  if (listed.length !== uses.length || listed.some(({ signature }, i) => signature !== uses[i].signature))
    return `lists ${listed.length} receipts of an account, which differ from its ${uses.length} usage records`;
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
