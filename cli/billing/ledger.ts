/** The `watershed ledger` subcommands that enter tariffs, subscriptions, payments and expenses. */
import { isSameText } from '../../live/client/name-matching.ts';
import { monthOf, startOfMonth } from '../../core/economy/billing/calendar.ts';
import {
  PURPOSES,
  type LedgerDocument,
  type Subscription,
  type Tariff,
  type LedgerEntry,
} from '../../core/economy/ledger/documents.ts';
import { nameOf } from '../../core/economy/ledger/names.ts';
import { isAccountClosure, subscriptionAt } from '../../core/economy/ledger/records.ts';
import { numberOfChange } from '../../core/governance/documents/changes.ts';
import { mayDecide } from '../../core/governance/documents/tracks.ts';
import { MINUTE_US, NEVER_US } from '../../core/kernel/time.ts';
import { readDraftFile } from '../../live/client/draft-file.ts';
import { readAmount } from '../../live/client/amount-text.ts';
import { spellingHint, describeDuration } from '../../live/client/change-text.ts';
import { readTariffFile } from '../../live/client/tariff-file.ts';
import {
  isSamePrices,
  MAX_TOKENS,
  mergeTariffOptions,
  readFirstPrices,
  readPrices,
  readTerm,
  TERMS,
  type TariffInput,
} from '../../live/client/tariff-text.ts';
import { readDate } from '../../live/client/times.ts';
import { currencyOf, type LedgerReport } from '../../live/client/ledger-client.ts';
import { readCount } from '../../formats/numbers.ts';
import { PREPAID_TOKENS } from '../../sim/scenario/economy/resolve-economy.ts';
import { decodeText, SAVE_AS_UTF8 } from '../../formats/text-encoding.ts';
import { printStepsAfterFirstTariff } from '../terminal/next-steps.ts';
import { findSubscriber } from './account-names.ts';
import { isImported, isNear, isSameDay, type BankLine } from '../../live/client/repeated-payments.ts';
import { formatDay } from './import-plan.ts';
import { checkLength, readBankLine, type BankOptions } from './bank-reference.ts';
import type { ClusterOptions } from '../connection/cluster-client.ts';
import { formatTime } from '../governance/format.ts';
import { ALL_CHARGES, printKnownEntry, withLedger, type OutOptions, type Session } from './ledger-entry.ts';
import { entryId } from './ledger-format.ts';
import { printError, printLine } from '../terminal/lines.ts';
import { readInput, readJsonInput } from '../terminal/files.ts';
import { UsageError } from '../terminal/usage.ts';
import { noticesOf } from '../../core/economy/ledger/notices.ts';
import { findEnding, measuresInForce } from '../../core/economy/ledger/standing.ts';
import { confirmEverywhere } from './measure-delivery.ts';
import { isMeasure } from '../../core/economy/ledger/measures.ts';
import type { YesOption } from '../terminal/confirm.ts';
import { confirmAct, signAct } from './acts.ts';
import { signAndSubmit, signDraft } from './sign-entry.ts';
import { draftDefaultsOf } from './waiting-drafts.ts';
import { noteFormerAccount } from './former-accounts.ts';
import { counted } from '../../formats/quantity-text.ts';

export type TariffOptions = ClusterOptions &
  Omit<TariffInput, 'jobs'> &
  OutOptions & { readonly localJobs?: string };

