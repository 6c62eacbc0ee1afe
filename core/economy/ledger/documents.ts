import {
  addedField,
  flag,
  integer,
  list,
  optional,
  peer,
  record,
  text,
  upTo,
  type Of,
  type Shape,
  type WithOptional,
  variant,
} from '../../kernel/shape.ts';
import { name } from '../../schema/manifest.ts';
import { MAX_OPERATORS, operatorSignatureShape } from '../../schema/admission-documents.ts';
import { versioned, type Versioned } from '../../kernel/versions.ts';
import { ledgerVersion1 } from '../../../migrations/records/ledger.ts';
import { MEASURE_TERMS } from './measures.ts';
import { MEMO_TERMS } from './memos.ts';

/**
 * Signed billing documents (R2). Amounts are integer micro-units of the cluster's currency. Documents are merged by set
 * union, so order, route and duplication do not matter.
 */

/** The hash of a document's terms. The code calls it the document's name. */
export const documentId = text(128);
const signatures = list(operatorSignatureShape, MAX_OPERATORS);

const useTerms = {
  /** Hash of the subscriber, request id, content and deadline. A retry through any gateway has the same id (R2-7). */
  id: documentId,
  subscriber: peer,
  /** When the gateway accepted the request, by its own clock (R2-8). */
  wallUs: integer,
  contextTokens: integer,
  generatedTokens: integer,
  /** The cluster that computed the answer. */
  cluster: name,
};
/** Pod storage on the day that ends at `wallUs`. Null for an inference record. */
const mibHours = addedField(integer);
export const usageTermsShape = record({ ...useTerms, mibHours });
/** A usage record for one answer or one day of pod storage, signed by the gateway or the pod host. */
export const useShape = record({ ...useTerms, gateway: peer, signature: text(256), mibHours });
export type UsageRecord = Readonly<Of<typeof useShape>>;

export const MAX_BLOCKS = 8;
/** Keeps the cost of 1,000 tokens within the safe integer range. */
const MAX_PRICE_MICROS = 1_000_000_000_000;
const tariffTerms = {
  /** Hash of the cluster's genesis record. */
  genesis: documentId,
  /** An ISO 4217 code, or the cluster's own currency name. */
  currency: text(8),
  /** Start time. The tariff applies until a later one starts. */
  fromWallUs: integer,
  /** Notice period. The tariff must be submitted, or adopted by vote, at least this long before it starts. */
  noticeUs: integer,
  /** Fixed monthly charge. */
  fixedMicros: integer,
  /** Free requests per day. They are the last to be rejected under load (R2-5). */
  lifelineRequests: upTo(100_000),
  /** Price tiers for the month's tokens beyond the lifeline and prepaid ones. The last tier ignores `upToTokens`. */
  blocks: list(record({ upToTokens: integer, microsPerThousand: upTo(MAX_PRICE_MICROS) }), MAX_BLOCKS),
  /** Shares of income, in parts per million, reserved for hardware renewal, local jobs and other regions. */
  renewalPpm: upTo(1_000_000),
  jobsPpm: upTo(1_000_000),
  levyPpm: upTo(1_000_000),
};
/** Price per 1,000 MiB-hours of pod storage. Null means that storage is free. */
const storageMicros = addedField(upTo(MAX_PRICE_MICROS));
export const tariffTermsShape = record({ ...tariffTerms, storageMicros });
/** A cluster's prices (R2-8). A tariff needs the admission threshold of operator signatures, or a governance vote. */
export const tariffShape = record({ ...tariffTerms, signatures, storageMicros });
export type Tariff = Readonly<Of<typeof tariffShape>>;

export const MAX_INVITEE_BYTES = 64;
const voucherTerms = {
  genesis: documentId,
  operator: peer,
  /** The only gateway that may redeem the voucher. */
  gateway: peer,
  /** The gateway's epoch. It changes when the gateway loses its disk, and with it the record of a redemption. */
  epoch: integer,
  /** A random value that distinguishes vouchers with equal terms. */
  nonce: text(32),
  /** The operator's name for the invited person, or ''. */
  invitee: text(MAX_INVITEE_BYTES),
  untilWallUs: integer,
  prepaidTokens: integer,
};
export const voucherTermsShape = record(voucherTerms);
/** An operator's permission to open one account. Any key can use it, so it is a secret until it is redeemed. */
export const voucherShape = record({ ...voucherTerms, signature: text(256) });
export type Voucher = Readonly<Of<typeof voucherShape>>;
/** `acceptance` is the new subscriber's signature of the voucher's hash. */
export const redemptionShape = record({ voucher: voucherShape, acceptance: text(256) });
export type Redemption = Readonly<Of<typeof redemptionShape>>;

