/** Prints the results of a study in 80 columns. */
import type { Analysis } from '../../sim/study/analysis.ts';
import { isDecision, isWelfare, withDecisionsBeforeWelfare } from '../../sim/study/decision-metrics.ts';
import { companionOf, labelOf, type Metric } from '../../sim/study/metric.ts';
import { reportStudy, type StudyOutcome, type StudyReport } from '../../sim/study/report.ts';
import { isJudgedByGoal } from '../../sim/study/sizing.ts';
import { isLargeDesign, type Variant } from '../../sim/study/variant.ts';
import { describeWarnings } from '../../sim/study/warnings.ts';
import { hasMemberRows } from '../../sim/scenario/aggregate/resolved-members.ts';
import { holdsPersonalRows } from '../../sim/scenario/personal-rows.ts';
import { explainStudyIncomes, isByIncome } from '../../viz/figures/incomes.ts';
import { PERSONAL_DATA } from '../../viz/words/personal-data.ts';
import type { Factor } from '../../viz/figures/study-data.ts';
import { findHeadline } from '../../viz/study/headline.ts';
import { findFactors, labelVariant, valueOf } from '../../viz/study/labels.ts';
import { alignColumns, COLUMNS, printLine } from '../terminal/lines.ts';
import { isSurplus, SURPLUS_BASIS } from '../aggregate/surplus.ts';
import { ALIKE, formatDifference, formatMeasure } from './study-format.ts';
import { isGrid, tabulateGrid, type Table } from './study-grid.ts';
import { SHIFT_MARK } from '../../viz/figures/shifts.ts';
import { markShifts, type MarkOf } from './study-shifts.ts';
import { listWarnings } from './study-warnings.ts';
import { median } from '../../core/kernel/quantile.ts';
import { counted, formatFigure } from '../../formats/quantity-text.ts';

type Rows = string[][];
type Report = readonly [tables: readonly Table[], legend: readonly string[]];

/** `words` are those of `--metrics`, which `analysis` has already applied. */
export function printStudy(study: StudyOutcome, analysis: Analysis, words: readonly string[] = []): void {
  const { variants, seeds } = study;
  const selected = withDecisionsBeforeWelfare(analysis.selected);
  const metrics = withDecisionsBeforeWelfare(analysis.metrics.filter(({ isDetail }) => !isDetail));
  if (words.length > 0 && selected.length === 0)
    printLine(`no metric matches ${words.join(', ')}; the metrics are: ${metrics.map(labelOf).join('; ')}`);
  const report = reportStudy(study, analysis);
  const grid = findGrid(variants);
  const [main, ...cited] = printOpening(report, analysis, grid);
  const isSummary = isLargeDesign(variants);
  const chosen =
    selected.length > 0
      ? selected
      : variants.length > 2 && !isSummary
        ? defaultMetrics(analysis, metrics, main)
        : metrics;
  const companions = chosen.flatMap((one) => companionOf(analysis.metrics, one) ?? []);
  // The clusters that the headline names follow their total.
  const details = selected.length > 0 ? [] : cited.filter((one) => !chosen.includes(one));
  const shown = [...new Set([...chosen.toSpliced(chosen.indexOf(main) + 1, 0, ...details), ...companions])];
  const subject = isSummary
    ? `means of ${counted(variants.length, 'design row')}`
    : 'means with 95 % confidence intervals';
  printLine();
  printLine(`${variants[0].scenario.name}, seeds ${seeds.from} to ${seeds.to}: ${subject}`);
  printLine();
  const shifts = markShifts(report, shown);
  const tabulate = isSummary
    ? designReport
    : ([singleReport, pairReport][variants.length - 1] ?? multiReport);
  const compared = withoutFleetDifferences(analysis);
  const [tables, legend] =
    grid === undefined
      ? tabulate(compared, shown, shifts.markOf, variants)
      : gridReport(compared, shown, shifts.markOf, variants, grid);
  for (const { title, rows } of tables) {
    if (title !== undefined) printLine(title);
    for (const line of alignColumns(rows, COLUMNS)) console.log(line);
    printLine();
  }
  const cells = tables.flatMap(({ rows }) => rows.flat());
  const notes = isSummary ? [] : explainNotation(cells, compared, shown);
  if (shown.some(({ name }) => name.endsWith('adopted first, %')))
    notes.unshift('“adopted first” means that the current tariff stays');
  if (shown.some(isByIncome)) notes.unshift(`“poorest” and “richest”: ${explainStudyIncomes(report)}`);
  if (shown.some(isSurplus)) notes.unshift(`consumer surplus is ${SURPLUS_BASIS}`);
  if (cells.some((cell) => cell.includes(SHIFT_MARK))) notes.push(...shifts.legend);
  for (const line of [...legend, ...notes, ...listWarnings(study, analysis)]) printLine(line);
  // study.json embeds the first scenario, and the report of any table can show a group of one.
  if (holdsPersonalRows(variants[0].scenario) || variants.some(({ scenario }) => hasMemberRows(scenario)))
    printLine(`privacy  ${PERSONAL_DATA}`);
}

