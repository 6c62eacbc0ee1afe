/**
 * Memos are operators' remarks in the ledger that move no money.
 *
 * A memo is encoded as the reversal of a subscription, with no subscriber, and with `TOPIC SUBJECT` in place of the
 * entry's hash. Such a reversal cancels nothing, needs one signature and is shown only to operators. Nodes since release
 * 0.2.0 replicate it, so the ledgers' checksums agree during an upgrade.
 */
import type { Node } from '../../feature/node.ts';
import { ENTRY_KINDS, type Reversal, type Voucher } from './documents.ts';
import { reversedNamesOf } from './state.ts';
import type { Ids } from '../../kernel/peers.ts';

/**
 * - `name`: the subject is an account's id, and the text is its name.
 * - `invitation`: the subject is a voucher's nonce, expiry and gateway, and the text is the invitee.
 * - `withdrawal`: the subject is a voucher's nonce.
 * - `assignment`: the subject is the hash of an imported payment whose account an operator chose.
 * - `replacement`: the subject is the id of a member's new account, and the text is the id of the old one.
 */
export const MEMO_TOPICS = ['name', 'invitation', 'withdrawal', 'assignment', 'replacement'] as const;
export type MemoTopic = (typeof MEMO_TOPICS)[number];

export function memoTerms(
  topic: MemoTopic,
  subject: string,
  wallUs: number,
  text = '',
): Omit<Reversal, 'genesis' | 'signatures'> {
  const sort = ENTRY_KINDS.indexOf('subscription');
  return { entry: `${topic} ${subject}`, sort, subscriber: null, wallUs, reason: text };
}

export function invitationSubjectOf(
  { nonce, untilWallUs, gateway }: Pick<Voucher, 'nonce' | 'untilWallUs' | 'gateway'>,
  ids: Ids,
): string {
  return `${nonce} ${untilWallUs} ${ids.idOf(gateway)}`;
}

export function isMemo({ entry, subscriber }: Reversal): boolean {
  return subscriber === null && entry.includes(' ');
}

export function hasMemo({ features }: Node, topic: MemoTopic, subject: string): boolean {
  const ledger = features.ledger;
  return ledger !== null && reversedNamesOf(ledger).has(`${topic} ${subject}`);
}
