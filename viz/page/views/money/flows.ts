import type { MonthOfMoney } from '../../../data/money.ts';

/** What is charged, an account, or what money is for. */
export interface Place {
  readonly id: string;
  readonly label: string;
  /** From the left. */
  readonly column: number;
}

/** In each column from the top, so that few flows cross. */
export const PLACES: readonly Place[] = [
  { id: 'fixed', column: 0, label: 'Fixed charges' },
  { id: 'use', column: 0, label: 'Use' },
  { id: 'other-months', column: 0, label: 'Other months' },
  { id: 'before', column: 1, label: 'Kept before' },
  { id: 'shortfall', column: 1, label: 'Shortfall' },
  { id: 'others', column: 1, label: 'Other clusters' },
  { id: 'bills', column: 1, label: 'Bills' },
  { id: 'cash', column: 2, label: 'Cash' },
  { id: 'rebate', column: 2, label: 'Given back' },
  { id: 'unpaid', column: 2, label: 'Not paid yet' },
  { id: 'operations', column: 3, label: 'Operations' },
  { id: 'infrastructure', column: 3, label: 'Infrastructure' },
  { id: 'jobs', column: 3, label: 'Local jobs' },
  { id: 'levy', column: 3, label: 'Other regions' },
  { id: 'kept', column: 3, label: 'Kept' },
  { id: 'repaid', column: 3, label: 'Earlier shortfall' },
  { id: 'served', column: 3, label: 'Served elsewhere' },
  { id: 'abroad', column: 3, label: 'Abroad' },
];

export interface Flow {
  readonly from: string;
  readonly to: string;
  readonly micros: number;
  /** What it is, to be read alone. */
  readonly means: string;
}

const OUTLAYS = {
  operations: 'Spent on operations',
  infrastructure: 'Spent on infrastructure',
  jobs: 'Spent on jobs in the region',
  levy: 'Spent on other regions',
} as const;

/** As much goes into a place in the middle as comes out of it. */
export function flowsOf(month: MonthOfMoney): Flow[] {
  const { chargedMicros, fixedMicros, incomeMicros, spentMicros, leakedMicros } = month;
  const { fromOthersMicros = 0, toOthersMicros = 0 } = month;
  const purposes = Object.keys(OUTLAYS) as (keyof typeof OUTLAYS)[];
  const sumOf = (amounts: MonthOfMoney['spentMicros']): number =>
    purposes.reduce((sum, purpose) => sum + amounts[purpose], 0);
  // What is given back lowers what people owe: it does not come out of the cash.
  const unpaid = chargedMicros - incomeMicros - spentMicros.rebate;
  const kept = incomeMicros + fromOthersMicros - sumOf(spentMicros) - toOthersMicros;
  // Live nodes do not publish their cash, so no savings or earlier shortfall can be shown for them.
  const cashBefore = month.cashMicros === undefined ? 0 : month.cashMicros - kept;
  const fromSavings = Math.max(0, Math.min(-kept, cashBefore));
  const repaid = Math.max(0, Math.min(kept, -cashBefore));
  const flows: readonly (readonly [from: string, to: string, micros: number, means: string])[] = [
    ['fixed', 'bills', fixedMicros, 'Charged whatever is used'],
    ['use', 'bills', chargedMicros - fixedMicros, 'Charged for use'],
    ['other-months', 'bills', -unpaid, 'Paid or given back beyond what was charged'],
    ['before', 'cash', fromSavings, 'Spent from earlier savings'],
    ['shortfall', 'cash', -kept - fromSavings, 'Spent beyond what came in'],
    ['others', 'cash', fromOthersMicros, 'Paid by other clusters, which were served here'],
    ['bills', 'cash', incomeMicros, 'Paid by subscribers'],
    ['bills', 'rebate', spentMicros.rebate, 'Given back to subscribers'],
    ['bills', 'unpaid', unpaid, 'Charged, and not paid this month'],
    ...purposes.map((one) => ['cash', one, spentMicros[one] - leakedMicros[one], OUTLAYS[one]] as const),
    ['cash', 'kept', kept - repaid, 'Kept for later'],
    ['cash', 'repaid', repaid, 'Used to cover an earlier shortfall'],
    ['cash', 'served', toOthersMicros, 'Paid to other clusters for what they served'],
    ['cash', 'abroad', sumOf(leakedMicros), 'Paid abroad, whatever for'],
  ];
  return flows
    .filter(([, , micros]) => micros > 0)
    .map(([from, to, micros, means]) => ({ from, to, micros, means }));
}

/** What comes into a place, or, where money begins, goes out of it. */
export function amountAt(flows: readonly Flow[], place: string): number {
  const sum = (side: 'from' | 'to'): number =>
    flows.reduce((all, flow) => (flow[side] === place ? all + flow.micros : all), 0);
  return Math.max(sum('from'), sum('to'));
}
