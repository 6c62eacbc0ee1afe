/** Writes charts as SVG and CSV files, without a browser. The same results always give the same bytes. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { makeFolder } from '../../sim/record/files.ts';
import { csvOf } from '../../formats/csv-writer.ts';
import {
  captionOfRun,
  hasSubscribers,
  monthCharts,
  quintileCharts,
  votesChart,
  type AggregateRun,
} from '../figures/aggregate-charts.ts';
import { pairCharts, type AggregatePair } from '../figures/aggregate-pair.ts';
import { figureFile, type Chart } from '../figures/chart.ts';
import { QUANTITIES } from '../figures/months.ts';
import { metricCharts, monthsChart } from '../figures/study-charts.ts';
import { captionOf, type StudyData } from '../figures/study-data.ts';

/** `metrics` are indexes into a study's metrics. Returns the names of the figures. */
export function writeFigures(
  folder: string,
  data: StudyData | AggregateRun | AggregatePair,
  metrics: readonly number[],
): string[] {
  const [charts, caption] =
    data.kind === 'study'
      ? [chartsOfStudy(data, metrics), captionOf(data)]
      : data.kind === 'pair'
        ? [chartsOfPair(data), data.runs.map(captionOfRun).join(' (A) and ') + ' (B)']
        : [chartsOfRun(data), captionOfRun(data)];
  makeFolder(folder);
  return charts.map((chart) => {
    // A column name from study.json must not lead out of the folder.
    const name = chart.name.replace(/[^\p{L}\p{M}\p{N}_-]+/gu, '-');
    writeFileSync(join(folder, `${name}.svg`), figureFile(chart, caption));
    writeFileSync(join(folder, `${name}.csv`), csvOf([chart.columns, ...chart.rows]));
    return name;
  });
}

function chartsOfStudy(study: StudyData, metrics: readonly number[]): Chart[] {
  return [
    ...metrics.flatMap((metric) =>
      metricCharts(study, metric).map((chart) => ({
        ...chart,
        name: `${study.metrics[metric].column}-${chart.name}`,
      })),
    ),
    ...(study.months.length === 0 ? [] : QUANTITIES.map((_, i) => monthsChart(study, i))),
  ];
}

function chartsOfPair(pair: AggregatePair): Chart[] {
  const votes = pair.runs
    .map(votesChart)
    .flatMap((chart, i) =>
      chart === null ? [] : { ...chart, name: `votes-${'ab'[i]}`, title: `${chart.title}, run ${'AB'[i]}` },
    );
  return [
    ...(pair.runs.some(hasSubscribers) ? QUANTITIES.flatMap((_, i) => pairCharts(pair, i)) : []),
    ...votes,
  ];
}

function chartsOfRun(run: AggregateRun): Chart[] {
  const charts = hasSubscribers(run)
    ? [...QUANTITIES.flatMap((_, i) => monthCharts(run, i)), ...quintileCharts(run)]
    : [];
  return [...charts, votesChart(run)].filter((chart) => chart !== null);
}
