import type { Envelope } from '../../kernel/envelope.ts';
import type { Peer } from '../../kernel/peers.ts';
import { sampleSlice } from '../../kernel/rng.ts';
import { flag, integer, list, optional, record, type Of } from '../../kernel/shape.ts';
import { sendRoute, sessionWith } from '../../peering/sessions.ts';
import { kindOf } from '../../schema/kinds.ts';
import {
  accountShape,
  arrearsShape,
  crossingId,
  itemsShape,
  MAX_ITEMS,
  remittanceShape,
  statementShape,
  type Account,
  type StatementItem,
  type Statement,
} from '../ledger/settlement-documents.ts';
import {
  isRemovedBridge,
  rankBridges,
  signerOf,
  unsettledOf,
  type AccountState,
  type Reading,
  type SettlementStep,
} from './state.ts';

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

/** Maximum remittances per message. If there are more, each message carries a random sample. */
const MAX_PAID = 24;
export const settlementStatusShape = record({
  account: accountShape,
  /** The sender's latest statement or its offer. Null if it has neither. */
  statement: optional(statementShape),
  remittances: list(remittanceShape, MAX_PAID),
  /** The other cluster's overdue debt to the sender's cluster. */
  arrears: optional(arrearsShape),
});
export type SettlementStatus = Readonly<Of<typeof settlementStatusShape>>;

export const settlementQueryShape = record({
  account: accountShape,
  /** Statement number. 0 requests the receiver's unsettled entries up to `untilWallUs`. */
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
  remittance: optional(remittanceShape),
  items: itemsShape,
  isLast: flag,
});
export type SettlementPage = Readonly<Of<typeof settlementPageShape>>;

/** After a peering ends there is no session with the other bridge, so the driver needs its address again. */
function reach(step: SettlementStep, { left, right }: Account, to: Peer): void {
  const { node } = step;
  const { sessions, directory, agreements } = node.bridge!;
  if (sessionWith(sessions, to) !== null) return;
  const other = left === agreements.own ? right : left;
  const bridges = directory.entries.get(other)?.record.bridges ?? [];
  const found = bridges.find(({ peer }) => peer === to);
  if (found !== undefined) sendRoute(step, to, found.address);
}

export function requestPage(step: SettlementStep, account: Account, reading: Reading): void {
  const { from, number, untilWallUs, after } = reading;
  reach(step, account, from);
  step.send(SETTLEMENT_QUERY, from, { account, number, untilWallUs, after });
}

/** Sends another bridge the latest statement or an offer, with remittances and arrears. */
export function sendStatus(
  step: SettlementStep,
  held: AccountState,
  to: Peer,
  offer: Statement | null = null,
): void {
  const { account, arrears } = held;
  if (isRemovedBridge(step, to)) return;
  // Do not announce a signed statement before it is on disk, or a crash could make this bridge forget it.
  if (held.writing > 0 && offer === null) return;
  reach(step, account, to);
  const paid = [...held.remittances.values()].sort((left, right) => left.number - right.number);
  const remittances = sampleSlice(step.node.random, paid, MAX_PAID);
  const statement = offer ?? held.statements.at(-1) ?? null;
  step.send(SETTLEMENT_STATUS, to, { account, statement, remittances, arrears });
}

/** Sends the account's state to the other cluster's bridges, if this node is its cluster's signer. */
export function sendToPeerCluster(step: SettlementStep, held: AccountState): void {
  const { account } = held;
  const { own } = step.node.bridge!.agreements;
  if (signerOf(step, account, own) !== step.node.self) return;
  for (const to of rankBridges(step, account, own === account.left ? account.right : account.left))
    sendStatus(step, held, to);
}

/** Announces a change to the bridges of both clusters. */
export function broadcastStatus(step: SettlementStep, held: AccountState): void {
  const { node } = step;
  for (const to of rankBridges(step, held.account, node.bridge!.agreements.own))
    if (to !== node.self) sendStatus(step, held, to);
  sendToPeerCluster(step, held);
}

/** Replies to an authorised reader. An unknown account gets an empty page, so a query never creates state. */
export function sendPage(
  step: SettlementStep,
  held: AccountState | undefined,
  asked: SettlementQuery,
  envelope: Envelope,
): void {
  const { account, number, after } = asked;
  const page = { account, number, after, statement: null, remittance: null, items: [], isLast: true };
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
  const { statements, settled, remittances, offer } = held;
  // Hide a statement until it is on disk. After a crash, this bridge could sign another with the same number.
  if (held.writing > 0 && number === statements.length) return {};
  if (offer?.statement.number !== number) {
    const item = { statement: statements[number - 1] ?? null, remittance: remittances.get(number) ?? null };
    return { ...item, ...findPage(settled.get(number) ?? [], after) };
  }
  if (reader === signerOf(step, held.account, held.account.right))
    offer.untilUs = Math.max(offer.untilUs, step.now.monoUs + READ_US);
  return { statement: offer.statement, ...findPage(offer.pages, after) };
}
/** Each time the other signer reads a page of an offered statement, the offer stays valid for this long. */
const READ_US = 30_000_000;

type Found = Pick<SettlementPage, 'items' | 'isLast'>;

function unsettledAfter(held: AccountState, after: string, untilWallUs: number): Found {
  const { entries, ids } = unsettledOf(held);
  const items: StatementItem[] = [];
  for (const id of ids) {
    const { isLeft, micros, wallUs } = entries.get(id)!;
    if (id <= after || wallUs > untilWallUs) continue;
    if (items.length === MAX_ITEMS) return { items, isLast: false };
    items.push({ id, isLeft, micros });
  }
  return { items, isLast: true };
}

function findPage(pages: readonly StatementItem[][], after: string): Found {
  const place = pages.findIndex((items) => items.at(-1)!.id > after);
  return { items: pages[place] ?? [], isLast: place < 0 || place === pages.length - 1 };
}
