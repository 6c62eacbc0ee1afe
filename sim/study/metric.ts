import type { Measurement, Metric } from '../record/measurement.ts';

export * from '../record/measurement.ts';

/** A run's values by metric name, in display order. Null means that there was nothing to measure. */
export type Measures = Readonly<Record<string, number | null>>;

/** Returns the measurement under the name `SCOPE: NAME`, e.g. for one cluster. */
export function scoped(scope: string, { metric, ...values }: Measurement): Measurement {
  const label = metric.label === undefined ? {} : { label: `${scope}: ${metric.label}` };
  return { metric: { ...metric, name: `${scope}: ${metric.name}`, ...label }, ...values };
}

export function labelOf({ name, label }: Metric): string {
  return label ?? name;
}

export function measuresOf(measurements: readonly Measurement[]): Measures {
  return Object.fromEntries(measurements.map(({ metric, value }) => [metric.name, value]));
}
