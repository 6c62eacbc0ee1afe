import { paidOut, type MoneyReport } from '../../sim/checks/money.ts';
import type { Summary } from '../../sim/record/summary.ts';
import { formatMoney } from '../../viz/words/money.ts';
import { alignColumns } from '../terminal/lines.ts';
import { formatNumber } from '../../formats/quantity-text.ts';

const MOST_CLUSTERS = 12;
const MILLION = 1_000_000;

/** Prints each cluster's totals over the run, and usage by income quintile. */
export function printMoney({ money, fifths = [], monthlyBill }: Summary, say: (line?: string) => void): void {
  if (monthlyBill !== undefined) {
    say(`Monthly bill at this load: ${formatMoney(monthlyBill.micros)} ${monthlyBill.currency} per account`);
    say();
  }
  if (money === undefined) return;
  const clusters = [...new Set(money.map(({ cluster }) => cluster))];
  const currencies = [...new Set(money.map(({ currency }) => currency))].filter(Boolean);
  const isMixed = currencies.length > 1;
  say(currencies.length === 1 ? `Money, ${currencies[0]}` : 'Money');
  const rows = clusters.slice(0, MOST_CLUSTERS).map((cluster) => {
    const months = money.filter((month) => month.cluster === cluster);
    const sum = (of: (month: MoneyReport) => number): number =>
      months.reduce((all, month) => all + of(month), 0);
    return [
      cluster,
      ...(isMixed ? [months.at(-1)!.currency] : []),
      whole(sum(({ incomeMicros }) => incomeMicros)),
      whole(sum(({ spentMicros }) => paidOut(spentMicros))),
      whole(sum(({ leakageMicros }) => leakageMicros)),
      whole(months.at(-1)!.arrearsMicros),
      whole(sum(({ fromOthersMicros, toOthersMicros }) => fromOthersMicros - toOthersMicros)),
      whole(months.at(-1)!.cashMicros),
    ];
  });
  const heads = ['', ...(isMixed ? [''] : []), 'income', 'spent', 'leakage', 'overdue', 'from peers', 'cash'];
  for (const line of alignColumns([heads, ...rows], 78)) say(`  ${line}`);
  if (clusters.length > MOST_CLUSTERS) say(`  and ${clusters.length - MOST_CLUSTERS} more, in summary.json`);
  if (fifths.length > 0) printQuintiles(fifths, say);
  say();
}

function printQuintiles(quintiles: NonNullable<Summary['fifths']>, say: (line?: string) => void): void {
  const countsOf = (of: (one: (typeof quintiles)[number]) => number): string[] =>
    [1, 2, 3, 4, 5].map((which) =>
      formatNumber(quintiles.reduce((sum, one) => (one.fifth === which ? sum + of(one) : sum), 0)),
    );
  const rows = [
    ['by income quintile', 'lowest', '', '', '', 'highest'],
    ['answers', ...countsOf(({ answered }) => answered)],
    ['forgone because of price', ...countsOf(({ forgone }) => forgone)],
  ];
  for (const line of alignColumns(rows, 78)) say(`  ${line}`);
}

function whole(micros: number): string {
  return formatNumber(Math.round(micros / MILLION) || 0);
}
