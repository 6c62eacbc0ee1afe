import {
  MAX_BLOCKS,
  PURPOSES,
  useShape,
  type EntryKind,
  type LedgerEntry,
  type LedgerDocument,
  type Payment,
  type Purpose,
  type Spending,
  type Subscription,
  type Tariff,
  type UsageRecord,
} from '../../../core/economy/ledger/documents.ts';
import { nameOf } from '../../../core/economy/ledger/names.ts';
import type { Pure } from '../../../core/kernel/peers.ts';
import { NEVER_US } from '../../../core/kernel/time.ts';
import { writeDocument } from '../../../core/kernel/document-codec.ts';
import { recordOf, type DiskEntry } from '../../../core/schema/disk-records.ts';
import { TestPeers } from '../../support/test-peers.ts';

export const cast = new TestPeers(['ann', 'ben', 'cid', 'gateway', 'other gateway']);
export const [ANN, BEN] = cast.names.map((_, peer) => peer);
const GATEWAY = 3;

/** Converts a UTC date, e.g. `2026-01-31T10:00`, to microseconds. */
export const at = (date: string): number => Date.parse(`${date}${date.includes('T') ? ':00Z' : ''}`) * 1_000;
/** January 2026. */
export const JANUARY = 12 * 56;

const common = { genesis: 'the genesis record', signatures: [] };

export function tariffOf(changes: Partial<Tariff> = {}): Tariff {
  return {
    ...common,
    currency: 'EUR',
    fromWallUs: at('2026-01-01'),
    noticeUs: 0,
    fixedMicros: 5_000_000,
    lifelineRequests: 20,
    blocks: [],
    renewalPpm: 0,
    jobsPpm: 0,
    levyPpm: 0,
    storageMicros: null,
    ...changes,
  };
}

/** Builds price blocks from pairs of token limit and price per 1,000 tokens. */
export function blocksOf(...blocks: [upToTokens: number, microsPerThousand: number][]): Tariff['blocks'] {
  return blocks
    .slice(0, MAX_BLOCKS)
    .map(([upToTokens, microsPerThousand]) => ({ upToTokens, microsPerThousand }));
}

export function subscriptionOf(subscriber: number, changes: Partial<Subscription> = {}): Subscription {
  const terms = { fromWallUs: at('2026-01-01'), untilWallUs: NEVER_US, prepaidTokens: 0 };
  return { ...common, subscriber, ...terms, redemption: null, ...changes };
}

export function paymentOf(subscriber: number, micros: number, changes: Partial<Payment> = {}): Payment {
  return { ...common, subscriber, micros, wallUs: at('2026-01-05'), reference: '', ...changes };
}

export function spendingOf(purpose: Purpose, micros: number, changes: Partial<Spending> = {}): Spending {
  const terms = { wallUs: at('2026-01-20'), payee: 'somebody', subscriber: null, isImport: false };
  return { ...common, purpose: PURPOSES.indexOf(purpose), micros, ...terms, reference: '', ...changes };
}

export function useOf(
  subscriber: number,
  date: string,
  tokens: number,
  changes: Partial<UsageRecord> = {},
): UsageRecord {
  const terms = {
    subscriber,
    wallUs: at(date),
    contextTokens: 0,
    generatedTokens: tokens,
    cluster: 'france',
    mibHours: null,
  };
  const use = { id: `${date} ${tokens}`, ...terms, gateway: GATEWAY, signature: '', ...changes };
  return { ...use, signature: cast.sign(use.gateway, nameOf(cast, 'use', use)) };
}

/** Returns the write that stores a usage record. */
export function writeOf(use: UsageRecord, ids: Pure = cast): DiskEntry {
  const feature = { feature: 'usage', document: writeDocument(ids, useShape, use) };
  return { key: `usage/${use.id}`, record: recordOf({ feature }) };
}

/** An entry's fields under the name of its kind, e.g. `{ payment }`. */
export type NamedEntry = { [Kind in EntryKind]?: Omit<LedgerEntry<Kind>, 'kind'> };

export function documentOf(one: NamedEntry): LedgerDocument {
  const [[kind, fields]] = Object.entries(one);
  return { ...fields, kind } as LedgerDocument;
}
