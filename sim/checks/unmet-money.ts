import type { AccountState } from '../../core/economy/settlement/state.ts';
import { compareTexts } from '../../core/kernel/texts.ts';
import { SECOND_US } from '../../core/kernel/time.ts';
import { isHonest } from '../invariants/support/node-conditions.ts';
import { WALL_EPOCH_US } from '../base/clocks.ts';
import type { Machine } from '../world/machine.ts';
import type { World } from '../world/world.ts';
import { arePeered } from './reachable-clusters.ts';
import { flatMap, flatten } from '../invariants/support/lists.ts';
import { isAvailable } from '../invariants/fault-model/recovery.ts';

const MAX_REPORTED = 3;
/** Timeout after which operators try another node. */
const FAILOVER_US = 5 * SECOND_US;

/** Checks that signed billing documents are accepted and reach all members (R2-10). */
export function missingLedgerEntries(world: World, machines: readonly Machine[]): string[] {
  return flatMap(world.treasurers.list, ({ cluster, courier }) => {
    const own = machines.filter(
      (one) => one.cluster === cluster && isHonest(one) && isAvailable(world, one, machines),
    );
    const ledgers = own.map(({ node }) => node.features.ledger);
    const names = new Set<string>();
    for (const ledger of ledgers) for (const name of ledger?.documents.keys() ?? []) names.add(name);
    const waiting =
      own.length > 0 && courier.nextUs(world.nowUs) <= world.nowUs - FAILOVER_US
        ? [`no node accepts the ledger documents from the operators of ${own[0].spec.cluster}`]
        : [];
    const missing = flatMap(own, ({ spec, node }, i) => {
      const documents = ledgers[i]?.documents;
      if (documents?.size === names.size || names.size > node.config.parameters.maxLedger) return [];
      const lacking = [...names].filter((name) => documents?.has(name) !== true).sort(compareTexts);
      return lacking
        .slice(0, MAX_REPORTED)
        .map((name) => `${spec.name} lacks ledger document ${name.slice(0, 12)}`);
    });
    return [...waiting, ...missing];
  });
}

/** Checks that usage known to both clusters is settled, and that all their bridges have the statements and payments (R2-9). */
export function unsettledMonths(world: World, machines: readonly Machine[]): string[] {
  return flatMap(settleableAccounts(world, machines), (account) => {
    const { between, all, held } = account;
    const last = Math.max(...held.map((one) => one?.statements.length ?? 0));
    const behind = flatMap(all, ({ spec }, i) =>
      (held[i]?.statements.length ?? 0) < last
        ? [`${spec.name} lacks a statement of ${between.join(' and ')}`]
        : [],
    );
    const paid = flatMap(held, (one) => [...(one?.remittances.keys() ?? [])]);
    const unpaid = flatMap(all, ({ spec }, i) =>
      paid.some((one) => held[i]?.remittances.has(one) !== true)
        ? [`${spec.name} lacks a payment of ${between.join(' and ')}`]
        : [],
    );
    const open = isOpen(account) ? [`${between.join(' and ')} have unsettled usage from a past month`] : [];
    return [...behind, ...unpaid, ...open];
  });
}

/** Checks that two clusters sign a statement soon after each month ends (R2-9). */
export function unsignedMonths(world: World, machines: readonly Machine[]): string[] {
  return flatMap(settleableAccounts(world, machines), (account) => {
    const { between, held, monthUs } = account;
    const signedWallUs = Math.max(0, ...held.map((one) => one?.statements.at(-1)?.wallUs ?? 0));
    if (signedWallUs >= monthUs - 1 || !isOpen(account)) return [];
    const endedUs = monthUs - WALL_EPOCH_US;
    return [`${between.join(' and ')} have no statement for the month that ended at ${endedUs} µs`];
  });
}

/** Each bridge's copy of an inter-cluster account that can be settled now. */
interface SettleableAccount {
  readonly between: readonly string[];
  readonly all: readonly Machine[];
  readonly held: readonly (AccountState | undefined)[];
  /** Wall-clock start of the current month. */
  readonly monthUs: number;
}

function settleableAccounts(world: World, machines: readonly Machine[]): SettleableAccount[] {
  const { billingMonthUs } = world.scenario.parameters;
  if (billingMonthUs === 0) return [];
  const monthUs = Math.floor((WALL_EPOCH_US + world.nowUs) / billingMonthUs) * billingMonthUs;
  return flatMap(world.scenario.peerings, ({ between, price }) => {
    if (price === undefined || !arePeered(world, between[0], between[1])) return [];
    const all = world.machines.filter(
      ({ spec }) => between.includes(spec.cluster) && spec.types.includes('bridge'),
    );
    // Settlement needs every signer to be available.
    if (!all.every((one) => isHonest(one) && isAvailable(world, one, machines))) return [];
    return [{ between, all, held: all.map((one) => heldBy(one, between, all)), monthUs }];
  });
}

/** Returns true if both clusters have recorded the same unsettled entry. */
function isOpen({ between, all, held, monthUs }: SettleableAccount): boolean {
  const [left, right] = between.map((name) =>
    openIn(
      flatMap(held, (one, i) => (all[i].spec.cluster === name && one !== undefined ? [one] : [])),
      monthUs,
    ),
  );
  return [...left].some((id) => right.has(id));
}

/** Returns the clusters that a bridge throttles because of unpaid debts. */
export function debtorsOf({ machines }: World, { node }: Machine): string[] {
  const state = node.features.settlement;
  return flatMap(
    [...(state?.accounts.values() ?? [])].filter(({ isLimited }) => isLimited),
    ({ account: { left, right } }) => {
      const other = left === node.bridge?.agreements.own ? right : left;
      return machines.find((one) => one.node.bridge?.agreements.own === other)?.spec.cluster ?? [];
    },
  );
}

/** Returns a bridge's copy of the account between two clusters. */
function heldBy(
  { node }: Machine,
  between: readonly string[],
  bridges: readonly Machine[],
): AccountState | undefined {
  const keys = new Set(bridges.map((one) => one.node.bridge?.agreements.own));
  const state = node.features.settlement;
  return [...(state?.accounts.values() ?? [])].find(
    ({ account }) => between.length === 2 && keys.has(account.left) && keys.has(account.right),
  );
}

/** Returns the unsettled entries older than `beforeWallUs`, as `"<id> <price>"`. */
function openIn(held: readonly AccountState[], beforeWallUs: number): Set<string> {
  const settled = new Set(flatMap(held, (one) => flatten(flatten(one.settled.values())).map(({ id }) => id)));
  const sinceWallUs = Math.max(0, ...held.map(({ statements }) => statements.at(-3)?.wallUs ?? 0));
  const open = flatMap(held, ({ batches }) =>
    flatMap([...batches.values()], ({ entries }) => entries),
  ).filter(({ id, wallUs }) => !settled.has(id) && wallUs < beforeWallUs && wallUs > sinceWallUs);
  // If two bridges recorded the same request, use the lower price.
  const prices = new Map<string, number>();
  for (const { id, micros } of open) prices.set(id, Math.min(micros, prices.get(id) ?? Infinity));
  return new Set([...prices].map(([id, micros]) => `${id} ${micros}`));
}
