import { added, flag, integer, list, peer, record, text, type Of } from '../../kernel/shape.ts';
import { documentId } from '../ledger/documents.ts';

/** What two clusters say to one another about what they have served (R2-9). `left` is the one whose genesis record has the lower hash. */

const account = {
  left: documentId,
  right: documentId,
  currency: text(8),
};
export const accountShape = record(account);
/** Between two clusters there is one in each currency that their peerings have named. */
export type Account = Readonly<Of<typeof accountShape>>;

/** Half a hash: long enough that nobody finds two requests with the same one. */
export const crossingId = text(32);
const itemShape = record({
  id: crossingId,
  /** Whether `left` has served it. */
  isLeft: flag,
  micros: integer,
});
/** An answer that has crossed the border, as both sides know it. */
export type Item = Readonly<Of<typeof itemShape>>;
/** Items of one message, and of one record of a disk. */
export const MAX_ITEMS = 256;
export const itemsShape = list(itemShape, MAX_ITEMS);

const statementTerms = {
  ...account,
  /** From 1; there is one for each period, and none is ever made again. */
  number: integer,
  /** The name of the one before, '' for the first. */
  previous: documentId,
  /** The end of the period, by the clock of `left`. */
  wallUs: integer,
  /** What each side has served the other. */
  leftMicros: integer,
  rightMicros: integer,
  /** How many items that is made of, by id, and a hash of them all. */
  count: integer,
  items: documentId,
};
export const statementTermsShape = record(statementTerms);
export type StatementTerms = Readonly<Of<typeof statementTermsShape>>;
export const statementShape = record({
  ...statementTerms,
  /** Of a bridge of `left`, and then of one of `right`. With the first alone it is an offer. */
  signatures: list(record({ bridge: peer, signature: text(256) }), 2),
});
/** What two clusters have served one another in a period, and agree on. */
export type Statement = Readonly<Of<typeof statementShape>>;

const remittanceTerms = {
  ...account,
  /** Of the statement whose debt is paid. */
  number: integer,
  /** All that has come in for it so far. */
  micros: integer,
  /** When the money came in, and what the bank calls it. */
  wallUs: integer,
  reference: text(128),
};
/** How often the total has been lowered to correct a mistake; null: never. A higher revision replaces any total of a lower one. */
const revision = added(integer);
export const remittanceTermsShape = record({ ...remittanceTerms, revision });
export const remittanceShape = record({ ...remittanceTerms, operator: peer, signature: text(256), revision });
/** The debt of a statement has been paid, or a part of it. An operator of the cluster that got the money says so. */
export type Remittance = Readonly<Of<typeof remittanceShape>>;

/** What should have been paid by now, and from when on lifelines only are served if it is not. */
export const arrearsShape = record({ micros: integer, limitedWallUs: integer });
export type Arrears = Of<typeof arrearsShape>;
