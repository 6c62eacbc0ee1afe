import { compareTexts } from '../../kernel/texts.ts';
import { mark } from '../../kernel/marks.ts';
import { append } from '../../kernel/lists.ts';
import type { Peer } from '../../kernel/peers.ts';
import { flag, integer, list, peer, record, shared, text, upTo, type Of } from '../../kernel/shape.ts';
import { NEVER_US } from '../../kernel/time.ts';
import { isDeparting, noteHandoverProgress } from '../../membership/affiliation.ts';
import { kindOf } from '../../schema/kinds.ts';
import { dayOf, monthOf, startOfMonth } from '../billing/calendar.ts';
import { documentId, useShape, type UsageRecord } from '../ledger/documents.ts';
import { nameOf } from '../ledger/names.ts';
import { countHeldRequests, noteKeeperReport } from './daily-requests.ts';
import { isInArrears } from './quotas.ts';
import { tokensOf } from '../ledger/records.ts';
import {
  accountOf,
  dropUse,
  findUse,
  gatewaysOf,
  isKeeper,
  keepersOf,
  listUses,
  readHistory,
  insertUse,
  usageOf,
  type Resend,
  type Usage,
  type UsageStep,
} from './state.ts';
import { keyAt, keyOfUse } from './tables.ts';

/**
 * Each usage record is replicated to the subscriber's two keepers, which are gateways (R2-10). The node that created it
 * retries until both acknowledge the write. Periodic anti-entropy between keepers repairs lost disks, restored backups
 * and new keepers. A gateway that starts or returns does not wait for it; see catch-up.ts.
 *
 * A month that differs is resent a page at a time, newest record first, until the checksums agree. A crash or an outage
 * leaves out recent records, so its repair does not resend the whole month (R2-11).
 *
 * A leaving node sends its records to the gateways that stay, and keeps its own copies. It acknowledges no more records,
 * so no other node relies on it (R5.1-3).
 */
export const USES_PUSH = kindOf('REPLICATE', 7);
export const USES_ACK = kindOf('REPLICATE', 8);
export const USES_SYNC = kindOf('DISCOVER', 15);

declare module '../../kernel/payload.ts' {
  interface Bodies {
    [USES_PUSH]: UsesPush;
    [USES_ACK]: UsesAck;
    [USES_SYNC]: UsesSync;
  }
}

/** Batching delay. RETRY_US is the retry interval, and ROUND_US the anti-entropy interval. */
const BATCH_US = 1_000_000;
const RETRY_US = 5_000_000;
const ROUND_US = 60_000_000;
/** While a month is being resent, the delay between an acknowledgement and the next page. */
const PAGE_US = 250_000;
/**
 * Anti-entropy skips records newer than this, which may still be on their way. A long request's record is older from the
 * start. If keepers compare while only one has it, they resend a page needlessly.
 */
const SETTLED_US = 120_000_000;

const MAX_PUSHED = 16;
/** Maximum messages sent to one keeper at once. */
const MAX_MESSAGES = 8;
const MAX_IN_FLIGHT = MAX_MESSAGES * MAX_PUSHED;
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

