/** Means and ranges across seeds, and the gains and losses of groups of people. */
import { extent, mean, sum } from 'd3-array';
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

/** Returns the mean, the lowest and the highest value, or null if no run has a value. */
export function bandOf(values: readonly (number | null)[]): Band | null {
  const [low, high] = extent(values, (one) => one);
  return low === undefined ? null : [mean(values)!, low, high];
}

export function valueOf({ measurements }: RunOutline, name: string): number | null {
  return measurements.find(({ metric }) => metric.name === name)?.value ?? null;
}

/** Returns the band of the differences from the baseline's run with the same seed. */
export function changeOf({ baseline, chosen }: PairedRuns, measure: Measure): Band | null {
  return bandOf(
    chosen.map((run, i) => {
      const [before, after] = [measure(baseline[i]), measure(run)];
      return before === null || after === null ? null : after - before;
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

/** Returns the change in consumer surplus of each income quintile, in one cluster or in all. */
export function gainsByIncome(runs: PairedRuns, cluster?: string): Gain[] {
  return INCOME_GROUPS.map((label, i) => ({
    label,
    band: changeOf(runs, ({ quintiles, months }) => {
      const own = quintiles.filter(
        (one) => one.quintile === i + 1 && one.cluster === (cluster ?? one.cluster),
      );
      const personMonths = sum(own, ({ people }) => people) * months.at(-1)!.month;
      return personMonths === 0 ? null : sum(own, ({ surplus }) => surplus) / personMonths;
    }),
  }));
}

/** Returns the change in each cluster's consumer surplus, and in its closing cash less its debts to other clusters. */
export function gainsByCluster({ clusters }: Plan, runs: PairedRuns): Gain[] {
  return clusters.flatMap(({ name, label }) =>
    (['subscribers', 'treasury'] as const).map((part) => ({
      label: `${label}’s ${part}`,
      band: changeOf(runs, ({ months }) => {
        const own = months.filter(({ cluster }) => cluster === name);
        const personMonths = sum(own, ({ people }) => people);
        if (personMonths === 0) return null;
        const { cash, owed } = own.at(-1)!;
        return (part === 'treasury' ? cash - owed : sum(own, ({ surplus }) => surplus)) / personMonths;
      }),
    })),
  );
}
