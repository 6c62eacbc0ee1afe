/** The money metrics: cash from the frames, debts from the bills between clusters, and the rest from monthly reports. */
import type { Summary } from '../../../sim/record/summary.ts';
import { readBytes } from '../line-file.ts';
import { LiveView } from '../live-view.ts';
import type { BillingMonth, Money } from '../money.ts';
import type { RunView } from '../run-view.ts';
import type { View } from '../view.ts';
import { lastFrameOf } from './frame-metrics.ts';
import { Intervals, type Lines, type Metric, type MetricInfo, type Point, type Range } from './metric.ts';

const MICROS = 1_000_000;

type Debts = NonNullable<Summary['debts']>;

const MONTHLY = [
  ['cash', 'Cash', 'cashMicros', 'The cash balance at the end of each month. It is negative for a deficit.'],
  [
    'arrears',
    'Debt of subscribers',
    'arrearsMicros',
    'Overdue bills of subscribers at the end of each month.',
  ],
  ['reserve', 'Renewal reserve', 'reserveMicros', 'The reserve for new hardware at the end of each month.'],
  ['charged', 'Charged per month', 'chargedMicros', 'The total that subscribers were charged in each month.'],
  ['income', 'Income per month', 'incomeMicros', 'The total that subscribers paid in each month.'],
] as const;

export async function moneyMetrics(view: View): Promise<Metric[]> {
  const last = await lastFrameOf(view);
  const months = view.header.source === 'live' && last?.isPriced !== true ? [] : await readMonths(view);
  const { debts = [] } = (view.summary ?? {}) as Partial<Summary>;
  const infoOf = (
    id: string,
    label: string,
    about: string,
    amounts: readonly { currency: string }[],
  ): MetricInfo => {
    const currencies = [...new Set(amounts.map(({ currency }) => currency))];
    return { id, group: 'Money', label, unit: currencies.join(' or '), about };
  };
  const metrics = MONTHLY.filter(([, , field]) => months.some((month) => month[field] !== undefined)).map(
    ([id, label, field, about]): Metric => {
      if (id === 'cash' && last?.cash !== undefined) {
        const info = infoOf(
          id,
          label,
          'Payments received minus payments made. It is negative for a deficit.',
          months,
        );
        return { info: { ...info, isStep: true }, read: (range) => readCash(view, months, range) };
      }
      return { info: infoOf(id, label, about, months), read: () => readMonthly(months, field, view.endUs) };
    },
  );
  if (debts.length === 0) return metrics;
  const about = 'Bills that other clusters have presented to the cluster, and that it has not paid.';
  const info = { ...infoOf('debt', 'Debt to other clusters', about, debts), isStep: true };
  return metrics.toSpliced(1, 0, { info, read: (range) => readDebts(debts, range) });
}

async function readMonths(view: View): Promise<readonly BillingMonth[]> {
  if (view instanceof LiveView) return (await view.money()).money;
  const { files, summary } = view as RunView;
  if (!files.has('money.json')) return (summary as Partial<Money> | null)?.money ?? [];
  return (JSON.parse(new TextDecoder().decode(await readBytes(files, 'money.json'))) as Money).money;
}

/** Returns every month, also outside the range, so that the lines reach the edges of a zoomed chart. */
function readMonthly(
  months: readonly BillingMonth[],
  field: (typeof MONTHLY)[number][2],
  endUs: number,
): Lines {
  const clusters = new Set(months.map(({ cluster }) => cluster));
  return new Map(
    [...clusters].map((name) => {
      const own = months.filter(({ cluster }) => cluster === name);
      const points = own.map((month, i): Point => {
        const micros = month[field];
        return [own[i + 1]?.fromUs ?? endUs, micros === undefined ? null : micros / MICROS];
      });
      return [name, points.filter(([timeUs]) => timeUs >= 0)];
    }),
  );
}

async function readCash(view: View, months: readonly BillingMonth[], range: Range): Promise<Lines> {
  const { clusters } = view.header;
  const intervals = new Intervals(
    range,
    clusters.filter(({ name }) => months.some(({ cluster }) => cluster === name)),
  );
  for await (const frame of view.frames({ fromUs: intervals.fromUs, untilUs: range.untilUs, every: 1 }))
    for (const [cluster, micros] of frame.cash ?? [])
      intervals.add(clusters[cluster].name, frame.timeUs, micros / MICROS);
  return intervals.lines((values) => values.at(-1) ?? null);
}

function readDebts(debts: Debts, { fromUs, untilUs }: Range): Lines {
  const debtors = new Set(debts.map(({ debtor }) => debtor));
  return new Map(
    [...debtors].map((name) => {
      const own = debts.filter(({ debtor }) => debtor === name);
      const owedAt = (timeUs: number): number =>
        own.reduce((sum, { micros, issuedUs, paidUs, paidMicros }) => {
          const paid = paidUs !== null && paidUs <= timeUs ? paidMicros : 0;
          return issuedUs <= timeUs ? sum + micros - paid : sum;
        }, 0);
      const changes = own.flatMap(({ issuedUs, paidUs }) => [issuedUs, paidUs ?? issuedUs]);
      const times = new Set([fromUs, ...changes.filter((us) => us > fromUs && us < untilUs), untilUs]);
      return [
        name,
        [...times].sort((left, right) => left - right).map((us): Point => [us, owedAt(us) / MICROS]),
      ];
    }),
  );
}
