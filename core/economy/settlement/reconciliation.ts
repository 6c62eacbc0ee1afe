import { NOBODY, type Peer } from '../../kernel/peers.ts';
import { SECOND_US } from '../../kernel/time.ts';
import { WALL_SKEW_BOUND_US } from '../../schema/request-spec.ts';
import {
  MAX_ITEMS,
  type Account,
  type StatementItem,
  type Statement,
} from '../ledger/settlement-documents.ts';
import { requestPage, sendStatus, type SettlementPage } from './messages.ts';
import { isOwnBridge, isOwnLeft, isSignedByBoth } from './parties.ts';
import { chooseCountersigner, findPeriodEnd, isOwnTurn } from './periods.ts';
import {
  hashItems,
  keyOf,
  MAX_PAGES,
  type AccountState,
  type Reading,
  type SettlementStep,
} from './state.ts';
import {
  adoptStatement,
  beats,
  matchesItems,
  lastStatementHash,
  nameOfStatement,
  sumItems,
  rollBackLast,
} from './statements.ts';
import { isCaughtUp } from './sync.ts';
import { CLAIM_STATEMENTS, keyOfItem, periodUntil } from './unsettled.ts';

/**
 * Two clusters agree on a statement after each billing period (R2-9). Any bridge of each can sign it.
 * - A `left` bridge reads the signed, unsettled entries of a `right` bridge, and keeps those that it also has.
 * - It builds a statement from them, signs it and offers it to that bridge.
 * - The `right` bridge reads the items, checks each against its own entries, and countersigns.
 * - Each bridge announces the statement to the others once it is on disk.
 */

/** Retry interval and retry limit for reads. An offer that goes unread for OFFER_US is rebuilt. */
const RETRY_US = 5 * SECOND_US;
const TRIES = 4;
const OFFER_US = 30 * SECOND_US;

/** Advances an account's reconciliation: retries a read, repeats an offer or starts a new statement. */
export function reconcile(step: SettlementStep, held: AccountState): void {
  const { node, now } = step;
  const { account, offer } = held;
  if (held.reading !== null && !retryOrAbandonRead(step, held)) return;
  if (!isOwnLeft(node, account) || isSigning(step, account)) return;
  if (offer !== null && now.monoUs < offer.untilUs) {
    if (now.monoUs < offer.tellUs) return;
    offer.tellUs = now.monoUs + RETRY_US;
    sendStatus(step, held, offer.to, offer.statement);
    return;
  }
  held.offer = null;
  const untilWallUs = findPeriodEnd(step, held);
  if (untilWallUs === null || !isCaughtUp(held) || !isOwnTurn(step, held)) return;
  const other = chooseCountersigner(step, held);
  if (other === undefined) return;
  held.attempts++;
  read(step, held, other, { untilWallUs });
}

/** Retries a timed-out read. Returns true if the read is abandoned instead; the next status message restarts it. */
function retryOrAbandonRead(step: SettlementStep, held: AccountState): boolean {
  const reading = held.reading!;
  const { monoUs } = step.now;
  if (monoUs < reading.askedUs + RETRY_US) return false;
  if (reading.tries === TRIES) {
    held.reading = null;
    return true;
  }
  reading.tries++;
  reading.askedUs = monoUs;
  requestPage(step, held.account, reading);
  return false;
}

function isSigning({ state }: SettlementStep, account: Account): boolean {
  return [...state!.signingStatements.values()].some(({ statement }) => isOf(statement, account));
}

function isOf({ left, right, currency }: Account, other: Account): boolean {
  return left === other.left && right === other.right && currency === other.currency;
}

/** Starts a paged read of a statement's items, or of the other side's unsettled entries if `number` is 0. */
function read(
  step: SettlementStep,
  held: AccountState,
  from: Peer,
  { number = 0, untilWallUs = 0, lastNumber = 0 },
): void {
  const begun = { items: [], after: '', askedUs: step.now.monoUs, tries: 0 };
  held.reading = { from, number, untilWallUs, lastNumber, ...begun };
  requestPage(step, held.account, held.reading);
}

export function onPage(step: SettlementStep, held: AccountState, page: SettlementPage, from: Peer): void {
  const { reading } = held;
  const { number, after, items, isLast } = page;
  if (reading === null || reading.from !== from || reading.number !== number || reading.after !== after)
    return;
  reading.askedUs = step.now.monoUs;
  reading.tries = 0;
  const wanted = number === 0 ? items.filter((item) => hasEntry(held, item, reading.untilWallUs)) : items;
  if (wanted.length > 0) reading.items.push(wanted);
  const isFull = reading.items.length >= MAX_PAGES;
  if (!isLast && items.length > 0 && !isFull) {
    reading.after = items.at(-1)!.id;
    requestPage(step, held.account, reading);
    return;
  }
  held.reading = null;
  if (number === 0) offer(step, held, takeCountable(reading.items.flat()), reading);
  else if (page.statement !== null && isOf(page.statement, held.account))
    verifyStatement(step, held, page.statement, reading);
}

/** Returns true if this side has the debtor's unsettled entry for an item. */
function hasEntry(held: AccountState, item: StatementItem, untilWallUs: number): boolean {
  return periodUntil(held, untilWallUs).signedByKey.get(keyOfItem(item))?.micros === item.micros;
}

/** Skips the items that would make the total inexact. A partner can sign debts of any size. */
function takeCountable(items: readonly StatementItem[]): StatementItem[] {
  let total = 0;
  return items.filter(({ micros }) => {
    if (!Number.isSafeInteger(total + micros)) return false;
    total += micros;
    return true;
  });
}

