import { keyOf } from '../../core/economy/settlement/state.ts';
import { compareTexts } from '../../core/kernel/texts.ts';
import { SECOND_US } from '../../core/kernel/time.ts';
import { isHonest } from '../invariants/support/node-conditions.ts';
import { hadByzantineBridge } from '../invariants/economy/settlement/agreed-prices.ts';
import { tradesOf } from '../invariants/economy/settlement/crossings.ts';
import type { Machine } from '../world/machine.ts';
import type { World } from '../world/world.ts';
import { arePeered } from './reachable-clusters.ts';
import { flatMap } from '../invariants/support/lists.ts';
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

/** Checks that the available bridges of two clusters have the same statements and payments (R2-9). */
export function divergentAccounts(world: World, machines: readonly Machine[]): string[] {
  return flatMap(tradesOf(world), ({ account, between, bridges }) => {
    if (!arePeered(world, between[0], between[1]) || hadByzantineBridge(world, between)) return [];
    const available = bridges.filter((one) => isHonest(one) && isAvailable(world, one, machines));
    const held = available.map(({ node }) => node.features.settlement?.accounts.get(keyOf(account)));
    const count = Math.max(0, ...held.map((one) => one?.statements.length ?? 0));
    const payments = flatMap(held, (one) => [...(one?.remittances.keys() ?? [])]);
    return flatMap(available, ({ spec }, i) => {
      const lacks = (what: string): string => `${spec.name} lacks ${what} of ${between.join(' and ')}`;
      return [
        ...((held[i]?.statements.length ?? 0) < count ? [lacks('a statement')] : []),
        ...(payments.some((key) => held[i]?.remittances.has(key) !== true) ? [lacks('a payment')] : []),
      ];
    });
  });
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
