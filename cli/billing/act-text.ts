/** The description of a ledger entry and its effects, which every signer sees in the same words. */
import type { LedgerDocument } from '../../core/economy/ledger/documents.ts';
import { isAccountClosure, subscriberOf } from '../../core/economy/ledger/records.ts';
import { formatAmount } from '../../live/client/amount-text.ts';
import type { EntryFacts, PodTotals } from '../../live/client/entry-facts.ts';
import { currencyOf } from '../../live/client/ledger-client.ts';
import { describeDocument, type Reader } from './ledger-format.ts';
import { counted, formatNumber } from '../../formats/quantity-text.ts';

/** The reference of the transfer that `ledger replace` drafts. */
export const NEW_KEY = 'new key';

export function describeAct({ ids, ledger }: Reader, document: LedgerDocument, facts: EntryFacts): string[] {
  const names = new Map(facts.names.map(({ account, name }) => [account, name]));
  const account = subscriberOf(document);
  return [
    ...describeDocument({ ids, ledger, names }, document),
    ...(account === null || names.has(account)
      ? []
      : ["The member's name is unknown here; see watershed ledger accounts."]),
    ...describeEffects(document, facts, currencyOf(ledger)),
  ];
}

function* describeEffects(
  document: LedgerDocument,
  { balanceMicros, pods }: EntryFacts,
  currency: string,
): Generator<string> {
  const amount = (micros: number): string => formatAmount(micros, currency);
  if (document.kind === 'subscription' && isAccountClosure(document)) {
    yield 'Its fee and its grants stop, and its API keys are revoked permanently.';
    if (balanceMicros !== null && currency !== '') yield `It keeps its balance of ${amount(balanceMicros)}.`;
    yield `It keeps ${describeTotals(pods)}.`;
  }
  switch (document.kind) {
    case 'refund':
      if (balanceMicros !== null)
        yield `The balance falls from ${amount(balanceMicros)} to ${amount(balanceMicros - document.micros)}.`;
      if (document.to !== null && document.reason === NEW_KEY)
        yield 'Check that both accounts belong to the same member: a replacement moves the name before the credit. The amount includes any rebate of a double fee.';
      break;
    case 'revocation':
      yield 'This cannot be undone.';
      break;
    case 'block':
      yield `This stops the sharing of ${describeTotals(pods)}.`;
      break;
    case 'notice':
      yield `This covers ${describeTotals(pods)}.`;
      break;
    case 'order':
      yield `This covers ${describeTotals(pods)}. An erasure cannot be undone.`;
      break;
    default:
  }
}

export function describeTotals(totals: PodTotals | null): string {
  if (totals === null) return 'pods of unknown number and size';
  const { count, sizeBytes, heldCount, isPartial } = totals;
  const size = count === 0 ? '' : ` with ${counted(sizeBytes, 'byte')}`;
  const held = heldCount === 0 ? '' : `, ${formatNumber(heldCount)} under a legal hold`;
  return `${counted(count, 'pod')}${size}${held}${isPartial ? ' (other hosts may have more)' : ''}`;
}
