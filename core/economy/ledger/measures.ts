/**
 * Measures are operators' ledger entries about one account: locks, blocks, revocations of API keys, refunds, and the two
 * documents of an erasure (R2-14, R6.2-5). A reversal lifts a measure, so no clock decides which came last.
 */
import { flag, integer, optional, peer, record, text } from '../../kernel/shape.ts';
import type { LedgerDocument, LedgerEntry, EntryTerms } from './documents.ts';

const hash = text(128);
const common = { genesis: hash, subscriber: peer, wallUs: integer, reason: text(128) };

export const MEASURE_TERMS = {
  lock: common,
  block: { ...common, pod: integer },
  /** `key` is the id of the API key. */
  revocation: { ...common, key: hash },
  refund: {
    ...common,
    /** The number of the account's earlier refunds, so that a node refuses a draft that another has overtaken. */
    serial: integer,
    micros: integer,
    /** For a transfer, the id of the account that gets the credit. Null if the money is paid out. */
    to: optional(text(64)),
    /**
     * The most that the account's refunds may total; see refunds.ts. The recipient of a transfer may not read the limit,
     * and the random salt keeps it from being guessed from the entry's hash.
     */
    limit: optional(record({ micros: integer, salt: text(32) })),
  },
  notice: {
    ...common,
    /** The hash of the block, or of the subscription that ended the account. */
    ground: hash,
    /** The number of a blocked pod, or null for all pods of a closed account. */
    pod: optional(integer),
  },
  order: { ...common, notice: hash, pod: optional(integer), overridesHold: flag, overridesLock: flag },
};
export type MeasureKind = keyof typeof MEASURE_TERMS;

/** What a measure does, without the terms that all measures have. */
export type Action = {
  [Kind in MeasureKind]: Omit<EntryTerms<Kind>, 'subscriber' | 'wallUs' | 'reason'>;
}[MeasureKind];

/** A measure in a ledger. */
export type Measure<Kind extends MeasureKind = MeasureKind> = LedgerEntry<Kind> & {
  readonly name: string;
  /** The date of the measure's reversal, or null while it is in force. */
  readonly liftedWallUs: number | null;
};

export function isMeasure(document: LedgerDocument): document is LedgerEntry<MeasureKind> {
  return document.kind in MEASURE_TERMS;
}
