import type { Peer } from '../../kernel/peers.ts';
import { SECOND_US } from '../../kernel/time.ts';
import { WALL_SKEW_BOUND_US } from '../../schema/request-spec.ts';
import { monthOf, startOfMonth } from '../billing/calendar.ts';
import { MAX_ITEMS, type Account, type Item, type Statement } from './documents.ts';
import { ask, tell, type SettlementPage } from './messages.ts';
import { isSignedByBoth } from './parties.ts';
import {
  hashItems,
  MAX_PAGES,
  PERIODS,
  signerOf,
  unsettledOf,
  type Entry,
  type Held,
  type Reading,
  type SettlementStep,
} from './state.ts';
import { adopt, isWhole, nameOfLast, nameOfStatement, sumUp, undoLast } from './statements.ts';

/**
 * How two clusters agree on what they have served one another in a period, once it is over (R2-9). Each has a signer, which is one of its
 * bridges.
 * 1. The signer of `left` reads the entries that `right` has not settled, and keeps those that it has as well.
 * 2. It makes a statement of them, signs it, and offers it to the signer of `right`.
 * 3. That one reads the items, finds each among its own entries, and signs as well.
 * 4. Both tell the other bridges of their clusters.
 */

/** After the end of a period: what was entered last is on its way to the signers. */
const LATE_US = 5 * SECOND_US;
/** Until somebody who is silent is asked again, and until an offer that nobody has read for so long is made anew. */
const AGAIN_US = 5 * SECOND_US;
const TRIES = 4;
const OFFER_US = 30 * SECOND_US;
/** A period ends early when so much is unsettled: a statement has room for a little more. */
const MANY = 50_000;

/** Does what is next for an account. */
export function reconcile(step: SettlementStep, held: Held): void {
  const { node, now } = step;
  const { account, offer } = held;
  if (held.reading !== null && !isGivenUp(step, held)) return;
  const { own } = node.bridge!.agreements;
  if (own !== account.left || signerOf(step, account, own) !== node.self || isSigning(step, account)) return;
  const other = signerOf(step, account, account.right);
  if (other === undefined) return;
  if (offer !== null && now.monoUs < offer.untilUs) {
    if (now.monoUs < offer.tellUs) return;
    offer.tellUs = now.monoUs + AGAIN_US;
    tell(step, held, other, offer.statement);
    return;
  }
  held.offer = null;
  const untilWallUs = findPeriodEnd(step, held);
  if (untilWallUs !== null) read(step, held, other, { untilWallUs });
}

/** Asks again for what does not come, and in the end no more: whoever is to read something is told of it again. */
function isGivenUp(step: SettlementStep, held: Held): boolean {
  const reading = held.reading!;
  const { monoUs } = step.now;
  if (monoUs < reading.askedUs + AGAIN_US) return false;
  if (reading.tries === TRIES) {
    held.reading = null;
    return true;
  }
  reading.tries++;
  reading.askedUs = monoUs;
  ask(step, held.account, reading);
  return false;
}

function isSigning({ state }: SettlementStep, account: Account): boolean {
  return [...state!.signing.values()].some(({ statement }) => isOf(statement, account));
}

function isOf({ left, right, currency }: Account, other: Account): boolean {
  return left === other.left && right === other.right && currency === other.currency;
}

/** When the period ended that is to be settled, or null. */
function findPeriodEnd({ node, now }: SettlementStep, held: Held): number | null {
  const { parameters } = node.config;
  const lastUs = held.statements.at(-1)?.wallUs ?? 0;
  // The clock may have been set back since.
  held.idleWallUs = Math.min(held.idleWallUs, now.wallUs);
  const endUs = startOfMonth(parameters, monthOf(parameters, now.wallUs - LATE_US)) - 1;
  if (endUs > Math.max(lastUs, held.idleWallUs)) return endUs;
  const isFull = held.batches.size * 128 > MANY && unsettledOf(held).ids.length > MANY;
  return isFull && now.wallUs > lastUs ? now.wallUs : null;
}

/** When the month is over that may be settled next, by the steady clock. */
export function nextPeriodUs({ node, now }: SettlementStep): number {
  const { parameters } = node.config;
  const nextWallUs = startOfMonth(parameters, monthOf(parameters, now.wallUs - LATE_US) + 1) + LATE_US;
  return now.monoUs + nextWallUs - now.wallUs;
}

/** Begins to read items: those of a statement, or with 0 for its number what the other side has not settled. */
function read(
  step: SettlementStep,
  held: Held,
  from: Peer,
  { number = 0, untilWallUs = 0, lastNumber = 0 },
): void {
  const begun = { items: [], heard: 0, after: '', askedUs: step.now.monoUs, tries: 0 };
  held.reading = { from, number, untilWallUs, lastNumber, ...begun };
  ask(step, held.account, held.reading);
}

