/** The explorer's results as sentences. */
import { extent, groups, least, sort, sum } from 'd3-array';
import type { Control } from '../../sim/scenario/resolve-explore.ts';
import type { Shift } from '../../sim/study/denominators.ts';
import { labelOfMetric } from '../figures/names.ts';
import { leadWithShift } from '../figures/shifts.ts';
import { explainIncomparable, INVALID_RUNS } from './comparability.ts';
import {
  changeOf,
  directionOf,
  formatGain,
  gainsByCluster,
  gainsByIncome,
  gainsByUse,
  meanOf,
  metricOf,
  shiftOf,
  shiftOfGains,
  valueOf,
} from './effects.ts';
import {
  formatPosition,
  hasInvalidRun,
  labelOfCluster,
  listValidRuns,
  type ExploredRun,
  type PairedRuns,
  type Plan,
  type RunOutline,
  type Scan,
} from './plan.ts';
import { formatFigure } from '../../formats/quantity-text.ts';

/** A sentence about a slider's range, and a position that shows it. */
export interface RangeFinding {
  readonly text: string;
  readonly position?: number;
}

const TURNING_POINTS = [
  ['left', 'leaves the federation'],
  ['insolvent', 'becomes insolvent'],
] as const;
/** A cluster is called the richest or the poorest only if its mean income differs from the next by this factor. */
const INCOME_GAP = 1.1;
const MAX_NAMED = 3;
const LIST = new Intl.ListFormat('en-GB');

/** Lists the departures and insolvencies in any of the runs. `monthIn` returns undefined for a run without the event. */
function listEvents(
  plan: Plan,
  runs: readonly RunOutline[],
): { clause: string; monthIn: (run: RunOutline) => number | undefined }[] {
  return TURNING_POINTS.flatMap(([kind, verb]) => {
    const names = runs.flatMap(({ events }) =>
      events.flatMap((one) => (one.kind === kind ? one.cluster : [])),
    );
    return [...new Set(names)].map((name) => ({
      clause: `${introduce(plan, name)} ${verb}`,
      monthIn: ({ events }: RunOutline) =>
        events.find((one) => one.kind === kind && one.cluster === name)?.month,
    }));
  });
}

function introduce(plan: Plan, name: string): string {
  const label = labelOfCluster(plan, name);
  const own = plan.clusters.find((one) => one.name === name)?.income ?? null;
  const others = plan.clusters.filter((one) => one.name !== name).map(({ income }) => income ?? NaN);
  if (own === null || others.length === 0) return label;
  if (others.every((income) => own > INCOME_GAP * income)) return `${label}, the richest cluster,`;
  return others.every((income) => income > INCOME_GAP * own) ? `${label}, the poorest cluster,` : label;
}

/** Joins neighbouring positions, e.g. `2 % and 10 % to 30 %`. */
function formatPositions(control: Control, positions: readonly number[]): string {
  const stretches = groups(positions, (position, i) => position - i).map(([, all]) =>
    [...new Set([all[0], all.at(-1)!])].map((end) => formatPosition(control, end)).join(' to '),
  );
  return LIST.format(stretches);
}

/** Returns a metric's name for the start of a sentence, and a function that formats a value with its unit. */
export function nameMetric(name: string): { title: string; format: (value: number | undefined) => string } {
  const [stem, ...unit] = labelOfMetric(name).split(', ');
  return {
    title: stem[0].toUpperCase() + stem.slice(1),
    format: (value) => (value === undefined ? '–' : [formatFigure(value), ...unit].join('\u00a0')),
  };
}

function withShiftedLast(
  names: readonly string[],
  sides: Scan['runs'],
): { name: string; shift: Shift | undefined }[] {
  return sort(
    names.map((name) => ({ name, shift: shiftOf(sides, name) })),
    ({ shift }) => Number(shift !== undefined),
  );
}

