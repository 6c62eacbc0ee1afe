import { nameOf } from '../../core/economy/ledger/names.ts';
import type { Account, StatementItem } from '../../core/economy/ledger/settlement-documents.ts';
import { keyOf, settlementRecordShape, type SettlementRecord } from '../../core/economy/settlement/state.ts';
import { readDocument } from '../../core/kernel/document-codec.ts';
import type { Pure } from '../../core/kernel/peers.ts';
import { compareTexts } from '../../core/kernel/texts.ts';
import {
  keyOfItem,
  type StoredAccount,
  type StoredStatement,
} from '../invariants/economy/settlement/crossings.ts';
import type { Machine } from '../world/machine.ts';

/** Reads one account between clusters from the bridges' disks, whether or not the bridges run. */
export class StoredAccounts {
  private readonly pure: Pure;
  private readonly prefix: string;
  private readonly leftCluster: string;
  private readonly decoded = new WeakMap<object, SettlementRecord | null>();
  /** The last result for each bridge, with the records that it came from. */
  private readonly known = new Map<Machine, { records: SettlementRecord[]; account: StoredAccount }>();

  constructor(pure: Pure, account: Account, leftCluster: string) {
    this.pure = pure;
    this.prefix = `settlement/${keyOf(account)}/`;
    this.leftCluster = leftCluster;
  }

  accountOn(bridge: Machine): StoredAccount {
    const records = this.recordsOn(bridge);
    const before = this.known.get(bridge);
    if (before?.records.length === records.length && records.every((one, i) => one === before.records[i]))
      return before.account;
    const entries = new Set(records.flatMap((record) => this.debtsIn(bridge, record).map(keyOfItem)));
    const account = { entries, statements: chainOf(this.pure, records) };
    this.known.set(bridge, { records, account });
    return account;
  }

  /** Returns true if a disk has the consuming cluster's entry for an answer, or its item. This is faster than `accountOn`. */
  hasDebt(bridge: Machine, { id, isLeft }: Pick<StatementItem, 'id' | 'isLeft'>): boolean {
    return this.recordsOn(bridge).some((record) =>
      (record.page?.items ?? this.debtsIn(bridge, record)).some(
        (one) => one.id === id && one.isLeft === isLeft,
      ),
    );
  }

  /** Returns the bridge's records in key order. A running node still has those that have rotted since it started. */
  private recordsOn({ disk, isUp }: Machine): SettlementRecord[] {
    const { decoded, prefix, pure } = this;
    const isLost = (key: string): boolean => disk.isRotten(key) && (!isUp || disk.unloaded.has(key));
    const keys = disk.records.keys().filter((key) => key.startsWith(prefix) && !isLost(key));
    return keys.sort(compareTexts).flatMap((key) => {
      const record = disk.records.get(key)!;
      if (!decoded.has(record))
        decoded.set(record, readDocument(pure, settlementRecordShape, record.feature?.document ?? ''));
      return decoded.get(record) ?? [];
    });
  }

  /** Returns the entries in a record that the consuming cluster has recorded. */
  private debtsIn({ spec }: Machine, { batch, batchSignature }: SettlementRecord): StatementItem[] {
    const isByLeft = (spec.cluster === this.leftCluster) === (batchSignature === null);
    return (batch?.entries ?? []).filter(({ isLeft }) => isLeft !== isByLeft);
  }
}

function chainOf(pure: Pure, records: readonly SettlementRecord[]): StoredStatement[] {
  const chain: StoredStatement[] = [];
  for (const { statement } of records) {
    if (statement?.number !== chain.length + 1 || statement.previous !== (chain.at(-1)?.name ?? '')) continue;
    const items = records.flatMap(({ page }) => (page?.statement === statement.number ? page.items : []));
    const micros = items.reduce((sum, item) => sum + item.micros, 0);
    const isWhole =
      items.length === statement.count && micros === statement.leftMicros + statement.rightMicros;
    chain.push({
      ...statement,
      name: nameOf(pure, 'statement', statement),
      listed: isWhole ? items : null,
    });
  }
  return chain;
}