/** Prices that are not named keep their values. A first tariff starts from the scenario defaults. */
export function enterTariff(file: string | undefined, options: TariffOptions): Promise<number> {
  const written = file === undefined ? {} : readTariffFile(readText(file), file);
  const { localJobs: jobs } = options;
  const wanted = mergeTariffOptions(written, jobs === undefined ? options : { ...options, jobs });
  if (TERMS.every((term) => wanted[term] === undefined))
    throw new UsageError(
      'no price given; pass one, e.g. --fixed 3.50EUR. To see the current prices: watershed ledger',
    );
  return withLedger(options, async (session) => {
    const { ledger, log, treasurer, parameters } = session;
    const last = ledger.tariffs.at(-1)?.tariff;
    const prices = last === undefined ? readFirstPrices(wanted) : readPrices(wanted, last);
    const { from } = wanted;
    const typedUs = from === undefined ? null : readTerm(wanted, 'from', () => readDate(from, log.wallUs));
    if (isTariffKnown(session, wanted, typedUs)) return;
    const noticeUs = ledger.tariffs.length === 0 ? 0 : parameters.tariffNoticeUs;
    // The notice period starts only when the decision takes effect.
    const track = log.archive?.chain.rules.tracks.find((one) => mayDecide(one, numberOfChange('tariff')));
    const voteUs = track === undefined ? 0 : track.discussionUs + track.ballotUs + track.timelockUs;
    const earliestUs = log.wallUs + voteUs + noticeUs;
    const extendedUs = earliestUs + (track?.swingUs ? track.extensionUs : 0);
    const nextMonthUs = startOfMonth(parameters, monthOf(parameters, extendedUs) + 1);
    const fromWallUs = typedUs ?? (noticeUs === 0 ? earliestUs : nextMonthUs);
    const delays = [
      ...(voteUs > 0 ? [`the vote takes ${describeDuration(voteUs)}`] : []),
      ...(noticeUs > 0 ? [`subscribers get ${describeDuration(noticeUs)} of notice`] : []),
    ];
    // Suggest a time at least a minute ahead, so that it is still valid when the user has typed it.
    const suggestedUs = (Math.ceil(earliestUs / MINUTE_US) + 1) * MINUTE_US;
    if (delays.length > 0 && fromWallUs < earliestUs)
      throw new UsageError(
        `from ${from}: ${delays.join(', and then ')}, so use --from '${formatTime(suggestedUs, log.wallUs)}' or later`,
      );
    const draft = treasurer.draft({ kind: 'tariff', ...prices, fromWallUs, noticeUs });
    const isEntered = (await signAndSubmit(session, draft, options)) !== null;
    if (last !== undefined && fromWallUs !== startOfMonth(parameters, monthOf(parameters, fromWallUs)))
      printLine('The tariff starts within a month, so open accounts pay the old monthly fee for that month.');
    if (isEntered && last === undefined && log.archive === null)
      printStepsAfterFirstTariff(log.genesis.operators.length);
  });
}

/** Prints a notice and returns true if a tariff with these terms is already in the ledger or under vote. */
function isTariffKnown(session: Session, wanted: TariffInput, fromWallUs: number | null): boolean {
  const { ledger, log } = session;
  const isWanted = (tariff: Tariff | null | undefined): boolean =>
    !!tariff &&
    (fromWallUs ?? tariff.fromWallUs) === tariff.fromWallUs &&
    tariff.currency ===
      (ledger.tariffs.length === 0 ? readFirstPrices(wanted).currency : currencyOf(ledger)) &&
    isSamePrices(readPrices(wanted, tariff), tariff);
  const entered = ledger.tariffs.slice(fromWallUs === null ? -1 : 0).find(({ tariff }) => isWanted(tariff));
  if (entered !== undefined && ledger.documents.has(entered.name)) {
    printKnownEntry(session, entered.name);
    return true;
  }
  const [proposed] =
    log.proposals.find(([, { changes }]) =>
      changes.some(({ what, name }) => {
        const entry = ledger.documents.get(name);
        return what === numberOfChange('tariff') && entry?.kind === 'tariff' && isWanted(entry);
      }),
    ) ?? [];
  if (proposed === undefined) return false;
  printLine(
    `Already proposed, so nothing has changed. To read it: watershed decisions ${log.shortNameOf(proposed)}`,
  );
  return true;
}

function readText(file: string): string {
  const decoded = decodeText(readInput(file));
  if ('error' in decoded) throw new UsageError(`${file}: ${decoded.error}: ${SAVE_AS_UTF8}`);
  return decoded.text;
}

export interface SubscribeOptions extends ClusterOptions, YesOption {
  readonly prepaid?: string;
  readonly from?: string;
  readonly until?: string;
  readonly end?: boolean;
}

