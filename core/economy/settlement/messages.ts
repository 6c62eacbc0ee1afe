import type { Envelope } from '../../kernel/envelope.ts';
import type { Peer } from '../../kernel/peers.ts';
import { drawSome } from '../../kernel/rng.ts';
import { flag, integer, list, optional, record, type Of } from '../../kernel/shape.ts';
import { tellRoute, sessionWith } from '../../peering/sessions.ts';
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
  type Item,
  type Statement,
} from './documents.ts';
import { rankBridges, signerOf, unsettledOf, type Held, type Reading, type SettlementStep } from './state.ts';

/** How bridges, and operators of both sides, are told what there is of an account. */

export const SETTLEMENT_TOLD = kindOf('ANNOUNCE', 9);
export const SETTLEMENT_ASKED = kindOf('DISCOVER', 12);
export const SETTLEMENT_PAGE = kindOf('RESPONSE', 31);

/** Of what has been paid so much is told at once; of more another part each time. */
const MAX_PAID = 24;
export const settlementToldShape = record({
  account: accountShape,
  /** The last that the sender has, or what it offers; null: there is none. */
  statement: optional(statementShape),
  remittances: list(remittanceShape, MAX_PAID),
  /** With what the other side is in arrears. */
  arrears: optional(arrearsShape),
});
export type SettlementTold = Readonly<Of<typeof settlementToldShape>>;

export const settlementAskedShape = record({
  account: accountShape,
  /** Of which statement; 0: what the asked side has not settled, until then by its clock. */
  number: integer,
  untilWallUs: integer,
  /** What comes after this id; '' from the first. */
  after: crossingId,
});
export type SettlementAsked = Readonly<Of<typeof settlementAskedShape>>;

export const settlementPageShape = record({
  account: accountShape,
  number: integer,
  after: crossingId,
  /** Null: there is none of that number. */
  statement: optional(statementShape),
  /** What has been paid of it. */
  remittance: optional(remittanceShape),
  items: itemsShape,
  isLast: flag,
});
export type SettlementPage = Readonly<Of<typeof settlementPageShape>>;

/** Whoever a peering has ended with has no session any more: the driver is told again where it listens. */
function reach(step: SettlementStep, { left, right }: Account, to: Peer): void {
  const { node, out } = step;
  const { sessions, directory, agreements } = node.bridge!;
  if (sessionWith(sessions, to) !== null) return;
  const other = left === agreements.own ? right : left;
  const bridges = directory.entries.get(other)?.record.bridges ?? [];
  const found = bridges.find(({ peer }) => peer === to);
  if (found !== undefined) tellRoute(node, out, to, found.address);
}

export function ask(step: SettlementStep, account: Account, reading: Reading): void {
  const { from, number, untilWallUs, after } = reading;
  reach(step, account, from);
  step.send(SETTLEMENT_ASKED, from, { account, number, untilWallUs, after });
}

/** Tells another bridge what the node knows of an account: its last statement, or an offer, and what was paid or is to be. */
export function tell(step: SettlementStep, held: Held, to: Peer, offer: Statement | null = null): void {
  const { account, arrears } = held;
  // What both have signed must not be forgotten by whoever tells of it.
  if (held.writing > 0 && offer === null) return;
  reach(step, account, to);
  const paid = [...held.remittances.values()].sort((left, right) => left.number - right.number);
  const remittances = drawSome(step.node.random, paid, MAX_PAID);
  const statement = offer ?? held.statements.at(-1) ?? null;
  step.send(SETTLEMENT_TOLD, to, { account, statement, remittances, arrears });
}

/** Signers speak with the bridges of the other cluster. */
export function tellOtherSide(step: SettlementStep, held: Held): void {
  const { account } = held;
  const { own } = step.node.bridge!.agreements;
  if (signerOf(step, account, own) !== step.node.self) return;
  for (const to of rankBridges(step, account, own === account.left ? account.right : account.left))
    tell(step, held, to);
}

/** There is something new. */
export function tellAll(step: SettlementStep, held: Held): void {
  const { node } = step;
  for (const to of rankBridges(step, held.account, node.bridge!.agreements.own))
    if (to !== node.self) tell(step, held, to);
  tellOtherSide(step, held);
}

/** Answers whoever may know. Of an account that is not there it has nothing: nobody makes a node hold one by asking. */
export function tellPage(
  step: SettlementStep,
  held: Held | undefined,
  asked: SettlementAsked,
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
  held: Held | undefined,
  { number, untilWallUs, after }: SettlementAsked,
  reader: Peer,
): Partial<SettlementPage> {
  if (held === undefined) return {};
  if (number === 0) return unsettledAfter(held, after, untilWallUs);
  const { statements, settled, remittances, offer } = held;
  // Who forgets it in a crash may sign another of that number.
  if (held.writing > 0 && number === statements.length) return {};
  if (offer?.statement.number !== number) {
    const told = { statement: statements[number - 1] ?? null, remittance: remittances.get(number) ?? null };
    return { ...told, ...findPage(settled.get(number) ?? [], after) };
  }
  if (reader === signerOf(step, held.account, held.account.right))
    offer.untilUs = Math.max(offer.untilUs, step.now.monoUs + READ_US);
  return { statement: offer.statement, ...findPage(offer.pages, after) };
}
/** Whoever is to sign an offer is given so long for each page. */
const READ_US = 30_000_000;

type Found = Pick<SettlementPage, 'items' | 'isLast'>;

function unsettledAfter(held: Held, after: string, untilWallUs: number): Found {
  const { entries, ids } = unsettledOf(held);
  const items: Item[] = [];
  for (const id of ids) {
    const { isLeft, micros, wallUs } = entries.get(id)!;
    if (id <= after || wallUs > untilWallUs) continue;
    if (items.length === MAX_ITEMS) return { items, isLast: false };
    items.push({ id, isLeft, micros });
  }
  return { items, isLast: true };
}

function findPage(pages: readonly Item[][], after: string): Found {
  const place = pages.findIndex((items) => items.at(-1)!.id > after);
  return { items: pages[place] ?? [], isLast: place < 0 || place === pages.length - 1 };
}
