import {
  addedField,
  flag,
  integer,
  list,
  peer,
  record,
  sinceVersion,
  text,
  type Of,
} from '../../kernel/shape.ts';
import { documentId } from './documents.ts';

/** Identifies the account between two clusters (R2-9). `left` is the cluster with the lower genesis hash. */

const account = {
  left: documentId,
  right: documentId,
  currency: text(8),
};
export const accountShape = record(account);
/** Two clusters have one account for each currency that their peerings have used. */
export type Account = Readonly<Of<typeof accountShape>>;

/** Half of a hash, which is long enough to make collisions impractical. */
export const crossingId = text(32);
const itemShape = record({
  id: crossingId,
  /** True if `left` served the request. */
  isLeft: flag,
  micros: integer,
});
/** A crossing (an answer served between clusters), with the fields that both sides agree on. */
export type StatementItem = Readonly<Of<typeof itemShape>>;
/** Maximum items per message and per disk record. */
export const MAX_ITEMS = 256;
export const itemsShape = list(itemShape, MAX_ITEMS);

/** A bridge's record of a crossing. */
const entryShape = record({
  id: crossingId,
  isLeft: flag,
  micros: integer,
  /** Time of the crossing, by that bridge's wall clock. */
  wallUs: integer,
});
export type Entry = Readonly<Of<typeof entryShape>>;
/** Maximum entries per batch, the unit of storage and replication. */
export const MAX_BATCH = 128;
export const entriesShape = list(entryShape, MAX_BATCH);
/** The part of a batch that a bridge signs. The signature acknowledges the answers that its cluster consumed. */
export const batchTermsShape = record({ account: accountShape, name: crossingId, entries: entriesShape });

const statementTerms = {
  ...account,
  /** Sequence number, starting at 1. Each settled period has one statement. */
  number: integer,
  /** Hash of the previous statement, or '' for the first. */
  previous: documentId,
  /** End of the period, by the wall clock of `left`. */
  wallUs: integer,
  /** The value that each side served to the other. */
  leftMicros: integer,
  rightMicros: integer,
  /** Number of items. `items` is the hash of all of them in id order. */
  count: integer,
  items: documentId,
  /** The time at which `left` offered the statement. The time to pay runs from here. */
  issuedWallUs: sinceVersion(2, integer),
};
export const statementTermsShape = record(statementTerms);
export type StatementTerms = Readonly<Of<typeof statementTermsShape>>;
export const bridgeSignatureShape = record({ bridge: peer, signature: text(256) });
export const statementShape = record({
  ...statementTerms,
  /** A bridge of `left` signs first, then a bridge of `right`. A statement with one signature is an offer. */
  signatures: list(bridgeSignatureShape, 2),
});
/** The agreed totals that two clusters served each other in one period. */
export type Statement = Readonly<Of<typeof statementShape>>;

const remittanceTerms = {
  ...account,
  /** 0, unless the remittance is a total for one statement; see `migrations/records/remittances.ts`. */
  number: integer,
  micros: integer,
  /** Date of receipt. `reference` is the bank's reference. */
  wallUs: integer,
  reference: text(128),
  payment: sinceVersion(
    2,
    record({
      /** True if `left` is the creditor. */
      isToLeft: flag,
      /** True if this cancels the payment with the same creditor, amount, reference and `repeat`. */
      isReversal: flag,
      /** The number of earlier payments with the same amount and reference, e.g. under a standing order. */
      repeat: integer,
      /** The time at which the operator signed. */
      enteredWallUs: integer,
    }),
  ),
};
/** The number of corrections to a total for one statement. A higher revision always wins. */
const revision = addedField(integer);
export const remittanceTermsShape = record({ ...remittanceTerms, revision });
export type RemittanceTerms = Readonly<Of<typeof remittanceTermsShape>>;
export const remittanceShape = record({ ...remittanceTerms, operator: peer, signature: text(256), revision });
/** Confirms one payment between two clusters. An operator of the creditor cluster signs it. */
export type Remittance = Readonly<Of<typeof remittanceShape>>;

/** The overdue amount, and the time from which the debtor is served only lifeline requests. */
export const arrearsShape = record({ micros: integer, limitedWallUs: integer });
export type Arrears = Of<typeof arrearsShape>;
