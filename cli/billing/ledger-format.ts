/** Describes ledger documents to the operators who sign them. */
import {
  PURPOSES,
  type LedgerDocument,
  type Reversal,
  type LedgerEntry,
  type Tariff,
  type Subscription,
} from '../../core/economy/ledger/documents.ts';
import { nameOf, nameOfDocument } from '../../core/economy/ledger/names.ts';
import { isAccountClosure } from '../../core/economy/ledger/records.ts';
import type { Peer, Pure } from '../../core/kernel/peers.ts';
import { NEVER_US } from '../../core/kernel/time.ts';
import { formatAmount } from '../../live/client/amount-text.ts';
import { describeTariff } from '../../live/client/tariff-text.ts';
import { formatTime } from '../../live/client/times.ts';
import { currencyOf, type LedgerReport } from '../../live/client/ledger-client.ts';
import { escapeControls } from '../terminal/lines.ts';
import { labelOf } from './account-names.ts';
import { isMeasure, type MeasureKind } from '../../core/economy/ledger/measures.ts';
import { isMemo } from '../../core/economy/ledger/memos.ts';
import { counted } from '../../formats/quantity-text.ts';

export interface Reader {
  readonly ledger: Pick<LedgerReport, 'documents' | 'tariffs' | 'wallUs'> &
    Partial<Pick<LedgerReport, 'records'>>;
  readonly ids: Pure;
  readonly names?: ReadonlyMap<Peer, string>;
}

/** The short form of an entry's name, which `ledger reverse` accepts. */
export function entryId(name: string): string {
  return name.slice(0, 8);
}

export function describeDocument(session: Reader, document: LedgerDocument): string[] {
  if (isMemo(document)) return [`A memo of the kind ${document.kind}.`];
  if (isMeasure(document)) return describeMeasure(session, document);
  switch (document.kind) {
    case 'reversal':
      return describeReversal(session, document);
    case 'tariff':
      return describePrices(session, document);
    case 'subscription':
      return [describeSubscription(session, document)];
    default:
      return [describeMoney(session, document)];
  }
}

function describeReversal(session: Reader, reversal: Reversal): string[] {
  const entry = session.ledger.documents.get(reversal.entry);
  const reason = reversal.reason === '' ? '' : ` (${escapeControls(reversal.reason)})`;
  const lines = entry === undefined ? [] : describeDocument(session, entry);
  return [`Reversal of entry ${entryId(reversal.entry)}${reason}:`, ...lines.map((line) => `  ${line}`)];
}

function describePrices({ ledger, ids }: Reader, tariff: Tariff): string[] {
  // A late vote delays the start.
  const { fromWallUs } = ledger.tariffs.find(({ name }) => name === nameOf(ids, 'tariff', tariff)) ?? tariff;
  return [
    `Tariff from ${formatTime(fromWallUs, ledger.wallUs)}:`,
    ...describeTariff(tariff).map((one) => `  ${one}`),
  ];
}

function describeSubscription(session: Reader, subscription: Subscription): string {
  const { ledger, ids } = session;
  const { subscriber, fromWallUs, untilWallUs, prepaidTokens } = subscription;
  const when = (wallUs: number): string => formatTime(wallUs, ledger.wallUs);
  if (isAccountClosure(subscription))
    return `The account of ${labelOf(session, subscriber)} ends ${when(untilWallUs)}.`;
  const invitee = subscription.redemption?.voucher.invitee;
  const holder = invitee
    ? `${labelOf({ ids }, subscriber)} (invited as ${escapeControls(invitee)})`
    : labelOf(session, subscriber);
  const until = untilWallUs === NEVER_US ? '' : ` until ${when(untilWallUs)}`;
  return `${holder} has an account from ${when(fromWallUs)}${until}, with ${counted(prepaidTokens, 'token')} a month.`;
}

function describeMoney(session: Reader, entry: LedgerEntry<'payment' | 'spending'>): string {
  const { ledger } = session;
  const { micros, reference, wallUs } = entry;
  const amount = formatAmount(micros, currencyOf(ledger));
  const note = ` at ${formatTime(wallUs, ledger.wallUs)}${reference === '' ? '' : ` (${escapeControls(reference)})`}`;
  if (entry.kind === 'payment')
    return `${amount} received from ${labelOf(session, entry.subscriber)}${note}.`;
  const { purpose, payee, subscriber, isImport } = entry;
  const to = subscriber === null ? escapeControls(payee) : labelOf(session, subscriber);
  const away = isImport ? ', outside the region' : '';
  return `${amount} paid to ${to} for ${PURPOSES[purpose]}${note}${away}.`;
}

export function describePods(pod: number | null): string {
  return pod === null ? 'all pods' : `pod ${pod}`;
}

function describeMeasure(session: Reader, action: LedgerEntry<MeasureKind>): string[] {
  const { subscriber, wallUs, reason } = action;
  const { ledger, ids } = session;
  const whom = labelOf(session, subscriber);
  const note = `at ${formatTime(wallUs, ledger.wallUs)}${reason === '' ? '' : ` (${escapeControls(reason)})`}.`;
  switch (action.kind) {
    case 'lock':
      return [`${whom} locked ${note}`];
    case 'block':
      return [`Pod ${action.pod} of ${whom} blocked ${note}`];
    case 'revocation':
      return [`API key ${escapeControls(entryId(action.key))} of ${whom} revoked ${note}`];
    case 'refund': {
      const amount = formatAmount(action.micros, currencyOf(ledger));
      const move =
        action.to === null
          ? `refunded to ${whom}`
          : `moved from ${whom} to ${labelOf(session, ids.peerOf(action.to))}`;
      return [`${amount} ${move} ${note}`, ...describeCut(session, action)];
    }
    case 'notice':
      return [
        `Notice that ${describePods(action.pod)} of ${whom} may be erased after 30 days, given ${note}`,
      ];
    case 'order':
      return [
        `Order to erase ${describePods(action.pod)} of ${whom} permanently, under notice ${escapeControls(entryId(action.notice))}, ordered ${note}`,
        ...(action.overridesHold ? ['It overrides legal holds.'] : []),
        ...(action.overridesLock ? ['It applies although a lock prevented the export.'] : []),
      ];
  }
}

function describeCut({ ledger, ids }: Reader, refund: LedgerEntry<'refund'>): string[] {
  const { records } = ledger;
  const name = nameOfDocument(ids, refund);
  if (!records || !ledger.documents.has(name) || records.reversed?.has(name)) return [];
  const micros = records.refunds?.find((one) => one.name === name)?.micros ?? 0;
  if (micros === refund.micros) return [];
  const part = micros === 0 ? 'None of it' : `Only ${formatAmount(micros, currencyOf(ledger))}`;
  return [`${part} counts, because another refund or transfer has used the same credit.`];
}
