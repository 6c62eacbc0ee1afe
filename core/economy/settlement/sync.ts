/** Anti-entropy between the bridges of both clusters: a bridge lists what it has, and the receiver sends the rest. */
import type { Peer } from '../../kernel/peers.ts';
import { flag, record, type Of } from '../../kernel/shape.ts';
import { kindOf } from '../../schema/kinds.ts';
import { documentId } from '../ledger/documents.ts';
import { accountShape } from '../ledger/settlement-documents.ts';
import { updateArrears } from './arrears.ts';
import { planCopies } from './copies.ts';
import { sendStatus } from './messages.ts';
import { isOwnBridge, isRemovedBridge } from './parties.ts';
import { hashRemittances, sendRemittances } from './remittances.ts';
import {
  batchesOf,
  batchVersionsShape,
  keyOfBatch,
  type AccountState,
  type BatchVersion,
  type SettlementStep,
} from './state.ts';

export const ACCOUNT_SYNC = kindOf('DISCOVER', 13);

declare module '../../kernel/payload.ts' {
  interface Bodies {
    [ACCOUNT_SYNC]: AccountSync;
  }
}

export const accountSyncShape = record({
  account: accountShape,
  batches: batchVersionsShape,
  /** A checksum of the sender's remittances. */
  remittances: documentId,
  /** True if the sender wants the receiver's list in return, because it has not caught up since it started. */
  wantsList: flag,
});
export type AccountSync = Readonly<Of<typeof accountSyncShape>>;

/** Returns true once this bridge has received every batch that the other cluster listed after this bridge started. */
export function isCaughtUp({ missing }: AccountState): boolean {
  return missing?.length === 0;
}

/** Sends the bridges the account's status and the list of its batches. */
export function syncWith(
  step: SettlementStep,
  held: AccountState,
  bridges: readonly Peer[],
  wantsList: boolean,
): void {
  const batches = batchesOf(held).map(({ isByLeft, name, entries }) => ({
    isByLeft,
    name,
    count: entries.length,
  }));
  const body = { account: held.account, batches, remittances: hashRemittances(step, held), wantsList };
  for (const to of bridges) {
    sendStatus(step, held, to);
    step.send(ACCOUNT_SYNC, to, body);
  }
}

export function onAccountSync(step: SettlementStep, held: AccountState, sync: AccountSync, from: Peer): void {
  if (isRemovedBridge(step, from)) return;
  const counts = new Map(sync.batches.map((version) => [keyOfBatch(version), version.count]));
  for (const batch of batchesOf(held))
    if ((counts.get(keyOfBatch(batch)) ?? 0) < batch.entries.length) planCopies(step, held, batch, [from]);
  const hasSamePayments = sync.remittances === hashRemittances(step, held);
  if (!hasSamePayments) sendRemittances(step, held, from);
  if (sync.wantsList) syncWith(step, held, [from], false);
  if (isOwnBridge(step, from)) return;

  if (hasSamePayments && held.mayLackPaymentsUntilUs > 0) {
    held.mayLackPaymentsUntilUs = 0;
    updateArrears(step, held);
  }

  // The partner may have lost entries since its first list, and waiting for those would never end.
  const isMissing = (version: BatchVersion): boolean => {
    const key = keyOfBatch(version);
    return (held.batches.get(key)?.entries.length ?? 0) < Math.min(version.count, counts.get(key) ?? 0);
  };
  held.missing = (held.missing ?? sync.batches).filter(isMissing);
}