/** Says at which positions clusters leave or fail. If none does, it says where each metric is highest and lowest. */
export function describeRange(plan: Plan, scan: Scan): RangeFinding[] {
  const { control } = scan;
  const runs = listValidRuns(scan);
  const events = listEvents(plan, runs.flat()).map(({ clause, monthIn }) => {
    const happens = (run: RunOutline): boolean => monthIn(run) !== undefined;
    const ever = [...runs.keys()].filter((at) => runs[at].some(happens));
    const always = ever.filter((at) => runs[at].every(happens));
    const sometimes = ever.filter((at) => !always.includes(at));
    const parts = [
      ...(always.length === 0 ? [] : [`in every run at ${formatPositions(control, always)}`]),
      ...(sometimes.length === 0 ? [] : [`in some runs at ${formatPositions(control, sometimes)}`]),
    ];
    const position = least(always.length > 0 ? always : ever, (at) => Math.abs(at - control.baseline))!;
    return { text: `${clause} ${parts.join(', and ')}.`, position };
  });
  if (events.length > 0) return events;
  return withShiftedLast(plan.metrics, runs).flatMap(({ name, shift }) => {
    const { title, format } = nameMetric(name);
    const means = runs.map((own) => meanOf(own, name));
    const [low, high] = extent(means, (one) => one);
    if (low === undefined) return [];
    if (format(low) === format(high))
      return { text: leadWithShift(shift, `“${title}” is ${format(low)} at every position.`) };
    const where = (value: number): string =>
      formatPositions(
        control,
        [...means.keys()].filter((at) => format(means[at]) === format(value)),
      );
    return {
      text: leadWithShift(
        shift,
        `“${title}” is highest (${format(high)}) at ${where(high)}, and lowest (${format(low)}) at ${where(low)}.`,
      ),
    };
  });
}

/** Says in how many runs each cluster leaves or fails, with the chosen settings and in the baseline. */
export function describeEvents(plan: Plan, { baseline, chosen }: PairedRuns): string[] {
  return listEvents(plan, [...chosen, ...baseline]).map(({ clause, monthIn }) => {
    const [before, after] = [baseline, chosen].map((own) => own.flatMap((run) => monthIn(run) ?? []));
    const usual = baseline === chosen ? '' : ` (baseline: ${before.length})`;
    const when = after.length === 0 ? '' : `, in month ${[...new Set(extent(after))].join(' to ')}`;
    return `${clause} in ${after.length} of ${chosen.length} runs${usual}${when}.`;
  });
}

/** Describes the runs with the chosen settings, and their differences from the baseline. */
export function describeChoice(plan: Plan, runs: PairedRuns): string[] {
  const { baseline, chosen } = runs;
  if (hasInvalidRun([...baseline, ...chosen])) return [INVALID_RUNS];
  if (baseline !== chosen && chosen.every(({ digest }, i) => digest === baseline[i].digest))
    return ['These settings change nothing: every run equals the baseline.'];
  const events = describeEvents(plan, runs);
  const sentences = [...events, ...describeGains(plan, runs), ...describeLevy(plan, runs.chosen)];
  return events.length > 0 ? sentences : [...sentences, ...describeMetrics(plan, runs)];
}

function describeLevy({ clusters, currency }: Plan, runs: readonly ExploredRun[]): string[] {
  if (clusters.length < 2 || !runs.some(({ months }) => months.some(({ levy }) => levy > 0))) return [];
  const lastYear = runs.flatMap(({ months }) =>
    months.filter(({ month }) => month > months.at(-1)!.month - 12),
  );
  const net = clusters.map(({ name, label }) => {
    const own = lastYear.filter(({ cluster }) => cluster === name);
    return {
      label,
      paid: Math.round(sum(own, (one) => one.levy - one.levyReceived - one.levyRefund) / own.length),
    };
  });
  const [payers, receivers] = [1, -1].map((sign) =>
    LIST.format(
      net
        .filter(({ paid }) => sign * paid > 0)
        .map(({ label, paid }) => `${label} (${formatFigure(sign * paid)}\u00a0${currency} a month)`),
    ),
  );
  return [
    `In the last year, the net levy is paid by ${payers || 'no cluster'}, and goes to ${receivers || 'no cluster'}.`,
  ];
}

