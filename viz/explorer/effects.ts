/** Means and ranges across seeds, and the gains and losses of groups of people. */
import { extent, mean, sum } from 'd3-array';
import type { CohortRecord } from '../../sim/aggregate/records.ts';
import type { Metric } from '../../sim/record/measurement.ts';
import { findShift, type Shift } from '../../sim/study/denominators.ts';
import { hasIncomes } from '../figures/incomes.ts';
import type { Band } from '../figures/months.ts';
import type { ExploredRun, PairedRuns, Plan, RunOutline } from './plan.ts';

type Measure = (run: ExploredRun) => number | null;

/** A group's gain over the baseline, in currency units per person and month. */
export interface Gain {
  readonly label: string;
  readonly band: Band | null;
}

const CENTS = new Intl.NumberFormat('en', {
  minimumFractionDigits: 2,
  maximumFractionDigits: 2,
  signDisplay: 'exceptZero',
});

export const INCOME_GROUPS = ['Poorest 20 %', 'Lower middle', 'Middle', 'Upper middle', 'Richest 20 %'];
const USE_GROUPS = ['Lightest users', 'Light users', 'Average users', 'Heavy users', 'Heaviest users'];

/** Records hold whole requests and cents, so a value that rounds to 0 at four decimals is a rounding error. */
function withoutNoise(value: number): number {
  return Math.abs(value) < 5e-5 ? 0 : value;
}

/** Returns the mean, the lowest and the highest value, or null if no run has a value. */
export function bandOf(values: readonly (number | null)[]): Band | null {
  const [low, high] = extent(values, (one) => one);
  return low === undefined ? null : [withoutNoise(mean(values)!), low, high];
}

export function valueOf({ measurements }: RunOutline, name: string): number | null {
  return measurements.find(({ metric }) => metric.name === name)?.value ?? null;
}

export function meanOf(runs: readonly RunOutline[], name: string): number | undefined {
  return bandOf(runs.map((run) => valueOf(run, name)))?.[0];
}

export function hasValue(runs: readonly RunOutline[], name: string): boolean {
  return meanOf(runs, name) !== undefined;
}

export function metricOf(runs: readonly RunOutline[], name: string): Metric | undefined {
  for (const { measurements } of runs)
    for (const { metric } of measurements) if (metric.name === name) return metric;
  return undefined;
}

/** Applies the denominator rule to a metric. `sides` has the runs of each compared setting. */
export function shiftOf(sides: readonly (readonly RunOutline[])[], name: string): Shift | undefined {
  const denominatorOf = ({ measurements }: RunOutline): number | undefined =>
    measurements.find(({ metric }) => metric.name === name)?.denominator;
  return findShift(
    metricOf(sides.flat(), name)?.per,
    sides.map((runs) => mean(runs, denominatorOf)),
  );
}

/** Gains are per person and month, like the consumer surplus. */
export function shiftOfGains({ currency }: Plan, { baseline, chosen }: PairedRuns): Shift | undefined {
  return shiftOf([baseline, chosen], `consumer surplus, ${currency}`);
}

/** Returns the band of the differences from the baseline's run with the same seed. */
export function changeOf({ baseline, chosen }: PairedRuns, measure: Measure): Band | null {
  return bandOf(
    chosen.map((run, i) => {
      const before = measure(baseline[i]);
      const after = measure(run);
      return before === null || after === null ? null : withoutNoise(after - before);
    }),
  );
}

/** Returns 1 if every run has a gain, −1 if every run has a loss, and otherwise 0. */
export function directionOf(band: Band | null): number {
  return band === null || band[1] * band[2] <= 0 ? 0 : Math.sign(band[0]);
}

/** Formats a mean gain to the cent, e.g. `−0.53`. */
export function formatGain(band: Band | null): string {
  return band === null ? '–' : CENTS.format(band[0]).replace('-', '−');
}

/** Returns the change in the consumer surplus of some people, whether or not they still subscribe. */
function gainOf(label: string, runs: PairedRuns, isMember: (cohort: CohortRecord) => boolean): Gain {
  const band = changeOf(runs, ({ cohorts }) => {
    const own = cohorts.filter(isMember);
    const personMonths = sum(own, (one) => one.personMonths);
    return personMonths === 0 ? null : sum(own, ({ surplus }) => surplus) / personMonths;
  });
  return { label, band };
}

/** Returns the gain of each income quintile, in one cluster or in all. */
export function gainsByIncome(runs: PairedRuns, cluster?: string): Gain[] {
  if (!hasIncomes(runs.baseline[0])) return [];
  return INCOME_GROUPS.map((label, i) =>
    gainOf(label, runs, (one) => one.quintile === i + 1 && one.cluster === (cluster ?? one.cluster)),
  );
}

export function gainsByUse(runs: PairedRuns): Gain[] {
  if (!runs.baseline[0].hasUnequalUse || !runs.chosen[0].hasUnequalUse) return [];
  return USE_GROUPS.map((label, i) => gainOf(label, runs, (one) => one.useQuintile === i + 1));
}

/** Returns the gain of each named group of users. */
export function gainsByGroup(runs: PairedRuns): Gain[] {
  const names = new Set(runs.baseline[0].cohorts.flatMap(({ group }) => group || []));
  return [...names].map((name) => gainOf(name, runs, ({ group }) => group === name));
}

/** Returns the change in each cluster's consumer surplus, and in its closing cash less its debts to other clusters. */
export function gainsByCluster({ clusters }: Plan, runs: PairedRuns): Gain[] {
  return clusters.flatMap(({ name, label }) => [
    gainOf(`${label}’s subscribers`, runs, ({ cluster }) => cluster === name),
    {
      label: `${label}’s treasury`,
      band: changeOf(runs, ({ months }) => {
        const own = months.filter(({ cluster }) => cluster === name);
        const personMonths = sum(own, ({ people }) => people);
        return personMonths === 0 ? null : (own.at(-1)!.cash - own.at(-1)!.owed) / personMonths;
      }),
    },
  ]);
}
