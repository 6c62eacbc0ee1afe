import type { Summary } from '../record/summary.ts';
import type { Definition, RunContext } from './definition.ts';
import type { RunView } from './run-view.ts';

/** A finished run. */
export interface FinishedRunView extends RunView {
  /** A copy of the run's summary, without `metrics` and with `wallMs` and `eventsPerSecond` set to 0. */
  readonly summary: Summary;
}

/** A number, a ratio, or null if there was nothing to measure. */
export type MetricResult = number | { readonly numerator: number; readonly denominator: number } | null;

/** A figure that is computed at the end of every run. */
export interface MetricDefinition extends Definition {
  /** The description for the codebook. */
  readonly meaning?: string;
  /** For example `s`. With `%`, the metric is a proportion, and `measure` must return a numerator and a denominator. */
  readonly unit?: string;
  measure(run: FinishedRunView, context: RunContext): MetricResult;
}

/** The value of an extension's metric in one run. */
export interface MetricValue {
  /** The name in the extension. */
  readonly name: string;
  /** The unit, or an empty string. A metric in `%` is a proportion. */
  readonly unit: string;
  /** The description, or an empty string. */
  readonly meaning: string;
  /** Null if there was nothing to measure. */
  readonly value: number | null;
  /** Present if the metric returned a ratio. */
  readonly numerator?: number;
  /** Present if the metric returned a ratio. */
  readonly denominator?: number;
}
