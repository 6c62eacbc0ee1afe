/** The opening sentences and the charts of two aggregate runs. */
import { greatest, sum } from 'd3-array';
import { FIRST_TARIFF } from '../../sim/aggregate/tariff-name.ts';
import type { Pair } from '../../sim/run/divergence.ts';
import type { SettingDifference } from '../../sim/scenario/differences.ts';
import type { Shift } from '../../sim/study/denominators.ts';
import { lineChart, type AggregateRun } from './aggregate-charts.ts';
import { describeDepartures, type Sentence } from './aggregate-summary.ts';
import { counted, type Chart } from './chart.ts';
import { combineMarks } from './mark-lanes.ts';
import { byMonth, denominatorOf, findMonthlyShift, QUANTITIES, type Quantity } from './months.ts';
import { listSome, unnumbered } from './names.ts';
import { leadWithShift, noteShift } from './shifts.ts';
import { formatFigure } from '../../formats/quantity-text.ts';
import { compareVerdicts, compareVotes } from '../words/contrasts.ts';
import { MINOR_CHANGE, MINOR_SHARE, rank, type Matter } from '../words/ranking.ts';

export interface AggregatePair {
  readonly kind: 'pair';
  readonly labels: Pair<string>;
  readonly settings: readonly SettingDifference[];
  readonly runs: Pair<AggregateRun>;
}

/** The quantities that can be the main effect. The others follow from them, or omit the people who left. */
const OUTCOMES: Readonly<Record<string, Matter>> = {
  'demand-met': 'service',
  subscribers: 'service',
  surplus: 'money',
  cash: 'money',
  debt: 'money',
  levy: 'money',
  owed: 'money',
  nodes: 'activity',
};
const MAX_EFFECTS = 3;

function lengthOf({ months }: AggregateRun): number {
  return months.at(-1)?.month ?? 0;
}

function sharedClusters([a, b]: Pair<AggregateRun>): string[] {
  const others = new Set(b.months.map(({ cluster }) => cluster));
  return [...new Set(a.months.map(({ cluster }) => cluster))].filter((name) => others.has(name));
}

function findPairShift(runs: Pair<AggregateRun>, quantity: Quantity): Shift | undefined {
  const last = Math.min(...runs.map(lengthOf));
  const shared = runs.map(({ months }) => months.filter(({ month }) => month <= last));
  return findMonthlyShift(
    quantity,
    shared.map((months) => denominatorOf(months, quantity)),
  );
}

/** Describes a quantity over the months that both runs have, or a balance in the last of them. */
function compare(runs: Pair<AggregateRun>, quantity: Quantity): (Sentence & { size: number })[] {
  const { name, title, unit, per, isBalance } = quantity;
  const last = Math.min(...runs.map(lengthOf));
  // As a single month, the records give the total or the overall ratio.
  const pooled = runs.map(({ months }) =>
    months
      .filter(({ month }) => (isBalance ? month === last : month <= last))
      .map((one) => ({ ...one, month: 1 })),
  );
  const valuesIn = (cluster?: string): number[] =>
    pooled.map(
      (all) =>
        byMonth(
          all.filter((one) => one.cluster === (cluster ?? one.cluster)),
          quantity,
        )[0] ?? NaN,
    );
  const suffix = unit === '%' ? '\u00a0%' : unit === 'money' ? `\u00a0${runs[0].currency}` : '';
  const format = (value: number): string => formatFigure(value) + suffix;
  const [a, b] = valuesIn();
  if (Number.isNaN(b - a) || format(a) === format(b)) return [];
  // Sums of money can be near zero, so their change is measured against the turnover.
  const turnover = sum(runs[0].months, ({ revenue, spent }) => Math.max(revenue, spent));
  const whole =
    unit === '%'
      ? 100
      : unit === 'money' && per === undefined
        ? turnover
        : Math.max(Math.abs(a), Math.abs(b));
  const clusters = sharedClusters(runs).map((cluster) => ({ cluster, values: valuesIn(cluster) }));
  const most = greatest(clusters, ({ values }) => Math.abs(values[1] - values[0]) || NaN);
  const where =
    most === undefined || clusters.length < 2
      ? ''
      : ` The largest change is in ${most.cluster}, from ${most.values.map(format).join(' to ')}.`;
  const text = `${title} ${isBalance ? 'after' : 'over'} ${counted(last, 'month')} came to ${format(b)} in run B, against ${format(a)} in run A.${where}`;
  const size = Math.abs(b - a) / whole;
  return [
    {
      text: leadWithShift(findPairShift(runs, quantity), text),
      section: 'months',
      quantity: name,
      matter: OUTCOMES[name],
      isMinor: size < (unit === '%' ? MINOR_SHARE : MINOR_CHANGE),
      size,
    },
  ];
}

