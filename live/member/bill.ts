/** The Bill tab. The browser recomputes each bill from signed receipts (R2-8). */
import type { Bill, BillLine } from '../../core/economy/billing/bill.ts';
import { minorUnitOf } from '../../core/economy/billing/currencies.ts';
import { monthOf, startOfMonth, type Billing } from '../../core/economy/billing/calendar.ts';
import { useShape } from '../../core/economy/ledger/documents.ts';
import { tokensOf } from '../../core/economy/ledger/records.ts';
import { fieldsOf, toJson } from '../base/json-shape.ts';
import { formatMonth } from '../base/months.ts';
import { formatAmount } from '../client/amount-text.ts';
import {
  checkBill,
  isStorageUse,
  readReportedAccount,
  type CheckedBill,
  type Difference,
  type ReportedAccount,
} from '../client/bill-check.ts';
import { currencyOf, readBillingInfo } from '../client/ledger-client.ts';
import { readReceipt } from '../client/receipts.ts';
import {
  action,
  card,
  download,
  field,
  fold,
  list,
  loaded,
  note,
  paragraph,
  problem,
  row,
  screen,
  select,
  stack,
} from './elements.ts';
import type { Session } from './session.ts';
import { formatDate } from './wording.ts';
import { counted } from '../../formats/quantity-text.ts';

const MAX_MONTHS = 120;
/** The page handles input after checking this many signatures. */
const RECEIPTS_PER_TURN = 20;
const DIFFERENCES: Readonly<Record<Difference['what'], string>> = {
  'no receipt': 'billed without a receipt',
  'not billed': 'not billed yet',
  tokens: 'the tokens differ from your receipt',
  price: 'the price differs from the price list',
};

interface Transfer {
  readonly kind: string;
  readonly wallUs: number;
  readonly reference: string;
  readonly micros: number;
}

/** A refund as `/v1/bill` returns it. `to` is null if the money was paid out. */
interface Refund extends Omit<Transfer, 'kind'> {
  readonly from: string;
  readonly to: string | null;
}

export function showBill(session: Session): HTMLElement {
  return screen(
    'Your bill',
    loaded(() => loadAccount(session)),
  );
}

async function loadAccount(session: Session): Promise<HTMLElement> {
  const json = await session.client.readAccount('/v1/account');
  const info = readBillingInfo(json, session.ids, 'account');
  const { billing, tariffs, wallUs } = info;
  const hasPrices = tariffs.some(({ fromWallUs }) => fromWallUs <= wallUs);
  if (info.incomplete === null && !hasPrices)
    return paragraph('There is nothing to pay: no prices apply yet.', 'good');
  if (info.incomplete !== null && !hasPrices) return describeIncomplete('bill', info.incomplete);
  const last = monthOf(billing, wallUs);
  const length = Math.min(MAX_MONTHS, last - monthOf(billing, tariffs[0].fromWallUs) + 1);
  const month = select(Array.from({ length }, (_, i) => [last - i, describeMonth(billing, last - i)]));
  const bill = loaded(() => loadBill(session, billing, Number(month.value)));
  month.onchange = bill.reload;
  const { balanceMicros: balance, lifelinesLeft, isInArrears, subscription } = json;
  const included = subscription === null ? 0 : Number(fieldsOf(subscription, 'account')['prepaidTokens']);
  return stack(
    field('Month', month),
    bill,
    card(
      'Your balance',
      typeof balance === 'number' &&
        row(balance < 0 ? 'You owe' : 'Your credit', formatPayable(Math.abs(balance), currencyOf(info))),
      info.incomplete !== null && describeIncomplete('balance', info.incomplete),
      subscription !== null && row('Free answers left today', String(lifelinesLeft)),
      included > 0 && row('Included each month', counted(included, 'token')),
      isInArrears === true && problem('A payment is overdue, so others go first when the service is busy.'),
      note(
        `Your operator can tell you how to pay. Give ${session.identity.id.slice(0, 8)} as the payment's reference.`,
      ),
    ),
  );
}

function describeMonth(billing: Billing, month: number): string {
  const startUs = startOfMonth(billing, month);
  if (billing.billingMonthUs > 0) return `From ${formatDate(startUs)}`;
  return new Date(startUs / 1_000).toLocaleString('en', { month: 'long', year: 'numeric', timeZone: 'UTC' });
}