export function enterSubscription(who: string, options: SubscribeOptions): Promise<number> {
  const { from, until, end } = options;
  const prepaid = options.prepaid === undefined ? undefined : readCount(options.prepaid, 0, MAX_TOKENS);
  if (end === true)
    return withLedger(
      options,
      (session) =>
        endSubscription(session, who, until ?? from, (closure) => signAct(session, closure, options)),
      ALL_CHARGES,
    );
  return withLedger(options, async (session) => {
    const { ledger, log, treasurer } = session;
    const subscriber = findSubscriber(session, who, true);
    const fromWallUs = from === undefined ? log.wallUs : readDate(from);
    const untilWallUs = until === undefined ? NEVER_US : readDate(until);
    const before = subscriptionAt(ledger.records!, subscriber, fromWallUs);
    const prepaidTokens = prepaid ?? before?.prepaidTokens ?? PREPAID_TOKENS;
    if (before?.untilWallUs === untilWallUs && before.prepaidTokens === prepaidTokens)
      return printKnownEntry(session, nameOf(session.ids, 'subscription', before));
    const known = ledger.records!.subscriptions.get(subscriber) ?? [];
    const isRival = (one: Subscription): boolean =>
      one.fromWallUs === fromWallUs &&
      (one.untilWallUs !== untilWallUs || one.prepaidTokens !== prepaidTokens);
    // If two subscriptions start at the same time, their hashes decide which applies, so the new one might lose.
    if (known.some(isRival))
      throw new UsageError(
        `different subscription terms already start at ${from}; start a minute later, or undo them with watershed ledger reverse`,
      );
    const draft = treasurer.draft({
      kind: 'subscription',
      subscriber,
      fromWallUs,
      untilWallUs,
      prepaidTokens,
    });
    await signAndSubmit(session, draft);
    await explainReopening(session, draft);
    const next = known.find((one) => one.fromWallUs > fromWallUs && one.fromWallUs < untilWallUs);
    if (next !== undefined) printLine(describeSuccessor(next, log.wallUs));
  });
}

/** Says what a reopening does not restore. It also voids a notice, which the pod hosts must know. */
async function explainReopening(session: Session, draft: LedgerEntry<'subscription'>): Promise<void> {
  const { ledger, ids, treasurer } = session;
  const records = ledger.records!;
  const { subscriber, fromWallUs } = draft;
  if (findEnding(records, subscriber, Math.min(fromWallUs, ledger.wallUs)) === null) return;
  printLine('Its earlier API keys stay revoked.');
  if (measuresInForce(records, subscriber, 'lock').length > 0)
    printLine('It is still locked; see watershed ledger unlock.');
  if (!noticesOf(ids, records, subscriber, ledger.wallUs).some(({ pod }) => pod === null)) return;
  printLine('The notice for all its pods is void. Pods that are already erased do not return.');
  await confirmEverywhere(session, ['pod-host'], [treasurer.sign(draft)]);
}

/** Warns about a subscription that starts later. It takes precedence, even though it was entered earlier. */
function describeSuccessor(next: Subscription, nowUs: number): string {
  const what = isAccountClosure(next)
    ? `the account ends ${formatTime(next.untilWallUs, nowUs)}`
    : `the account has ${counted(next.prepaidTokens, 'token')} a month from ${formatTime(next.fromWallUs, nowUs)}`;
  return `An earlier entry still applies: ${what}. To override it, subscribe with a later --from.`;
}

/** Closes an account by replacing its subscription with one that lasts a single microsecond. */
export async function endSubscription(
  session: Session,
  who: string,
  date: string | undefined,
  submit = (closure: LedgerDocument) => signAndSubmit(session, closure),
): Promise<void> {
  const { ledger, log, treasurer } = session;
  const subscriber = findSubscriber(session, who);
  const untilWallUs = date === undefined ? log.wallUs : readDate(date);
  const when = (wallUs: number): string => formatTime(wallUs, log.wallUs);
  const last = subscriptionAt(ledger.records!, subscriber, untilWallUs - 1);
  if (last === null) {
    const ended = ledger
      .records!.subscriptions.get(subscriber)!
      .findLast((one) => one.untilWallUs <= untilWallUs);
    if (ended !== undefined && date === undefined)
      return printKnownEntry(session, nameOf(session.ids, 'subscription', ended));
    const note = ended === undefined ? '' : `: it has already ended ${when(ended.untilWallUs)}`;
    throw new UsageError(`${who} has no account that could end ${when(untilWallUs)}${note}`);
  }
  const terms = { subscriber, fromWallUs: untilWallUs - 1, untilWallUs, prepaidTokens: last.prepaidTokens };
  noteFormerAccount(session, who, subscriber);
  await submit(treasurer.draft({ kind: 'subscription', ...terms }));
  const next = ledger
    .records!.subscriptions.get(subscriber)!
    .find((one) => one.fromWallUs >= untilWallUs && !isAccountClosure(one));
  if (next !== undefined) printLine(`An earlier entry reopens the account at ${when(next.fromWallUs)}.`);
}