const checksumShape = text(16);
const monthsShape = list(integer, Infinity);
const monthShape = record({ subscriber: peer, month: integer, sum: checksumShape });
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
export function queueForKeepers(
  step: UsageStep,
  use: UsageRecord,
  heldBy: readonly Peer[],
  { inUs = BATCH_US, isResent = false } = {},
): void {
  const usage = usageOf(step);
  const fresh = usage.fresh.get(use.id);
  const known = fresh !== undefined && tokensOf(fresh.use) === tokensOf(use) ? fresh.heldBy : [];
  usage.fresh.set(use.id, {
    use,
    heldBy: [...new Set([...known, ...heldBy])],
    isResent: fresh?.isResent ?? isResent,
    queuedUs: fresh?.queuedUs ?? step.now.monoUs,
    sentUs: fresh?.sentUs ?? NEVER_US,
  });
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
  const { self, affiliation } = step.node;
  const leaving = affiliation?.leaving ?? null;
  const gateways = gatewaysOf(step).filter(
    (peer) => leaving === null || (peer !== self && !leaving.leavers.includes(peer)),
  );
  if (leaving !== null && gateways.length === 0) {
    usage.nextBringUs = step.now.monoUs + RETRY_US;
    return;
  }
  const missing = new Map<Peer, UsageRecord[]>();
  for (const id of [...usage.fresh.keys()].sort(compareTexts)) {
    const { use, heldBy } = usage.fresh.get(id)!;
    const keepers = keepersOf(step, gateways, use.subscriber);
    const lacking = keepers.filter((keeper) => !heldBy.includes(keeper));
    // A second keeper may be down and hold another version. Keep a recent record queued until anti-entropy covers it.
    const isSettled = keepers.length > 1 || use.wallUs <= step.now.wallUs - SETTLED_US;
    if (lacking.length === 0 && leaving !== null) usage.fresh.delete(id);
    else if (lacking.length === 0 && isSettled) {
      usage.fresh.delete(id);
      // Both keepers have the record, so other nodes can delete it.
      if (mark('usage-moved', !keepers.includes(self))) dropUse(step, use);
    }
    for (const keeper of lacking) if (keeper !== self) append(missing, keeper, use);
  }
  for (const subscriber of [...usage.resends.keys()].sort(
    (left, right) => rankOf(step, left) - rankOf(step, right),
  ))
    resendPages(step, subscriber, keepersOf(step, gateways, subscriber), missing);
  for (const keeper of [...missing.keys()].sort((left, right) => rankOf(step, left) - rankOf(step, right))) {
    const uses = missing.get(keeper)!.slice(0, MAX_IN_FLIGHT);
    for (const { id } of uses) {
      const fresh = usage.fresh.get(id)!;
      fresh.sentUs = Math.min(fresh.sentUs, step.now.monoUs);
    }
    for (let i = 0; i < uses.length; i += MAX_PUSHED)
      step.send(USES_PUSH, keeper, { uses: uses.slice(i, i + MAX_PUSHED) });
  }
  usage.nextBringUs = usage.fresh.size + usage.resends.size === 0 ? NEVER_US : step.now.monoUs + RETRY_US;
}

/** Queues the next records of the months that are being resent, as far as the keepers' lists in `missing` have room. */
function resendPages(
  step: UsageStep,
  subscriber: Peer,
  keepers: readonly Peer[],
  missing: Map<Peer, UsageRecord[]>,
): void {
  const { node } = step;
  const { resends, fresh } = usageOf(step);
  const months = resends.get(subscriber)!;
  const others = keepers.filter((keeper) => keeper !== node.self);
  if (others.length === 0) months.clear();
  for (const [month, { before, pages }] of [...months].sort(([left], [right]) => right - left)) {
    const limit = MAX_IN_FLIGHT - Math.max(...others.map((keeper) => missing.get(keeper)?.length ?? 0));
    if (limit <= 0) return;
    // Keepers compare the month again after 1, 2, 4, … pages.
    if (pages > 0 && (pages & (pages - 1)) === 0 && keepers.includes(node.self)) {
      const untilWallUs = step.now.wallUs - SETTLED_US;
      sendChecksums(step, others[0], [sumOf(step, subscriber, month, untilWallUs)], untilWallUs, 0);
    }
    const from = keyAt(startOfMonth(node.config.parameters, month));
    const page = listUses(node, subscriber, { from, before, limit, isReversed: true });
    for (const use of page) {
      if (!fresh.has(use.id)) for (const keeper of others) append(missing, keeper, use);
      queueForKeepers(step, use, [node.self], { isResent: true });
    }
    noteHandoverProgress(node, step.now);
    if (page.length < limit) months.delete(month);
    else months.set(month, { before: keyOfUse(page.at(-1)!), pages: pages + 1 });
  }
  if (months.size === 0) resends.delete(subscriber);
}