async function loadBill(session: Session, billing: Billing, month: number): Promise<HTMLElement> {
  const { ids } = session;
  const json = await session.client.readAccount(`/v1/bill?month=${formatMonth(billing, month)}`);
  for (const [i, receipt] of (json['receipts'] as unknown[]).entries()) {
    readReceipt(receipt, ids, 'The bill cannot be verified');
    if (i % RECEIPTS_PER_TURN === 0) await new Promise((resolve) => setTimeout(resolve));
  }
  const account = readReportedAccount(json, ids, 'bill');
  if (ids.idOf(account.subscriber) !== session.identity.id)
    throw new Error('The service sent the bill of another account. Tell your operator.');
  // A receipt that arrived with an answer takes precedence over the cluster's copy.
  const kept = session.receiptsOf(account.genesis, month).all();
  const keptIds = new Set(kept.map(({ id }) => id));
  const fetched = account.receipts.filter(({ id }) => !keptIds.has(id));
  const receipts = [...kept, ...fetched];
  const checked = checkBill(ids, account, account.tariffs, receipts, month);
  const { own } = checked;
  if (own === null) throw new Error('The totals are too large to compute exactly. Tell your operator.');
  const currency = currencyOf(account);
  const elsewhere = fetched.filter((use) => !isStorageUse(use)).length;
  const transfers = listTransfers(account, json['refunds'] as Refund[], session.identity.id).filter(
    ({ wallUs }) => monthOf(billing, wallUs) === month,
  );
  const exported = (): string =>
    JSON.stringify({
      ...json,
      receipts: receipts.map((use) => toJson(useShape, use, (peer) => ids.idOf(peer))),
    });
  return card(
    describeMonth(billing, month),
    ...listCharges(own, currency),
    ...transfers.map((one) => showTransfer(one, currency)),
    account.incomplete === null
      ? describeCheck(checked, currency)
      : describeIncomplete('bill', account.incomplete),
    elsewhere > 0 &&
      note(
        `For ${counted(elsewhere, 'answer')}, this browser had no receipt and used the service's signed copy. That is normal for other devices, apps and stopped answers. Check that you recognise them under “Every item”.`,
      ),
    own.lines.length > 0 &&
      fold('Every item', () => list(own.lines.map((line) => describeLine(line, currency, keptIds)))),
    action('Save bill and receipts', () => download(`bill-${formatMonth(billing, month)}.json`, exported())),
  );
}

function listCharges({ lines, fixedMicros, micros }: Bill, currency: string): HTMLElement[] {
  const answers = lines.filter(({ use }) => !isStorageUse(use));
  const included = lines.reduce((sum, { prepaidTokens }) => sum + prepaidTokens, 0);
  const charge = (label: string, some: readonly BillLine[]): HTMLElement[] =>
    some.length === 0
      ? []
      : [
          row(
            label,
            formatPayable(
              some.reduce((sum, line) => sum + line.micros, 0),
              currency,
            ),
          ),
        ];
  return [
    row('Monthly fee', formatPayable(fixedMicros, currency)),
    ...(included > 0 ? [note(`The fee has covered ${counted(included, 'token')}.`)] : []),
    ...charge(counted(answers.length, 'answer'), answers),
    ...charge(
      'File storage',
      lines.filter(({ use }) => isStorageUse(use)),
    ),
    row('Total', formatPayable(micros, currency), 'total'),
    ...(micros % minorUnitOf(currency) === 0
      ? []
      : [note('Fractions of the smallest coin are carried over. “Every item” has the exact prices.')]),
  ];
}

/** Returns the money that was paid into or out of the account, oldest first. Credits are positive. */
function listTransfers(
  { payments, rebates }: ReportedAccount,
  refunds: readonly Refund[],
  id: string,
): Transfer[] {
  const transfers = [
    ...payments.map((one) => ({ ...one, kind: 'Payment' })),
    ...rebates.map((one) => ({ ...one, kind: 'Rebate' })),
    ...refunds.map((one) =>
      one.from === id
        ? { ...one, kind: one.to === null ? 'Refund' : 'Credit passed on', micros: -one.micros }
        : { ...one, kind: 'Credit received' },
    ),
  ];
  return transfers.sort((left, right) => left.wallUs - right.wallUs);
}

function showTransfer({ kind, wallUs, reference, micros }: Transfer, currency: string): HTMLElement {
  const label = `${kind}, ${formatDate(wallUs)}${reference === '' ? '' : ` (${reference})`}`;
  return row(label, formatAmount(micros, currency));
}

function describeLine({ use, micros }: BillLine, currency: string, keptIds: ReadonlySet<string>): string {
  const source = keptIds.has(use.id) ? '' : " (the service's copy)";
  const what = isStorageUse(use) ? 'file storage' : counted(tokensOf(use), 'token') + source;
  return `${formatDate(use.wallUs)}: ${what}, ${formatAmount(micros, currency)}`;
}

function describeIncomplete(what: string, reason: string): HTMLElement {
  return problem(
    `This ${what} may be incomplete: ${reason}. Look again in a few minutes. If this notice stays, tell your operator.`,
  );
}

function describeCheck({ own, reported, differences }: CheckedBill, currency: string): HTMLElement {
  const billed = reported?.micros ?? 0;
  if (differences.length === 0 && own!.micros === billed)
    return paragraph(
      `Verified. Your browser recomputed this bill from the prices and ${counted(own!.lines.length, 'signed receipt')}, and it matches.`,
      'good',
    );
  return stack(
    problem(
      `The service's bill of ${formatAmount(billed, currency)} does not match your receipts. If it still differs in a few minutes, save it and show it to your operator.`,
    ),
    list(differences.map(({ wallUs, what }) => `${formatDate(wallUs)}: ${DIFFERENCES[what]}`)),
  );
}

/** Less than the smallest coin cannot be paid, and is carried over. */
function formatPayable(micros: number, currency: string): string {
  return formatAmount(micros - (micros % minorUnitOf(currency)), currency);
}
