import { Digest } from '../../kernel/digest.ts';
import { sortShortList } from '../../kernel/lists.ts';
import type { Peer } from '../../kernel/peers.ts';
import {
  flag,
  integer,
  list,
  optional,
  peer,
  record,
  shared,
  table,
  text,
  type Of,
  type Shape,
} from '../../kernel/shape.ts';
import { NEVER_US } from '../../kernel/time.ts';
import { liveMembersOf } from '../../membership/members.ts';
import type { Step } from '../../feature/feature.ts';
import type { KeyRange } from '../../feature/archive.ts';
import { documentId, useShape, type UsageRecord } from '../ledger/documents.ts';
import { mergeUse } from '../ledger/records.ts';
import { History } from './history.ts';
import { END_US, UsageTables } from './tables.ts';

const reportShape = record({ keeper: peer, day: integer, requests: integer, receivedUs: integer });
export type KeeperReport = Of<typeof reportShape>;

const accountShape = record({
  /** The number of usage records at this node, stored or being written. */
  records: integer,
  /** A keeper's count of one day's requests, for a node that does not have all the records. */
  report: optional(reportShape),
  /** Whether the subscriber's payments are overdue, as a keeper gateway computed at `judgedWallUs`. */
  isInArrears: flag,
  judgedWallUs: integer,
});
export type Account = Of<typeof accountShape>;

/** A usage record whose answer is held at this gateway until the record is signed and stored. */
const pendingShape = record({
  use: shared(useShape),
  originBoot: integer,
  n: integer,
  /** True if this gateway had no earlier record for the request. */
  isNew: flag,
});
export type Pending = Readonly<Of<typeof pendingShape>>;
/** `pending` is null if no answer is waiting. */
const signingShape = record({ use: shared(useShape), pending: optional(pendingShape) });

/** A split batch; see batches.ts. `use` sums its answered parts, and is null until one of them is billable. */
const batchShape = record({ subscriber: peer, use: optional(shared(useShape)), deadlineUs: integer });
export type Batch = Of<typeof batchShape>;

/** Maximum recorded holders of a usage record, including this node. */
const MAX_HOLDERS = 16;
/** A record that some keeper still lacks, and the nodes that have stored it. A keeper may already have a resent record. */
const freshShape = record({
  use: shared(useShape),
  heldBy: list(peer, MAX_HOLDERS),
  isResent: flag,
  queuedUs: integer,
  /** When this node first sent the record to any keeper, or NEVER_US. */
  sentUs: integer,
});
/** A pending write. `from` is the sender, or this node. One sender's writes are acknowledged together. */
const writeShape = record({ use: shared(useShape), from: peer, isKept: flag });

/** The latest write or deletion of a record, until the disk completes it. `n` is the write id. */
const unstoredShape = record({ use: shared(useShape), isDropped: flag, n: integer });

/** The records below the archive key `before` remain to be resent, after `pages` pages. */
const resendShape = record({ before: text(160), pages: integer });
export type Resend = Of<typeof resendShape>;

/** The usage feature's memory. Stored records are not part of it: they are read from the archive (R2-11). */
export const usageShape = record({
  accounts: table(peer, accountShape),
  uses: integer,
  unstored: table(documentId, unstoredShape),
  /** The months that are being resent to their keepers, by subscriber and month. */
  resends: table(peer, table(integer, resendShape)),
  /** Keyed by signing request id. */
  signing: table(integer, signingShape),
  pending: table(documentId, pendingShape),
  /** Keyed by the batch's number. */
  batches: table(integer, batchShape),
  fresh: table(documentId, freshShape),
  /** Keyed by write id. */
  writes: table(integer, writeShape),
  /** The day's requests from users without an account. */
  strangers: record({ day: integer, requests: integer }),
  /** Monotonic times. */
  nextBringUs: integer,
  nextRoundUs: integer,
  /** The first account of the next anti-entropy round. */
  roundFrom: optional(peer),
});
export type Usage = Of<typeof usageShape>;
export type UsageStep = Step<Usage>;

export function usageOf(step: UsageStep): Usage {
  return (step.state ??= {
    accounts: new Map(),
    uses: 0,
    unstored: new Map(),
    resends: new Map(),
    signing: new Map(),
    pending: new Map(),
    batches: new Map(),
    fresh: new Map(),
    writes: new Map(),
    strangers: { day: 0, requests: 0 },
    nextBringUs: NEVER_US,
    nextRoundUs: NEVER_US,
    roundFrom: null,
  });
}

export function accountOf({ accounts }: Usage, subscriber: Peer): Account {
  let account = accounts.get(subscriber);
  if (account === undefined) {
    account = { records: 0, report: null, isInArrears: false, judgedWallUs: 0 };
    accounts.set(subscriber, account);
  }
  return account;
}

