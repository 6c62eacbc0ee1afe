import type { LifelineReport } from '../checks/lifelines.ts';
import type { QuintileReport, MoneyReport } from '../checks/money.ts';
import { count, text, type Table } from './table.ts';

export const MONEY: Table<MoneyReport> = {
  name: 'money',
  row: 'one month of a cluster that has billing',
  list: ({ summary }) => summary.money ?? [],
  columns: [
    text('cluster', 'Cluster name', ({ cluster }) => cluster),
    text('currency', "The cluster's currency", ({ currency }) => currency),
    count('from_us', 'Start of the month; negative if before the run', ({ fromUs }) => fromUs),
    count('charged_micros', 'Total charged to subscribers', (one) => one.chargedMicros),
    count('fixed_micros', 'Fixed fees within that total', (one) => one.fixedMicros),
    count('income_micros', 'Total paid by subscribers', (one) => one.incomeMicros),
    count('from_others_micros', 'Payments received from other clusters', (one) => one.fromOthersMicros),
    count('to_others_micros', 'Payments made to other clusters', (one) => one.toOthersMicros),
    count('operations_micros', 'Spent on operations', ({ spentMicros }) => spentMicros.operations),
    count(
      'infrastructure_micros',
      'Spent on infrastructure',
      ({ spentMicros }) => spentMicros.infrastructure,
    ),
    count('jobs_micros', 'Spent on jobs in the region', ({ spentMicros }) => spentMicros.jobs),
    count('levy_micros', 'Spent on other regions', ({ spentMicros }) => spentMicros.levy),
    count('rebate_micros', 'Rebates to subscribers', ({ spentMicros }) => spentMicros.rebate),
    count(
      'reserve_micros',
      'Balance of the hardware renewal reserve at the end of the month',
      (one) => one.reserveMicros,
    ),
    count(
      'cash_micros',
      'Cash balance at the end of the month; negative for a deficit',
      (one) => one.cashMicros,
    ),
    count('leakage_micros', 'Spending that went abroad', (one) => one.leakageMicros),
    count('overpaid_micros', 'Spending in excess of market prices', (one) => one.overpaidMicros),
    count(
      'arrears_micros',
      'Debt older than the notice period at the end of the month',
      (one) => one.arrearsMicros,
    ),
    count('lifelines', 'Lifeline (free allowance) requests answered', ({ lifelines }) => lifelines),
    count('lifelines_refused', 'Lifeline requests rejected as overloaded', (one) => one.lifelinesRefused),
  ],
};

export const QUINTILES: Table<QuintileReport> = {
  name: 'fifths',
  row: "one income quintile of a cluster's subscribers",
  list: ({ summary }) => summary.fifths ?? [],
  columns: [
    text('cluster', 'Cluster name', ({ cluster }) => cluster),
    count('fifth', 'Quintile, from 1 (lowest income) to 5', ({ fifth }) => fifth),
    count('people', 'Number of subscribers', ({ people }) => people),
    count('earned_micros', 'Mean monthly income', ({ incomeMicros }) => incomeMicros),
    count('asked', 'Requests sent', ({ asked }) => asked),
    count('answered', 'Requests answered', ({ answered }) => answered),
    count('forgone', 'Requests not sent because of the price or a lack of money', ({ forgone }) => forgone),
    count('paid_micros', 'Total paid', ({ paidMicros }) => paidMicros),
    count('share_ppm', 'Payments as a share of income', ({ sharePpm }) => sharePpm),
    count(
      'in_arrears',
      'Subscribers with debt older than the notice period at the end of the run',
      ({ inArrears }) => inArrears,
    ),
  ],
};

export const LIFELINES: Table<LifelineReport> = {
  name: 'lifelines',
  row: 'one day of a cluster that has billing',
  list: ({ summary }) => summary.lifelines ?? [],
  columns: [
    text('cluster', 'Cluster name', ({ cluster }) => cluster),
    count('from_us', 'Start of the day; negative if before the run', ({ fromUs }) => fromUs),
    count('lifelines', 'Requests within the free daily allowance', ({ lifelines }) => lifelines),
    count('begun_soon', 'Lifeline requests that started computing within 5 s', ({ begunSoon }) => begunSoon),
    count('refused', 'Lifeline requests rejected as overloaded', ({ refused }) => refused),
    count('others', 'All other requests', ({ others }) => others),
    count('others_refused', 'Other requests rejected as overloaded', ({ othersRefused }) => othersRefused),
  ],
};