function describeLastTariffs({ months, votes }: AggregateRun): string {
  const last = months.filter(({ month }) => month === months.at(-1)!.month);
  const names = new Set(
    last.map(({ tariff }) =>
      tariff === FIRST_TARIFF ? 'the opening tariff' : `“${unnumbered(tariff, votes)}”`,
    ),
  );
  return `the last month has ${listSome([...names].sort())}`;
}

/** Returns the differences between two runs, with the most important one first. */
export function summarizePair({ runs }: AggregatePair): Sentence[] {
  const contrast = (
    matter: Matter,
    section: Sentence['section'],
    describe: (run: AggregateRun) => string,
  ): Sentence[] => {
    const [a, b] = runs.map(describe);
    return a === b ? [] : [{ text: `In run B, ${b}. In run A, ${a}.`, section, matter }];
  };
  const verdicts = compareVerdicts(runs).map((one): Sentence => ({ ...one, section: 'metrics' }));
  if (verdicts.some(({ matter }) => matter === 'invalid')) return rank(verdicts);
  const votes = compareVotes([runs[0].votes, runs[1].votes]).map((one): Sentence => ({
    ...one,
    section: 'votes',
  }));
  const effects = QUANTITIES.filter(({ name }) => name in OUTCOMES)
    .flatMap((one) => compare(runs, one))
    .sort((a, b) => b.size - a.size);
  const differences = [
    ...contrast('loss', 'months', (run) => describeDepartures(run) || 'no cluster left or closed'),
    ...(lengthOf(runs[0]) === lengthOf(runs[1]) ? contrast('decision', 'months', describeLastTariffs) : []),
    ...(votes.length > 0 ? votes : contrast('decision', 'votes', countPassed)),
    ...rank(effects).slice(0, MAX_EFFECTS),
    ...contrast('setup', 'metrics', (run) => `the metrics cover ${counted(lengthOf(run), 'month')}`),
  ];
  const text =
    runs[0].digest === runs[1].digest
      ? 'The runs have identical results.'
      : 'The main totals are the same in both runs.';
  if (differences.length === 0) differences.push({ text, section: 'metrics', matter: 'setup' });
  return rank([...verdicts, ...differences]);
}

function countPassed({ votes }: AggregateRun): string {
  if (votes.length === 0) return 'no proposal came to a vote';
  return `${sum(votes, ({ outcome }) => Number(outcome === 'passed'))} of ${counted(votes.length, 'proposal')} passed`;
}

/** Returns a chart of both federations and, if they share several clusters, a chart of each cluster's difference. */
export function pairCharts({ runs }: AggregatePair, at: number): Chart[] {
  const quantity = QUANTITIES[at];
  const lines = runs.map(({ months, marks }, i) => ({
    label: `run ${'AB'[i]}`,
    values: byMonth(months, quantity),
    marks,
  }));
  const shared = { currency: runs[0].currency, marks: combineMarks(lines) };
  const changes = sharedClusters(runs).map((label) => {
    const [a, b] = runs.map(({ months }) =>
      byMonth(
        months.filter(({ cluster }) => cluster === label),
        quantity,
      ),
    );
    const values = lines[0].values
      .map((_, i) => (b[i] ?? NaN) - (a[i] ?? NaN))
      .map((one) => (Number.isNaN(one) ? null : one));
    return { label, values, size: sum(values, (one) => Math.abs(one ?? 0)) };
  });
  const charts = [lineChart(shared, quantity, 'runs', lines)];
  changes.sort((a, b) => b.size - a.size);
  if (changes.length > 1) charts.push(lineChart(shared, quantity, 'changes', changes));
  return charts.map((chart) => noteShift(findPairShift(runs, quantity), chart));
}
