import { compareTexts } from '../../kernel/texts.ts';
import { Digest } from '../../kernel/digest.ts';
import { sumUp } from '../../kernel/growing-map.ts';
import { append } from '../../kernel/lists.ts';
import type { Peer } from '../../kernel/peers.ts';
import { flag, integer, list, peer, record, shared, text, upTo, type Of } from '../../kernel/shape.ts';
import { NEVER_US } from '../../kernel/time.ts';
import { kindOf } from '../../schema/kinds.ts';
import { dayOf } from '../billing/calendar.ts';
import { documentId, useShape, type Use } from '../ledger/documents.ts';
import { nameOf } from '../ledger/names.ts';
import { isInArrears } from './quotas.ts';
import { tokensOf } from '../ledger/records.ts';
import {
  accountOf,
  dropUse,
  findUse,
  gatewaysOf,
  isKeeper,
  keepersOf,
  requestsOf,
  insertUse,
  usageOf,
  writeUse,
  type Account,
  type Usage,
  type UsageStep,
} from './state.ts';

/**
 * Each usage record is replicated to the subscriber's two keepers, which are gateways (R2-10). The node that created it
 * retries until both acknowledge the write. Periodic anti-entropy between keepers repairs lost disks, restored backups
 * and new keepers.
 */
export const USES_PUSH = kindOf('REPLICATE', 7);
export const USES_ACK = kindOf('REPLICATE', 8);
export const USES_SYNC = kindOf('DISCOVER', 15);

/** Batching delay. AGAIN_US is the retry interval, and ROUND_US the anti-entropy interval. */
const BATCH_US = 1_000_000;
const RETRY_US = 5_000_000;
const ROUND_US = 60_000_000;
/** Anti-entropy skips records newer than this: a request lasts up to 60 s, and clocks differ by up to 30 s. */
const SETTLED_US = 120_000_000;

const MAX_PUSHED = 16;
/** Maximum messages sent to one keeper at once. */
const MAX_MESSAGES = 8;
const ACCOUNTS_A_ROUND = 64;
const MAX_COMPARED = 256;

export const usesPushShape = record({ uses: list(shared(useShape), MAX_PUSHED) });
export type UsesPush = Readonly<Of<typeof usesPushShape>>;

const accountViewShape = record({ subscriber: peer, day: integer, requests: integer, isInArrears: flag });
export const usesAckShape = record({
  /** The token count of the version that the keeper holds, which may differ from the version last sent. */
  uses: list(record({ id: documentId, tokens: integer }), MAX_PUSHED),
  /** The keeper's view of these subscribers' accounts. */
  accounts: list(accountViewShape, MAX_PUSHED),
});
export type UsesAck = Readonly<Of<typeof usesAckShape>>;

const monthShape = record({ subscriber: peer, month: integer, sum: text(16) });
export const usesSyncShape = record({
  /** The checksums exclude usage records dated after this time. */
  untilWallUs: integer,
  months: list(monthShape, MAX_COMPARED),
  /** 0 for the initial message, 1 for the reply, which ends the exchange. */
  step: upTo(1),
});
export type UsesSync = Readonly<Of<typeof usesSyncShape>>;

export function nextReplicationUs({ nextBringUs, nextRoundUs }: Usage): number {
  return Math.min(nextBringUs, nextRoundUs);
}

export function startRounds(step: UsageStep): void {
  const usage = usageOf(step);
  if (usage.nextRoundUs === NEVER_US) usage.nextRoundUs = step.now.monoUs + ROUND_US;
}

/** Queues a usage record to be sent to its keepers after `inUs`. */
export function queueForKeepers(step: UsageStep, use: Use, heldBy: readonly Peer[], inUs = BATCH_US): void {
  const usage = usageOf(step);
  const fresh = usage.fresh.get(use.id);
  const known = fresh !== undefined && tokensOf(fresh.use) === tokensOf(use) ? fresh.heldBy : [];
  usage.fresh.set(use.id, { use, heldBy: [...new Set([...known, ...heldBy])] });
  usage.nextBringUs = Math.min(usage.nextBringUs, step.now.monoUs + inUs);
}

/** Records that `holder` has stored this record, or a version that supersedes it. */
export function noteHolder(step: UsageStep, id: string, tokens: number, holder: Peer): void {
  const fresh = usageOf(step).fresh.get(id);
  if (fresh !== undefined && tokens <= tokensOf(fresh.use) && !fresh.heldBy.includes(holder))
    fresh.heldBy.push(holder);
}

export function replicateUses(step: UsageStep): void {
  const usage = usageOf(step);
  if (step.now.monoUs >= usage.nextBringUs) pushFresh(step, usage);
  if (step.now.monoUs >= usage.nextRoundUs) syncAccounts(step, usage);
}

