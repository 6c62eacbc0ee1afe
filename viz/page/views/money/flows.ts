import type { BillingMonth } from '../../../data/money.ts';

/** A box in the Sankey diagram: a source of income, an account or a spending category. */
export interface FlowBox {
  readonly id: string;
  readonly label: string;
  /** Counted from the left, starting at 0. */
  readonly column: number;
}

/** Ordered from top to bottom within each column, to minimise crossings. */
export const FLOW_BOXES: readonly FlowBox[] = [
  { id: 'fixed', column: 0, label: 'Fixed charges' },
  { id: 'use', column: 0, label: 'Usage' },
  { id: 'other-months', column: 0, label: 'Other months' },
  { id: 'before', column: 1, label: 'Savings' },
  { id: 'shortfall', column: 1, label: 'Shortfall' },
  { id: 'others', column: 1, label: 'Other clusters' },
  { id: 'bills', column: 1, label: 'Bills' },
  { id: 'cash', column: 2, label: 'Funds' },
  { id: 'rebate', column: 2, label: 'Rebates' },
  { id: 'unpaid', column: 2, label: 'Unpaid' },
  { id: 'operations', column: 3, label: 'Operations' },
  { id: 'infrastructure', column: 3, label: 'Infrastructure' },
  { id: 'jobs', column: 3, label: 'Local jobs' },
  { id: 'levy', column: 3, label: 'Solidarity levy' },
  { id: 'kept', column: 3, label: 'Saved' },
  { id: 'repaid', column: 3, label: 'Earlier shortfall' },
  { id: 'served', column: 3, label: 'Paid to peers' },
  { id: 'abroad', column: 3, label: 'Abroad' },
];

export interface Flow {
  readonly from: string;
  readonly to: string;
  readonly micros: number;
  /** The flow's description in the table. */
  readonly means: string;
}

const OUTLAYS = {
  operations: 'Spent on operations',
  infrastructure: 'Spent on infrastructure',
  jobs: 'Spent on local jobs',
  levy: 'Solidarity levy for other regions',
} as const;

/** Returns a month's money flows. Inflow equals outflow at every intermediate box. */
export function flowsOf(month: BillingMonth): Flow[] {
  const { chargedMicros, fixedMicros, incomeMicros, spentMicros, leakedMicros } = month;
  const { fromOthersMicros = 0, toOthersMicros = 0 } = month;
  const purposes = Object.keys(OUTLAYS) as (keyof typeof OUTLAYS)[];
  const sumOf = (amounts: BillingMonth['spentMicros']): number =>
    purposes.reduce((sum, purpose) => sum + amounts[purpose], 0);
  // A rebate reduces subscribers' debt and is not paid from cash.
  const unpaid = chargedMicros - incomeMicros - spentMicros.rebate;
  const kept = incomeMicros + fromOthersMicros - sumOf(spentMicros) - toOthersMicros;
  // Live nodes do not publish their cash, so no savings or earlier shortfall can be shown for them.
  const cashBefore = month.cashMicros === undefined ? 0 : month.cashMicros - kept;
  const fromSavings = Math.max(0, Math.min(-kept, cashBefore));
  const repaid = Math.max(0, Math.min(kept, -cashBefore));
  const flows: readonly (readonly [from: string, to: string, micros: number, means: string])[] = [
    ['fixed', 'bills', fixedMicros, 'Fixed charges'],
    ['use', 'bills', chargedMicros - fixedMicros, 'Usage charges'],
    ['other-months', 'bills', -unpaid, 'Payments and rebates for other months'],
    ['before', 'cash', fromSavings, 'Spent from earlier savings'],
    ['shortfall', 'cash', -kept - fromSavings, 'Spending in excess of income'],
    ['others', 'cash', fromOthersMicros, 'Received from other clusters'],
    ['bills', 'cash', incomeMicros, 'Paid by subscribers'],
    ['bills', 'rebate', spentMicros.rebate, 'Rebates to subscribers'],
    ['bills', 'unpaid', unpaid, 'Charged but unpaid this month'],
    ...purposes.map((one) => ['cash', one, spentMicros[one] - leakedMicros[one], OUTLAYS[one]] as const),
    ['cash', 'kept', kept - repaid, 'Added to savings'],
    ['cash', 'repaid', repaid, 'Used to cover an earlier shortfall'],
    ['cash', 'served', toOthersMicros, 'Paid to other clusters'],
    ['cash', 'abroad', sumOf(leakedMicros), 'Spent abroad (all purposes)'],
  ];
  return flows
    .filter(([, , micros]) => micros > 0)
    .map(([from, to, micros, means]) => ({ from, to, micros, means }));
}

/** Returns the larger of a box's inflow and outflow. */
export function amountAt(flows: readonly Flow[], place: string): number {
  const sum = (side: 'from' | 'to'): number =>
    flows.reduce((all, flow) => (flow[side] === place ? all + flow.micros : all), 0);
  return Math.max(sum('from'), sum('to'));
}
