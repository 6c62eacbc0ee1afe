/** After `ledger replace`, a member's name means the new account. These checks keep operators from confusing the two. */
import { findEnding, measuresOf } from '../../core/economy/ledger/standing.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import { printNote } from '../terminal/lines.ts';
import { UsageError } from '../terminal/usage.ts';
import { isIdOf, labelOf } from './account-names.ts';
import type { Session } from './ledger-entry.ts';
import { entriesOf } from '../../core/economy/ledger/documents.ts';

/** Returns the account that this one has replaced, or null if there is none or it was reopened. */
export function findFormerAccount({ ledger, ids }: Session, account: Peer): Peer | null {
  const memo = entriesOf(ledger.memos, 'replacement').findLast((one) => one.account === ids.idOf(account));
  const former = ids.find(memo?.replaced ?? '');
  return former !== null && findEnding(ledger.records!, former, ledger.wallUs) !== null ? former : null;
}

/** `word` is the name or id that the operator typed. */
export function noteFormerAccount(session: Session, word: string, account: Peer): void {
  const former = findFormerAccount(session, account);
  if (former === null || isIdOf(session, word, account)) return;
  printNote(
    `${labelOf(session, account)} is the member's new account. For the old one, give its id, ${labelOf(session, former)}.`,
  );
}

/** Refuses a name while the old account is unlocked to rescue its files. Locking the new one would leave the thief in. */
export function checkLockTarget(session: Session, word: string, account: Peer): void {
  const { ledger, ids } = session;
  const former = findFormerAccount(session, account);
  if (former === null || isIdOf(session, word, account)) return;
  const { untilWallUs } = findEnding(ledger.records!, former, ledger.wallUs)!;
  const liftings = measuresOf(ledger.records!, former, 'lock').map(({ liftedWallUs }) => liftedWallUs);
  if (liftings.every((one) => one !== null) && liftings.some((one) => one >= untilWallUs))
    throw new UsageError(
      `${word} has two accounts, so nothing was locked. Give an id: ${labelOf({ ids }, former)} for the old one, which is unlocked, or ${labelOf({ ids }, account)} for the new one`,
    );
  noteFormerAccount(session, word, account);
}
