import type { Held, Settlement } from '../../../../core/economy/settlement/state.ts';
import type { Parameters } from '../../../../core/schema/parameters.ts';
import type { World } from '../../../world/world.ts';
import { easeUs, isHonest } from '../../support/node-conditions.ts';
import { Invariant } from '../../invariant.ts';
import { isPaidFor } from './agreed-prices.ts';
import { flatten } from '../../support/lists.ts';

/** Bridges look at least this often, and are so late with it at most. */
const LOOKED_US = 25_000_000;
/** So many seconds lie between two looks. */
const EVERY = 4;
const PERIODS = 3;
const MEMORY = 12;

/** R2-9: what one cluster holds against another, by what it has of their account. */
export class DebtsTrue extends Invariant {
  readonly name = 'debts-true';
  readonly promise =
    'a cluster reminds another of what that has not paid in time, beyond what is tolerated, limits what it serves after notice, and holds nothing else against it';
  readonly watches = { ticks: true } as const;
  /** By bridge and account, where it goes by something else: from when on less is to be served (null: nothing is owed), and since when that is so. */
  private readonly wrong = new Map<
    string,
    { readonly limitedWallUs: number | null; readonly sinceUs: number }
  >();

  private turn = 0;

  override onTick(world: World): void {
    if (++this.turn % EVERY !== 0 || !isPaidFor(world)) return;
    for (const machine of world.own) {
      const state = machine.node.features['settlement'] as Settlement | null;
      if (state === null || !isHonest(machine)) continue;
      const { bridge, config } = machine.node;
      const { wallUs } = world.stepper.clockOf(machine);
      for (const [account, held] of state.accounts) {
        const key = `${machine.index} ${machine.lives} ${account}`;
        const limitedWallUs = findLimit(world, held, bridge!.agreements.own, config.parameters, wallUs);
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
        else if (world.nowUs - before.sinceUs >= LOOKED_US && easeUs(world, machine) >= LOOKED_US) {
          const owes = limitedWallUs === null ? 'nothing is owed' : 'something is owed';
          const does = isLimited ? 'limits what it serves' : 'does not limit what it serves';
          const says = isKnown
            ? `${does}, and ${owes}`
            : `is wrong about the debts of another cluster: ${owes}`;
          this.violate(world, `${machine.spec.name} ${says}`);
        }
      }
    }
  }
}

/** From when on less is served, by the oldest debt that is still beyond what is tolerated; null: there is none. */
function findLimit(
  world: World,
  { account, statements, settled, remittances, batches }: Held,
  own: string,
  { debtDueUs, debtNoticeUs, debtToleratedPpm, billingMonthUs }: Parameters,
  wallUs: number,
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
    // Two bridges may have entered it, around the end of a month.
    const isLess =
      other === undefined ||
      entry.micros < other.micros ||
      (entry.micros === other.micros && entry.wallUs < other.wallUs);
    if (isLess) open.set(entry.id, entry);
  }
  for (const entry of open.values()) {
    if (entry.isLeft !== isLeft) continue;
    served += entry.micros;
    const endUs = (Math.floor(entry.wallUs / billingMonthUs) + 1) * billingMonthUs - 1;
    debts.push({ endUs, micros: entry.micros });
  }
  let [sum, limitedWallUs] = [0, null as number | null];
  for (const { endUs, micros } of debts.sort((left, right) => left.endUs - right.endUs)) {
    if (endUs + debtDueUs > wallUs) break;
    sum += micros;
    const isTolerated =
      sum * 1_000_000 <= served * debtToleratedPpm || sum < world.payers.coinOf(account.currency);
    limitedWallUs = isTolerated ? null : (limitedWallUs ?? endUs + debtDueUs + debtNoticeUs);
  }
  return limitedWallUs;
}
