import type { DebtReport } from '../../../../sim/people/economy/creditors.ts';
import { formatClock } from '../../../words/clock.ts';
import { formatMoney } from '../../../words/money.ts';
import { labelOfCluster } from '../../../words/sentences.ts';
import { findDebtRefusals } from '../../../data/failures.ts';
import { element, textOf } from '../../elements.ts';
import type { ViewContext } from '../../page-view.ts';
import type { Store } from '../../store.ts';
import { tableOf } from '../../table.ts';

const MAX_ROWS = 6;
const COLUMNS = [
  { heading: 'Issued', isNumber: true },
  { heading: 'Debtor → creditor' },
  { heading: 'Amount', isNumber: true },
] as const;

/** Lists the bills between clusters as of the playback position, with the oldest unpaid bill first. */
export function drawDebts({ store, signal }: ViewContext): HTMLElement {
  const section = element('div', 'debts');
  section.dataset['test'] = 'debts';
  const draw = (): void => {
    const { header, summary, positionUs } = store;
    const isPaid = ({ paidUs }: DebtReport): number => Number((paidUs ?? Infinity) <= positionUs);
    const rows = (summary?.debts ?? [])
      .filter(({ issuedUs }) => issuedUs <= positionUs)
      .sort(
        (left, right) =>
          isPaid(left) - isPaid(right) || (isPaid(left) ? -1 : 1) * (left.issuedUs - right.issuedUs),
      )
      .slice(0, MAX_ROWS)
      .map((debt) => [
        formatClock(debt.issuedUs),
        `${labelOfCluster(header, debt.debtor)} → ${labelOfCluster(header, debt.creditor)}`,
        `${formatMoney(debt.micros)} ${debt.currency}`,
        isPaid(debt) ? describePayment(debt) : textOf('unpaid', describeArrears(store, debt)),
      ]);
    const columns = [...COLUMNS, { heading: `Status at ${formatClock(positionUs)}` }];
    section.replaceChildren(...(rows.length === 0 ? [] : [tableOf('Bills between clusters', columns, rows)]));
  };
  store.onChange((changed) => {
    if (changed.has('position')) draw();
  }, signal);
  draw();
  return section;
}

function describePayment({ micros, paidUs, paidMicros, currency }: DebtReport): string {
  const part = paidMicros < micros ? `${formatMoney(paidMicros)} ${currency} ` : '';
  return `${part}paid at ${formatClock(paidUs!)}`;
}

function describeArrears({ header, failures, summary, positionUs }: Store, debt: DebtReport): string {
  const { creditor, debtor, levyMicros } = debt;
  const oldest = summary?.debts?.find(
    (one) => one.creditor === creditor && one.debtor === debtor && (one.paidUs ?? Infinity) > positionUs,
  );
  // Bills are collected in order, so only the oldest one holds up the others.
  if (debt !== oldest) return 'unpaid, waiting for the earlier bill';
  const name = labelOfCluster(header, creditor);
  const status =
    levyMicros === null ? 'unpaid' : `unpaid, because the solidarity levy of ${name} is too small`;
  const refusals = failures === null ? undefined : findDebtRefusals(failures);
  if (refusals?.clusters.includes(debtor) !== true) return status;
  const { firstUs, lastUs } = refusals;
  // A payment lifts the limit, so the first refusal dates it only for the bill that was open then.
  const wasPaid = summary!.debts!.some(
    ({ debtor: one, paidUs }) =>
      one === debtor && paidUs !== null && paidUs > firstUs && paidUs <= positionUs,
  );
  if (positionUs < firstUs || positionUs > lastUs || wasPaid) return status;
  return `${status}; only free daily requests are served since ${formatClock(firstUs)}`;
}
