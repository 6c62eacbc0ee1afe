/** `watershed ledger replace`. Each step is skipped if the ledger has it, so an interrupted command can be repeated. */
import { billedMonthsOf, findFirstTariff } from '../../core/economy/billing/bill.ts';
import { PURPOSES } from '../../core/economy/ledger/documents.ts';
import { subscriptionAt } from '../../core/economy/ledger/records.ts';
import { findEnding, measuresInForce } from '../../core/economy/ledger/standing.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import { NEVER_US } from '../../core/kernel/time.ts';
import { formatAmount } from '../../live/client/amount-text.ts';
import { currencyOf } from '../../live/client/ledger-client.ts';
import type { ClusterOptions } from '../connection/cluster-client.ts';
import { printLine } from '../terminal/lines.ts';
import { CommandFailed, UsageError } from '../terminal/usage.ts';
import { filterByName, findSubscriber, isIdOf, labelOf } from './account-names.ts';
import { requireCompleteBooks } from './incomplete-books.ts';
import { setName } from './ledger-accounts.ts';
import type { Session } from './ledger-entry.ts';
import { signAndSubmit } from './sign-entry.ts';
import { endSubscription } from './ledger.ts';
import { draftRefund, withBalances } from './refunds.ts';
import { requireConfirmation, type YesOption } from '../terminal/confirm.ts';
import { describeTotals, NEW_KEY } from './act-text.ts';
import { readPodTotals } from './acts.ts';
import { findBalance, requireBalance } from './balances.ts';
import { findFormerAccount } from './former-accounts.ts';

const REOPENING =
  'Reopening the account does not move the name or any credit back; `ledger name` and `ledger transfer` do. To reopen it';

export async function replaceAccount(
  oldWord: string,
  newWord: string,
  options: ClusterOptions & YesOption,
): Promise<number> {
  let confirmedIds: string[] = [];
  await withBalances(options, async (session) => {
    await requireCompleteBooks(session, { kind: 'refund' });
    const { ledger, log, ids } = session;
    const records = ledger.records!;
    const named = findSubscriber(session, oldWord);
    const next = findSubscriber(session, newWord, true);
    const former = findFormerAccount(session, next);
    // When the command is repeated, the name has already moved.
    const old = named === next && !isIdOf(session, oldWord, next) ? (former ?? named) : named;
    if (old === next)
      throw new UsageError("both arguments name the same account; give the old account's id first");
    if (records.subscriptions.has(next) && subscriptionAt(records, next, log.wallUs) === null)
      throw new UsageError(
        `${labelOf(session, next)} is not open; give the old account first, and then the new one`,
      );
    const hasCredit = requireBalance(session, old) > 0;
    if (old === former) printLine(`${labelOf(session, next)} has already replaced ${labelOf(session, old)}.`);
    else await checkSameMember(session, old, next);
    if (old !== former || hasCredit)
      await requireConfirmation({
        description: await describeReplacement(session, old, next),
        yes: options.yes,
      });
    if (old !== former) await switchAccounts(session, old, next);
    confirmedIds = [ids.idOf(old), ids.idOf(next)];
  });
  // The fees follow from the entries above, so read the ledger again.
  return withBalances(options, async (session) => {
    const [old, next] = confirmedIds.map((id) => session.ids.peerOf(id));
    const micros = requireBalance(session, old) + (await returnFees(session, old, next));
    const transfer = { from: old, to: next, micros, reference: NEW_KEY };
    if (micros > 0) await signAndSubmit(session, draftRefund(session, transfer, micros));
    if (micros < 0)
      printLine(
        `A debt of ${formatAmount(-micros, currencyOf(session.ledger))} stays with the old account, ${labelOf({ ids: session.ids }, old)}.`,
      );
    const name = session.names.get(old)!;
    if (name !== '') {
      await setName(session, next, name);
      await setName(session, old, '');
    }
    printLaterSteps(session, old);
  });
}

/**
 * Refuses a new account that has another member's name. A fresh invitation may have no name, or differ by a
 * remark in parentheses, as in "Uma (new)". An account with payments or pods must have the same name.
 */
