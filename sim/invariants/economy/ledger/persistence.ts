import type { UsageRecord } from '../../../../core/economy/ledger/documents.ts';
import type { Machine } from '../../../world/machine.ts';
import type { World } from '../../../world/world.ts';
import { hasLostData, hasLostPart } from '../../fault-model/history.ts';
import { ALWAYS } from '../../fault-model/limits.ts';
import { isHonest } from '../../support/node-conditions.ts';
import { InternalCheck } from '../../support/invariant.ts';
import { tokensOf, usesAt } from '../support/accounts.ts';
import { isPaidFor } from '../settlement/agreed-prices.ts';
import { flatMap } from '../../support/lists.ts';

/** Each node is checked every `EVERY` seconds, or every (record count / `RECORDS`) seconds if that is longer. */
const EVERY = 4;
const RECORDS = 2;

/** Extracts the record type from the key of a settlement record. */
const SORT = /^settlement\/[^/]+\/(entries|partner|statement|items|remittance)\//;

/** A node's record counts and usage records at its last check. */
interface Snapshot {
  readonly startCount: number;
  readonly counts: string;
  readonly uses: readonly UsageRecord[];
  atUs: number;
}

/** Checks that each node would recover all its billing state if it crashed now (R2-10). */
export class LedgerPersistenceCheck extends InternalCheck {
  readonly name = 'ledger-persistence';
  readonly holds = ALWAYS;
  readonly promise =
    'once its writes have completed, a node’s ledger, usage and settlement state matches its disk';
  readonly watches = { ticks: true } as const;
  private readonly had = new Map<number, Snapshot>();

  override onTick(world: World): void {
    if (!isPaidFor(world)) return;
    const second = Math.floor(world.nowUs / 1_000_000);
    for (const machine of world.own) {
      const every = Math.max(EVERY, Math.floor(machine.disk.records.size / RECORDS));
      if ((second + machine.index) % every === 0 && isAtRest(machine)) this.check(world, machine);
    }
  }

  private check(world: World, machine: Machine): void {
    const { features } = machine.node;
    const ledger = features.ledger;
    const usage = features.usage;
    const settlement = features.settlement;
    if (ledger === null && usage === null && settlement === null) return;
    this.checked++;
    if (usage !== null && usage.unstored.size > 0)
      this.violate(world, `${machine.spec.name} keeps usage records in memory after writing them`);
    const { records } = machine.disk;
    const users = [...(usage?.accounts ?? [])];
    const accounts = [...(settlement?.accounts.values() ?? [])];
    const batches = flatMap(accounts, (held) => [...held.batches.values()]);
    const known = {
      ledger: ledger?.documents.size ?? 0,
      usage: sumOf(users, ([, account]) => account.records),
      entries: batches.filter(({ signature }) => signature === null).length,
      partner: batches.filter(({ signature }) => signature !== null).length,
      statement: sumOf(accounts, ({ statements }) => statements.length),
      items: sumOf(accounts, ({ settled }) => sumOf([...settled.values()], (pages) => pages.length)),
      remittance: sumOf(accounts, ({ remittances }) => remittances.size),
    };
    const counts = `${machine.startCount} ${records.size} ${Object.values(known).join(' ')}`;
    // Skip the scan if nothing has changed, which is the usual case.
    const before = this.had.get(machine.index);
    if (before?.counts === counts) {
      before.atUs = world.nowUs;
      return;
    }
    const written = new Map<string, number>();
    for (const key of records.keys()) {
      const name = key.startsWith('usage/')
        ? 'usage'
        : key.startsWith('ledger/')
          ? 'ledger'
          : SORT.exec(key)?.[1];
      if (name !== undefined) written.set(name, (written.get(name) ?? 0) + 1);
    }
    const wrong = Object.entries(known).filter(([sort, count]) => count !== (written.get(sort) ?? 0));
    for (const [sort, count] of wrong)
      this.violate(
        world,
        `${machine.spec.name} has ${count} ${sort} records in memory but ${written.get(sort) ?? 0} on its disk`,
      );
    this.compare(
      world,
      machine,
      counts,
      flatMap(users, ([user]) => [...usesAt(machine.node, user).values()]),
    );
  }

  /** Checks that a restart does not increase the tokens recorded for a request. */
  private compare(world: World, machine: Machine, counts: string, uses: readonly UsageRecord[]): void {
    const { index, startCount, spec } = machine;
    const before = this.had.get(index);
    this.had.set(index, { startCount, counts, uses, atUs: world.nowUs });
    if (before === undefined || before.startCount === startCount || hasLostData(machine, before.atUs)) return;
    const known = new Map(uses.map((use) => [use.id, tokensOf(use)]));
    if (before.uses.some((use) => (known.get(use.id) ?? 0) > tokensOf(use)))
      this.violate(world, `${spec.name} records more tokens for a request after a restart`);
  }
}

function sumOf<T>(items: readonly T[], count: (item: T) => number): number {
  return items.reduce((sum, item) => sum + count(item), 0);
}

/** Returns true if the node is running, has no pending writes, and has a reliable disk. */
function isAtRest(machine: Machine): boolean {
  const { node } = machine;
  return isHonest(machine) && node.features.writes === null && !hasLostPart(machine);
}
