/** A study as its page and its figures need it. `report.html` embeds this, so its size is limited. */
import type { ExtensionId } from '../../sim/extensions/definition.ts';
import type { StudyReport } from '../../sim/study/report.ts';
import type { Mark } from './marks.ts';
import type { Band } from './months.ts';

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
  /** For each factor, the index of this variant's value. */
  readonly levels: readonly number[];
  /** The index of the baseline, if there is one. */
  readonly base: number | null;
  /** By metric. */
  readonly means: readonly (Mean | null)[];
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

export interface StudyData extends Omit<StudyReport, 'variants'> {
  readonly kind: 'study';
  readonly scenarios: readonly { readonly name: string; readonly about: string; readonly size: string }[];
  readonly command: readonly string[] | null;
  /** Set if the study does not store its scenarios. It explains how else to reproduce a run. */
  readonly missingScenarios?: string;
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

/**
 * Returns the metric on which a study opens: the one that set its precision, or else the first with a significant
 * difference, with means that differ between variants, or with values that differ between seeds.
 */
export function headlineMetric({ metrics, variants, comparisons, precision }: StudyData): number {
  const tested = [...metrics.keys()].filter((i) => comparisons.metrics.includes(metrics[i].name));
  const differs = (i: number): boolean =>
    new Set(variants.flatMap(({ means }) => means[i]?.mean ?? [])).size > 1;
  const varies = (i: number): boolean =>
    new Set(variants.flatMap(({ runs }) => runs.map(({ values }) => values[i]))).size > 1;
  return (
    tested.find((i) => metrics[i].name === precision?.metric) ??
    tested.find((i) => variants.some(({ effects }) => effects[i]?.isSignificant === true)) ??
    [...tested, ...metrics.keys()].find(differs) ??
    tested.find(varies) ??
    tested[0] ??
    0
  );
}
