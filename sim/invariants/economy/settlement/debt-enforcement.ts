import type { AccountState } from '../../../../core/economy/settlement/state.ts';
import type { Parameters } from '../../../../core/schema/parameters.ts';
import type { World } from '../../../world/world.ts';
import { onceSettled } from '../../fault-model/limits.ts';
import { healthyForUs } from '../../fault-model/settled.ts';
import { isHonest } from '../../support/node-conditions.ts';
import { InternalCheck } from '../../support/invariant.ts';
import { isPaidFor } from './agreed-prices.ts';
import { flatten } from '../../support/lists.ts';
import { PERIODS } from '../../support/constants.ts';

/** Longest time between a bridge's debt reviews, including delay. */
const LOOKED_US = 25_000_000;
/** Seconds between checks. */
const EVERY = 4;
const MEMORY = 12;
/** The end of a month in which the two sides may date an answer differently. */
const MONTH_END_US = 30_000_000;

/** Recomputes the debts between clusters from each bridge's own account data (R2-9). */
export class DebtEnforcementCheck extends InternalCheck {
  readonly name = 'debt-enforcement';
  readonly holds = onceSettled();
  readonly promise =
    'a cluster reminds a peer of overdue debts above the tolerance, limits service after the notice period, and limits it for no other debt';
  readonly watches = { ticks: true } as const;
  /** By bridge and account: when throttling should start (null: no debt), and since when the bridge has disagreed. */
  private readonly wrong = new Map<
    string,
    { readonly limitedWallUs: number | null; readonly sinceUs: number }
  >();

  /** By bridge and account: when the bridge was last seen without a session with the other cluster. */
  private readonly apartUs = new Map<string, number>();
  private turn = 0;

  override onTick(world: World): void {
    if (++this.turn % EVERY !== 0 || !isPaidFor(world)) return;
    for (const machine of world.own) {
      const state = machine.node.features.settlement;
      if (state === null || !isHonest(machine)) continue;
      const { bridge, config } = machine.node;
      const { wallUs } = world.stepper.clockOf(machine);
      for (const [account, held] of state.accounts) {
        const key = `${machine.index} ${machine.startCount} ${account}`;
        const { own } = bridge!.agreements;
        const other = own === held.account.left ? held.account.right : held.account.left;
        if (
          !this.apartUs.has(key) ||
          !bridge!.sessions.sessions.some(({ genesis, isUp }) => genesis === other && isUp)
        )
          this.apartUs.set(key, world.nowUs);
        // Usage without a statement falls due only while the clusters are in contact (R5.2-6).
        const isInContact = world.nowUs - this.apartUs.get(key)! >= 2 * LOOKED_US;
        const contactWallUs = isInContact ? wallUs : held.contactWallUs;
        const limitedWallUs = findLimit(world, held, own, config.parameters, wallUs, contactWallUs);
        const { arrears, isLimited } = held;
        const isKnown = (arrears?.limitedWallUs ?? null) === limitedWallUs;
        this.checked++;
        if (isKnown && isLimited === (limitedWallUs !== null && wallUs >= limitedWallUs)) {
          this.wrong.delete(key);
          continue;
        }
        const before = this.wrong.get(key);
        if (before?.limitedWallUs !== limitedWallUs)
          this.wrong.set(key, { limitedWallUs, sinceUs: world.nowUs });
        else if (world.nowUs - before.sinceUs >= LOOKED_US && healthyForUs(world, machine) >= LOOKED_US) {
          const owes = limitedWallUs === null ? 'nothing is owed' : 'something is owed';
          const does = isLimited ? 'limits service' : 'does not limit service';
          const says = isKnown
            ? `${does} although ${owes}`
            : `miscalculates the debts of another cluster: ${owes}`;
          this.violate(world, `${machine.spec.name} ${says}`);
        }
      }
    }
  }
}

/** Returns when the debtor must be throttled, based on its oldest debt above the tolerance. Null if there is no such debt. */
function findLimit(
  world: World,
  { account, statements, settled, remittances, batches }: AccountState,
  own: string,
  { debtDueUs, debtNoticeUs, debtToleratedPpm, billingMonthUs }: Parameters,
  wallUs: number,
  contactWallUs: number,
): number | null {
  if (billingMonthUs === 0) return null;
  const isLeft = own === account.left;
  const debts = statements.map(({ number, leftMicros, rightMicros, wallUs: endUs }) => {
    const owed = isLeft ? leftMicros - rightMicros : rightMicros - leftMicros;
    const paid = remittances.get(number)?.micros ?? 0;
    return { endUs, micros: owed > 0 ? owed - paid : owed + paid };
  });
  let served = statements
    .slice(-MEMORY)
    .reduce((sum, one) => sum + (isLeft ? one.leftMicros : one.rightMicros), 0);
  const over = new Set(flatten(flatten(settled.values())).map(({ id }) => id));
  const sinceWallUs = statements.at(-PERIODS)?.wallUs ?? 0;
  const open = new Map<string, { micros: number; isLeft: boolean; wallUs: number }>();
  for (const entry of flatten(batches.values())) {
    const other = open.get(entry.id);
    if (entry.wallUs < sinceWallUs || over.has(entry.id)) continue;
    // Two bridges may have recorded the same request in different months, just before and just after the month's end.
    const isLess =
      other === undefined ||
      entry.micros < other.micros ||
      (entry.micros === other.micros && entry.wallUs < other.wallUs);
    if (isLess) open.set(entry.id, entry);
  }
  // The debtor may have recorded an answer from the end of a month in the next one, and is then billed a month later.
  const marginUs = Math.min(MONTH_END_US, Math.floor(billingMonthUs / 10));
  for (const entry of open.values()) {
    if (entry.isLeft !== isLeft) continue;
    served += entry.micros;
    const endUs = (Math.floor((entry.wallUs + marginUs) / billingMonthUs) + 1) * billingMonthUs - 1;
    if (endUs + debtDueUs <= contactWallUs) debts.push({ endUs, micros: entry.micros });
  }
  let sum = 0;
  let limitedWallUs = null as number | null;
  for (const { endUs, micros } of debts.sort((left, right) => left.endUs - right.endUs)) {
    if (endUs + debtDueUs > wallUs) break;
    sum += micros;
    const isTolerated =
      sum * 1_000_000 <= served * debtToleratedPpm || sum < world.payers.coinOf(account.currency);
    limitedWallUs = isTolerated ? null : (limitedWallUs ?? endUs + debtDueUs + debtNoticeUs);
  }
  return limitedWallUs;
}