/** Runs a query on one subscriber's usage records. The query must follow the rules of `Archive`. */
export function readHistory<T>(
  { archive, features, pure }: UsageStep['node'],
  subscriber: Peer,
  result: Shape<T>,
  query: (history: History) => T,
): T {
  const unstored = features.usage?.unstored.values();
  return archive.read(result, (tables) =>
    query(new History(new UsageTables(tables, pure), subscriber, unstored)),
  );
}

const usesShape = list(useShape, Infinity);

export function listUses(node: UsageStep['node'], subscriber: Peer, range: KeyRange): UsageRecord[] {
  return readHistory(node, subscriber, usesShape, (history) => history.list(range));
}

const restoredShape = list(record({ subscriber: peer, records: integer }), Infinity);

/** Restores each account's number of records from the archive's totals. */
export function restoreAccounts(step: UsageStep): void {
  const { archive, pure } = step.node;
  const restored = archive.read(restoredShape, (tables) => {
    const stored = new UsageTables(tables, pure);
    return stored.subscribers().flatMap((subscriber) => {
      const { records } = new History(stored, subscriber).totals(0, END_US);
      return records === 0 ? [] : [{ subscriber, records }];
    });
  });
  for (const { subscriber, records } of restored) {
    accountOf(usageOf(step), subscriber).records = records;
    usageOf(step).uses += records;
  }
}

const foundShape = optional(useShape);

/** Finds a usage record by id, whatever its date, because gateways date a retried request differently. */
export function findUse(
  { node, state }: UsageStep,
  { subscriber, id }: Pick<UsageRecord, 'subscriber' | 'id'>,
): UsageRecord | undefined {
  const unstored = state?.unstored.get(id);
  if (unstored?.isDropped === true) return undefined;
  const use =
    unstored?.use ?? node.archive.read(foundShape, (tables) => new UsageTables(tables, node.pure).find(id));
  return use?.subscriber === subscriber ? use : undefined;
}

/** Merges in a usage record and writes it (R2-7). Returns false if this node has it or a version that supersedes it. */
export function insertUse(step: UsageStep, use: UsageRecord, from: Peer): boolean {
  const usage = usageOf(step);
  const account = accountOf(usage, use.subscriber);
  const known = findUse(step, use);
  if (known === undefined) {
    usage.uses++;
    account.records++;
  } else if (mergeUse(step.node.pure, known, use) === known) return false;
  usage.writes.set(writeUse(step, use, false), { use, from, isKept: false });
  return true;
}

/** Writes or deletes a usage record, replacing any stored or pending version. Returns the write id. */
function writeUse(step: UsageStep, use: UsageRecord, isDropped: boolean): number {
  const { writes, unstored } = usageOf(step);
  // A superseded write may never be reported as complete.
  const superseded = unstored.get(use.id);
  if (superseded !== undefined) writes.delete(superseded.n);
  const n = step.keep(use.id, isDropped ? null : use);
  unstored.set(use.id, { use, isDropped, n });
  return n;
}

/** Removes a completed write from memory. The archive now shows its effect. */
export function noteStored({ unstored }: Usage, n: number): void {
  for (const [id, write] of unstored) {
    if (write.n !== n) continue;
    unstored.delete(id);
    return;
  }
}

export function dropUse(step: UsageStep, use: UsageRecord): void {
  const usage = usageOf(step);
  const held = findUse(step, use);
  if (held === undefined) return;
  accountOf(usage, use.subscriber).records--;
  usage.uses--;
  writeUse(step, held, true);
}

/** Returns the keepers of a subscriber's usage records: two live gateways by rendezvous hashing, or else this node. */
export function keepersOf(
  { node }: Pick<UsageStep, 'node'>,
  gateways: readonly Peer[],
  subscriber: Peer,
): Peer[] {
  if (gateways.length === 0) return [node.self];
  const key = node.pure.rank(subscriber);
  const ranked = gateways.map((gateway) => {
    const { high, low } = new Digest().integer(key).integer(node.pure.rank(gateway));
    return { gateway, order: (high >>> 0) * 0x200000 + (low >>> 11) };
  });
  return sortShortList(ranked, (left, right) => left.order - right.order)
    .slice(0, 2)
    .map(({ gateway }) => gateway);
}

export function gatewaysOf({ node }: Pick<UsageStep, 'node'>): Peer[] {
  return liveMembersOf(node, 'gateway');
}

export function isKeeper(step: Pick<UsageStep, 'node'>, subscriber: Peer): boolean {
  return keepersOf(step, gatewaysOf(step), subscriber).includes(step.node.self);
}
