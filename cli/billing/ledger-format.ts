/** Describes ledger documents to the operators who sign them. */
import { PURPOSES, type LedgerDocument, type Reversal } from '../../core/economy/ledger/documents.ts';
import { nameOf } from '../../core/economy/ledger/names.ts';
import { isAccountClosure } from '../../core/economy/ledger/records.ts';
import type { Peer, Pure } from '../../core/kernel/peers.ts';
import { NEVER_US } from '../../core/kernel/time.ts';
import { formatAmount } from '../../live/client/amount-text.ts';
import { describeTariff } from '../../live/client/tariff-text.ts';
import { formatTime } from '../../live/client/times.ts';
import { currencyOf, type LedgerReport } from '../../live/client/ledger-client.ts';
import { counted, escapeControls } from '../terminal/lines.ts';
import { labelOf } from './account-names.ts';
import { readMeasure, type Action } from '../../core/economy/ledger/measures.ts';

export interface Reader {
  readonly ledger: Pick<LedgerReport, 'documents' | 'tariffs' | 'wallUs'>;
  readonly ids: Pure;
  readonly names?: ReadonlyMap<Peer, string>;
}

/** The short form of an entry's name, which `ledger reverse` accepts. */
export function entryId(name: string): string {
  return name.slice(0, 8);
}

export function describeDocument(session: Reader, document: LedgerDocument): string[] {
  const { ledger, ids } = session;
  const { tariff, subscription, payment, spending, reversal } = document;
  const action = readMeasure(reversal);
  if (action !== null) return describeMeasure(session, action, reversal!);
  if (reversal) {
    const entry = ledger.documents.get(reversal.entry);
    const reason = reversal.reason === '' ? '' : ` (${escapeControls(reversal.reason)})`;
    const lines = entry === undefined ? [] : describeDocument(session, entry);
    return [`Reversal of entry ${entryId(reversal.entry)}${reason}:`, ...lines.map((line) => `  ${line}`)];
  }
  const whom = (peer: Peer): string => labelOf(session, peer);
  const when = (wallUs: number): string => formatTime(wallUs, ledger.wallUs);
  if (tariff !== null) {
    // A late vote delays the start.
    const { fromWallUs } =
      ledger.tariffs.find(({ name }) => name === nameOf(ids, 'tariff', tariff)) ?? tariff;
    return [`Tariff from ${when(fromWallUs)}:`, ...describeTariff(tariff).map((one) => `  ${one}`)];
  }
  if (subscription !== null) {
    const { subscriber, fromWallUs, untilWallUs, prepaidTokens } = subscription;
    if (isAccountClosure(subscription))
      return [`The account of ${whom(subscriber)} ends ${when(untilWallUs)}.`];
    const invitee = subscription.redemption?.voucher.invitee;
    const holder = invitee
      ? `${labelOf({ ids }, subscriber)} (invited as ${escapeControls(invitee)})`
      : whom(subscriber);
    const until = untilWallUs === NEVER_US ? '' : ` until ${when(untilWallUs)}`;
    return [
      `${holder} has an account from ${when(fromWallUs)}${until}, with ${counted(prepaidTokens, 'token')} a month.`,
    ];
  }
  const { micros, reference, wallUs } = (payment ?? spending)!;
  const amount = formatAmount(micros, currencyOf(ledger));
  const note = ` at ${when(wallUs)}${reference === '' ? '' : ` (${escapeControls(reference)})`}`;
  if (payment !== null) return [`${amount} received from ${whom(payment.subscriber)}${note}.`];
  const { purpose, payee, subscriber, isImport } = spending!;
  const to = subscriber === null ? escapeControls(payee) : whom(subscriber);
  const away = isImport ? ', outside the region' : '';
  return [`${amount} paid to ${to} for ${PURPOSES[purpose]}${note}${away}.`];
}

export function describePods(pod: number | null): string {
  return pod === null ? 'all pods' : `pod ${pod}`;
}

function describeMeasure(
  session: Reader,
  action: Action,
  { subscriber, wallUs, reason }: Reversal,
): string[] {
  const { ledger, ids } = session;
  const whom = labelOf(session, subscriber!);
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
      if (action.to === null) return [`${amount} refunded to ${whom} ${note}`];
      return [`${amount} moved from ${whom} to ${labelOf(session, ids.peerOf(action.to))} ${note}`];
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
