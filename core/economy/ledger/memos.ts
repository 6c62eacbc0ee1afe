/** Memos are operators' remarks in the ledger that move no money. They need one signature, and only operators read them. */
import { integer, text } from '../../kernel/shape.ts';
import type { LedgerDocument, LedgerEntry } from './documents.ts';

/** The hash of a document, the id of an account or a node, or the nonce of a voucher. */
const id = text(128);
const common = { genesis: id, wallUs: integer };

export const MEMO_TERMS = {
  /** Names an account. An empty name clears the earlier ones. */
  name: { ...common, account: id, name: text(128) },
  /** Lists a voucher without its signature, so that the memo cannot be turned into a link. */
  invitation: { ...common, nonce: id, untilWallUs: integer, gateway: id, invitee: text(128) },
  withdrawal: { ...common, nonce: id },
  /** Marks an imported payment whose account an operator chose. */
  assignment: { ...common, payment: id },
  /** Links a member's new account to the old one. */
  replacement: { ...common, account: id, replaced: id },
};
export type MemoKind = keyof typeof MEMO_TERMS;
export type Memo<Kind extends MemoKind = MemoKind> = LedgerEntry<Kind>;

export function isMemo(document: LedgerDocument): document is Memo {
  return document.kind in MEMO_TERMS;
}