function withoutFleetDifferences(analysis: Analysis): Analysis {
  const judged = analysis.metrics.filter((metric) => isJudgedByGoal(analysis.sizing, metric));
  const blank = Object.fromEntries(judged.map(({ name }) => [name, null]));
  const variants = analysis.variants.map((one) => ({
    ...one,
    differences: { ...one.differences, ...blank },
  }));
  return { ...analysis, variants };
}

/** Returns the two settings of a study that prints as a grid. Letters replace their long values. */
function findGrid(variants: readonly Variant[]): Factor[] | undefined {
  const factors = findFactors(variants, variants, new Map());
  if (!isGrid(variants, factors)) return undefined;
  const long = factors
    .flatMap(({ levels }) => levels.map(({ value }) => value))
    .filter(({ length }) => length > LONG);
  return factors.map((factor) => ({
    ...factor,
    levels: factor.levels.map(({ value }) => ({
      value,
      label: long.includes(value) ? letterAt(long.indexOf(value)) : value,
    })),
  }));
}

/** Prints the main result and the warnings. Returns the result's metric, followed by the others that it cites. */
function printOpening(report: StudyReport, analysis: Analysis, grid?: readonly Factor[]): Metric[] {
  const { variants } = report;
  const inFull = new Map(
    variants.flatMap(({ settings }) => Object.values(settings).map((one) => [one, one])),
  );
  const factors = grid ?? findFactors(variants, variants, inFull);
  const hasLongValues = factors.some(({ levels }) => levels.some(({ label }) => label.length > LONG));
  const nameOf = (i: number): string =>
    hasLongValues
      ? `variant ${variants.length === 2 ? 'AB'[i] : i + 1}`
      : labelVariant(variants[i], factors, new Map()).replaceAll('\u00a0', '');
  const { metric, text, answers = [], remarks = [], cited = [] } = findHeadline(report, nameOf, factors);
  printLine(`\n${text}`);
  for (const answer of answers) printLine(`  ${answer.replaceAll('\u00a0', '')}`);
  if (remarks.length > 0) printLine(remarks.join(' '));
  const warnings = describeWarnings(report, nameOf);
  if (warnings.length > 0) printLine();
  for (const warning of warnings) printLine(`${warning.type}: ${warning.text}`);
  return [metric, ...cited].map((i) => analysis.metrics[i]);
}

function explainNotation(cells: readonly string[], analysis: Analysis, shown: readonly Metric[]): string[] {
  const { familySize, selected, metrics, variants } = analysis;
  const notes: string[] = [];
  if (familySize > 0 && variants.some(({ differences }) => shown.some(({ name }) => differences[name]))) {
    const hint = selected.length === 0 && metrics.length > 1 ? '; --metrics narrows the family' : '';
    notes.push(
      `* significant at 5 % after Holm's correction for ${counted(familySize, 'paired test')}${hint}`,
    );
  }
  const untested = selected.length === 0 ? shown.find(({ isDetail }) => isDetail) : undefined;
  if (familySize > 0 && untested !== undefined)
    notes.push(
      `single clusters get no star unless you select them, e.g. with --metrics ${untested.name.split(' ')[0]}`,
    );
  if (cells.some((cell) => cell.includes(ALIKE)))
    notes.push(`${ALIKE}: all runs agree, so there is no interval; other seeds may still differ`);
  const isBounded = variants.some(({ measures, differences }) =>
    shown.some(({ name }) => [measures[name], differences[name]].some((one) => one?.method === 'bounded')),
  );
  if (cells.some((cell) => cell.includes('[')))
    notes.push(
      isBounded
        ? '[low, high]: if a variant is near 0 or 100 %, the metric’s intervals allow for rare extreme runs that these seeds missed; narrow them with more seeds or --until-width. If no run can be all-or-nothing, as with shares of thousands of people without random faults, use --intervals t'
        : '[low, high]: an interval clipped to the possible values; use more seeds',
    );
  return notes;
}