/** Names the groups with the largest gains and losses: clusters, or in a single cluster its quintiles of income and use. */
function describeGains(plan: Plan, runs: PairedRuns): string[] {
  const changedDemand = explainIncomparable(runs);
  if (changedDemand !== null) return [changedDemand];
  const byCluster = gainsByCluster(plan, runs);
  const byQuintile = [...gainsByIncome(runs), ...gainsByUse(runs)].map(({ label, band }) => ({
    label: `the ${label.toLowerCase()}`,
    band,
  }));
  const gains = plan.clusters.length > 1 ? byCluster : [...byQuintile, ...byCluster.slice(1)];
  const sentences = [-1, 1].flatMap((sign) => {
    const most = gains
      .filter(({ band }) => directionOf(band) === sign && formatGain(band) !== '0.00')
      .sort((a, b) => sign * (b.band![0] - a.band![0]))
      .slice(0, MAX_NAMED)
      .map(({ label, band }) => `${label} (${formatGain(band)}\u00a0${plan.currency})`);
    return most.length === 0
      ? []
      : `Largest ${sign < 0 ? 'losses' : 'gains'} per person and month: ${LIST.format(most)}.`;
  });
  return sentences.map((text, i) => (i === 0 ? leadWithShift(shiftOfGains(plan, runs), text) : text));
}

function describeMetrics({ metrics }: Plan, runs: PairedRuns): string[] {
  return withShiftedLast(metrics, [runs.baseline, runs.chosen]).flatMap(({ name, shift }) => {
    const { title, format } = nameMetric(name);
    const [before, after] = [runs.baseline, runs.chosen].map((own) => meanOf(own, name));
    if (after === undefined) return [];
    const [from, to] = [runs.baseline, runs.chosen].map((own) => {
      const coverage = describeCoverage(own, name);
      return `${format(meanOf(own, name))}${coverage && ` (${coverage})`}`;
    });
    if (before === undefined || format(before) === format(after))
      return leadWithShift(shift, `${title}: ${to}.`);
    const isClear = directionOf(changeOf(runs, (run) => valueOf(run, name))) !== 0;
    return leadWithShift(
      shift,
      `${title}: ${to}, ${after > before ? 'up' : 'down'} from ${from}${isClear ? '' : ', but not in every run'}.`,
    );
  });
}

/** Returns the share that a metric covers, e.g. `subscription rate 80 %`, or '' if it covers everyone. */
export function describeCoverage(runs: readonly RunOutline[], name: string): string {
  const coverage = metricOf(runs, name)?.coverage;
  if (coverage === undefined) return '';
  return `${coverage.split(', ')[0]} ${nameMetric(coverage).format(meanOf(runs, coverage))}`;
}

/** Groups warnings by subject, because their figures differ between runs. Returns one text for each, and the indexes of its lists. */
function groupWarnings(lists: readonly (readonly RunOutline[])[]): { text: string; indexes: number[] }[] {
  const all = lists.flatMap((runs, index) =>
    runs.flatMap(({ reasons, warnings }) => [...reasons, ...warnings].map((text) => ({ text, index }))),
  );
  return groups(all, ({ text }) => text.split(': ')[0]).map(([, same]) => ({
    text: same[0].text,
    indexes: [...new Set(same.map(({ index }) => index))],
  }));
}

export function listWarnings(runs: readonly RunOutline[]): string[] {
  return groupWarnings(runs.map((run) => [run])).map(
    ({ text, indexes }) => `${text} (${indexes.length} of ${runs.length} runs)`,
  );
}

export function listRangeWarnings({ control, runs, errors }: Scan): string[] {
  const invalid =
    errors.size === 0
      ? []
      : [{ text: `nothing was run: ${[...errors.values()][0]}`, indexes: [...errors.keys()] }];
  return [...invalid, ...groupWarnings(runs)].map(
    ({ text, indexes }) => `At ${formatPositions(control, indexes)}: ${text}`,
  );
}