function pushFresh(step: UsageStep, usage: Usage): void {
  const gateways = gatewaysOf(step);
  const { self } = step.node;
  const missing = new Map<Peer, Use[]>();
  for (const id of [...usage.fresh.keys()].sort(compareTexts)) {
    const { use, heldBy } = usage.fresh.get(id)!;
    const keepers = keepersOf(step, gateways, use.subscriber);
    const lacking = keepers.filter((keeper) => !heldBy.includes(keeper));
    // A second keeper may be down and hold another version. Keep a recent record queued until anti-entropy covers it.
    const isSettled = keepers.length > 1 || use.wallUs <= step.now.wallUs - SETTLED_US;
    if (lacking.length === 0 && isSettled) {
      usage.fresh.delete(id);
      // Both keepers have the record, so other nodes can delete it.
      if (!keepers.includes(self)) dropUse(step, use);
    }
    for (const keeper of lacking) if (keeper !== self) append(missing, keeper, use);
  }
  for (const keeper of [...missing.keys()].sort((left, right) => rankOf(step, left) - rankOf(step, right))) {
    const uses = missing.get(keeper)!.slice(0, MAX_MESSAGES * MAX_PUSHED);
    for (let i = 0; i < uses.length; i += MAX_PUSHED)
      step.send(USES_PUSH, keeper, { uses: uses.slice(i, i + MAX_PUSHED) });
  }
  usage.nextBringUs = usage.fresh.size === 0 ? NEVER_US : step.now.monoUs + RETRY_US;
}

function rankOf({ node }: UsageStep, peer: Peer): number {
  return node.pure.rank(peer);
}

/** Stores records from another member, and acknowledges them once they are on disk. */
export function receiveUses(step: UsageStep, { uses }: UsesPush, from: Peer): void {
  const { pure, config } = step.node;
  const usage = usageOf(step);
  startRounds(step);
  const stored: Use[] = [];
  for (const use of uses) {
    if (!pure.verify(use.gateway, nameOf(pure, 'use', use), use.signature)) continue;
    const kept = usage.uses < config.parameters.maxUses ? insertUse(step, use) : null;
    if (kept !== null) writeUse(step, kept, from);
    else if (isOnDisk(step, use)) stored.push(use);
  }
  sendAck(step, from, stored);
}

export function isOnDisk(step: UsageStep, use: Use): boolean {
  const isWriting = [...usageOf(step).writes.values()].some(
    (write) => write.use.id === use.id && !write.isKept,
  );
  return !isWriting && findUse(step, use) !== undefined;
}

/** Handles a finished write of a received record. Acknowledges when all of that sender's writes are done. */
export function onReceivedStored(step: UsageStep, n: number): void {
  const { writes } = usageOf(step);
  const { use, from } = writes.get(n)!;
  writes.set(n, { use, from, isKept: true });
  const ofPeer = [...writes].filter(([, write]) => write.from === from);
  if (ofPeer.some(([, { isKept }]) => !isKept)) return;
  for (const [asked] of ofPeer) writes.delete(asked);
  sendAck(
    step,
    from,
    ofPeer.sort(([left], [right]) => left - right).map(([, write]) => write.use),
  );
}

function sendAck(step: UsageStep, to: Peer, uses: readonly Use[]): void {
  for (let i = 0; i < uses.length; i += MAX_PUSHED) {
    const some = uses.slice(i, i + MAX_PUSHED);
    const subscribers = [...new Set(some.map(({ subscriber }) => subscriber))];
    const accounts = subscribers.map((subscriber) => {
      const account = accountOf(usageOf(step), subscriber);
      const { day } = account;
      const requests = Math.max(0, account.requests - countUnacked(step, subscriber, day, to));
      return { subscriber, day, requests, isInArrears: isInArrears(step, subscriber, account) };
    });
    const held = some.map((use) => ({
      id: use.id,
      tokens: tokensOf(findUse(step, use) ?? use),
    }));
    step.send(USES_ACK, to, { uses: held, accounts });
  }
}

/** Counts a member's usage records for a day that are not acknowledged yet. The member adds those to its own count. */
function countUnacked(step: UsageStep, subscriber: Peer, day: number, member: Peer): number {
  const { parameters } = step.node.config;
  let count = 0;
  for (const { use, from } of usageOf(step).writes.values())
    if (from === member && use.subscriber === subscriber && dayOf(parameters, use.wallUs) === day)
      count += requestsOf(use);
  return count;
}

/** Handles a keeper's acknowledgement and its view of the accounts. */
export function onUsesAck(step: UsageStep, { uses, accounts }: UsesAck, from: Peer): void {
  const usage = usageOf(step);
  for (const { id, tokens } of uses) noteHolder(step, id, tokens, from);
  for (const { subscriber, day, requests, isInArrears } of accounts) {
    const account = accountOf(usage, subscriber);
    // A keeper counts its own records. Adding the other keeper's count could count some twice.
    if (day < account.day || isKeeper(step, subscriber)) continue;
    account.day = day;
    // The local count is a lower bound, because `fresh` omits records being written and the keeper may have lost data.
    account.requests = Math.max(requests + countFresh(step, subscriber, day, from), countOwn(step, account));
    account.isInArrears = isInArrears;
  }
}

