import type { Peer } from '../../kernel/peers.ts';
import { SECOND_US } from '../../kernel/time.ts';
import { WALL_SKEW_BOUND_US } from '../../schema/request-spec.ts';
import { monthOf, startOfMonth } from '../billing/calendar.ts';
import {
  MAX_ITEMS,
  type Account,
  type StatementItem,
  type Statement,
} from '../ledger/settlement-documents.ts';
import { requestPage, sendStatus, type SettlementPage } from './messages.ts';
import { isSignedByBoth } from './parties.ts';
import {
  hashItems,
  MAX_PAGES,
  PERIODS,
  signerOf,
  unsettledOf,
  type Entry,
  type AccountState,
  type Reading,
  type SettlementStep,
} from './state.ts';
import {
  adoptStatement,
  matchesItems,
  lastStatementHash,
  nameOfStatement,
  sumItems,
  rollBackLast,
} from './statements.ts';

/**
 * Two clusters agree on a statement after each billing period (R2-9). One bridge of each is the signer.
 * - The `left` signer reads the unsettled entries of `right` and keeps those that it also has.
 * - It builds a statement from them, signs it and offers it to the `right` signer.
 * - The `right` signer reads the items, checks each against its own entries, and countersigns.
 * - Both signers announce the statement to the other bridges of their clusters.
 */

/** Delay after the end of a period, so that the last entries can reach the signers. */
const LATE_US = 5 * SECOND_US;
/** Retry interval and retry limit for reads. An offer that goes unread for OFFER_US is rebuilt. */
const RETRY_US = 5 * SECOND_US;
const TRIES = 4;
const OFFER_US = 30 * SECOND_US;
/** A period ends early at this many unsettled entries, somewhat below the capacity of a statement. */
const MAX_UNSETTLED = 50_000;

/** Advances an account's reconciliation: retries a read, repeats an offer or starts a new statement. */
export function reconcile(step: SettlementStep, held: AccountState): void {
  const { node, now } = step;
  const { account, offer } = held;
  if (held.reading !== null && !retryOrAbandonRead(step, held)) return;
  const { own } = node.bridge!.agreements;
  if (own !== account.left || signerOf(step, account, own) !== node.self || isSigning(step, account)) return;
  const other = signerOf(step, account, account.right);
  if (other === undefined) return;
  if (offer !== null && now.monoUs < offer.untilUs) {
    if (now.monoUs < offer.tellUs) return;
    offer.tellUs = now.monoUs + RETRY_US;
    sendStatus(step, held, other, offer.statement);
    return;
  }
  held.offer = null;
  const untilWallUs = findPeriodEnd(step, held);
  if (untilWallUs !== null) read(step, held, other, { untilWallUs });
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
  return [...state!.signing.values()].some(({ statement }) => isOf(statement, account));
}

function isOf({ left, right, currency }: Account, other: Account): boolean {
  return left === other.left && right === other.right && currency === other.currency;
}

/** Returns the end of the period to settle next, or null if none is due. */
function findPeriodEnd({ node, now }: SettlementStep, held: AccountState): number | null {
  const { parameters } = node.config;
  const lastUs = held.statements.at(-1)?.wallUs ?? 0;
  // The wall clock may have been set back.
  held.idleWallUs = Math.min(held.idleWallUs, now.wallUs);
  const endUs = startOfMonth(parameters, monthOf(parameters, now.wallUs - LATE_US)) - 1;
  if (endUs > Math.max(lastUs, held.idleWallUs)) return endUs;
  const isFull = held.batches.size * 128 > MAX_UNSETTLED && unsettledOf(held).ids.length > MAX_UNSETTLED;
  return isFull && now.wallUs > lastUs ? now.wallUs : null;
}

/** Returns the monotonic time at which the next month can be settled. */
export function nextPeriodUs({ node, now }: SettlementStep): number {
  const { parameters } = node.config;
  const nextWallUs = startOfMonth(parameters, monthOf(parameters, now.wallUs - LATE_US) + 1) + LATE_US;
  return now.monoUs + nextWallUs - now.wallUs;
}

/** Starts a paged read of a statement's items, or of the other side's unsettled entries if `number` is 0. */
function read(
  step: SettlementStep,
  held: AccountState,
  from: Peer,
  { number = 0, untilWallUs = 0, lastNumber = 0 },
): void {
  const begun = { items: [], heard: 0, after: '', askedUs: step.now.monoUs, tries: 0 };
  held.reading = { from, number, untilWallUs, lastNumber, ...begun };
  requestPage(step, held.account, held.reading);
}

export function onPage(step: SettlementStep, held: AccountState, page: SettlementPage, from: Peer): void {
  const { reading } = held;
  const { number, after, items, isLast } = page;
  if (reading === null || reading.from !== from || reading.number !== number || reading.after !== after)
    return;
  reading.heard += items.length;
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
  if (number === 0) offer(step, held, reading.items.flat(), reading);
  else if (page.statement !== null && isOf(page.statement, held.account))
    verifyStatement(step, held, page.statement, reading);
}