export function enterPayment(
  who: string,
  amount: string,
  options: ClusterOptions & BankOptions,
): Promise<number> {
  return withLedger(options, async (session) => {
    const { ledger, log, treasurer } = session;
    const terms = {
      subscriber: findSubscriber(session, who),
      micros: readPositive(amount, ledger),
      ...readBankLine(options, log.wallUs),
    };
    checkIsNew(ledger.records!.payments, terms, options.on !== undefined, (one) =>
      nameOf(session.ids, 'payment', one),
    );
    await signAndSubmit(session, treasurer.draft({ kind: 'payment', ...terms }));
    const imported = ledger.records!.payments.findLast(
      (one) =>
        one.subscriber === terms.subscriber &&
        one.micros === terms.micros &&
        isImported(one) &&
        isNear(terms.wallUs, one.wallUs),
    );
    if (imported !== undefined)
      printError(
        `warning: the same amount was imported for ${formatDay(imported.wallUs)}; if that is this payment, undo this entry`,
      );
  });
}

export interface SpendOptions extends ClusterOptions, BankOptions, OutOptions {
  readonly to?: string;
  readonly external?: boolean;
}

export function enterSpending(amount: string, purpose: string, options: SpendOptions): Promise<number> {
  const place = (PURPOSES as readonly string[]).indexOf(purpose);
  if (place < 0) throw new UsageError(`unknown purpose ${purpose}${spellingHint(purpose, PURPOSES)}`);
  const { to } = options;
  if (to === undefined) throw new UsageError('--to is required: name the payee');
  checkLength('--to', to);
  return withLedger(options, async (session) => {
    const { ledger, log, treasurer } = session;
    const subscriber = purpose === 'rebate' ? findSubscriber(session, to) : null;
    const terms = {
      purpose: place,
      micros: readPositive(amount, ledger),
      subscriber,
      payee: subscriber === null ? to : '',
      isImport: options.external === true,
      ...readBankLine(options, log.wallUs),
    };
    checkIsNew(ledger.records!.spendings, terms, options.on !== undefined, (one) =>
      nameOf(session.ids, 'spending', one),
    );
    await signAndSubmit(session, treasurer.draft({ kind: 'spending', ...terms }), options);
    if (subscriber !== null)
      printLine('A rebate adds credit. To pay credit out, use watershed ledger refund.');
  });
}

/** Throws if a payment or expense repeats one from the same day. Ignoring it could hide a real second payment. */
function checkIsNew<T extends BankLine>(
  entered: readonly T[],
  terms: NoInfer<Partial<T>> & BankLine,
  isDated: boolean,
  nameEntry: (entry: T) => string,
): void {
  const keys = (Object.keys(terms) as (keyof T)[]).filter((key) => key !== 'wallUs' && key !== 'signatures');
  const isSame = (one: unknown, other: unknown): boolean =>
    typeof one === 'string' && typeof other === 'string' ? isSameText(one, other) : one === other;
  const known = entered.find(
    (one) => keys.every((key) => isSame(one[key], terms[key])) && (!isDated || isSameDay(one, terms)),
  );
  if (known !== undefined)
    throw new UsageError(
      `already entered as ${entryId(nameEntry(known))}, for ${formatTime(known.wallUs)}, so nothing has changed. To record a second payment, give a different --reference, or a different date with --on`,
    );
}

/** `ledger sign`: adds this operator's signature to the document in a file. */
export function signDocument(file: string, options: ClusterOptions & YesOption): Promise<number> {
  const json = readJsonInput(file);
  const sign = async (session: Session): Promise<void> => {
    const { draft } = readDraftFile(json, session.ids, file, draftDefaultsOf(session));
    if (draft.terms.entry === null)
      throw new UsageError(`${file} holds a charter; sign it with watershed charter ${file} --sign`);
    const confirm = async (entry: LedgerDocument): Promise<void> => {
      if (isMeasure(entry)) await confirmAct(session, entry, options);
    };
    await signDraft(session, draft, { out: file, force: true, confirm });
  };
  return withLedger(options, sign, ALL_CHARGES);
}

export function readPositive(amount: string, ledger: LedgerReport): number {
  const currency = currencyOf(ledger);
  if (currency === '')
    throw new UsageError('the cluster has no tariff yet; enter one with watershed ledger tariff');
  if (/^\s*[-−]/.test(amount))
    throw new UsageError(
      `${amount}: the amount must be positive; to correct an entry, use watershed ledger reverse`,
    );
  const micros = readAmount(amount, currency);
  if (micros === 0) throw new UsageError(`${amount}: the amount must be greater than zero`);
  return micros;
}