const subscriptionTerms = {
  genesis: documentId,
  subscriber: peer,
  fromWallUs: integer,
  untilWallUs: integer,
  /** Monthly tokens included in the fixed charge. */
  prepaidTokens: integer,
};
export const subscriptionTermsShape = record(subscriptionTerms);
const subscriptionFields = record({
  ...subscriptionTerms,
  signatures,
  redemption: addedField(redemptionShape),
});
export type Subscription = WithOptional<Of<typeof subscriptionFields>, 'redemption'>;
/** Opens an account. It needs one operator's signature, or a redeemed voucher and the signature of its gateway. */
export const subscriptionShape: Shape<Subscription> = subscriptionFields;

const paymentTerms = {
  genesis: documentId,
  subscriber: peer,
  micros: integer,
  wallUs: integer,
  /** The bank's reference. Two payments with identical terms count as one. */
  reference: text(128),
};
export const paymentTermsShape = record(paymentTerms);
/** An incoming payment, entered by an operator. */
export const paymentShape = record({ ...paymentTerms, signatures });
export type Payment = Readonly<Of<typeof paymentShape>>;

/** Spending categories. None pays out to owners (R2-3). Indices are stored, so never reorder or reuse them. */
export const PURPOSES = ['operations', 'infrastructure', 'jobs', 'levy', 'rebate'] as const;
export type Purpose = (typeof PURPOSES)[number];

const spendingTerms = {
  genesis: documentId,
  purpose: upTo(PURPOSES.length - 1),
  micros: integer,
  wallUs: integer,
  /** The recipient, e.g. a supplier, employee or fund. */
  payee: text(128),
  /** For a rebate, the subscriber to credit. */
  subscriber: optional(peer),
  /** True if the money leaves the region, e.g. for imported hardware. It is reported as leakage (R2-4). */
  isImport: flag,
  reference: text(128),
};
export const spendingTermsShape = record(spendingTerms);
/** An outgoing payment. It needs the admission threshold of operator signatures. */
export const spendingShape = record({ ...spendingTerms, signatures });
export type Spending = Readonly<Of<typeof spendingShape>>;

const reversalTerms = {
  genesis: documentId,
  /** The hash of the reversed entry. */
  entry: documentId,
  /**
   * The entry's kind and subscriber, so that a node can check the signatures and decide who may read the reversal before it has the entry.
   * A reversal that states them wrongly has no effect.
   */
  entryKind: text(16),
  subscriber: optional(peer),
  wallUs: integer,
  reason: text(128),
};

function signedShape<Terms extends Record<string, Shape>>(terms: Terms) {
  return record({ ...terms, signatures });
}

/** The terms that operators sign, for the kinds of entry that have no shapes of their own. */
export const ENTRY_TERMS = { reversal: reversalTerms, ...MEASURE_TERMS, ...MEMO_TERMS };

const plainEntries = {
  tariff: tariffShape,
  subscription: subscriptionShape,
  payment: paymentShape,
  spending: spendingShape,
};

/** The kinds of ledger entry, in their current version. */
export const entryShape = variant({
  ...plainEntries,
  /** A counter-entry that cancels a ledger entry. Both stay in the ledger. It needs as many signatures as the entry. */
  reversal: signedShape(reversalTerms),
  lock: signedShape(MEASURE_TERMS.lock),
  block: signedShape(MEASURE_TERMS.block),
  revocation: signedShape(MEASURE_TERMS.revocation),
  refund: signedShape(MEASURE_TERMS.refund),
  notice: signedShape(MEASURE_TERMS.notice),
  order: signedShape(MEASURE_TERMS.order),
  name: signedShape(MEMO_TERMS.name),
  invitation: signedShape(MEMO_TERMS.invitation),
  withdrawal: signedShape(MEMO_TERMS.withdrawal),
  assignment: signedShape(MEMO_TERMS.assignment),
  replacement: signedShape(MEMO_TERMS.replacement),
});
export type LedgerDocument = Readonly<Of<typeof entryShape>> & Versioned;
export const ledgerDocumentShape: Shape<LedgerDocument> = versioned(entryShape, ledgerVersion1(plainEntries));

export type EntryKind = LedgerDocument['kind'];
export type LedgerEntry<Kind extends EntryKind> = Extract<LedgerDocument, { kind: Kind }>;
export type Reversal = LedgerEntry<'reversal'>;

/** An entry before it has a cluster and signatures. */
export type EntryTerms<Kind extends EntryKind = EntryKind> = {
  [K in Kind]: Omit<LedgerEntry<K>, 'genesis' | 'signatures' | 'storedVersion'>;
}[Kind];

export function entriesOf<Kind extends EntryKind>(
  documents: Iterable<LedgerDocument>,
  kind: Kind,
): LedgerEntry<Kind>[] {
  return [...documents].filter((one): one is LedgerEntry<Kind> => one.kind === kind);
}
