import type {
  Account,
  Remittance,
  Statement,
  StatementItem,
} from '../../../../core/economy/ledger/settlement-documents.ts';
import type { Machine } from '../../../world/machine.ts';
import { READY } from '../../support/node-conditions.ts';
import { writtenBy, type WrittenRecords } from '../../support/written-records.ts';

/** One account with another cluster, as a bridge has written it. */
export interface WrittenAccount {
  readonly account: Account;
  readonly remittances: Remittance[];
  /** Oldest first, up to the first gap. */
  readonly statements: Statement[];
  /** By statement number. */
  readonly settled: Map<number, StatementItem[]>;
}

const known = new WeakMap<WrittenRecords, { readonly writes: number; readonly accounts: WrittenAccount[] }>();

/** Returns the accounts that a running bridge has written. */
export function writtenAccounts(machine: Machine): readonly WrittenAccount[] {
  const written = writtenBy(machine);
  if (!written?.settlement.size || machine.node.phase !== READY) return [];
  if (known.get(written)?.writes !== written.settlementWrites)
    known.set(written, { writes: written.settlementWrites, accounts: groupRecords(written) });
  return known.get(written)!.accounts;
}

function groupRecords({ settlement }: WrittenRecords): WrittenAccount[] {
  const accounts = new Map<string, WrittenAccount>();
  for (const key of [...settlement.keys()].sort((left, right) => (left < right ? -1 : 1))) {
    const { account, statement, page, remittance } = settlement.get(key)!;
    const [, name] = key.split('/');
    if (!accounts.has(name))
      accounts.set(name, {
        account,
        remittances: [],
        statements: [],
        settled: new Map(),
      });
    const held = accounts.get(name)!;
    if (remittance !== null) held.remittances.push(remittance);
    if (page !== null)
      held.settled.set(page.statement, [...(held.settled.get(page.statement) ?? []), ...page.items]);
    if (statement?.number === held.statements.length + 1) held.statements.push(statement);
  }
  return [...accounts.values()];
}
