import { monthOf, startOfMonth } from '../../core/economy/billing/calendar.ts';
import { VERSION } from '../../core/node/version.ts';
import { WALL_EPOCH_US } from '../../sim/base/clocks.ts';
import { checksOf } from '../../sim/checks/suspensions.ts';
import type { RunResult } from '../../sim/study/part.ts';
import { measuresOf, valueOf, type Metric } from '../../sim/study/metric.ts';
import { estimate, estimateDifference, isSignificant, type Estimate } from '../../sim/study/statistics.ts';
import type { Progress, Seeds, Variant } from '../../sim/study/study.ts';
import { alignColumns, COLUMNS, counted, formatNumber, printLine } from '../terminal/lines.ts';

type Parts = Progress['parts'];

const METRICS = new Map<string, Metric>();

function rangeOf(name: string): [number, number] {
  const [low, high] = METRICS.get(name)!.range;
  return [low ?? -Infinity, high ?? Infinity];
}

/** Returns the names of all metrics that any run reported, in order of first appearance. */
function namesOf(parts: Parts): string[] {
  const names = new Set<string>();
  for (const part of parts.flat())
    for (const { metric, value } of part?.measurements ?? []) {
      METRICS.set(metric.name, metric);
      if (value !== null) names.add(metric.name);
    }
  return [...names];
}

/** Returns a variant's values by seed. A value is null if the seed has not run or had nothing to measure. */
function valuesOf(parts: readonly (RunResult | null)[], name: string): (number | null)[] {
  return parts.map((part) =>
    part === null ? null : valueOf(measuresOf(part.measurements), METRICS.get(name)!),
  );
}

function estimateOf(parts: readonly (RunResult | null)[], name: string): Estimate | null {
  return estimate(
    valuesOf(parts, name).filter((value) => value !== null),
    rangeOf(name),
  );
}

/** Returns the object that `--json` prints. */
export function describeStudy(
  variants: readonly Variant[],
  seeds: Seeds,
  { parts, done, total }: Progress,
): object {
  const names = namesOf(parts);
  const differencesOf = (i: number): object => {
    const base = baseOf(variants, i);
    const pair = [parts[base], parts[i]];
    const differences = Object.fromEntries(names.map((name) => [name, differenceOf(pair, 1, name)]));
    return base === i ? {} : { base: variants[base].name, differences };
  };
  return {
    version: VERSION,
    seeds,
    done,
    total,
    variants: variants.map(({ name, settings, scenario }, i) => ({
      name,
      settings,
      checks: checksOf(scenario),
      runs: parts[i].flatMap((part) =>
        part === null ? [] : [{ run: part.run, seed: part.seed, digest: part.digest, verdict: part.verdict }],
      ),
      measures: Object.fromEntries(names.map((measure) => [measure, estimateOf(parts[i], measure)])),
      ...differencesOf(i),
    })),
  };
}

/** Estimates the paired difference from the first variant. */
function differenceOf(parts: Parts, i: number, name: string): Estimate | null {
  return estimateDifference(valuesOf(parts[0], name), valuesOf(parts[i], name), rangeOf(name));
}

/** Prints the results in 80 columns. If `show` has words, only metrics whose names contain one of them are printed. */
export function printStudy(
  variants: readonly Variant[],
  { from, to }: Seeds,
  progress: Progress,
  show: readonly string[] = [],
): void {
  const { parts } = progress;
  const all = namesOf(parts);
  const chosen = all.filter((name) => show.some((word) => name.includes(word)));
  if (show.length > 0 && chosen.length === 0)
    printLine(`no metric matches ${show.join(', ')}; the metrics are: ${all.join('; ')}`);
  const names = chosen.length > 0 ? chosen : variants.length > 2 ? defaultMetrics(all) : all;
  printLine();
  printLine(`${variants[0].scenario.name}, seeds ${from} to ${to}: means with 95 % confidence intervals`);
  printLine();
  const [tables, note] =
    variants.length === 1
      ? singleReport(parts, names)
      : variants.length === 2
        ? pairReport(variants, parts, names)
        : multiReport(variants, parts, names);
  for (const rows of tables) {
    for (const line of alignColumns(rows, COLUMNS)) console.log(line);
    printLine();
  }
  for (const line of note) printLine(line);
  const cells = tables.flat(2);
  if (cells.some((cell) => cell.includes(ALIKE))) printLine(ALIKE_NOTE);
  if (cells.some((cell) => cell.startsWith('['))) printLine(CLIPPED_NOTE);
  warnOfEqualOutcomes(variants, parts);
  for (const line of new Set(variants.flatMap(({ scenario }) => describePartialMonth(scenario))))
    printLine(line);
  printVerdicts(variants, parts);
  if (variants[0].scenario.expectations.checks === 'guarantees')
    printLine('checks   guarantees only; the internal checks were skipped');
}

