/** A study as its page and its figures need it. `report.html` embeds this, so its size is limited. */
import type { ExtensionId } from '../../sim/extensions/definition.ts';
import { findShift, type Shift } from '../../sim/study/denominators.ts';
import type { StudyReport } from '../../sim/study/report.ts';
import type { WarningLine } from '../../sim/study/warnings.ts';
import type { Mark } from './marks.ts';
import { findMonthlyShift, QUANTITIES, type Band } from './months.ts';

export interface Mean {
  /** The number of runs, or pairs of runs, that had a value. */
  readonly count: number;
  readonly mean: number;
  /** The study's 95 % confidence interval. Null for a single run, or if all runs agree. */
  readonly interval: readonly [number, number] | null;
  readonly method: 'bounded' | 't';
}

export interface Effect extends Mean {
  readonly p: number | null;
  /** Null if the difference is outside the tested family. */
  readonly adjustedP: number | null;
  readonly isSignificant: boolean;
}

export interface RunData {
  readonly run: string;
  readonly seed: number;
  readonly digest: string;
  readonly verdict: string;
  /** By metric. */
  readonly values: readonly (number | null)[];
}

export interface VariantData {
  readonly label: string;
  /** Set if a run's figures are invalid. The label then says so, and no chart ranks the variant. */
  readonly isInvalid?: true;
  /** For each factor, the index of this variant's value. */
  readonly levels: readonly number[];
  /** The index of the baseline, if there is one. */
  readonly base: number | null;
  /** By metric. */
  readonly means: readonly (Mean | null)[];
  /** The mean denominator of a run, by metric. */
  readonly denominators: readonly (number | null)[];
  /** By metric. Empty without a baseline. */
  readonly effects: readonly (Effect | null)[];
  /** The runs of the first seeds. */
  readonly runs: readonly RunData[];
}

/** A setting that differs between variants. */
export interface Factor {
  readonly path: string;
  readonly label: string;
  readonly levels: readonly { readonly value: string; readonly label: string }[];
}

/** The main result in a sentence, and the index of its metric. */
export interface Headline {
  readonly metric: number;
  readonly text: string;
  /** The smallest fleet for each combination of the other varied settings. */
  readonly answers?: readonly string[];
  /** The sentences that follow the answers. */
  readonly remarks?: readonly string[];
  /** The indexes of further metrics that the headline cites, such as those of single clusters. */
  readonly cited?: readonly number[];
}

export interface StudyData extends Omit<StudyReport, 'variants' | 'warnings'> {
  readonly kind: 'study';
  readonly headline: Headline;
  /** The warnings of the runs by variant, and those about too few seeds. */
  readonly warnings: readonly WarningLine[];
  readonly scenarios: readonly { readonly name: string; readonly about: string; readonly size: string }[];
  readonly command: readonly string[] | null;
  /** Set if the study does not store its scenarios. It explains how else to reproduce a run. */
  readonly missingScenarios?: string;
  /** Set if the scenario has a table of members. The metrics of a small group then describe single members. */
  readonly isPersonal?: boolean;
  readonly checks: string;
  /** The messages and checks that fast mode left out. */
  readonly omissions?: readonly string[];
  readonly extensions: readonly ExtensionId[];
  /** The caveats that the command printed below its tables. */
  readonly notes: readonly string[];
  readonly isDesign: boolean;
  readonly factors: readonly Factor[];
  /** The settings that all variants share. */
  readonly fixed: readonly (readonly [path: string, value: string])[];
  /** The first variants. */
  readonly variants: readonly VariantData[];
  /** The following totals cover the whole study. */
  readonly variantCount: number;
  readonly significantCount: number;
  readonly verdicts: readonly (readonly [verdict: string, count: number])[];
  /** The first runs that did not pass. */
  readonly failures: readonly (Omit<RunData, 'values'> & { readonly variant: string })[];
  /** Empty unless the runs are aggregate. */
  readonly months: readonly MonthlyLine[];
  readonly currency: string;
}

/** The monthly results of one variant, or of all variants together. */
export interface MonthlyLine {
  readonly label: string;
  readonly runs: number;
  /** By quantity, then by month. */
  readonly bands: readonly (readonly (Band | null)[])[];
  /** The mean denominator of a month, by quantity. */
  readonly denominators: readonly (number | null)[];
  readonly marks: readonly Mark[];
}

/** A chart with a row or a line for each variant is readable up to this number of variants. */
export const MAX_ROWS = 40;

export function nameOf({ scenarios }: StudyData): string {
  const names = scenarios.map(({ name }) => name);
  return names.length > 3 ? `${names[0]} and other scenarios` : names.join(' vs ');
}

export function captionOf(study: StudyData): string {
  const { seeds, build, done, total } = study;
  const state = done < total ? `, ${done} of ${total} runs finished` : '';
  return `${nameOf(study)}, seeds ${seeds.from} to ${seeds.to}${state}, build ${build}`;
}

export function findBaselineShift(
  { metrics, variants }: StudyData,
  { base, denominators }: VariantData,
  metric: number,
): Shift | undefined {
  if (base === null) return undefined;
  return findShift(metrics[metric].per, [variants[base].denominators[metric], denominators[metric]]);
}

/** A study opens on a smaller relative change than this only if it has no larger one. */
export const NOTABLE_CHANGE = 0.02;

/** Returns the first monthly quantity that differs notably while its denominator does not, or else the first of all. */
export function headlineQuantity({ months }: StudyData): number {
  const first = months[0].bands.findIndex(
    (baseline, quantity) =>
      findMonthlyShift(
        QUANTITIES[quantity],
        months.map(({ denominators }) => denominators[quantity]),
      ) === undefined &&
      baseline.some((_, month) => {
        const values = months.flatMap(({ bands }) => bands[quantity][month]?.[0] ?? []);
        const low = Math.min(...values);
        const high = Math.max(...values);
        return high - low > NOTABLE_CHANGE * Math.abs(high);
      }),
  );
  return Math.max(0, first);
}
