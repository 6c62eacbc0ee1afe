import { withDecisionsBeforeWelfare } from '../../../sim/study/decision-metrics.ts';
import { findShift } from '../../../sim/study/denominators.ts';
import { companionOf, labelOf } from '../../../sim/study/metric.ts';
import { formatSigned } from '../../figures/chart.ts';
import { formatMean, formatP } from '../../figures/interval-charts.ts';
import { markShift, withShiftLegend } from '../../figures/shifts.ts';
import { findBaselineShift, type Effect, type StudyData } from '../../figures/study-data.ts';
import { buttonOf, element } from '../elements.ts';
import { tableOf, type Content } from './parts.ts';
import { quantileOfSorted } from '../../../core/kernel/quantile.ts';
import { formatFigure } from '../../../formats/quantity-text.ts';

/** The table of all metrics has a column for each variant, up to this number. */
const MAX_COLUMNS = 40;
/** The number of such columns that fit a desktop screen. Further variants continue in another table. */
const COLUMNS_PER_TABLE = 7;

/** Lets a line break between a figure and its interval, but not inside either. */
function wrappable(text: string, tag: 'span' | 'strong' = 'span'): HTMLElement {
  const at = text.indexOf(' [');
  const parts =
    at < 0 ? [text] : [element('span', '', text.slice(0, at)), ' ', element('span', '', text.slice(at + 1))];
  return element(tag, 'wrappable', ...parts);
}

function effectCells(effect: Effect | null): string[] {
  if (effect === null) return ['', '', '', ''];
  const { method, p, adjustedP, isSignificant } = effect;
  const adjusted = adjustedP === null ? 'not tested' : `${formatP(adjustedP)}${isSignificant ? ' *' : ''}`;
  return [formatMean(effect, formatSigned), method, p === null ? '' : formatP(p), adjusted];
}

/** One metric, with a row for each variant. */
export function metricTable(
  { variants, metrics, factors, isDesign }: StudyData,
  metric: number,
): HTMLElement {
  const hasEffects = variants.some(({ effects }) => effects[metric]);
  const settings = isDesign ? factors : [];
  const header = ['Variant', ...settings.map(({ label }) => label), 'Runs', 'Mean [95 % interval]', 'Method'];
  const companion = companionOf(metrics, metrics[metric]);
  if (companion !== undefined) header.splice(-1, 0, labelOf(companion));
  const shift = findShift(
    metrics[metric].per,
    variants.map(({ denominators }) => denominators[metric]),
  );
  if (shift !== undefined) header.splice(-1, 0, shift.per);
  const rows = variants.map(({ label, levels, means, denominators, effects, base, isInvalid }) => [
    label,
    ...settings.map((factor, i) => factor.levels[levels[i]].label),
    String(means[metric]?.count ?? 0),
    formatMean(means[metric]),
    ...(companion === undefined ? [] : [formatMean(means[metrics.indexOf(companion)])]),
    ...(shift === undefined ? [] : [isInvalid ? '–' : formatFigure(denominators[metric] ?? 0)]),
    means[metric]?.method ?? '',
    ...(!hasEffects ? [] : base === null ? ['baseline', '', '', ''] : effectCells(effects[metric])),
  ]);
  const more = hasEffects ? ['Difference [95 % interval]', 'Method', 'p', 'Adjusted p'] : [];
  return tableOf(
    `${labelOf(metrics[metric])}: table`,
    [...header, ...more],
    rows.map(([label, ...cells]) => [label, ...cells.map((cell) => wrappable(cell))]),
  );
}

/** A row for each metric. A click on its name calls `onPick`. */
export function overviewTables(study: StudyData, onPick: (metric: number) => void): HTMLElement[] {
  const { variants, metrics } = study;
  const hasStars = variants.length <= MAX_COLUMNS && variants.some(({ base }) => base !== null);
  const shifts = metrics.map(({ per }, i) => {
    const overall = findShift(
      per,
      variants.map(({ denominators }) => denominators[i]),
    );
    return variants.map((variant) => (hasStars ? findBaselineShift(study, variant, i) : overall));
  });
  const linkOf = (i: number): HTMLElement => {
    const button = buttonOf('link', {}, labelOf(metrics[i]));
    button.addEventListener('click', () => onPick(i));
    return button;
  };
  const cellsOf = (i: number): Content[] => {
    if (variants.length > MAX_COLUMNS) {
      const sorted = variants
        .flatMap(({ means, isInvalid }) => (isInvalid ? [] : (means[i] ?? [])))
        .sort((a, b) => a.mean - b.mean);
      return [0, 0.5, 1].map((share) =>
        wrappable(markShift(shifts[i][0], formatMean(quantileOfSorted(sorted, share) ?? null))),
      );
    }
    return variants.map(({ means, effects }, at) =>
      effects[i]?.isSignificant === true
        ? wrappable(markShift(shifts[i][at], `${formatMean(means[i])} *`), 'strong')
        : wrappable(markShift(shifts[i][at], formatMean(means[i]))),
    );
  };
  const order = withDecisionsBeforeWelfare(metrics).map((metric) => metrics.indexOf(metric));
  const cells = order.map(cellsOf);
  const columns =
    variants.length > MAX_COLUMNS
      ? ['Lowest variant', 'Middle variant', 'Highest variant']
      : variants.map(({ label }) => label);
  const title = `Means with 95 % intervals${hasStars ? ' (* differs significantly from the baseline)' : ''}`;
  const tables = Math.ceil(columns.length / COLUMNS_PER_TABLE);
  const width = Math.ceil(columns.length / tables);
  return Array.from({ length: tables }, (_, part) => {
    const partOf = <T>(all: readonly T[]): T[] => all.slice(part * width, (part + 1) * width);
    const heading = tables === 1 ? title : `${title}, part ${part + 1} of ${tables}`;
    const rows = order.map((i, row) => [linkOf(i), ...partOf(cells[row])]);
    // Labels have no-break spaces, which would make a column as wide as a whole setting.
    const header = ['Metric', ...partOf(columns).map((label) => label.replaceAll('=\u00a0', '= '))];
    return tableOf(withShiftLegend(heading, shifts.flat().some(Boolean)), header, rows);
  });
}