function rankOf({ node }: UsageStep, peer: Peer): number {
  return node.pure.rank(peer);
}

/** Stores records from another member, and acknowledges them once they are on disk. Returns the new ones. */
export function receiveUses(step: UsageStep, { uses }: UsesPush, from: Peer): UsageRecord[] {
  if (isDeparting(step.node)) return [];
  const { pure, config } = step.node;
  const usage = usageOf(step);
  startRounds(step);
  const stored: UsageRecord[] = [];
  const added: UsageRecord[] = [];
  for (const use of uses) {
    if (use.subscriber < 0) continue;
    if (!pure.verify(use.gateway, nameOf(pure, 'use', use), use.signature)) continue;
    // The sender may be leaving, so its earlier acknowledgement must not let this node delete the record.
    const fresh = usage.fresh.get(use.id);
    if (fresh?.heldBy.includes(from) === true && !isKeeper(step, use.subscriber))
      fresh.heldBy = fresh.heldBy.filter((holder) => holder !== from);
    const isNew = usage.unstored.size < config.parameters.maxUses && insertUse(step, use, from);
    if (isNew) added.push(use);
    else if (isOnDisk(step, use)) stored.push(use);
  }
  sendAck(step, from, stored);
  return added;
}

export function isOnDisk(step: UsageStep, use: UsageRecord): boolean {
  return !usageOf(step).unstored.has(use.id) && findUse(step, use) !== undefined;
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

function sendAck(step: UsageStep, to: Peer, uses: readonly UsageRecord[]): void {
  for (let i = 0; i < uses.length; i += MAX_PUSHED) {
    const some = uses.slice(i, i + MAX_PUSHED);
    const subscribers = [...new Set(some.map(({ subscriber }) => subscriber))];
    const accounts = subscribers.map((subscriber) => {
      const account = accountOf(usageOf(step), subscriber);
      const dates = some.filter((use) => use.subscriber === subscriber).map(({ wallUs }) => wallUs);
      const day = dayOf(step.node.config.parameters, Math.max(...dates));
      const requests = countHeldRequests(step.node, subscriber, day);
      return { subscriber, day, requests, isInArrears: isInArrears(step, subscriber, account) };
    });
    const held = some.map((use) => ({
      id: use.id,
      tokens: tokensOf(findUse(step, use) ?? use),
    }));
    step.send(USES_ACK, to, { uses: held, accounts });
  }
}

/** Handles a keeper's acknowledgement and its view of the accounts. */
export function onUsesAck(step: UsageStep, { uses, accounts }: UsesAck, from: Peer): void {
  const usage = usageOf(step);
  for (const { id, tokens } of uses) noteHolder(step, id, tokens, from);
  if (usage.resends.size > 0 || isDeparting(step.node))
    usage.nextBringUs = Math.min(usage.nextBringUs, step.now.monoUs + PAGE_US);
  for (const { subscriber, day, requests, isInArrears } of accounts) {
    noteKeeperReport(step, subscriber, { keeper: from, day, requests, receivedUs: step.now.monoUs });
    if (!isKeeper(step, subscriber)) accountOf(usage, subscriber).isInArrears = isInArrears;
  }
}

/** Lists the months for which this node has records of a subscriber. */
export function monthsOf({ node }: UsageStep, subscriber: Peer): number[] {
  return readHistory(node, subscriber, monthsShape, (history) => history.months(node.config.parameters));
}

/** Runs anti-entropy for the next batch of accounts, and hands over accounts that belong to other keepers. */
function syncAccounts(step: UsageStep, usage: Usage): void {
  usage.nextRoundUs = step.now.monoUs + ROUND_US;
  if (isDeparting(step.node)) return;
  const { self } = step.node;
  const gateways = gatewaysOf(step);
  const untilWallUs = step.now.wallUs - SETTLED_US;
  const monthsByPeer = new Map<Peer, UsesSync['months']>();
  const inOrder = [...usage.accounts.keys()].sort((left, right) => rankOf(step, left) - rankOf(step, right));
  const from = usage.roundFrom === null ? 0 : Math.max(0, inOrder.indexOf(usage.roundFrom));
  for (const subscriber of inOrder.slice(from, from + ACCOUNTS_A_ROUND)) {
    const keepers = keepersOf(step, gateways, subscriber);
    if (keepers.every((keeper) => keeper === self)) continue;
    for (const month of monthsOf(step, subscriber)) {
      if (!keepers.includes(self)) resendMonth(step, subscriber, month, untilWallUs);
      else
        for (const keeper of keepers)
          if (keeper !== self) append(monthsByPeer, keeper, sumOf(step, subscriber, month, untilWallUs));
    }
  }
  for (const keeper of [...monthsByPeer.keys()].sort(
    (left, right) => rankOf(step, left) - rankOf(step, right),
  ))
    sendChecksums(step, keeper, monthsByPeer.get(keeper)!, untilWallUs, 0);
  usage.roundFrom = inOrder[from + ACCOUNTS_A_ROUND] ?? null;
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
  if (isDeparting(step.node)) return;
  const replies: UsesSync['months'] = [];
  for (const { subscriber, month, sum } of months) {
    const own = sumOf(step, subscriber, month, untilWallUs);
    if (own.sum !== sum) resendMonth(step, subscriber, month, untilWallUs);
    // An equal checksum lets the other keeper stop resending too. A keeper that is resending compares one month at a time.
    const isReported = own.sum !== sum || endResend(step, subscriber, month, untilWallUs, from);
    if (isReported || months.length === 1) replies.push(own);
  }
  if (at === 0) sendChecksums(step, from, replies, untilWallUs, 1);
}

/** Returns the period of a month that ends with `untilWallUs` at the latest. */
function periodOf({ node }: UsageStep, month: number, untilWallUs: number): [fromUs: number, endUs: number] {
  const { parameters } = node.config;
  const endUs = untilWallUs + 1;
  if (month > monthOf(parameters, untilWallUs)) return [endUs, endUs];
  return [startOfMonth(parameters, month), Math.min(endUs, startOfMonth(parameters, month + 1))];
}

/** Starts to resend a month's records up to a date to their keepers, unless that is already in progress. */
export function resendMonth(step: UsageStep, subscriber: Peer, month: number, untilWallUs: number): void {
  const period = periodOf(step, month, untilWallUs);
  if (readHistory(step.node, subscriber, flag, (history) => history.totals(...period).records === 0)) return;
  const usage = usageOf(step);
  const months = usage.resends.get(subscriber) ?? new Map<number, Resend>();
  if (!months.has(month))
    usage.resends.set(subscriber, months.set(month, { before: keyAt(period[1]), pages: 0 }));
  usage.nextBringUs = Math.min(usage.nextBringUs, step.now.monoUs + BATCH_US);
}

/** Stops resending a month if the other keeper has all its remaining records. Returns true if it stopped. */
function endResend(
  step: UsageStep,
  subscriber: Peer,
  month: number,
  untilWallUs: number,
  other: Peer,
): boolean {
  const months = step.state?.resends.get(subscriber);
  const before = months?.get(month)?.before;
  if (before === undefined || before > keyAt(untilWallUs + 1)) return false;
  const keepers = keepersOf(step, gatewaysOf(step), subscriber);
  return keepers.includes(step.node.self) && keepers.includes(other) && months!.delete(month);
}

export function sumOf(
  step: UsageStep,
  subscriber: Peer,
  month: number,
  untilWallUs: number,
): UsesSync['months'][number] {
  const period = periodOf(step, month, untilWallUs);
  const sum = readHistory(
    step.node,
    subscriber,
    checksumShape,
    (history) => history.totals(...period).checksum,
  );
  return { subscriber, month, sum };
}
