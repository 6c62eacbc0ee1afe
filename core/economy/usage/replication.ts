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
  takeUse,
  usageOf,
  writeUse,
  type Account,
  type Usage,
  type UsageStep,
} from './state.ts';

/**
 * R2-10: each use lies with two keepers of its subscriber. Who has made it brings it to them until both say that it is on their disks. Now
 * and then keepers compare what they have, so that a disk that was lost, a backup, or a new keeper gets the rest.
 */
export const USES_BROUGHT = kindOf('REPLICATE', 7);
export const USES_HELD = kindOf('REPLICATE', 8);
export const USES_COMPARED = kindOf('DISCOVER', 15);

/** Uses are gathered for so long, and brought again after so long. */
const GATHER_US = 1_000_000;
const AGAIN_US = 5_000_000;
const ROUND_US = 60_000_000;
/** What is younger may be on its way: a request holds for a minute, and clocks differ by half of one. */
const SETTLED_US = 120_000_000;

const MAX_BROUGHT = 16;
/** Messages that are sent to one keeper at once. */
const MAX_MESSAGES = 8;
const ACCOUNTS_A_ROUND = 64;
const MAX_COMPARED = 256;

export const broughtShape = record({ uses: list(shared(useShape), MAX_BROUGHT) });
export type Brought = Readonly<Of<typeof broughtShape>>;

const toldShape = record({ subscriber: peer, day: integer, requests: integer, isInArrears: flag });
export const heldShape = record({
  /** Of what counts for each now: an earlier one may have been on its way. */
  uses: list(record({ id: documentId, tokens: integer }), MAX_BROUGHT),
  /** What whoever keeps the accounts of these subscribers knows of them. */
  accounts: list(toldShape, MAX_BROUGHT),
});
export type Held = Readonly<Of<typeof heldShape>>;

const monthShape = record({ subscriber: peer, month: integer, sum: text(16) });
export const comparedShape = record({
  /** Later uses are left out. */
  untilWallUs: integer,
  months: list(monthShape, MAX_COMPARED),
  /** 1: an answer, which is not answered. */
  step: upTo(1),
});
export type Compared = Readonly<Of<typeof comparedShape>>;

export function nextKeepingUs({ nextBringUs, nextRoundUs }: Usage): number {
  return Math.min(nextBringUs, nextRoundUs);
}

export function startRounds(step: UsageStep): void {
  const usage = usageOf(step);
  if (usage.nextRoundUs === NEVER_US) usage.nextRoundUs = step.now.monoUs + ROUND_US;
}

/** Has a use brought to its keepers, soon or at once. */
export function passOn(step: UsageStep, use: Use, heldBy: readonly Peer[], inUs = GATHER_US): void {
  const usage = usageOf(step);
  const fresh = usage.fresh.get(use.id);
  const known = fresh !== undefined && tokensOf(fresh.use) === tokensOf(use) ? fresh.heldBy : [];
  usage.fresh.set(use.id, { use, heldBy: [...new Set([...known, ...heldBy])] });
  usage.nextBringUs = Math.min(usage.nextBringUs, step.now.monoUs + inUs);
}

/** A use is on the disk of a node, or another that counts before it. */
export function noteHolder(step: UsageStep, id: string, tokens: number, holder: Peer): void {
  const fresh = usageOf(step).fresh.get(id);
  if (fresh !== undefined && tokens <= tokensOf(fresh.use) && !fresh.heldBy.includes(holder))
    fresh.heldBy.push(holder);
}

export function keepUses(step: UsageStep): void {
  const usage = usageOf(step);
  if (step.now.monoUs >= usage.nextBringUs) bring(step, usage);
  if (step.now.monoUs >= usage.nextRoundUs) compareAccounts(step, usage);
}

function bring(step: UsageStep, usage: Usage): void {
  const gateways = gatewaysOf(step);
  const { self } = step.node;
  const missing = new Map<Peer, Use[]>();
  for (const id of [...usage.fresh.keys()].sort(compareTexts)) {
    const { use, heldBy } = usage.fresh.get(id)!;
    const keepers = keepersOf(step, gateways, use.subscriber);
    const lacking = keepers.filter((keeper) => !heldBy.includes(keeper));
    // Another keeper may be away, and have something else under the same id; later on, rounds find that.
    const isSettled = keepers.length > 1 || use.wallUs <= step.now.wallUs - SETTLED_US;
    if (lacking.length === 0 && isSettled) {
      usage.fresh.delete(id);
      // What both keepers have need not lie here, too.
      if (!keepers.includes(self)) dropUse(step, use);
    }
    for (const keeper of lacking) if (keeper !== self) append(missing, keeper, use);
  }
  for (const keeper of [...missing.keys()].sort((left, right) => rankOf(step, left) - rankOf(step, right))) {
    const uses = missing.get(keeper)!.slice(0, MAX_MESSAGES * MAX_BROUGHT);
    for (let i = 0; i < uses.length; i += MAX_BROUGHT)
      step.send(USES_BROUGHT, keeper, { uses: uses.slice(i, i + MAX_BROUGHT) });
  }
  usage.nextBringUs = usage.fresh.size === 0 ? NEVER_US : step.now.monoUs + AGAIN_US;
}

