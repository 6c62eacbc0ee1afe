import {
  added,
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
} from '../../kernel/shape.ts';
import { name } from '../../schema/manifest.ts';
import { MAX_OPERATORS, operatorSignatureShape } from '../../schema/admission-documents.ts';

/**
 * What nodes and operators sign about money and use (R2). All amounts are whole micro-units of the cluster's currency. Documents are
 * merged by union: they may come in any order, by any way, and more than once.
 */

/** The hash of a document's terms, which is its name. */
export const documentId = text(128);
const signatures = list(operatorSignatureShape, MAX_OPERATORS);

const useTerms = {
  /** R2-7: the hash of who asks, the key of the request, what is asked, and until when that holds. A retry has the same, through whichever gateway. */
  id: documentId,
  subscriber: peer,
  /** R2-8: when the gateway accepted the request, by its own clock. Records of earlier releases have the request's deadline here. */
  wallUs: integer,
  contextTokens: integer,
  generatedTokens: integer,
  /** That computed it. */
  cluster: name,
};
/** Of a pod, on the day that ends with `wallUs`; null: it is the use of an answer. */
const mibHours = added(integer);
export const useTermsShape = record({ ...useTerms, mibHours });
/**
 * One answer, and whose it was; or a day of a pod. Who gives it, a gateway or a pod host, signs it with the key of its node. That of an
 * answer is stored before the answer leaves.
 */
export const useShape = record({ ...useTerms, gateway: peer, signature: text(256), mibHours });
export type Use = Readonly<Of<typeof useShape>>;

export const MAX_BLOCKS = 8;
/** So that what a thousand tokens cost can always be counted exactly. */
const MAX_PRICE_MICROS = 1_000_000_000_000;
const tariffTerms = {
  /** The hash of the genesis record of the cluster. */
  genesis: documentId,
  /** ISO 4217, or whatever the cluster calls its money. */
  currency: text(8),
  /** In force from then on, until a later one is. */
  fromWallUs: integer,
  /** So long before that it is announced: operators bring it to a node no later, and after a decision on it as much time goes by. */
  noticeUs: integer,
  /** A month, whatever is used. */
  fixedMicros: integer,
  /** Requests a day that cost nothing, and are refused last (R2-5). */
  lifelineRequests: upTo(100_000),
  /** Tokens beyond lifelines and what is prepaid cost by how many there were in the month: each block up to `upToTokens`, the last without an end. */
  blocks: list(record({ upToTokens: integer, microsPerThousand: upTo(MAX_PRICE_MICROS) }), MAX_BLOCKS),
  /** Of the income, in parts per million: for the renewal of machines, for local jobs, and for other regions. */
  renewalPpm: upTo(1_000_000),
  jobsPpm: upTo(1_000_000),
  levyPpm: upTo(1_000_000),
};
/** A thousand MiB-hours of pods; null: they cost nothing. */
const storageMicros = added(upTo(MAX_PRICE_MICROS));
export const tariffTermsShape = record({ ...tariffTerms, storageMicros });
/** What use costs in a cluster (R2-8): signed by as many operators as admit a node, or decided by its tracks. */
export const tariffShape = record({ ...tariffTerms, signatures, storageMicros });
export type Tariff = Readonly<Of<typeof tariffShape>>;

const subscriptionTerms = {
  genesis: documentId,
  subscriber: peer,
  fromWallUs: integer,
  untilWallUs: integer,
  /** Tokens a month that are paid for in advance, by the fixed charge. */
  prepaidTokens: integer,
};
export const subscriptionTermsShape = record(subscriptionTerms);
/** Somebody has an account. Any operator of the cluster signs it. */
export const subscriptionShape = record({ ...subscriptionTerms, signatures });
export type Subscription = Readonly<Of<typeof subscriptionShape>>;

const paymentTerms = {
  genesis: documentId,
  subscriber: peer,
  micros: integer,
  wallUs: integer,
  /** As the bank has it: two payments with equal terms are one. */
  reference: text(128),
};
export const paymentTermsShape = record(paymentTerms);
/** Money that came in, entered by an operator. */
export const paymentShape = record({ ...paymentTerms, signatures });
export type Payment = Readonly<Of<typeof paymentShape>>;

/** R2-3: what a cluster may spend money on. There is no class by which owners could take any. A number is never given to another. */
export const PURPOSES = ['operations', 'infrastructure', 'jobs', 'levy', 'rebate'] as const;
export type Purpose = (typeof PURPOSES)[number];

const spendingTerms = {
  genesis: documentId,
  purpose: upTo(PURPOSES.length - 1),
  micros: integer,
  wallUs: integer,
  /** Who is paid: a supplier, an employee, a fund. */
  payee: text(128),
  /** Of a rebate: whose account it goes to. */
  subscriber: optional(peer),
  /** R2-4: it leaves the region, as for hardware and energy from elsewhere: reported as leakage. */
  isImport: flag,
  reference: text(128),
};
export const spendingTermsShape = record(spendingTerms);
/** Money that went out: signed by as many operators as admit a node. */
export const spendingShape = record({ ...spendingTerms, signatures });
export type Spending = Readonly<Of<typeof spendingShape>>;

/** The kinds of ledger entry, which a reversal names by index. */
export const ENTRY_SORTS = ['tariff', 'subscription', 'payment', 'spending'] as const;
export type EntrySort = (typeof ENTRY_SORTS)[number];

const reversalTerms = {
  genesis: documentId,
  /** The name of the entry that is reversed. */
  entry: documentId,
  /**
   * The entry's kind and subscriber, so that a node can check the signatures and decide who may read the reversal before it has the entry.
   * A reversal that states them wrongly has no effect.
   */
  sort: upTo(ENTRY_SORTS.length - 1),
  subscriber: optional(peer),
  wallUs: integer,
  reason: text(128),
};
export const reversalTermsShape = record(reversalTerms);
/** A counter-entry. Both documents stay in the ledger, and the entry no longer counts. It needs as many signatures as the entry did. */
export const reversalShape = record({ ...reversalTerms, signatures });
export type Reversal = Readonly<Of<typeof reversalShape>>;

/** One of what operators sign. */
export const ledgerDocumentShape = record({
  tariff: optional(tariffShape),
  subscription: optional(subscriptionShape),
  payment: optional(paymentShape),
  spending: optional(spendingShape),
  reversal: added(reversalShape),
} satisfies Record<string, Shape>);
export type LedgerDocument = Readonly<Of<typeof ledgerDocumentShape>>;