/** Builds and signs a statement of the entries that both bridges have. Even an empty one closes the period. */
function offer(
  step: SettlementStep,
  held: AccountState,
  items: readonly StatementItem[],
  { from, untilWallUs }: Reading,
): void {
  const pages: StatementItem[][] = [];
  for (let i = 0; i < items.length; i += MAX_ITEMS) pages.push(items.slice(i, i + MAX_ITEMS));
  sign(step, pages, from, {
    ...held.account,
    number: held.statements.length + 1,
    previous: lastStatementHash(step, held),
    wallUs: untilWallUs,
    ...sumItems(items),
    items: hashItems(step, pages),
    issuedWallUs: step.now.wallUs,
    signatures: [],
  });
}

/** `to` is the bridge that is to countersign. */
function sign(step: SettlementStep, pages: StatementItem[][], to: Peer, statement: Statement): void {
  step.state!.signingStatements.set(step.sign(nameOfStatement(step, statement)), { statement, pages, to });
}

export function onStatementSigned(step: SettlementStep, n: number, signature: string): void {
  const { node, now, state } = step;
  const signed = state?.signingStatements.get(n);
  if (signed === undefined) return;
  state!.signingStatements.delete(n);
  const { pages, to } = signed;
  const signatures = [...signed.statement.signatures, { bridge: node.self, signature }];
  const statement = { ...signed.statement, signatures };
  const held = state!.accounts.get(keyOf(statement))!;
  if (!extendsChain(step, held, statement)) return;
  if (signatures.length === 2) adoptStatement(step, held, statement, pages);
  else held.offer = { statement, pages, to, untilUs: now.monoUs + OFFER_US, tellUs: now.monoUs };
}

function extendsChain(step: SettlementStep, held: AccountState, { number, previous }: Statement): boolean {
  return number === held.statements.length + 1 && previous === lastStatementHash(step, held);
}

/** Handles another bridge's latest statement or offer. The bridge that is behind fetches what it lacks. */
export function onStatement(
  step: SettlementStep,
  held: AccountState,
  statement: Statement,
  from: Peer,
): void {
  const { statements, reading, refused } = held;
  const count = statements.length;
  const { number, signatures } = statement;
  const name = nameOfStatement(step, statement);
  const last = statements.at(-1);
  const isRival = last !== undefined && number === count;
  const isBehind = number < count || (isRival && (signatures.length < 2 || beats(step, last, statement)));
  if (isBehind) sendStatus(step, held, from);
  // A read for an offer of its own must not keep this bridge from a statement that others have signed.
  else if ((reading !== null && (reading.number > 0 || signatures.length < 2)) || name === refused) return;
  else if (number > count) {
    if (number === count + 1 && signatures.length < 2 && !mayCountersign(step, held, statement, from)) return;
    const lastNumber = isSignedByBoth(step, held, statement, from) ? number : 0;
    read(step, held, from, { number: count + 1, lastNumber });
  } else if (isRival && beats(step, statement, last)) read(step, held, from, { number: count });
}

/** Countersigns an offer or adopts a signed statement, once all its items have been read. */
function verifyStatement(
  step: SettlementStep,
  held: AccountState,
  statement: Statement,
  reading: Reading,
): void {
  const { from, items: pages, lastNumber } = reading;
  const { number, signatures } = statement;
  const name = nameOfStatement(step, statement);
  if (signatures.length < 2) {
    if (!extendsChain(step, held, statement) || !matchesItems(step, statement, pages)) return;
    // This is not a refusal, because the bridge that signed the offer may still send it.
    if (!mayCountersign(step, held, statement, from)) return;
    if (mayBeSigned(step, held, statement, pages)) sign(step, pages, NOBODY, statement);
    else held.refused = name;
    return;
  }
  // Accept an old statement without its items, which bridges discard. Entries of its period then count as settled.
  const isReported =
    matchesItems(step, statement, pages) || (pages.length === 0 && number <= lastNumber - CLAIM_STATEMENTS);
  if (!isReported || !isSignedByBoth(step, held, statement, from)) return;
  const last = held.statements.at(-1);
  if (number === last?.number && beats(step, statement, last)) rollBackLast(step, held);
  if (extendsChain(step, held, statement)) adoptStatement(step, held, statement, pages);
  else if (number === held.statements.length + 1 && number > 1) {
    // The new statement does not extend this bridge's last one, so roll that one back and fetch its replacement.
    rollBackLast(step, held);
    read(step, held, from, { number: number - 1, lastNumber });
  }
}

/** Returns true if this is a `right` bridge, and the offer comes from the `left` bridge that signed it. */
function mayCountersign(
  step: SettlementStep,
  { account }: AccountState,
  offered: Statement,
  from: Peer,
): boolean {
  const { node } = step;
  const [first] = offered.signatures;
  if (isOwnLeft(node, account) || isOwnBridge(step, from) || first?.bridge !== from) return false;
  return node.pure.verify(from, nameOfStatement(step, offered), first.signature);
}

/** Returns true if the offer's period is valid, and this side has recorded every item. */
function mayBeSigned(
  { now }: SettlementStep,
  held: AccountState,
  { wallUs }: Statement,
  pages: StatementItem[][],
): boolean {
  const { statements } = held;
  if (wallUs <= (statements.at(-1)?.wallUs ?? 0) || wallUs > now.wallUs + WALL_SKEW_BOUND_US) return false;
  return pages.every((items) => items.every((item) => hasEntry(held, item, wallUs)));
}