type Rows = string[][];
type Report = readonly [tables: readonly Rows[], note: readonly string[]];

function singleReport(parts: Parts, names: readonly string[]): Report {
  const rows = names.map((name) => {
    const told = estimateOf(parts[0], name);
    if (told?.isAlike === true) return [name, formatValue(told.mean), '', `all runs ${ALIKE}`];
    return [
      name,
      ...formatEstimate(told),
      told === null ? '' : `${formatValue(told.least)} – ${formatValue(told.most)}`,
    ];
  });
  return [[[['', 'mean', '', 'min – max'], ...rows]], []];
}

const SIGNIFICANCE_NOTE = '* significant at the 5 % level; about 1 in 20 comparisons gets a star by chance';

const ALIKE = 'alike';
const ALIKE_NOTE = `${ALIKE}: all runs agree, so there is no interval; other seeds may still differ`;
const CLIPPED_NOTE = '[low, high]: an interval clipped to the possible values; use more seeds';

function pairReport(variants: readonly Variant[], parts: Parts, names: readonly string[]): Report {
  const rows = names.map((name) => {
    const means = parts.map((ofVariant) => estimateOf(ofVariant, name));
    const [difference, margin] = formatEstimate(differenceOf(parts, 1, name), true);
    return [name, ...means.map((mean) => (mean === null ? '–' : formatValue(mean.mean))), difference, margin];
  });
  const legend = variants.map(({ name }, i) => `${'AB'[i]}  ${name}`);
  return [[[['', 'A', 'B', 'B − A', ''], ...rows]], [...legend, SIGNIFICANCE_NOTE]];
}

/** The default metrics when there are more than two variants. The CSV tables have all the others. */
const FIRST = ['answered, %', 'half answered within, s', '95 % answered within, s'];

function defaultMetrics(names: readonly string[]): readonly string[] {
  const asked = FIRST.filter((name) => names.includes(name));
  return asked.length > 0 ? asked : names.slice(0, 3);
}

/** Puts as many metrics side by side as fit, and the rest in further tables. */
function multiReport(variants: readonly Variant[], parts: Parts, names: readonly string[]): Report {
  const tables: Rows[] = [];
  let beside: string[] = [];
  for (const name of names) {
    const rows = sideBySide(variants, parts, [...beside, name]);
    const isFitting = alignColumns(rows, COLUMNS).every(({ length }) => length <= COLUMNS);
    if (isFitting && beside.length > 0) tables.pop();
    beside = isFitting ? [...beside, name] : [name];
    tables.push(isFitting ? rows : sideBySide(variants, parts, beside));
  }
  return [tables, [...legendOf(variants), SIGNIFICANCE_NOTE]];
}

function sideBySide(variants: readonly Variant[], parts: Parts, shown: readonly string[]): Rows {
  const row = (name: string, estimates: readonly (Estimate | null)[], isDifference = false): string[] => [
    name,
    ...estimates.flatMap((one) => formatEstimate(one, isDifference)),
  ];
  const heading = ['', ...shown.flatMap((name) => [SHORT[name] ?? name, ''])];
  const means = variants.map((_, i) =>
    row(
      `${i + 1}`,
      shown.map((name) => estimateOf(parts[i], name)),
    ),
  );
  const differences = variants.flatMap((_, i) => {
    const base = baseOf(variants, i);
    if (base === i) return [];
    const of = shown.map((name) => differenceOf([parts[base], parts[i]], 1, name));
    return [row(`${i + 1} − ${base + 1}`, of, true)];
  });
  return [heading, ...means, [''], ...differences];
}

/** Returns a variant's baseline: the variant with the first value of the first `--set`, and otherwise equal settings. */
function baseOf(variants: readonly Variant[], i: number): number {
  const [, ...others] = Object.entries(variants[i].settings);
  return variants.findIndex(({ settings }) => others.every(([path, text]) => settings[path] === text));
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
    : variants.map(({ name }, i) => `${i + 1}  ${name}`);
}

const SHORT: Readonly<Record<string, string>> = {
  'answered, %': 'answered, %',
  'half answered within, s': '50 % in, s',
  '95 % answered within, s': '95 % in, s',
};

