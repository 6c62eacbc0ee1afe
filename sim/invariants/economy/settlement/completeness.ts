import { WALL_EPOCH_US } from '../../../base/clocks.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { cannotWrite, isGone, linkedForUs, mayHaveLost } from '../../fault-model/bridges.ts';
import { NEWS_US, onceSettled, REPAIR_US } from '../../fault-model/limits.ts';
import { MILLION, SKEW_US } from '../../support/constants.ts';
import { Guarantee } from '../../support/invariant.ts';
import { nameOfPair } from '../../support/priced-peerings.ts';
import { SECOND_US } from '../../support/node-conditions.ts';
import { tradesOf, keyOfItem, sidesOf, type Crossing, type StoredAccount, type Trade } from './crossings.ts';

/** The time in which an entry reaches the other bridges. Until then, one lost disk may take it (R2-9). */
const COPIED_US = SECOND_US;
/** The time in which two bridges sign a statement that is due, although others are ranked before them. */
const SIGNED_US = 150 * SECOND_US;
/** The longest month whose end a run waits for. */
const MAX_AWAITED_US = 180 * SECOND_US;
/** The open answers that are checked in each second, on average. */
const PER_SECOND = 2_000;

/** A delivered answer that is not yet in a statement at every bridge. */
interface OpenAnswer {
  readonly crossing: Crossing;
  readonly key: string;
  /** The names of the statements that include it. Rivals may. */
  readonly statements: string[];
  /** The bridges that have it or must have it, with the last time at which that was so. */
  readonly keepers: Map<Machine, number>;
  /** The last time at which it was known to survive. */
  seenUs: number;
  /** True once it has been reported. */
  isJudged: boolean;
}

/** The open answers of one account, by `keyOfItem`, with the number of deliveries and the statements that have been read. */
interface Books {
  readonly open: Map<string, OpenAnswer>;
  readonly statements: Set<string>;
  deliveries: number;
}

/** Two bridges that can exchange records, and for how long they have been able to. */
interface Link {
  readonly one: Machine;
  readonly other: Machine;
  readonly forUs: number;
}

/** Follows each delivered answer over the bridges' disks into a statement (R2-9). `settlements-true` judges the items. */
export class SettlementCompletenessCheck extends Guarantee {
  readonly name = 'settlements-whole';
  readonly holds = onceSettled('settlements', 'clocks');
  readonly promise =
    'every priced answer that a cluster accepts from another is in a signed statement soon after the month ends, if a copy of its entry survives; a lost disk takes at most its last second of entries';
  readonly watches = { ticks: true } as const;
  /** True while a run with a recovery phase must continue, so that its last month is settled. */
  isWaiting = false;
  private readonly books = new Map<Trade, Books>();
  private nextUs = 0;

  override onTick(world: World): void {
    if (world.nowUs < this.nextUs) return;
    this.isWaiting = false;
    let count = 0;
    for (const trade of tradesOf(world)) {
      const books = this.readDeliveries(trade);
      count += books.open.size;
      if (books.open.size > 0) this.check(world, trade, books);
    }
    this.nextUs = world.nowUs + Math.floor(count / PER_SECOND) * SECOND_US;
  }

  private readDeliveries(trade: Trade): Books {
    const books = this.books.get(trade) ?? { open: new Map(), statements: new Set(), deliveries: 0 };
    this.books.set(trade, books);
    for (const crossing of trade.delivered.slice(books.deliveries)) {
      const key = keyOfItem(crossing);
      books.open.set(key, {
        crossing,
        key,
        statements: [],
        keepers: new Map(),
        seenUs: crossing.delivery!.atUs,
        isJudged: false,
      });
      // The statements are read again, because the bridge may have held this answer back until it was settled.
      books.statements.clear();
    }
    books.deliveries = trade.delivered.length;
    return books;
  }

