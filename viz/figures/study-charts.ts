/** Chooses the charts that suit a study. */
import { findShift } from '../../sim/study/denominators.ts';
import type { Chart } from './chart.ts';
import { factorsChart } from './factors-chart.ts';
import { fleetChart } from './fleet-chart.ts';
import { heatMap } from './heat-map.ts';
import { effectsChart, meansChart } from './interval-charts.ts';
import { combineMarks } from './mark-lanes.ts';
import { drawLines, findMonthlyShift, MAX_LINES, QUANTITIES, unitOf } from './months.ts';
import { noteShift } from './shifts.ts';
import { findBaselineShift, MAX_ROWS, type StudyData } from './study-data.ts';

export function metricCharts(study: StudyData, metric: number): Chart[] {
  const { variants, factors, isDesign } = study;
  const fleets = fleetChart(study, metric);
  if (fleets !== null) return [fleets];
  const grid = heatMap(study, metric);
  const isSample = isDesign && variants.length > 1 && variants.every(({ base }) => base === null);
  const hasMany = factors.length > 0 && (isSample || variants.length > MAX_ROWS);
  const { per } = study.metrics[metric];
  const shift = findShift(
    per,
    variants.map(({ denominators }) => denominators[metric]),
  );
  // A difference compares a variant only with its own baseline.
  const isEffectShifted = variants.some((variant) => findBaselineShift(study, variant, metric));
  const effects = effectsChart(study, metric);
  const charts = [grid, hasMany ? factorsChart(study, metric) : null, effects, meansChart(study, metric)];
  return charts
    .filter((chart) => chart !== null)
    .map((chart) => (chart === effects && !isEffectShifted ? chart : noteShift(shift, chart)));
}

/** `chosen` are indexes into `study.months`. */
export function monthsChart(
  study: StudyData,
  quantity: number,
  chosen: readonly number[] = [...study.months.keys()].slice(0, MAX_LINES),
): Chart {
  const { name, title } = QUANTITIES[quantity];
  const axis = `${title.toLowerCase()}, ${unitOf(QUANTITIES[quantity], study.currency)}`;
  const lines = chosen.map((i) => ({ ...study.months[i], bands: study.months[i].bands[quantity] }));
  const marks = combineMarks(lines);
  const counts = [...new Set(lines.map(({ runs }) => runs))].sort((a, b) => a - b);
  const runs = counts.length > 1 ? `${counts[0]} to ${counts.at(-1)}` : (counts[0] ?? 0);
  const shift = findMonthlyShift(
    QUANTITIES[quantity],
    lines.map(({ denominators }) => denominators[quantity]),
  );
  return noteShift(shift, {
    name: `months-${name}`,
    title: `${title} by month`,
    subtitle:
      `All clusters together. Each line is the mean of ${runs} ${runs === 1 ? 'run' : 'runs'}. ` +
      'Its band shows how the runs differ, and is not a confidence interval.' +
      (marks.length > 0 ? ' An event is marked if at least half of the runs have it in that month.' : '') +
      (lines.length < study.months.length
        ? ` These are ${lines.length} of ${study.months.length} variants.`
        : ''),
    draw: (width) => drawLines(lines, axis, width, '5th to 95th percentile of the runs', marks),
    columns: ['variant', 'month', 'mean', 'p5', 'p95'],
    rows: lines.flatMap(({ label, bands }) =>
      bands.map((band, i) => [label, i + 1, ...(band ?? [null, null, null])]),
    ),
  });
}
