/** The tables that summarise runs: `measures.csv`, `warnings.csv`, `estimates.csv` and `differences.csv`. */
import type { Cell } from '../../formats/csv-writer.ts';
import type { Analysis, VariantAnalysis } from './analysis.ts';
import { labelOf, type Metric } from './metric.ts';
import { RUN_COLUMN, type ColumnInfo } from './run-table.ts';
import { hasNumber, listMetrics, numberOf, type VariantResults } from './results.ts';
import type { Estimate } from './statistics.ts';
import type { RunLabel } from './variant.ts';

export interface StudyTable {
  readonly name: string;
  readonly columns: readonly ColumnInfo[];
  readonly rows: Iterable<readonly Cell[]>;
}

/** The columns that identify a variant. */
export class LabelColumns {
  readonly columns: readonly ColumnInfo[];
  private readonly paths: readonly string[];
  private readonly isDesign: boolean;

  constructor(labels: readonly RunLabel[]) {
    this.paths = [...new Set(labels.flatMap(({ settings }) => Object.keys(settings)))];
    this.isDesign = labels.some(({ designRow }) => designRow !== undefined);
    this.columns = [
      ...this.paths.map((path) => column(`set.${path}`, 'text', `The value of ${path}`)),
      column('variant', 'text', 'The file or the settings that the run belongs to'),
      ...(this.isDesign ? [column('design_row', 'integer', 'The row of the design, counted from 1')] : []),
    ];
  }

  cellsOf({ name, settings, designRow }: RunLabel): Cell[] {
    // As text, a negative number would get the apostrophe that guards against spreadsheet formulas.
    const cellOf = (text?: string): Cell =>
      text !== undefined && String(Number(text)) === text ? Number(text) : (text ?? null);
    return [
      ...this.paths.map((path) => cellOf(settings[path])),
      name,
      ...(this.isDesign ? [designRow!] : []),
    ];
  }
}

function column(name: string, type: ColumnInfo['type'], meaning: string, empty = '', unit = ''): ColumnInfo {
  return { name, type, meaning, empty, unit };
}

const RUN_COLUMNS = [
  RUN_COLUMN,
  column('seed', 'integer', 'Random seed'),
  column('verdict', 'text', 'pass, violated, stalled, vacuous or unknown'),
];

/** Returns each metric's column in `measures.csv` by metric name, e.g. `answered_pct` for `answered, %`. */
export function nameColumns(metrics: readonly Metric[]): Map<string, string> {
  const taken = new Set([...RUN_COLUMNS.map(({ name }) => name), 'variant', 'design_row']);
  const formsOf = (name: string): string[] => [name, `${name}_numerator`, `${name}_denominator`];
  return new Map(
    metrics.map((metric) => {
      const words = labelOf(metric)
        .toLowerCase()
        .replaceAll('%', ' pct ')
        .match(/[\p{L}\p{M}\p{N}]+/gu);
      const stem = words?.join('_') ?? 'metric';
      let name = stem;
      for (let i = 2; formsOf(name).some((form) => taken.has(form)); i++) name = `${stem}_${i}`;
      for (const form of formsOf(name)) taken.add(form);
      return [metric.name, name];
    }),
  );
}

/** Like `nameColumns`, but includes the totals that the analysis added. Each uses its share's numerator column. */
export function nameAnalysedColumns(
  results: readonly VariantResults[],
  analysed: readonly Metric[],
): Map<string, string> {
  const names = nameColumns(listMetrics(results));
  for (const { name, numeratorOf } of analysed)
    if (numeratorOf !== undefined) names.set(name, `${names.get(numeratorOf)}_numerator`);
  return names;
}

/** Returns a row for each variant and seed, with every metric and its numerator and denominator. */
export function measuresTable(labels: readonly RunLabel[], results: readonly VariantResults[]): StudyTable {
  const labelColumns = new LabelColumns(labels);
  const metrics = listMetrics(results);
  const names = nameColumns(metrics);
  const figures = metrics.flatMap((metric) => {
    const name = names.get(metric.name)!;
    const label = labelOf(metric);
    const meaning = metric.meaning === '' ? label : `${label}: ${metric.meaning}`;
    const absent = 'the run does not report this metric';
    const empty = metric.kind === 'count' ? '' : 'the run had nothing to measure';
    const per = metric.per === undefined ? '' : `: ${metric.per}`;
    const infos = {
      value: column(name, 'number', meaning, empty, metric.unit),
      numerator: column(`${name}_numerator`, 'number', `The numerator of ${name}`, absent),
      denominator: column(`${name}_denominator`, 'number', `The denominator of ${name}${per}`, absent),
    };
    return (['value', 'numerator', 'denominator'] as const)
      .filter((field) => field === 'value' || hasNumber(results, metric, field))
      .map((field) => ({ metric, field, info: infos[field] }));
  });
  function* rows(): Generator<Cell[]> {
    for (const [i, runs] of results.entries()) {
      const cells = labelColumns.cellsOf(labels[i]);
      for (const run of runs)
        if (run !== null)
          yield [
            run.run,
            run.seed,
            run.verdict,
            ...cells,
            ...figures.map(({ metric, field }) => numberOf(run, metric, field)),
          ];
    }
  }
  const columns = [...RUN_COLUMNS, ...labelColumns.columns, ...figures.map(({ info }) => info)];
  return { name: 'measures', columns, rows: rows() };
}