/** Somebody brings what it was asked for, or a part of it. */
export function takePage(step: SettlementStep, held: Held, page: SettlementPage, from: Peer): void {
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
    ask(step, held.account, reading);
    return;
  }
  held.reading = null;
  if (number === 0) offer(step, held, reading.items.flat(), reading);
  else if (page.statement !== null) judge(step, held, page.statement, reading);
}

/** Whether this side has entered the same, and not settled it. */
function hasEntry(held: Held, { id, isLeft, micros }: Item, untilWallUs: number): boolean {
  const entry: Entry | undefined = unsettledOf(held).entries.get(id);
  return (
    entry !== undefined && entry.wallUs <= untilWallUs && entry.isLeft === isLeft && entry.micros === micros
  );
}

/** Makes a statement of what both sides have. */
function offer(
  step: SettlementStep,
  held: Held,
  items: readonly Item[],
  { heard, untilWallUs }: { heard: number; untilWallUs: number },
): void {
  const isOld = ({ wallUs }: Entry): boolean => wallUs <= untilWallUs;
  // Where one side alone has something a statement about nothing says that a period has gone by.
  if (heard === 0 && ![...unsettledOf(held).entries.values()].some(isOld)) {
    held.idleWallUs = untilWallUs;
    return;
  }
  const pages: Item[][] = [];
  for (let i = 0; i < items.length; i += MAX_ITEMS) pages.push(items.slice(i, i + MAX_ITEMS));
  sign(step, pages, {
    ...held.account,
    number: held.statements.length + 1,
    previous: nameOfLast(step, held),
    wallUs: untilWallUs,
    ...sumUp(items),
    items: hashItems(step, pages),
    signatures: [],
  });
}

function sign(step: SettlementStep, pages: Item[][], statement: Statement): void {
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
  if (signatures.length === 2) adopt(step, held, statement, pages);
  else {
    held.offer = { statement, pages, untilUs: now.monoUs + OFFER_US, tellUs: now.monoUs };
    reconcile(step, held);
  }
}

/** Another bridge says which statement is its last, or offers one. Whoever knows less reads what it lacks. */
export function hearStatement(step: SettlementStep, held: Held, statement: Statement, from: Peer): void {
  const { statements, reading, refused } = held;
  const count = statements.length;
  const { number, signatures } = statement;
  const name = nameOfStatement(step, statement);
  const lastName = nameOfLast(step, held);
  const isBehind =
    number < count || (number === count && count > 0 && (signatures.length < 2 || name > lastName));
  if (isBehind) tell(step, held, from);
  else if (reading !== null || name === refused) return;
  else if (number > count) {
    const lastNumber = isSignedByBoth(step, statement, from) ? number : 0;
    read(step, held, from, { number: count + 1, lastNumber });
  } else if (name < lastName) read(step, held, from, { number: count });
}

/** Signs an offer, or takes a statement, of which all items have been read. */
function judge(step: SettlementStep, held: Held, statement: Statement, reading: Reading): void {
  const { statements } = held;
  const { from, items: pages, lastNumber } = reading;
  const { number, previous, signatures } = statement;
  const name = nameOfStatement(step, statement);
  const lastName = nameOfLast(step, held);
  const isNext = number === statements.length + 1;
  if (signatures.length < 2) {
    if (!isNext || previous !== lastName || !isWhole(step, statement, pages)) return;
    if (mayBeSigned(step, held, statement, pages, from)) sign(step, pages, statement);
    else held.refused = name;
    return;
  }
  // Bridges forget the items of old statements: what has crossed until then has lapsed.
  const isTold = isWhole(step, statement, pages) || (pages.length === 0 && number <= lastNumber - PERIODS);
  if (!isTold || !isSignedByBoth(step, statement, from)) return;
  const isBetter = number === statements.length && name < lastName;
  if (isBetter || (isNext && previous === lastName)) adopt(step, held, statement, pages);
  else if (isNext && statements.length > 0) {
    // Both sides have gone on from another than the last one here.
    undoLast(step, held);
    read(step, held, from, { number: statements.length, lastNumber });
  }
}

/** Whether the signer of `right` agrees: it has entered all of that itself. */
function mayBeSigned(
  step: SettlementStep,
  held: Held,
  { wallUs, signatures }: Statement,
  pages: Item[][],
  from: Peer,
): boolean {
  const { node, now } = step;
  const { account, statements } = held;
  const { own } = node.bridge!.agreements;
  const isOffered = signatures[0]?.bridge === from && signerOf(step, account, account.left) === from;
  if (!isOffered || own !== account.right || signerOf(step, account, own) !== node.self) return false;
  if (wallUs <= (statements.at(-1)?.wallUs ?? 0) || wallUs > now.wallUs + WALL_SKEW_BOUND_US) return false;
  return pages.every((items) => items.every((item) => hasEntry(held, item, wallUs)));
}
