/** `watershed ledger refund` and `transfer`. */
import { randomBytes } from 'node:crypto';
import { minorUnitOf } from '../../core/economy/billing/currencies.ts';
import type { LedgerDocument } from '../../core/economy/ledger/documents.ts';
import { sumRefunds, type Refund } from '../../core/economy/ledger/refunds.ts';
import { findEnding, measuresOf } from '../../core/economy/ledger/standing.ts';
import { currencyOf } from '../../live/client/ledger-client.ts';
import type { ClusterOptions } from '../connection/cluster-client.ts';
import { UsageError } from '../terminal/usage.ts';
import { findSubscriber, labelOf } from './account-names.ts';
import { checkLength } from './bank-reference.ts';
import { printError } from '../terminal/lines.ts';
import { signAct } from './acts.ts';
import { requireBalance, requireCredit } from './balances.ts';
import { ALL_CHARGES, printKnownEntry, withLedger, type OutOptions, type Session } from './ledger-entry.ts';
import { entryId } from './ledger-format.ts';
import { readPositive } from './ledger.ts';
import { draftMeasure } from './measure-delivery.ts';
import type { YesOption } from '../terminal/confirm.ts';

const NOTHING_MOVED = 1;

interface RefundOptions extends ClusterOptions, OutOptions, YesOption {
  readonly reference?: string;
}

/** Like `withLedger`, with every account's charges. */
export function withBalances(
  where: ClusterOptions,
  act: (session: Session) => Promise<number | void>,
): Promise<number> {
  return withLedger(where, act, ALL_CHARGES);
}

/** `creditMicros` is the account's balance before this refund. */
export function draftRefund(
  session: Session,
  { from, to, micros, reference }: Pick<Refund, 'from' | 'to' | 'micros' | 'reference'>,
  creditMicros: number,
): LedgerDocument {
  const { ledger, ids } = session;
  const serial = measuresOf(ledger.records!, from, 'refund').length;
  // The balance omits refunds with a later date.
  const earlier = ledger.records!.refunds!.filter(({ wallUs }) => wallUs <= ledger.wallUs);
  const limit = { micros: sumRefunds(earlier, from) + creditMicros, salt: randomBytes(16).toString('hex') };
  const recipient = to === null ? null : ids.idOf(to);
  return draftMeasure(session, from, { kind: 'refund', serial, micros, to: recipient, limit }, reference);
}

export function refundCredit(
  who: string,
  amount: string | undefined,
  options: RefundOptions,
): Promise<number> {
  return transferCredit(who, null, amount, options);
}

/** Without a recipient, the credit is paid out. */
export function transferCredit(
  who: string,
  recipient: string | null,
  amount: string | undefined,
  options: RefundOptions,
): Promise<number> {
  const { reference = '' } = options;
  checkLength('--reference', reference);
  return withBalances(options, async (session) => {
    const { ledger } = session;
    const from = findSubscriber(session, who);
    const to = recipient === null ? null : findSubscriber(session, recipient);
    if (from === to) throw new UsageError('both arguments name the same account; give two different ones');
    if (to !== null && findEnding(ledger.records!, to, ledger.wallUs) !== null)
      printError(`Warning: the account of ${labelOf(session, to)} is closed, and cannot use this credit.`);
    const currency = currencyOf(ledger);
    const balance = requireBalance(session, from);
    // A bank cannot pay out a fraction of a cent.
    const whole = to === null ? balance - (balance % minorUnitOf(currency)) : balance;
    const micros = amount === undefined ? whole : readPositive(amount, ledger);
    const earlier = ledger.records!.refunds?.filter(
      (one) => one.from === from && one.to === to && one.reference === reference,
    );
    const same = earlier?.find((one) => one.micros === micros);
    if (same !== undefined)
      throw new UsageError(
        `already entered as ${entryId(same.name)}, so nothing has changed. To enter a second one, give a different --reference`,
      );
    // Without an amount, a repeated command finds that its first run has used up the credit.
    const last = earlier?.at(-1);
    if (micros <= 0 && last !== undefined) {
      printKnownEntry(session, last.name);
      return NOTHING_MOVED;
    }
    requireCredit(session, from, micros);
    await signAct(session, draftRefund(session, { from, to, micros, reference }, balance), options);
    return 0;
  });
}