function singleReport({ variants: [variant] }: Analysis, metrics: readonly Metric[]): Report {
  const rows = metrics.map((metric) => {
    const estimate = variant.measures[metric.name]!;
    const spread = estimate.isAlike ? '' : `${formatFigure(estimate.least)} – ${formatFigure(estimate.most)}`;
    return [labelOf(metric), ...formatMeasure(variant, metric.name), spread];
  });
  return [[{ rows: [['', 'mean', '', 'min – max'], ...rows] }], []];
}

function pairReport(
  analysis: Analysis,
  metrics: readonly Metric[],
  markOf: MarkOf,
  variants: readonly Variant[],
): Report {
  const markWidth = Math.max(...metrics.map((metric) => markOf(metric, 1).length));
  const rows = metrics.map((metric) => {
    const [size, interval] = formatDifference(analysis.variants[1].differences[metric.name] ?? null);
    return [
      labelOf(metric),
      ...analysis.variants.map((variant) => formatMeasure(variant, metric.name)[0]),
      size,
      interval + markOf(metric, 1).padEnd(markWidth),
    ];
  });
  const legend = variants.map((variant, i) => `${'AB'[i]}  ${describeVariant(variant)}`);
  const names = analysis.variants.map(({ isInvalid }, i) => `${'AB'[i]}${isInvalid ? ' (invalid)' : ''}`);
  return [[{ rows: [['', ...names, 'B − A', ''], ...rows] }], legend];
}

/** Summarises how the rows' means vary, because a design can have thousands of rows. */
function designReport({ variants }: Analysis, metrics: readonly Metric[], markOf: MarkOf): Report {
  const rows = metrics.map((metric) => {
    const sorted = variants
      .flatMap(({ measures, isInvalid }, i) =>
        isInvalid || measures[metric.name] === null
          ? []
          : [{ row: i + 1, mean: measures[metric.name]!.mean }],
      )
      .sort((left, right) => left.mean - right.mean);
    if (sorted.length === 0) return [labelOf(metric), '–', '–', '', '–', ''];
    const least = sorted[0];
    const most = sorted.at(-1)!;
    const rowOf = ({ row }: typeof least): string => (least.mean === most.mean ? '' : String(row));
    return [
      `${labelOf(metric)} ${markOf(metric, 0)}`.trimEnd(),
      formatFigure(median(sorted.map(({ mean }) => mean))),
      formatFigure(least.mean),
      rowOf(least),
      formatFigure(most.mean),
      rowOf(most),
    ];
  });
  return [
    [{ rows: [['', 'median', 'min', 'row', 'max', 'row'], ...rows] }],
    ["estimates.csv has each row's mean and confidence interval, by design_row."],
  ];
}

/** The default metrics when there are more than two variants. The CSV tables have all the others. */
const FIRST = [
  'answers',
  'demand met, %',
  'answered, %',
  'half answered within, s',
  '95 % answered within, s',
];
const MAX_DECISION_METRICS = 3;

function defaultMetrics(
  { variants }: Analysis,
  metrics: readonly Metric[],
  main?: Metric,
): readonly Metric[] {
  const differs = ({ name }: Metric): boolean =>
    variants.some(({ differences }) => (differences[name]?.mean ?? 0) !== 0);
  const decisions = metrics.filter((one) => isDecision(one) && differs(one)).slice(0, MAX_DECISION_METRICS);
  // Operators' welfare is a consequence of the decisions, so it follows them.
  const welfare =
    decisions.length === 0 ? [] : metrics.filter((one) => isWelfare(one) && differs(one)).slice(0, 1);
  const first = metrics.slice(0, 3).filter((one) => decisions.length === 0 || !isDecision(one));
  // Only aggregate runs have a surplus. They list their main metrics first.
  const usual = metrics.some(isSurplus)
    ? []
    : metrics.filter(({ name }) => FIRST.includes(name) || name.endsWith('within objective, %'));
  const others = usual.length > 0 ? usual : first;
  return [...new Set([...(main === undefined ? [] : [main]), ...decisions, ...others, ...welfare])];
}

/** Puts as many metrics side by side as fit, and the rest in further tables. */
function multiReport(
  analysis: Analysis,
  metrics: readonly Metric[],
  markOf: MarkOf,
  variants: readonly Variant[],
): Report {
  const names = nameRows(variants);
  const tables: Rows[] = [];
  let beside: Metric[] = [];
  for (const metric of metrics) {
    const rows = sideBySide(analysis, [...beside, metric], markOf, names);
    const isFitting = alignColumns(rows, Infinity).every(({ length }) => length <= COLUMNS);
    if (isFitting && beside.length > 0) tables.pop();
    beside = isFitting ? [...beside, metric] : [metric];
    tables.push(isFitting ? rows : sideBySide(analysis, beside, markOf, names));
  }
  return [tables.map((rows) => ({ rows })), names.legend];
}

