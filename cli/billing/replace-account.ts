/** `watershed ledger replace`. Each step is skipped if the ledger has it, so an interrupted command can be repeated. */
import { billedMonthsOf, findFirstTariff } from '../../core/economy/billing/bill.ts';
import { PURPOSES } from '../../core/economy/ledger/documents.ts';
import { subscriptionAt } from '../../core/economy/ledger/records.ts';
import { findEnding } from '../../core/economy/ledger/standing.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import { NEVER_US } from '../../core/kernel/time.ts';
import { formatAmount } from '../../live/client/amount-text.ts';
import { currencyOf } from '../../live/client/ledger-client.ts';
import type { ClusterOptions } from '../connection/cluster-client.ts';
import { printLine } from '../terminal/lines.ts';
import { UsageError } from '../terminal/usage.ts';
import { findSubscriber, labelOf } from './account-names.ts';
import { setName } from './ledger-accounts.ts';
import { signAndSubmit, type Session } from './ledger-entry.ts';
import { endSubscription } from './ledger.ts';
import { draftRefund, requireBalance, withBalances } from './refunds.ts';

export async function replaceAccount(
  oldWord: string,
  newWord: string,
  options: ClusterOptions,
): Promise<number> {
  await withBalances(options, async (session) => {
    const { ledger, log, treasurer } = session;
    const records = ledger.records!;
    const old = findSubscriber(session, oldWord);
    const subscriber = findSubscriber(session, newWord, true);
    if (old === subscriber)
      throw new UsageError("both arguments name the same account; give the old account's id first");
    if (records.subscriptions.has(subscriber) && subscriptionAt(records, subscriber, log.wallUs) === null)
      throw new UsageError(
        `${labelOf(session, subscriber)} is not open; give the old account first, and then the new one`,
      );
    requireBalance(session, old);
    if (findEnding(records, old, log.wallUs) === null) await endSubscription(session, oldWord, undefined);
    if (records.subscriptions.has(subscriber)) return;
    const { prepaidTokens } = records.subscriptions.get(old)!.at(-1)!;
    await signAndSubmit(
      session,
      treasurer.draft('subscription', {
        subscriber,
        fromWallUs: log.wallUs,
        untilWallUs: NEVER_US,
        prepaidTokens,
      }),
    );
  });
  // The fees follow from the entries above, so read the ledger again.
  return withBalances(options, async (session) => {
    const old = findSubscriber(session, oldWord);
    const next = findSubscriber(session, newWord);
    const micros = requireBalance(session, old) + (await returnFees(session, old, next));
    if (micros > 0) await signAndSubmit(session, draftRefund(session, old, next, micros, 'new key'));
    if (micros < 0)
      printLine(
        `A debt of ${formatAmount(-micros, currencyOf(session.ledger))} stays with the old account, ${labelOf({ ids: session.ids }, old)}.`,
      );
    const name = session.names.get(old)!;
    if (name === '') return;
    await setName(session, next, name);
    await setName(session, old, '');
  });
}

/** Gives the old account a rebate for each month in which both accounts pay the fee. Returns its amount, or 0 if it is entered already. */
async function returnFees(session: Session, old: Peer, next: Peer): Promise<number> {
  const { ledger, ids, treasurer } = session;
  const { billing } = ledger;
  const records = ledger.records!;
  const reference = `fee also paid by ${labelOf({ ids }, next)}`;
  if (records.spendings.some((one) => one.subscriber === old && one.reference === reference)) return 0;
  let micros = 0;
  for (const month of billedMonthsOf(records, billing, next, ledger.wallUs))
    if (findFirstTariff(records, billing, old, month) !== null)
      micros += findFirstTariff(records, billing, next, month)?.fixedMicros ?? 0;
  if (micros === 0) return 0;
  // With a fixed date, a repeated command drafts the same entry.
  const wallUs = records.subscriptions.get(next)![0].fromWallUs;
  const rebate = {
    purpose: PURPOSES.indexOf('rebate'),
    micros,
    wallUs,
    payee: '',
    subscriber: old,
    isImport: false,
    reference,
  };
  await signAndSubmit(session, treasurer.draft('spending', rebate), { force: true });
  return micros;
}
