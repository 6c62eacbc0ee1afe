import type { StatementItem } from '../../../../core/economy/ledger/settlement-documents.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { linkedForUs } from '../../fault-model/bridges.ts';
import { onceSettled, REPAIR_US } from '../../fault-model/limits.ts';
import { Guarantee } from '../../support/invariant.ts';
import { ConditionTimers } from '../../support/per-boot.ts';
import { hadByzantineBridge } from './agreed-prices.ts';
import {
  tradesOf,
  keyOfItem,
  sidesOf,
  type Crossing,
  type StoredStatement,
  type Trade,
} from './crossings.ts';

/** Seconds between checks. */
const EVERY = 2;

/** Checks each statement's items against the answers that crossed, and that rival statements do not last (R2-4, R2-9). */
export class StatementAgreementCheck extends Guarantee {
  readonly name = 'settlements-true';
  readonly holds = onceSettled('settlements');
  readonly promise =
    'statements include only answers that crossed the border, each once and at the price that its request named, and all bridges come to hold the same statements';
  readonly watches = { ticks: true } as const;
  /** The names of the statements whose items have been checked, and of those that include each answer. */
  private readonly judged = new Set<string>();
  private readonly included = new Map<Crossing, string[]>();
  private readonly disagreements = new ConditionTimers();
  private turn = 0;

  override onTick(world: World): void {
    if (this.turn++ % EVERY !== 0) return;
    for (const trade of tradesOf(world)) {
      const chains = trade.bridges.map((bridge) => trade.disks.accountOn(bridge).statements);
      for (const chain of chains)
        for (const statement of chain) this.checkItems(world, trade, statement, chain);
      if (hadByzantineBridge(world, trade.between)) continue;
      for (const [i, one] of trade.bridges.entries())
        for (const [j, other] of trade.bridges.slice(0, i).entries())
          this.compare(world, trade, [one, other], [chains[i], chains[j]]);
    }
  }

  private checkItems(
    world: World,
    trade: Trade,
    statement: StoredStatement,
    chain: readonly StoredStatement[],
  ): void {
    const { name, number, listed } = statement;
    if (listed === null || this.judged.has(name)) return;
    this.judged.add(name);
    const names = chain.map((one) => one.name);
    for (const item of listed) {
      // A cluster's own bridge can sign any debt, but the other cluster's bridges cannot.
      if (hadByzantineBridge(world, sidesOf(trade, item.isLeft).slice(1))) continue;
      this.checked++;
      const error = this.findItemError(trade, item, name, names);
      if (error !== null)
        this.violateAlways(world, `statement ${number} of ${trade.between.join(' and ')} ${error}`);
    }
  }

  private findItemError(
    trade: Trade,
    item: StatementItem,
    name: string,
    chain: readonly string[],
  ): string | null {
    const crossing = trade.crossings.get(keyOfItem(item));
    if (crossing === undefined) return 'has an item for which no priced answer crossed the border';
    const others = this.included.get(crossing) ?? [];
    this.included.set(crossing, [...others, name]);
    if (others.some((one) => chain.includes(one))) return 'settles an answer twice';
    return crossing.costs.includes(item.micros)
      ? null
      : 'has an item at a price that its request did not name';
  }

  private compare(
    world: World,
    { account }: Trade,
    [one, other]: readonly Machine[],
    [own, theirs]: readonly (readonly StoredStatement[])[],
  ): void {
    const count = Math.max(own.length, theirs.length);
    if (count === 0) return;
    let place = 0;
    while (place < count && own[place]?.name === theirs[place]?.name) place++;
    const difference =
      place === count || linkedForUs(world, one, other) === 0 ? '' : `statement ${place + 1}`;
    const forUs = this.disagreements.lastUs(
      world,
      `${one.index} ${other.index} ${account.currency}`,
      difference,
    );
    this.checked++;
    if (Math.min(forUs, linkedForUs(world, one, other)) > REPAIR_US)
      this.violateFor(
        { atUs: world.nowUs },
        world,
        `${one.spec.name} and ${other.spec.name} do not agree on ${difference}`,
      );
  }
}
