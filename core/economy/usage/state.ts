import { Digest } from '../../kernel/digest.ts';
import { GrowingMap } from '../../kernel/growing-map.ts';
import { sortFew } from '../../kernel/lists.ts';
import type { Peer } from '../../kernel/peers.ts';
import { flag, integer, list, optional, peer, record, shared, table, type Of } from '../../kernel/shape.ts';
import { NEVER_US } from '../../kernel/time.ts';
import { liveMembersOf } from '../../membership/members.ts';
import type { Step } from '../../feature/feature.ts';
import { recordsOf } from '../ledger/accounts.ts';
import { dayOf, monthOf } from '../billing/calendar.ts';
import { documentId, useShape, type Use } from '../ledger/documents.ts';
import { mergeUse, mergeUses, tokensOf, type Records } from '../ledger/records.ts';

const accountShape = record({
  /** Usage records, stored or being written, by month and id. */
  months: table(integer, table(documentId, shared(useShape))),
  /** The latest day with usage. `requests` is the number of requests known for that day. */
  day: integer,
  requests: integer,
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

/** Maximum recorded holders of a usage record, including this node. */
const MAX_HOLDERS = 16;
/** A record that some keeper still lacks, and the nodes that have stored it. */
const freshShape = record({ use: shared(useShape), heldBy: list(peer, MAX_HOLDERS) });
/** A pending write. `from` is the sender, or this node. One sender's writes are acknowledged together. */
const writeShape = record({ use: shared(useShape), from: peer, isKept: flag });

export const usageShape = record({
  accounts: table(peer, accountShape),
  uses: integer,
  /** Keyed by signing request id. */
  signing: table(integer, signingShape),
  pending: table(documentId, pendingShape),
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
    signing: new Map(),
    pending: new Map(),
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
    account = { months: new Map(), day: 0, requests: 0, isInArrears: false, judgedWallUs: 0 };
    accounts.set(subscriber, account);
  }
  return account;
}

/** Finds a usage record by id. It searches every month, because gateways date a retried request differently. */
export function findUse(
  { state }: UsageStep,
  { subscriber, id }: Pick<Use, 'subscriber' | 'id'>,
): Use | undefined {
  for (const uses of state?.accounts.get(subscriber)?.months.values() ?? []) {
    const use = uses.get(id);
    if (use !== undefined) return use;
  }
  return undefined;
}

/** Merges in a usage record (R2-7). Returns null if this node already has it or a version that supersedes it. */
export function insertUse(step: UsageStep, use: Use): Use | null {
  const usage = usageOf(step);
  const { pure, config } = step.node;
  const account = accountOf(usage, use.subscriber);
  const known = findUse(step, use);
  const kept = known === undefined ? use : mergeUse(pure, known, use);
  if (kept === known) return null;
  const month = monthOf(config.parameters, kept.wallUs);
  if (known === undefined) usage.uses++;
  else {
    countRequests(account, dayOf(config.parameters, known.wallUs), -requestsOf(known));
    if (monthOf(config.parameters, known.wallUs) !== month) removeUse(step, account, known);
  }
  let uses = account.months.get(month);
  if (uses === undefined) account.months.set(month, (uses = new GrowingMap()));
  uses.set(use.id, kept);
  countRequests(account, dayOf(config.parameters, kept.wallUs), requestsOf(kept));
  return kept;
}

function removeUse({ node }: UsageStep, { months }: Account, { id, wallUs }: Use): void {
  const month = monthOf(node.config.parameters, wallUs);
  const uses = months.get(month)!;
  uses.delete(id);
  if (uses.size === 0) months.delete(month);
}

/** A cancelled record has no tokens and does not count as a request. */
export function requestsOf(use: Use): number {
  return tokensOf(use) > 0 ? 1 : 0;
}

function countRequests(account: Account, day: number, more: number): void {
  if (day > account.day) [account.day, account.requests] = [day, 0];
  if (day === account.day) account.requests += more;
}

/** Deletes the record of an answer that was never sent. */
export function retractUse(step: UsageStep, use: Use): void {
  const account = accountOf(usageOf(step), use.subscriber);
  const held = findUse(step, use) ?? use;
  countRequests(account, dayOf(step.node.config.parameters, held.wallUs), -requestsOf(held));
  dropUse(step, use);
}

/** Writes a usage record, replacing any stored or pending version. */
export function writeUse(step: UsageStep, use: Use, from: Peer): void {
  const { writes } = usageOf(step);
  forgetWrites(writes, use.id);
  writes.set(step.keep(use.id, use), { use, from, isKept: false });
}

/** Forgets the pending writes of a usage record, because a superseded write may never be reported as complete. */
function forgetWrites(writes: Usage['writes'], id: string): void {
  for (const [n, { use, isKept }] of writes) if (use.id === id && !isKept) writes.delete(n);
}

export function dropUse(step: UsageStep, use: Use): void {
  const usage = usageOf(step);
  const held = findUse(step, use);
  if (held === undefined) return;
  removeUse(step, accountOf(usage, use.subscriber), held);
  usage.uses--;
  forgetWrites(usage.writes, use.id);
  step.keep(use.id, null);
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
  return sortFew(ranked, (left, right) => left.order - right.order)
    .slice(0, 2)
    .map(({ gateway }) => gateway);
}

export function gatewaysOf({ node }: Pick<UsageStep, 'node'>): Peer[] {
  return liveMembersOf(node, 'gateway');
}

export function isKeeper(step: Pick<UsageStep, 'node'>, subscriber: Peer): boolean {
  return keepersOf(step, gatewaysOf(step), subscriber).includes(step.node.self);
}

/** Returns the ledger records together with one subscriber's usage records up to a date. */
export function recordsOfSubscriber(
  node: UsageStep['node'],
  subscriber: Peer,
  untilWallUs = NEVER_US,
): Records {
  const usage = node.features['usage'] as Usage | null;
  const uses: Use[] = [];
  for (const month of usage?.accounts.get(subscriber)?.months.values() ?? [])
    for (const use of month.values()) if (use.wallUs <= untilWallUs) uses.push(use);
  return { ...recordsOf(node), uses: new Map([[subscriber, mergeUses(node.pure, uses)]]) };
}
