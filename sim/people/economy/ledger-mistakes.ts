import {
  type LedgerDocument,
  type Payment,
  PURPOSES,
  type EntryKind,
} from '../../../core/economy/ledger/documents.ts';
import { nameOf } from '../../../core/economy/ledger/names.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import { HOUR_US, SECOND_US } from '../../../core/kernel/time.ts';
import type { Identities } from '../../base/identities.ts';
import { signMoney } from './signed-money.ts';

/** A wrong entry and its reversal reach the cluster within this time of each other. */
const APART_S = 30;
const YEAR_US = 365 * 24 * HOUR_US;

type Submission = readonly [document: LedgerDocument, afterUs: number];

/**
 * Signs a wrong entry that accompanies a payment, and its reversal. `word` selects the mistake, and which of the two
 * documents is delayed. Together they leave the books unchanged.
 */
export function signMistake(
  identities: Identities,
  right: Omit<Payment, 'signatures'>,
  author: Peer,
  operators: readonly Peer[],
  word: number,
): Submission[] {
  const { genesis, subscriber, wallUs, micros } = right;
  const delayUs = (word % APART_S) * SECOND_US;
  const variant = Math.floor(word / APART_S);
  const [entryUs, reversalUs] = variant % 2 === 0 ? [0, delayUs] : [delayUs, 0];
  const reverse = (
    entryKind: EntryKind,
    entry: string,
    account: Peer | null,
    signers: readonly Peer[],
  ): Submission => {
    const terms = {
      genesis,
      entry,
      entryKind,
      subscriber: account,
      wallUs: wallUs + reversalUs,
      reason: 'mistyped',
    };
    return [signMoney(identities, 'reversal', terms, signers), reversalUs];
  };
  if (variant % 5 === 0) {
    // An account is closed a year ahead.
    const terms = {
      genesis,
      subscriber,
      fromWallUs: wallUs + YEAR_US,
      untilWallUs: wallUs + YEAR_US + 1,
      prepaidTokens: 0,
    };
    const subscription = signMoney(identities, 'subscription', terms, [author]);
    return [
      [subscription, entryUs],
      reverse('subscription', nameOf(identities, 'subscription', terms), subscriber, [author]),
    ];
  }
  if (variant % 5 === 1) {
    const terms = { ...right, purpose: PURPOSES.indexOf('rebate'), payee: 'rebate', isImport: false };
    const spending = signMoney(identities, 'spending', terms, operators);
    return [
      [spending, entryUs],
      reverse('spending', nameOf(identities, 'spending', terms), subscriber, operators),
    ];
  }
  if (variant % 5 === 2) {
    // A reversal that names the wrong kind of entry or the wrong account has no effect.
    const entry = nameOf(identities, 'payment', right);
    return [reverse('subscription', entry, subscriber, [author]), reverse('payment', entry, null, [author])];
  }
  const payment = signMoney(identities, 'payment', { ...right, micros: 100 * micros }, [author]);
  return [
    [payment, entryUs],
    reverse('payment', nameOf(identities, 'payment', payment), subscriber, [author]),
  ];
}