/** Counts the day's records that a keeper has not acknowledged. */
function countFresh(step: UsageStep, subscriber: Peer, day: number, keeper: Peer): number {
  const { parameters } = step.node.config;
  let count = 0;
  for (const { use, heldBy } of usageOf(step).fresh.values())
    if (use.subscriber === subscriber && dayOf(parameters, use.wallUs) === day && !heldBy.includes(keeper))
      count += requestsOf(use);
  return count;
}

/** Counts this node's records for the account's latest day. */
function countOwn({ node }: UsageStep, { months, day }: Account): number {
  let count = 0;
  for (const uses of months.values())
    for (const use of uses.values())
      if (dayOf(node.config.parameters, use.wallUs) === day) count += requestsOf(use);
  return count;
}

/** Runs anti-entropy for the next batch of accounts, and hands over accounts that belong to other keepers. */
function syncAccounts(step: UsageStep, usage: Usage): void {
  const { self } = step.node;
  const gateways = gatewaysOf(step);
  const untilWallUs = step.now.wallUs - SETTLED_US;
  const told = new Map<Peer, UsesSync['months']>();
  const inOrder = [...usage.accounts.keys()].sort((left, right) => rankOf(step, left) - rankOf(step, right));
  const from = usage.roundFrom === null ? 0 : Math.max(0, inOrder.indexOf(usage.roundFrom));
  for (const subscriber of inOrder.slice(from, from + ACCOUNTS_A_ROUND)) {
    const { months } = usage.accounts.get(subscriber)!;
    const keepers = keepersOf(step, gateways, subscriber);
    for (const month of [...months.keys()].sort((left, right) => left - right)) {
      if (!keepers.includes(self)) pushMonth(step, months.get(month)!, untilWallUs);
      else
        for (const keeper of keepers)
          if (keeper !== self) append(told, keeper, sumOf(step, subscriber, month, untilWallUs));
    }
  }
  for (const keeper of [...told.keys()].sort((left, right) => rankOf(step, left) - rankOf(step, right)))
    sendChecksums(step, keeper, told.get(keeper)!, untilWallUs, 0);
  usage.roundFrom = inOrder[from + ACCOUNTS_A_ROUND] ?? null;
  usage.nextRoundUs = step.now.monoUs + ROUND_US;
}

function sendChecksums(
  step: UsageStep,
  to: Peer,
  months: UsesSync['months'],
  untilWallUs: number,
  at: number,
): void {
  for (let i = 0; i < months.length; i += MAX_COMPARED)
    step.send(USES_SYNC, to, { untilWallUs, months: months.slice(i, i + MAX_COMPARED), step: at });
}

/** Handles another keeper's checksums. For each month that differs, both keepers resend their records. */
export function onUsesSync(step: UsageStep, { untilWallUs, months, step: at }: UsesSync, from: Peer): void {
  const differing = months
    .map(({ subscriber, month, sum }) => ({ sum, own: sumOf(step, subscriber, month, untilWallUs) }))
    .filter(({ sum, own }) => own.sum !== sum)
    .map(({ own }) => own);
  for (const { subscriber, month } of differing)
    pushMonth(step, step.state?.accounts.get(subscriber)?.months.get(month), untilWallUs);
  if (at === 0) sendChecksums(step, from, differing, untilWallUs, 1);
}

function pushMonth(step: UsageStep, uses: ReadonlyMap<string, Use> | undefined, untilWallUs: number): void {
  for (const use of uses?.values() ?? [])
    if (use.wallUs <= untilWallUs) queueForKeepers(step, use, [step.node.self]);
}

function sumOf(
  { state }: UsageStep,
  subscriber: Peer,
  month: number,
  untilWallUs: number,
): UsesSync['months'][number] {
  const uses = state?.accounts.get(subscriber)?.months.get(month);
  const { total, terms } = uses === undefined ? beginSum() : sumUp(uses, beginSum, addToSum);
  const sum = Object.assign(new Digest(), total);
  // Records arrive roughly in date order, so those after `untilWallUs` are near the end.
  for (let i = terms.length - 1; i >= 0 && terms[i].latestWallUs > untilWallUs; i--)
    if (terms[i].wallUs > untilWallUs) sum.subtract(terms[i].high, terms[i].low);
  return { subscriber, month, sum: sum.hex() };
}

/** A cached checksum of a month, with one term per record in arrival order, so that rounds need not rehash it. */
interface MonthSum {
  readonly total: Digest;
  readonly terms: { high: number; low: number; wallUs: number; latestWallUs: number }[];
}

function beginSum(): MonthSum {
  return { total: new Digest(), terms: [] };
}

function addToSum({ total, terms }: MonthSum, { signature, wallUs }: Use): void {
  // The signature covers the whole record, so hashing it is enough.
  const { high, low } = new Digest().text(signature);
  total.add(high, low);
  terms.push({ high, low, wallUs, latestWallUs: Math.max(wallUs, terms.at(-1)?.latestWallUs ?? 0) });
}