interface RowNames {
  readonly heading: string;
  readonly labels: readonly string[];
  readonly legend: readonly string[];
}

/** Names the rows by their values if a single setting varies and its values are short. Otherwise numbers them. */
function nameRows(variants: readonly Variant[]): RowNames {
  const factors = findFactors(variants, variants, new Map());
  if (factors.length === 1 && variants[0].designRow === undefined) {
    const labels = variants.map((variant) => valueOf(variant, factors[0].path));
    if (labels.every(({ length }) => length <= LONG))
      return { heading: factors[0].label, labels, legend: [] };
  }
  return { heading: '', labels: variants.map((_, i) => `${i + 1}`), legend: legendOf(variants) };
}

function gridReport(
  analysis: Analysis,
  metrics: readonly Metric[],
  markOf: MarkOf,
  variants: readonly Variant[],
  factors: readonly Factor[],
): Report {
  const letters = factors.flatMap(({ levels }) => levels.filter(({ value, label }) => value !== label));
  return [
    metrics.flatMap((metric) => tabulateGrid(analysis, metric, markOf, variants, factors)),
    [...new Set(letters.map(({ value, label }) => `${label}: ${value}`))],
  ];
}

function sideBySide(
  { variants }: Analysis,
  metrics: readonly Metric[],
  markOf: MarkOf,
  { heading, labels }: RowNames,
): Rows {
  const means = variants.map((variant, i) => [
    labels[i],
    ...metrics.flatMap(({ name }) => formatMeasure(variant, name)),
  ]);
  const differences = variants.flatMap(({ base, differences }, i) => {
    if (base === i || metrics.every(({ name }) => differences[name] === null)) return [];
    const cells = metrics.flatMap((metric) => {
      const [size, interval] = formatDifference(differences[metric.name]);
      return [size, interval + markOf(metric, i)];
    });
    return [[`${labels[i]} − ${labels[base]}`, ...cells]];
  });
  // A metric's two cells become one, so that its name can span both.
  const body = [...means, ...(differences.length === 0 ? [] : [[''], ...differences])];
  const widths = metrics.map((_, j) =>
    body.reduce((most, row) => Math.max(most, row[2 * j + 2]?.length ?? 0), 0),
  );
  const joined = body.map(([name, ...cells]) =>
    cells.length === 0
      ? [name]
      : [name, ...widths.map((width, j) => ` ${cells[2 * j]} ${cells[2 * j + 1].padEnd(width)}`)],
  );
  return [[heading, ...metrics.map(labelOf)], ...joined];
}

function describeVariant({ name, settings, designRow }: Variant): string {
  return designRow === undefined
    ? name
    : Object.entries(settings)
        .map((pair) => pair.join('='))
        .join(' ');
}

/** Values longer than this are replaced by a letter in the legend, and spelled out below it. */
const LONG = 16;
const letterAt = (i: number): string => (10 + i).toString(36);

/** Formats the legend of variant numbers and their settings, with one column per `--set` path if there is room. */
function legendOf(variants: readonly Variant[]): string[] {
  const paths = Object.keys(variants[0].settings);
  const heading = ['', ...paths.map((path) => path.split('.').at(-1)!)];
  const values = variants.flatMap(({ settings }) => Object.values(settings));
  const long = [...new Set(values.filter(({ length }) => length > LONG))];
  const letterOf = (value: string): string => (long.includes(value) ? letterAt(long.indexOf(value)) : value);
  const rows = variants.map(({ settings }, i) => [`${i + 1}`, ...Object.values(settings).map(letterOf)]);
  const lines = alignColumns([heading, ...rows], COLUMNS);
  // The variants of `compare` share all their settings, and only their names tell them apart.
  const isSwept = variants.some(({ settings }) =>
    paths.some((path) => settings[path] !== variants[0].settings[path]),
  );
  const isClear = isSwept && paths.length > 1 && new Set(heading).size === heading.length;
  return isClear && lines.every(({ length }) => length <= COLUMNS)
    ? [...lines, '', ...long.map((value, i) => `${letterAt(i)}: ${value}`)]
    : variants.map((variant, i) => `${i + 1}  ${describeVariant(variant)}`);
}
