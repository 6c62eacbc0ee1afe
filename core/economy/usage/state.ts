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
import { joinUse, joinUses, tokensOf, type Records } from '../ledger/records.ts';

/** What a node has of one subscriber. */
const accountShape = record({
  /** Uses on its disk, or on their way there, by month and id. */
  months: table(integer, table(documentId, shared(useShape))),
  /** The last day on which something was used, and how many requests of it are known here. */
  day: integer,
  requests: integer,
  /** As whoever keeps the account has worked it out, and when that was. */
  isInArrears: flag,
  judgedWallUs: integer,
});
export type Account = Of<typeof accountShape>;

/** A use whose answer waits at this gateway: for KEYS first, and then for a disk. */
const pendingShape = record({
  use: shared(useShape),
  originBoot: integer,
  n: integer,
  /** Whether nothing was known here of the same request. */
  isNew: flag,
});
export type Pending = Readonly<Of<typeof pendingShape>>;
/** Null: no answer waits for it. */
const signingShape = record({ use: shared(useShape), pending: optional(pendingShape) });

/** Nodes that a use can have been brought to, this one included. */
const MAX_HOLDERS = 16;
/** A use that has yet to reach a keeper, and on whose disks it is. */
const freshShape = record({ use: shared(useShape), heldBy: list(peer, MAX_HOLDERS) });
/** What the disk is writing, and who has brought it: this node itself, if it is its own. Those of one peer are answered together. */
const writeShape = record({ use: shared(useShape), from: peer, isKept: flag });

export const usageShape = record({
  accounts: table(peer, accountShape),
  /** Of all accounts together. */
  uses: integer,
  /** By the number under which KEYS was asked. */
  signing: table(integer, signingShape),
  pending: table(documentId, pendingShape),
  fresh: table(documentId, freshShape),
  /** By the number under which the disk was asked. */
  writes: table(integer, writeShape),
  /** Requests of people without an account, on that day. */
  strangers: record({ day: integer, requests: integer }),
  /** By the steady clock. */
  nextBringUs: integer,
  nextRoundUs: integer,
  /** The account with which the next round begins. */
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

/** The use that this node holds under an id. Gateways date a retried request differently, so it may be in any month. */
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

/** R2-7: takes in a use. Null, if this node has had it, or one that counts before it. */
export function takeUse(step: UsageStep, use: Use): Use | null {
  const usage = usageOf(step);
  const { pure, config } = step.node;
  const account = accountOf(usage, use.subscriber);
  const known = findUse(step, use);
  const kept = known === undefined ? use : joinUse(pure, known, use);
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

/** What was refused is no request of its day. */
export function requestsOf(use: Use): number {
  return tokensOf(use) > 0 ? 1 : 0;
}

function countRequests(account: Account, day: number, more: number): void {
  if (day > account.day) [account.day, account.requests] = [day, 0];
  if (day === account.day) account.requests += more;
}

/** Forgets the use of an answer that has not left. */
export function takeBack(step: UsageStep, use: Use): void {
  const account = accountOf(usageOf(step), use.subscriber);
  const held = findUse(step, use) ?? use;
  countRequests(account, dayOf(step.node.config.parameters, held.wallUs), -requestsOf(held));
  dropUse(step, use);
}

/** Has the disk keep a use in the place of what it had, or was to have, under its id. */
export function writeUse(step: UsageStep, use: Use, from: Peer): void {
  const { writes } = usageOf(step);
  forgetWrites(writes, use.id);
  writes.set(step.keep(use.id, use), { use, from, isKept: false });
}

/** The disk says nothing of what has been replaced before it was written. */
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

/**
 * The two nodes that keep what a subscriber has used: those gateways of the cluster, of all that are there, that a hash of both ranks
 * highest. A cluster where nobody knows who is there has one keeper, the gateway that was asked.
 */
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

/** Those of the cluster that are there. */
export function gatewaysOf({ node }: Pick<UsageStep, 'node'>): Peer[] {
  return liveMembersOf(node, 'gateway');
}

export function isKeeper(step: Pick<UsageStep, 'node'>, subscriber: Peer): boolean {
  return keepersOf(step, gatewaysOf(step), subscriber).includes(step.node.self);
}

/** All that a node knows of a subscriber: what operators have signed, and what it has used until then. */
export function recordsOfSubscriber(
  node: UsageStep['node'],
  subscriber: Peer,
  untilWallUs = NEVER_US,
): Records {
  const usage = node.features['usage'] as Usage | null;
  const uses: Use[] = [];
  for (const month of usage?.accounts.get(subscriber)?.months.values() ?? [])
    for (const use of month.values()) if (use.wallUs <= untilWallUs) uses.push(use);
  return { ...recordsOf(node), uses: new Map([[subscriber, joinUses(node.pure, uses)]]) };
}