/** Formats a mean and its margin of error. A difference gets a sign, and a star if it is significant. */
function formatEstimate(told: Estimate | null, isDifference = false): [string, string] {
  if (told === null) return ['–', ''];
  const { mean, margin } = told;
  const sign = isDifference && mean > 0 ? '+' : '';
  const isStarred = isDifference && isSignificant(told);
  return [
    // A significant difference must not be rounded to 0.
    `${sign}${isDifference && exceedsMargin(told) && formatValue(mean) === '0' ? mean.toPrecision(1).replace('-', '−') : formatValue(mean)}`,
    margin === null ? '' : `${formatInterval(told, margin)}${isStarred ? ' *' : isDifference ? '  ' : ''}`,
  ];
}

function formatInterval({ mean, interval }: Estimate, margin: number): string {
  if (interval === null) return ALIKE;
  const [low, high] = interval;
  if (low > mean - margin || high < mean + margin) return `[${formatValue(low)}, ${formatValue(high)}]`;
  return formatValue(margin) === '0' ? '± <0.01' : `± ${formatValue(margin)}`;
}

function exceedsMargin(difference: Estimate | null): boolean {
  return difference !== null && difference.margin !== null && Math.abs(difference.mean) > difference.margin;
}

function formatValue(value: number): string {
  const size = Math.abs(value);
  const rounded = size >= 1_000 ? Math.round(value) : Number(value.toFixed(size >= 100 ? 1 : 2));
  return size >= 1_000 ? formatNumber(rounded).replace('-', '−') : String(rounded).replace('-', '−');
}

/** Warns if variants have identical outcomes. Message counts are noisy, so they only need to agree within error. */
function warnOfEqualOutcomes(variants: readonly Variant[], parts: Parts): void {
  const isTwin = (i: number): boolean => {
    const pair = [parts[baseOf(variants, i)], parts[i]];
    const isAlike = (name: string): boolean =>
      name.startsWith('messages')
        ? !exceedsMargin(differenceOf(pair, 1, name))
        : valuesOf(pair[0], name).join() === valuesOf(pair[1], name).join();
    return pair[0] !== pair[1] && parts[i].some(Boolean) && namesOf(pair).every(isAlike);
  };
  const twins = variants.filter((_, i) => isTwin(i));
  if (twins.length > 0)
    printLine(
      `${twins[0].name}${twins.length > 1 ? `, and ${twins.length - 1} more` : ''}: no outcome differs under any seed. ` +
        'The setting may be unused here, or overridden by a cluster or a voting track.',
    );
}

/** Warns if the run ends mid-month. Users pay early in a month and operators spend late, so that skews money metrics. */
function describePartialMonth({ clusters, parameters, durationUs }: Variant['scenario']): string[] {
  if (clusters.every(({ economy }) => economy === undefined)) return [];
  const month = monthOf(parameters, WALL_EPOCH_US + durationUs - 1);
  const [fromUs, untilUs] = [month, month + 1].map((one) => startOfMonth(parameters, one) - WALL_EPOCH_US);
  if (untilUs - durationUs < (untilUs - fromUs) / 10) return [];
  return [
    `The last month is incomplete, which skews “pay” and “costs covered”. It would end at ${Math.floor(untilUs / 1_000_000)} s.`,
  ];
}

function printVerdicts(variants: readonly Variant[], parts: Parts): void {
  for (const [i, ofVariant] of parts.entries()) {
    const which = variants.length === 1 ? '' : ` of ${variants[i].name}`;
    const vacuous = ofVariant.filter((part) => part?.verdict === 'vacuous');
    if (vacuous.length > 0)
      printLine(`${counted(vacuous.length, 'run')}${which} vacuous: ${vacuous[0]!.reason}`);
    const failed = ofVariant.filter(
      (part) => part !== null && part.verdict !== 'pass' && part.verdict !== 'vacuous',
    );
    if (failed.length === 0) continue;
    const seeds = failed.map((part) => part!.seed);
    printLine(
      `${counted(failed.length, 'run')}${which} did not pass: seeds ${seeds.slice(0, 12).join(', ')}${seeds.length > 12 ? ' …' : ''}`,
    );
    printLine(`  ${failed[0]!.verdict}: ${failed[0]!.reason}`);
  }
}

/** Shows the number of finished runs, the elapsed time and a first estimate, if stderr is a terminal. */
export function showProgress(
  variants: readonly Variant[],
  { done, total, parts }: Progress,
  spentMs: number,
): void {
  if (!process.stderr.isTTY) return;
  const [name] = namesOf(parts).filter((one) => one.endsWith('%'));
  const known = name === undefined ? null : estimateOf(parts[variants.length - 1], name);
  const told = known === null ? '' : `  ${name} ${formatEstimate(known).join(' ')}`;
  process.stderr.write(
    `\r${done} of ${total} runs, ${(spentMs / 1000).toFixed(0)} s${told}\x1b[K`.slice(0, 84),
  );
}