/** Returns a row for each warning of each run. */
export function warningsTable(labels: readonly RunLabel[], results: readonly VariantResults[]): StudyTable {
  const labelColumns = new LabelColumns(labels);
  function* rows(): Generator<Cell[]> {
    for (const [i, runs] of results.entries())
      for (const { run, seed, verdict, warnings = [] } of runs.filter((one) => one !== null))
        for (const { text, type, kind } of warnings)
          yield [run, seed, verdict, ...labelColumns.cellsOf(labels[i]), text, type, kind];
  }
  const own = [
    column('warning', 'text', 'The text of the warning'),
    column('type', 'text', "note, result, or invalid if the run's figures must not be used"),
    column('kind', 'text', 'A stable name for the cause, e.g. too-short'),
  ];
  return { name: 'warnings', columns: [...RUN_COLUMNS, ...labelColumns.columns, ...own], rows: rows() };
}

const NO_INTERVAL = 'there was one run, or all runs agree and the method is t';
const ESTIMATE_COLUMNS = [
  column('metric', 'text', "The metric's column in measures.csv"),
  column('runs', 'integer', 'The number of runs, or pairs of runs, that had a value'),
  column('mean', 'number', 'The mean, with equal weight for each run'),
  column('low', 'number', 'The lower limit of the 95 % confidence interval', NO_INTERVAL),
  column('high', 'number', 'The upper limit of the 95 % confidence interval', NO_INTERVAL),
  column('method', 'text', "t for Student's t, or bounded for the distribution-free interval"),
  column('min', 'number', 'The smallest value'),
  column('max', 'number', 'The largest value'),
];

/** Returns the table of means and the table of paired differences, with a row for each variant and metric. */
export function estimateTables(
  labels: readonly RunLabel[],
  results: readonly VariantResults[],
  { metrics, variants }: Analysis,
): StudyTable[] {
  const labelColumns = new LabelColumns(labels);
  const names = nameAnalysedColumns(results, metrics);
  function* rows<T extends Estimate>(
    of: (variant: VariantAnalysis) => Readonly<Record<string, T | null>>,
    more: (estimate: T, variant: VariantAnalysis) => Cell[],
  ): Generator<Cell[]> {
    for (const [i, variant] of variants.entries())
      for (const { name } of metrics) {
        const one = Object.hasOwn(of(variant), name) ? of(variant)[name] : null;
        if (one === null) continue;
        const [low, high] = one.interval ?? [null, null];
        const cells = [names.get(name)!, one.count, one.mean, low, high, one.method, one.least, one.most];
        yield [...labelColumns.cellsOf(labels[i]), ...cells, ...more(one, variant)];
      }
  }
  const common = [...labelColumns.columns, ...ESTIMATE_COLUMNS];
  return [
    {
      name: 'estimates',
      columns: [
        ...common,
        column('numerator', 'number', 'The sum of the numerators of all runs', 'the metric has none'),
        column('denominator', 'number', 'The sum of the denominators of all runs', 'the metric has none'),
        column('is_invalid', 'boolean', 'Whether a run of the variant has a warning of type invalid'),
      ],
      rows: rows(
        ({ measures }) => measures,
        (one, { isInvalid }) => [one.numerator ?? null, one.denominator ?? null, isInvalid],
      ),
    },
    {
      name: 'differences',
      columns: [
        ...common,
        column('baseline', 'text', 'The variant that was subtracted, seed by seed'),
        column('p', 'number', 'The two-sided p-value of the paired test', 'no test is possible'),
        column('p_adjusted', 'number', "The p-value after Holm's correction", 'not in the tested family'),
        column('is_significant', 'boolean', 'Whether p_adjusted is below 0.05'),
      ],
      rows: rows(
        ({ differences }) => differences,
        (one, { base }) => [labels[base].name, one.p, one.adjustedP, one.isSignificant],
      ),
    },
  ];
}