  private check(world: World, trade: Trade, books: Books): void {
    const { bridges } = trade;
    const { calm, parameters } = world.scenario;
    const disks = new Map(bridges.map((bridge) => [bridge, trade.disks.accountOn(bridge)]));
    for (const account of disks.values()) readStatements(books, account);
    const chains = new Map(
      [...disks].map(([bridge, { statements }]) => [bridge, statements.map(({ name }) => name)]),
    );
    const links = bridges.flatMap((one) =>
      bridges.flatMap((other) =>
        one === other ? [] : { one, other, forUs: linkedForUs(world, one, other) },
      ),
    );
    const staying = bridges.filter((bridge) => !isGone(world, bridge));
    const mayWait = calm !== undefined && parameters.billingMonthUs <= MAX_AWAITED_US;
    const isAnyDiskFailing = staying.some((bridge) => cannotWrite(world, bridge));
    const lost: OpenAnswer[] = [];
    const dropped: OpenAnswer[] = [];
    const late: OpenAnswer[] = [];
    for (const answer of books.open.values()) {
      const settled = bridges.filter((one) =>
        answer.statements.some((name) => chains.get(one)!.includes(name)),
      );
      if (settled.length === bridges.length) {
        this.checked++;
        books.open.delete(answer.key);
      }
      if (answer.isJudged || settled.length === bridges.length) continue;
      const holders = bridges.filter(
        (one) => settled.includes(one) || disks.get(one)!.entries.has(answer.key),
      );
      noteKeepers(world, answer, holders, links);
      if (settled.length > 0) this.checked++;
      if (!holders.some((one) => staying.includes(one))) {
        // A copy may be in transit, or wait in memory for a disk.
        if (isAnyDiskFailing) answer.seenUs = world.nowUs;
        if (world.nowUs < answer.seenUs + NEWS_US) this.isWaiting ||= mayWait && !isAnyDiskFailing;
        else (isLossPermitted(answer, bridges, staying) ? lost : dropped).push(answer);
        continue;
      }
      answer.seenUs = world.nowUs;
      const unsettled = links.filter(({ one, other }) => holders.includes(one) && !settled.includes(other));
      const dueUs = Math.min(...unsettled.map((link) => findDueUs(world, answer, link)));
      if (world.nowUs > dueUs) late.push(answer);
      else if (mayWait && dueUs < Infinity) this.isWaiting = true;
    }
    for (const isLeft of [true, false]) {
      const ofSide = (answers: OpenAnswer[]): OpenAnswer[] =>
        answers.filter(({ crossing }) => crossing.isLeft === isLeft);
      this.reportLoss(world, trade, ofSide(lost));
      this.report(world, trade, ofSide(dropped), 'no bridge has a record of');
      this.report(world, trade, ofSide(late), 'no statement includes');
    }
  }

  /** Answers whose every copy is lost are beyond the fault model. The run reports their amount. */
  private reportLoss(world: World, trade: Trade, answers: readonly OpenAnswer[]): void {
    if (answers.length === 0) return;
    const owner = nameOfPair(trade.between);
    const cause = `the bridges of ${owner} lost every copy of some entries`;
    world.faultModel.record('settlements', owner, cause, world.nowUs);
    this.report(world, trade, answers, 'nobody can bill');
  }

  private report(world: World, trade: Trade, answers: readonly OpenAnswer[], verb: string): void {
    if (answers.length === 0) return;
    for (const answer of answers) answer.isJudged = true;
    this.checked += answers.length;
    const [server, consumer] = sidesOf(trade, answers[0].crossing.isLeft);
    const micros = answers.reduce((sum, { crossing }) => sum + Math.max(...crossing.costs), 0);
    const amount = `${micros / MILLION} ${trade.account.currency}`;
    const count = answers.length === 1 ? '1 answer' : `${answers.length} answers`;
    this.violateFor(
      { atUs: world.nowUs },
      world,
      `${verb} ${count} that ${server} served for ${consumer}, worth ${amount}`,
    );
  }
}

function readStatements({ open, statements }: Books, account: StoredAccount): void {
  for (const { name, listed } of account.statements) {
    if (listed === null || statements.has(name)) continue;
    statements.add(name);
    for (const item of listed) {
      const answer = open.get(keyOfItem(item));
      if (answer?.statements.includes(name) === false) answer.statements.push(name);
    }
  }
}

/** A new entry must be copied at once over every sound link, and an older one within the time for repair. */
function noteKeepers(
  { nowUs }: World,
  { crossing, keepers }: OpenAnswer,
  holders: readonly Machine[],
  links: readonly Link[],
): void {
  const { by, atUs } = crossing.delivery!;
  const ageUs = nowUs - atUs;
  for (const { one, other, forUs } of links) {
    const isPushed = one === by && ageUs > COPIED_US && forUs > ageUs + NEWS_US;
    const isRepaired =
      holders.includes(one) && Math.min(ageUs, forUs) > REPAIR_US && nowUs - keepers.get(one)! < REPAIR_US;
    if (isPushed || isRepaired) keepers.set(other, nowUs);
  }
  for (const holder of holders) keepers.set(holder, nowUs);
}

function isLossPermitted(
  { crossing, keepers }: OpenAnswer,
  bridges: readonly Machine[],
  staying: readonly Machine[],
): boolean {
  if (keepers.size === 0) return bridges.some((one) => mayHaveLost(one, crossing.delivery!.atUs - NEWS_US));
  return [...keepers].every(([one, atUs]) => !staying.includes(one) || mayHaveLost(one, atUs));
}

/** Returns when two bridges must have settled an answer. An entry that misses a statement is due in the next one. */
function findDueUs(
  { scenario, nowUs }: World,
  { crossing }: OpenAnswer,
  { one, other, forUs }: Link,
): number {
  const { billingMonthUs } = scenario.parameters;
  // Runs are too short for calendar months.
  if (forUs === 0 || one.cluster === other.cluster || billingMonthUs === 0) return Infinity;
  const copiedUs = Math.max(crossing.delivery!.atUs, nowUs - forUs) + SKEW_US;
  return copiedUs + billingMonthUs - ((WALL_EPOCH_US + copiedUs) % billingMonthUs) + SIGNED_US;
}