/** Returns true if this side has a matching unsettled entry. */
function hasEntry(held: AccountState, { id, isLeft, micros }: StatementItem, untilWallUs: number): boolean {
  const entry: Entry | undefined = unsettledOf(held).entries.get(id);
  return (
    entry !== undefined && entry.wallUs <= untilWallUs && entry.isLeft === isLeft && entry.micros === micros
  );
}

/** Builds and signs a statement of the entries that both sides have. */
function offer(
  step: SettlementStep,
  held: AccountState,
  items: readonly StatementItem[],
  { heard, untilWallUs }: { heard: number; untilWallUs: number },
): void {
  const isOld = ({ wallUs }: Entry): boolean => wallUs <= untilWallUs;
  // Skip the period only if neither side has entries. Otherwise sign a statement, even an empty one, to close it.
  if (heard === 0 && ![...unsettledOf(held).entries.values()].some(isOld)) {
    held.idleWallUs = untilWallUs;
    return;
  }
  const pages: StatementItem[][] = [];
  for (let i = 0; i < items.length; i += MAX_ITEMS) pages.push(items.slice(i, i + MAX_ITEMS));
  sign(step, pages, {
    ...held.account,
    number: held.statements.length + 1,
    previous: lastStatementHash(step, held),
    wallUs: untilWallUs,
    ...sumItems(items),
    items: hashItems(step, pages),
    signatures: [],
  });
}

function sign(step: SettlementStep, pages: StatementItem[][], statement: Statement): void {
  step.state!.signing.set(step.sign(nameOfStatement(step, statement)), { statement, pages });
}

export function onSigned(step: SettlementStep, n: number, signature: string): void {
  const { node, now, state } = step;
  const signed = state?.signing.get(n);
  if (signed === undefined) return;
  state!.signing.delete(n);
  const { pages } = signed;
  const signatures = [...signed.statement.signatures, { bridge: node.self, signature }];
  const statement = { ...signed.statement, signatures };
  const held = [...state!.accounts.values()].find(({ account }) => isOf(statement, account))!;
  if (statement.number !== held.statements.length + 1) return;
  if (signatures.length === 2) adoptStatement(step, held, statement, pages);
  else {
    held.offer = { statement, pages, untilUs: now.monoUs + OFFER_US, tellUs: now.monoUs };
    reconcile(step, held);
  }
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
  const lastName = lastStatementHash(step, held);
  const isBehind =
    number < count || (number === count && count > 0 && (signatures.length < 2 || name > lastName));
  if (isBehind) sendStatus(step, held, from);
  else if (reading !== null || name === refused) return;
  else if (number > count) {
    if (number === count + 1 && signatures.length < 2 && !isBetweenSigners(step, held, statement, from))
      return;
    const lastNumber = isSignedByBoth(step, held, statement, from) ? number : 0;
    read(step, held, from, { number: count + 1, lastNumber });
  } else if (name < lastName) read(step, held, from, { number: count });
}

/** Countersigns an offer or adopts a signed statement, once all its items have been read. */
function verifyStatement(
  step: SettlementStep,
  held: AccountState,
  statement: Statement,
  reading: Reading,
): void {
  const { statements } = held;
  const { from, items: pages, lastNumber } = reading;
  const { number, previous, signatures } = statement;
  const name = nameOfStatement(step, statement);
  const lastName = lastStatementHash(step, held);
  const isNext = number === statements.length + 1;
  if (signatures.length < 2) {
    if (!isNext || previous !== lastName || !matchesItems(step, statement, pages)) return;
    // This is not a refusal, because the proper signer may offer the same statement.
    if (!isBetweenSigners(step, held, statement, from)) return;
    if (mayBeSigned(step, held, statement, pages)) sign(step, pages, statement);
    else held.refused = name;
    return;
  }
  // Accept an old statement without its items: bridges discard those, and the matching entries have expired.
  const isReported =
    matchesItems(step, statement, pages) || (pages.length === 0 && number <= lastNumber - PERIODS);
  if (!isReported || !isSignedByBoth(step, held, statement, from)) return;
  const isBetter = number === statements.length && name < lastName;
  if (isBetter || (isNext && previous === lastName)) adoptStatement(step, held, statement, pages);
  else if (isNext && statements.length > 0) {
    // The new statement does not extend this bridge's last one, so roll that one back and fetch its replacement.
    rollBackLast(step, held);
    read(step, held, from, { number: statements.length, lastNumber });
  }
}

/** Returns true if an offer comes from the `left` signer, and this node is the `right` signer. */
function isBetweenSigners(
  step: SettlementStep,
  { account }: AccountState,
  { signatures }: Statement,
  from: Peer,
): boolean {
  const { node } = step;
  const { own } = node.bridge!.agreements;
  const isOffered = signatures[0]?.bridge === from && signerOf(step, account, account.left) === from;
  return isOffered && own === account.right && signerOf(step, account, own) === node.self;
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