function rankOf({ node }: UsageStep, peer: Peer): number {
  return node.pure.rank(peer);
}

/** Another member brings uses: it hears which of them are on the disk, when they are. */
export function receiveUses(step: UsageStep, { uses }: Brought, from: Peer): void {
  const { pure, config } = step.node;
  const usage = usageOf(step);
  startRounds(step);
  const stored: Use[] = [];
  for (const use of uses) {
    if (!pure.verify(use.gateway, nameOf(pure, 'use', use), use.signature)) continue;
    const kept = usage.uses < config.parameters.maxUses ? takeUse(step, use) : null;
    if (kept !== null) writeUse(step, kept, from);
    else if (isOnDisk(step, use)) stored.push(use);
  }
  tellHeld(step, from, stored);
}

export function isOnDisk(step: UsageStep, use: Use): boolean {
  const isWriting = [...usageOf(step).writes.values()].some(
    (write) => write.use.id === use.id && !write.isKept,
  );
  return !isWriting && findUse(step, use) !== undefined;
}

/** The disk has a use that another has brought. */
export function onReceivedKept(step: UsageStep, n: number): void {
  const { writes } = usageOf(step);
  const { use, from } = writes.get(n)!;
  writes.set(n, { use, from, isKept: true });
  const ofPeer = [...writes].filter(([, write]) => write.from === from);
  if (ofPeer.some(([, { isKept }]) => !isKept)) return;
  for (const [asked] of ofPeer) writes.delete(asked);
  tellHeld(
    step,
    from,
    ofPeer.sort(([left], [right]) => left - right).map(([, write]) => write.use),
  );
}

function tellHeld(step: UsageStep, to: Peer, uses: readonly Use[]): void {
  for (let i = 0; i < uses.length; i += MAX_BROUGHT) {
    const some = uses.slice(i, i + MAX_BROUGHT);
    const subscribers = [...new Set(some.map(({ subscriber }) => subscriber))];
    const accounts = subscribers.map((subscriber) => {
      const account = accountOf(usageOf(step), subscriber);
      const { day } = account;
      const requests = Math.max(0, account.requests - countUntold(step, subscriber, day, to));
      return { subscriber, day, requests, isInArrears: isInArrears(step, subscriber, account) };
    });
    const held = some.map((use) => ({
      id: use.id,
      tokens: tokensOf(findUse(step, use) ?? use),
    }));
    step.send(USES_HELD, to, { uses: held, accounts });
  }
}

/** Uses of a day that a member has brought, and counts itself until it hears that they are on the disk. */
function countUntold(step: UsageStep, subscriber: Peer, day: number, member: Peer): number {
  const { parameters } = step.node.config;
  let count = 0;
  for (const { use, from } of usageOf(step).writes.values())
    if (from === member && use.subscriber === subscriber && dayOf(parameters, use.wallUs) === day)
      count += requestsOf(use);
  return count;
}

/** A keeper has uses on its disk, and says what it knows of whose they are. */
export function hearHeld(step: UsageStep, { uses, accounts }: Held, from: Peer): void {
  const usage = usageOf(step);
  for (const { id, tokens } of uses) noteHolder(step, id, tokens, from);
  for (const { subscriber, day, requests, isInArrears } of accounts) {
    const account = accountOf(usage, subscriber);
    // Whoever keeps an account counts the uses themselves: some of them may be in both sums.
    if (day < account.day || isKeeper(step, subscriber)) continue;
    account.day = day;
    // What is under way to a disk is not fresh yet, and a keeper may have lost what it had.
    account.requests = Math.max(requests + countFresh(step, subscriber, day, from), countOwn(step, account));
    account.isInArrears = isInArrears;
  }
}

/** Uses of a day that a keeper does not know yet. */
function countFresh(step: UsageStep, subscriber: Peer, day: number, keeper: Peer): number {
  const { parameters } = step.node.config;
  let count = 0;
  for (const { use, heldBy } of usageOf(step).fresh.values())
    if (use.subscriber === subscriber && dayOf(parameters, use.wallUs) === day && !heldBy.includes(keeper))
      count += requestsOf(use);
  return count;
}

