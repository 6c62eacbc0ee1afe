/** The chart of a sizing study: each fleet's share within the objective, against the goal. */
import { labelOf } from '../../sim/study/metric.ts';
import type { Fleet, SizingAnswer } from '../../sim/study/sizing.ts';
import type { Chart } from './chart.ts';
import {
  caveatsOf,
  cellsOf,
  COLUMNS,
  diamond,
  drawRows,
  formatMean,
  goalLine,
  type Row,
} from './interval-charts.ts';
import { MAX_ROWS, type StudyData } from './study-data.ts';

/** Returns null unless the study's goal applies to this metric. */
export function fleetChart(study: StudyData, metric: number): Chart | null {
  const { sizing, metrics, variants } = study;
  if (sizing?.metric !== metrics[metric].name) return null;
  const { goal, answers } = sizing;
  const count = answers.reduce((sum, { fleets }) => sum + fleets.length, 0);
  const shown = answers
    .flatMap((answer) =>
      (count > MAX_ROWS ? listDeciding(answer) : answer.fleets).map((fleet) => ({ answer, fleet })),
    )
    .filter(({ fleet }) => fleet.variant < variants.length)
    .slice(0, MAX_ROWS);
  const rows = shown.map(({ answer, fleet }): Row => {
    const { label, means, runs } = variants[fleet.variant];
    // A variant without cancellations has no net share, so its goal applies to another metric.
    const own = metrics.findIndex(({ name }) => name === fleet.metric);
    const isChosen = fleet.size === answer.smallest;
    const mark = answer.doubts.length > 0 ? 'provisional' : 'recommended';
    return {
      variant: fleet.variant,
      label: isChosen ? `${label} (${mark})` : label,
      estimate: means[own],
      note: formatMean(means[own]),
      isFilled: fleet.meetsGoal === true,
      isChosen,
      values: runs.map(({ values }) => values[own]),
    };
  });
  const axis = labelOf(metrics[metric]);
  const line = { value: goal, label: `goal: ${goal} %` };
  const legend = [
    { label: line.label, mark: (x: number, y: number) => goalLine(x, y - 7, y + 7) },
    { label: 'the mean meets the goal', mark: (x: number, y: number) => diamond(x, y, true) },
    {
      label: shown.some(({ fleet }) => fleet.isInvalid) ? 'it misses, or is invalid' : 'it misses',
      mark: (x: number, y: number) => diamond(x, y, false),
    },
  ];
  const chosen = rows.some(({ isChosen }) => isChosen)
    ? ' A shaded row is the smallest fleet that meets the goal.'
    : '';
  const cut = rows.length < count ? ` These are ${rows.length} of ${count} fleets.` : '';
  return {
    name: 'means',
    title: `${axis}: each fleet against the goal`,
    subtitle: `Means with 95 % confidence intervals.${chosen}${cut}${caveatsOf(study, rows)}`,
    draw: (width) => drawRows(study, rows, width, { axis, legend, dot: 'one seed', goal: line }),
    columns: [...COLUMNS, 'goal', 'meets_goal', 'is_smallest'],
    rows: rows.flatMap((row, i) => cellsOf(study, row, [goal, shown[i].fleet.meetsGoal, row.isChosen!])),
  };
}

/** Returns the smallest sufficient fleet with its neighbours, or the largest fleets if there is none. */
function listDeciding({ fleets, smallest }: SizingAnswer): readonly Fleet[] {
  const at = fleets.findIndex(({ size }) => size === smallest);
  return at < 0 ? fleets.slice(-2) : fleets.slice(Math.max(0, at - 1), at + 2);
}
