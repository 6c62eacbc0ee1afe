/** The numbers and bodies of the messages of rollback.ts. */
import type { LedgerSubmit } from '../economy/ledger.ts';
import { flag, integer, optional, record, type Of } from '../kernel/shape.ts';
import { kindOf } from '../schema/kinds.ts';
import { reasonShape } from '../wording/reason-shape.ts';
import { rollbackShape } from './state.ts';

export const ROLLBACK_REPORT = kindOf('REPLICATE', 44);
/** Entries from an operator's key folder. The reply is LEDGER_SUBMITTED. */
export const LEDGER_RESUBMIT = kindOf('REQUEST', 44);
/** An operator's statement that it has resubmitted all its decisions and entries to this node. */
export const RESUBMITTED = kindOf('REQUEST', 45);
/** The order of a node's owner to open the cluster without the missing operators. */
export const REOPEN = kindOf('REQUEST', 46);
/** The reply to RESUBMITTED and REOPEN. */
export const RESUBMISSION_NOTED = kindOf('RESPONSE', 44);

declare module '../kernel/payload.ts' {
  interface Bodies {
    [ROLLBACK_REPORT]: RollbackReport;
    [LEDGER_RESUBMIT]: LedgerSubmit;
    [RESUBMITTED]: Statement;
    [REOPEN]: Reopening;
    [RESUBMISSION_NOTED]: Readonly<Of<typeof notedShape>>;
  }
}

/** The most hashes that an operator may ask a node about at once, to learn which entries it lacks. */
export const MAX_CHECKED = 4_096;

export const reportShape = record({
  /** The date of the sender's mark, or null if its records are intact. */
  markWallUs: optional(integer),
  /** The first operator term of that mark, or 0. */
  firstTerm: integer,
  rollback: optional(rollbackShape),
  ledgerSum: integer,
  logLength: integer,
  wantsReply: flag,
});
export type RollbackReport = Readonly<Of<typeof reportShape>>;

/** `wallUs` names the rollback. `boot` is the node's boot in which the resubmission began, as a crash may lose entries. */
export const statementShape = record({ wallUs: integer, boot: integer });
export type Statement = Readonly<Of<typeof statementShape>>;

/** `wallUs` names the rollback. */
export const reopeningShape = record({ wallUs: integer });
export type Reopening = Readonly<Of<typeof reopeningShape>>;

export const notedShape = record({ fault: reasonShape(256) });
