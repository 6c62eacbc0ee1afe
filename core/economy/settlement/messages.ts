import type { Envelope } from '../../kernel/envelope.ts';
import type { Peer } from '../../kernel/peers.ts';
import { flag, integer, optional, record, type Of } from '../../kernel/shape.ts';
import { kindOf } from '../../schema/kinds.ts';
import {
  accountShape,
  arrearsShape,
  crossingId,
  itemsShape,
  MAX_ITEMS,
  statementShape,
  type Account,
  type StatementItem,
  type Statement,
} from '../ledger/settlement-documents.ts';
import { isRemovedBridge, reach } from './parties.ts';
import type { AccountState, Reading, SettlementStep } from './state.ts';
import { periodUntil } from './unsettled.ts';

/** Messages that report an account's state to the bridges and operators of both clusters. */

export const SETTLEMENT_STATUS = kindOf('ANNOUNCE', 9);
export const SETTLEMENT_QUERY = kindOf('DISCOVER', 12);
export const SETTLEMENT_PAGE = kindOf('RESPONSE', 31);

declare module '../../kernel/payload.ts' {
  interface Bodies {
    [SETTLEMENT_STATUS]: SettlementStatus;
    [SETTLEMENT_QUERY]: SettlementQuery;
    [SETTLEMENT_PAGE]: SettlementPage;
  }
}

export const settlementStatusShape = record({
  account: accountShape,
  /** The sender's latest statement or its offer. Null if it has neither. */
  statement: optional(statementShape),
  /** The other cluster's overdue debt to the sender's cluster. */
  arrears: optional(arrearsShape),
});
export type SettlementStatus = Readonly<Of<typeof settlementStatusShape>>;

export const settlementQueryShape = record({
  account: accountShape,
  /** Statement number. 0 requests the unsettled entries that their debtor has signed, up to `untilWallUs`. */
  number: integer,
  untilWallUs: integer,
  /** Id of the last item already read, or '' for the first page. */
  after: crossingId,
});
export type SettlementQuery = Readonly<Of<typeof settlementQueryShape>>;

export const settlementPageShape = record({
  account: accountShape,
  number: integer,
  after: crossingId,
  /** Null if no statement has that number. */
  statement: optional(statementShape),
  items: itemsShape,
  isLast: flag,
});
export type SettlementPage = Readonly<Of<typeof settlementPageShape>>;

export function requestPage(step: SettlementStep, account: Account, reading: Reading): void {
  const { from, number, untilWallUs, after } = reading;
  reach(step, account, from);
  step.send(SETTLEMENT_QUERY, from, { account, number, untilWallUs, after });
}

/** Sends another bridge the latest statement or an offer, and the arrears. */
export function sendStatus(
  step: SettlementStep,
  held: AccountState,
  to: Peer,
  offer: Statement | null = null,
): void {
  const { account, arrears } = held;
  if (isRemovedBridge(step, to)) return;
  reach(step, account, to);
  // Do not announce a signed statement before it is on disk, or a crash could make this bridge forget it.
  if (held.writing > 0 && offer === null) return;
  step.send(SETTLEMENT_STATUS, to, { account, statement: offer ?? held.statements.at(-1) ?? null, arrears });
}

/** Replies to an authorised reader. An unknown account gets an empty page, so a query never creates state. */
export function sendPage(
  step: SettlementStep,
  held: AccountState | undefined,
  asked: SettlementQuery,
  envelope: Envelope,
): void {
  const { account, number, after } = asked;
  const page = { account, number, after, statement: null, items: [], isLast: true };
  step.reply(envelope, SETTLEMENT_PAGE, {
    ...page,
    ...findPart(step, held, asked, envelope.from),
  });
}

function findPart(
  step: SettlementStep,
  held: AccountState | undefined,
  { number, untilWallUs, after }: SettlementQuery,
  reader: Peer,
): Partial<SettlementPage> {
  if (held === undefined) return {};
  if (number === 0) return unsettledAfter(held, after, untilWallUs);
  const { statements, settled, offer } = held;
  // Hide a statement until it is on disk. After a crash, this bridge could sign another with the same number.
  if (held.writing > 0 && number === statements.length) return {};
  if (offer?.statement.number !== number)
    return { statement: statements[number - 1] ?? null, ...findPage(settled.get(number) ?? [], after) };
  if (reader === offer.to) offer.untilUs = Math.max(offer.untilUs, step.now.monoUs + READ_US);
  return { statement: offer.statement, ...findPage(offer.pages, after) };
}
/** Each time the other signer reads a page of an offered statement, the offer stays valid for this long. */
const READ_US = 30_000_000;

type Found = Pick<SettlementPage, 'items' | 'isLast'>;

function unsettledAfter(held: AccountState, after: string, untilWallUs: number): Found {
  const rest = periodUntil(held, untilWallUs).signed.filter(({ id }) => id > after);
  const items = rest.slice(0, MAX_ITEMS).map(({ id, isLeft, micros }) => ({ id, isLeft, micros }));
  return { items, isLast: rest.length <= MAX_ITEMS };
}

function findPage(pages: readonly StatementItem[][], after: string): Found {
  const place = pages.findIndex((items) => items.at(-1)!.id > after);
  return { items: pages[place] ?? [], isLast: place < 0 || place === pages.length - 1 };
}
