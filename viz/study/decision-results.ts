/** States what a study's runs decided, as plain counts: the adopted tariffs, missed revenues, and the winners of elections. */
import { descending, greatest, sum } from 'd3-array';
import type { Metric } from '../../sim/study/metric.ts';
import type { StudyReport, VariantReport } from '../../sim/study/report.ts';
import { counted } from '../figures/chart.ts';
import type { NameOf } from './decision-effects.ts';
import { listOf } from '../words/lists.ts';
import { formatFigure } from '../../formats/quantity-text.ts';

/** The unscoped metrics cover all assemblies. */
const ADOPTED = /^adopted (.+), %$/;
const SEATS = /^(operator \d+ of .+): seats won$/;
const CURRENT = 'first';
const MAX_NAMED = 6;

type Tally = (readonly [name: string, count: number])[];

/** Returns the totals above 0 of the metrics that match, the largest first. The pattern captures their names. */
function tally(metrics: readonly Metric[], variants: readonly VariantReport[], pattern: RegExp): Tally {
  return metrics
    .flatMap(({ name, kind }): Tally => {
      const subject = pattern.exec(name)?.[1];
      if (subject === undefined) return [];
      const total = sum(variants, ({ measures: { [name]: one } }) =>
        kind === 'count' ? one && Math.round(one.mean * one.count) : one?.numerator,
      );
      return total > 0 ? [[subject, total]] : [];
    })
    .sort((a, b) => descending(a[1], b[1]));
}

function countRuns(variants: readonly VariantReport[]): number {
  return sum(variants, ({ runs }) => runs.length);
}

function listLargest(parts: readonly string[]): string {
  const rest = parts.length - MAX_NAMED;
  return listOf(rest > 1 ? [...parts.slice(0, MAX_NAMED), `${rest} others`] : parts);
}

/** Returns a clause such as `the tariff “metered” is adopted in every run`. Empty if these variants have no assembly. */
export function describeAdoptions(
  { metrics }: StudyReport,
  variants: readonly VariantReport[],
  unit: 'run' | 'seed',
): string {
  const adoptions = tally(metrics, variants, ADOPTED);
  const total = sum(adoptions, ([, count]) => count);
  const runs = countRuns(variants);
  const isOnePerRun = total === runs;
  const parts = adoptions.map(([name, count]) => {
    const result = name === CURRENT ? 'the current tariff stays' : `the tariff “${name}” is adopted`;
    if (isOnePerRun && count === runs && unit === 'run') return `${result} in every run`;
    return `${result} in ${formatFigure(count)} of ${counted(total, isOnePerRun ? unit : 'assembly result')}`;
  });
  return listLargest(parts);
}

/** Returns a sentence for each tariff that missed equal revenue in some run. */
export function describeMissedRevenues({ variants }: StudyReport, nameOf: NameOf): string[] {
  const all = variants.flatMap(({ runs }) => runs.flatMap(({ missedRevenues = [] }) => missedRevenues));
  return [...new Set(all.map(({ tariff }) => tariff))].map((name) => {
    const counts = variants.map(({ runs }) =>
      sum(runs, ({ missedRevenues = [] }) => Number(missedRevenues.some(({ tariff }) => tariff === name))),
    );
    const names = counts.flatMap((count, i) => (count > 0 ? nameOf(i) : []));
    const where = names.length === variants.length ? '' : `, with ${listLargest(names)}`;
    const { revenue, target } = greatest(
      all.filter(({ tariff }) => tariff === name),
      (one) => Math.abs(one.revenue / one.target - 1),
    )!;
    const gap =
      target === 0 ? '' : `up to ${formatFigure(Math.round(100 * Math.abs(revenue / target - 1)) || 1)} % `;
    return (
      `The tariff “${name}” misses equal revenue in ${formatFigure(sum(counts))} of ${counted(countRuns(variants), 'run')}${where}. ` +
      `These runs use the closest price, which yields ${gap}${revenue < target ? 'less' : 'more'} than the tariff in force.`
    );
  });
}

/** Returns the tariff if a metric is its found price and no run adopts it. */
export function findLosingTariff({ metrics, variants }: StudyReport, { name }: Metric): string | undefined {
  const tariff = /(?:^|: )price of (.+?)(?: with response)?, [^,]+$/.exec(name)?.[1];
  if (tariff === undefined || !metrics.some((one) => one.name === `adopted ${tariff}, %`)) return undefined;
  return tally(metrics, variants, ADOPTED).some(([adopted]) => adopted === tariff) ? undefined : tariff;
}

/** Returns a clause that names the winners of elections in these variants. Empty if nobody was elected. */
export function describeWinners({ metrics }: StudyReport, variants: readonly VariantReport[]): string {
  const winners = tally(metrics, variants, SEATS);
  if (winners.length === 0) return '';
  const winsAlways = (name: string): boolean =>
    variants.every(({ measures }) => (measures[`${name}: seats won`]?.least ?? 0) > 0);
  if (winners.every(([name]) => winsAlways(name)))
    return `${listLargest(winners.map(([name]) => name))} ${winners.length === 1 ? 'is' : 'are'} elected in every run`;
  const parts = winners.map(([name, count]) => `${name} (${formatFigure(count)})`);
  return `the seats of ${counted(countRuns(variants), 'run')} go to ${listLargest(parts)}`;
}