async function checkSameMember(session: Session, old: Peer, next: Peer): Promise<void> {
  const { names, ledger } = session;
  const { payments, refunds = [] } = ledger.records!;
  const oldName = names.get(old)!;
  const newName = names.get(next) ?? '';
  if (newName === oldName || filterByName([newName], oldName, String).length > 0) return;
  // A transfer with this reference shows that the replacement was confirmed before.
  if (
    oldName === '' &&
    refunds.some((one) => one.from === old && one.to === next && one.reference === NEW_KEY)
  )
    return;
  const pods = await readPodTotals(session, next, 'all');
  const isUsed = payments.some(({ subscriber }) => subscriber === next) || (pods?.count ?? 0) > 0;
  const isSimilar = newName === '' || addsRemark(oldName, newName) || addsRemark(newName, oldName);
  if (!isUsed && isSimilar) return;
  throw new CommandFailed(
    `${labelOf(session, old)} and ${labelOf(session, next)} seem to be different members, so nothing was changed. If they are one person, give both accounts the same name with watershed ledger name, and repeat this command with their ids.`,
  );
}

function addsRemark(longer: string, name: string): boolean {
  return filterByName([longer.replace(/\s*\([^()]*\)\s*$/, '')], name, String).length > 0;
}

async function describeReplacement(session: Session, old: Peer, next: Peer): Promise<string[]> {
  const { ledger, log, names } = session;
  const describe = async (account: Peer): Promise<string> => {
    const label = labelOf(session, account);
    if (!names.has(account)) return `${label}, which has no account yet`;
    const micros = findBalance(session, account);
    const balance = micros === null ? 'unknown' : formatAmount(micros, currencyOf(ledger));
    return `${label}, balance ${balance}, ${describeTotals(await readPodTotals(session, account, 'all'))}`;
  };
  const { threshold } = log.authority;
  const steps = [
    ...(findEnding(ledger.records!, old, log.wallUs) === null
      ? ['Your signature alone closes the old account, and revokes its API keys.']
      : []),
    ...(names.get(old) === '' ? [] : ['The name moves at once, and with it later bank payments.']),
    `Any credit moves ${threshold === 1 ? 'at once' : `when ${threshold} operators have signed`}.`,
    'Files and debts stay with the old key.',
  ];
  return [
    'You are about to move a member to a new key:',
    `  Old: ${await describe(old)}`,
    `  New: ${await describe(next)}`,
    ...steps.map((step) => `  ${step}`),
  ];
}

/** Closes the old account, opens the new one, and records that they belong together. */
async function switchAccounts(session: Session, old: Peer, subscriber: Peer): Promise<void> {
  const { ledger, log, treasurer, ids } = session;
  const records = ledger.records!;
  if (findEnding(records, old, log.wallUs) === null)
    await endSubscription(session, ids.idOf(old), undefined, (closure) =>
      signAndSubmit(session, closure, { undoText: REOPENING }),
    );
  if (!records.subscriptions.has(subscriber)) {
    const { prepaidTokens } = records.subscriptions.get(old)!.at(-1)!;
    const terms = { subscriber, fromWallUs: log.wallUs, untilWallUs: NEVER_US, prepaidTokens };
    await signAndSubmit(session, treasurer.draft({ kind: 'subscription', ...terms }));
  }
  const accounts = { account: ids.idOf(subscriber), replaced: ids.idOf(old) };
  await treasurer.bring(treasurer.signMemo({ kind: 'replacement', ...accounts, wallUs: log.wallUs }));
}

function printLaterSteps({ ids, ledger }: Session, old: Peer): void {
  const id = labelOf({ ids }, old);
  printLine(`From now on, address the old account by its id, ${id}.`);
  if (measuresInForce(ledger.records!, old, 'lock').length === 0) return;
  printLine('To let the member rescue its files, and to lock it again afterwards:');
  printLine(`  watershed ledger unlock ${id} --reason "rescue of files"`);
  printLine(`  watershed ledger lock ${id} --reason "files rescued"`);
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
  await signAndSubmit(session, treasurer.draft({ kind: 'spending', ...rebate }), { force: true });
  return micros;
}