/** What is here of the last day on which something was used. */
function countOwn({ node }: UsageStep, { months, day }: Account): number {
  let count = 0;
  for (const uses of months.values())
    for (const use of uses.values())
      if (dayOf(node.config.parameters, use.wallUs) === day) count += requestsOf(use);
  return count;
}

/** Tells the other keepers of some accounts what is here, and hands over what is not for this node to keep. */
function compareAccounts(step: UsageStep, usage: Usage): void {
  const { self } = step.node;
  const gateways = gatewaysOf(step);
  const untilWallUs = step.now.wallUs - SETTLED_US;
  const told = new Map<Peer, Compared['months']>();
  const inOrder = [...usage.accounts.keys()].sort((left, right) => rankOf(step, left) - rankOf(step, right));
  const from = usage.roundFrom === null ? 0 : Math.max(0, inOrder.indexOf(usage.roundFrom));
  for (const subscriber of inOrder.slice(from, from + ACCOUNTS_A_ROUND)) {
    const { months } = usage.accounts.get(subscriber)!;
    const keepers = keepersOf(step, gateways, subscriber);
    for (const month of [...months.keys()].sort((left, right) => left - right)) {
      if (!keepers.includes(self)) bringMonth(step, months.get(month)!, untilWallUs);
      else
        for (const keeper of keepers)
          if (keeper !== self) append(told, keeper, sumOf(step, subscriber, month, untilWallUs));
    }
  }
  for (const keeper of [...told.keys()].sort((left, right) => rankOf(step, left) - rankOf(step, right)))
    tellSums(step, keeper, told.get(keeper)!, untilWallUs, 0);
  usage.roundFrom = inOrder[from + ACCOUNTS_A_ROUND] ?? null;
  usage.nextRoundUs = step.now.monoUs + ROUND_US;
}

function tellSums(
  step: UsageStep,
  to: Peer,
  months: Compared['months'],
  untilWallUs: number,
  at: number,
): void {
  for (let i = 0; i < months.length; i += MAX_COMPARED)
    step.send(USES_COMPARED, to, { untilWallUs, months: months.slice(i, i + MAX_COMPARED), step: at });
}

/** Another keeper says what it has: where that differs each brings the other what it has itself. */
export function compareUses(step: UsageStep, { untilWallUs, months, step: at }: Compared, from: Peer): void {
  const differing = months
    .map(({ subscriber, month, sum }) => ({ sum, own: sumOf(step, subscriber, month, untilWallUs) }))
    .filter(({ sum, own }) => own.sum !== sum)
    .map(({ own }) => own);
  for (const { subscriber, month } of differing)
    bringMonth(step, step.state?.accounts.get(subscriber)?.months.get(month), untilWallUs);
  if (at === 0) tellSums(step, from, differing, untilWallUs, 1);
}

function bringMonth(step: UsageStep, uses: ReadonlyMap<string, Use> | undefined, untilWallUs: number): void {
  for (const use of uses?.values() ?? []) if (use.wallUs <= untilWallUs) passOn(step, use, [step.node.self]);
}

function sumOf(
  { state }: UsageStep,
  subscriber: Peer,
  month: number,
  untilWallUs: number,
): Compared['months'][number] {
  const uses = state?.accounts.get(subscriber)?.months.get(month);
  const { total, terms } = uses === undefined ? beginSum() : sumUp(uses, beginSum, addToSum);
  const sum = Object.assign(new Digest(), total);
  // Uses come nearly in the order of their dates, so those that are left out are among the last.
  for (let i = terms.length - 1; i >= 0 && terms[i].latestWallUs > untilWallUs; i--)
    if (terms[i].wallUs > untilWallUs) sum.subtract(terms[i].high, terms[i].low);
  return { subscriber, month, sum: sum.hex() };
}

/** The digests of a month's uses as they came, each with the latest date so far. Kept, so that a round need not read the whole month. */
interface MonthSum {
  readonly total: Digest;
  readonly terms: { high: number; low: number; wallUs: number; latestWallUs: number }[];
}

function beginSum(): MonthSum {
  return { total: new Digest(), terms: [] };
}

function addToSum({ total, terms }: MonthSum, { signature, wallUs }: Use): void {
  // Whoever has signed a use has signed all of it.
  const { high, low } = new Digest().text(signature);
  total.add(high, low);
  terms.push({ high, low, wallUs, latestWallUs: Math.max(wallUs, terms.at(-1)?.latestWallUs ?? 0) });
}
